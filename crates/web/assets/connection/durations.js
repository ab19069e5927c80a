// @ts-check
// A replica counts a duration from the arrival of its request. So a request that has waited carries only what is left of it. Pure.

/** The seconds of each unit, the largest first. */
export const SECONDS = { w: 604_800, d: 86_400, h: 3600, m: 60, s: 1 };
/** The shortest duration that the pager accepts by default, in seconds. */
export const PAGER_SECONDS_MIN = 60;
/** After a shorter wait, such as a failover, a duration stays as it was typed. */
const UNNOTICED = 3000;

/**
 * Returns what is left of a duration such as `90m`, or nothing if it has run out. Any other field is returned as it is.
 * @param {string | number} field @param {number} waited in milliseconds @param {number} [secondsMin] a shorter rest is rounded up to this
 */
export function countDown(field, waited, secondsMin = 1) {
  const [, count, unit] = `${field}`.match(/^(\d+)([wdhms])$/) ?? [];
  if (!unit || waited < UNNOTICED) return field;
  const whole = Number(count) * SECONDS[/** @type {keyof typeof SECONDS} */ (unit)];
  const left = whole - Math.round(waited / 1000);
  if (left <= 0) return undefined;
  // Notices repeat a duration as it was written.
  return left > SECONDS.h ? `${Math.round(left / SECONDS.m)}m` : `${Math.max(left, Math.min(whole, secondsMin))}s`;
}
