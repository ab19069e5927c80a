// @ts-check
// The results of pages among the steps of an incident. Pure.

/** @import { Incident, PageResult, Step } from './types.js' */

/** An outcome that this release does not know counts as a failure. @param {PageResult} [result] */
export const isFailure = (result) => result !== undefined && result.outcome !== 'accepted';

/** Whether an incident waits for an answer to a page that did not go out. @param {Incident} incident */
export const isPagingFailed = ({ state, result }) => state === 'triggered' && isFailure(result);

/** Leaves out each `paged` step that is followed by its result. @param {Step[]} steps */
export const mergeResults = (steps) => steps.filter(({ what, name }, at) => what !== 'paged' || steps[at + 1]?.result?.name !== name);

/** Groups the pages with the same person and result, in the order of each group's `last` one. @param {Step[]} steps */
export function groupResults(steps) {
  /** @type {Map<string, { last: Step, count: number }>} */
  const groups = new Map();
  for (const step of steps.filter(({ result }) => result)) {
    const key = JSON.stringify(step.result);
    groups.set(key, { last: step, count: (groups.get(key)?.count ?? 0) + 1 });
  }
  return [...groups.values()].sort((a, b) => a.last.time - b.last.time);
}
