// @ts-check
// Puts a timeline into words, and into Markdown. Pure.

import { BREAK } from '../../connection/wire.js';
import { formatDate } from '../../store/dates.js';
import { describeStep, named } from '../oncall/wording.js';

/** @typedef {import('../oncall/past-incidents.js').Timeline} Timeline */

/** Formats a duration with its two largest units, such as `4 min 10 s`. @param {number} millis */
export function formatWait(millis) {
  const seconds = Math.max(0, Math.round(millis / 1000));
  const counts = [seconds / 86_400, (seconds / 3600) % 24, (seconds / 60) % 60, seconds % 60].map(Math.floor);
  const parts = ['d', 'h', 'min', 's'].map((unit, at) => (counts[at] ? `${counts[at]} ${unit}` : ''));
  const first = parts.findIndex(Boolean);
  return (
    parts
      .slice(first, first + 2)
      .join(' ')
      .trim() || '0 s'
  );
}

/** @param {number} time @param {Intl.DateTimeFormatOptions} [more] */
export const formatDay = (time, more) => formatDate(time, { day: 'numeric', month: 'short', ...more });

/** @param {import('../oncall/past-incidents.js').Summary} incident */
export function describeAnswers({ time, acknowledged, resolved, held = 0 }) {
  const hold = held ? ` and a hold of ${formatWait(held)}` : '';
  return [
    acknowledged
      ? `Acknowledged by ${named(acknowledged.name)} after ${formatWait(acknowledged.time - time - held)}${hold}`
      : 'No acknowledgement recorded',
    resolved ? `Resolved by ${named(resolved.name)} after ${formatWait(resolved.time - time)}` : 'Not resolved yet',
  ];
}

/** @param {import('../oncall/past-incidents.js').Entry} entry */
export function describeEntry({ time, what, name, outcome, reason = '', until, to }) {
  if (what === 'reply') return `${named(name)} replied`;
  if (until) return `${named(name)} snoozed it for ${formatWait(until - time)}`;
  if (to !== undefined) return `${named(name)} handed it to ${to ? named(to) : 'a deleted account'}`;
  return describeStep({ time, what, name, result: outcome ? { name, outcome, reason } : undefined });
}

/** Says what a timeline lacks. @param {Timeline} timeline */
export function describeGaps({ omitted, isComplete, hasMoreReplies }) {
  const gaps = [];
  if (!isComplete) gaps.push('Early events may be missing, because an earlier release kept only the newest 20.');
  if (omitted) gaps.push(`${omitted} ${omitted === 1 ? 'event' : 'events'} from the middle of this incident could not be kept.`);
  if (hasMoreReplies) gaps.push('Further replies are in the thread.');
  return gaps;
}

/** Keeps a text from becoming markup. It must not be put at the start of a line. @param {string} text */
const escapeInline = (text) => text.replace(/[\u2068\u2069]/g, '').replace(/[\\`*_[\]<>&~#|$]/g, '\\$&');

/** Returns the lines of a block of code that the text cannot end. @param {string} text */
function fence(text) {
  const ticks = '`'.repeat(Math.max(2, ...(text.match(/`+/g) ?? []).map((run) => run.length)) + 1);
  return [`${ticks}text`, ...text.split(BREAK), ticks];
}

/** Times are in UTC, because the readers can be anywhere. @param {Timeline} timeline */
export function toMarkdown(timeline) {
  const { incident, entries } = timeline;
  const facts = [...(incident.severity ? [`Severity: ${incident.severity}`] : []), ...describeAnswers(incident)];
  const lines = [`# Incident ${incident.id} in ${escapeInline(incident.room)}`, '', ...fence(incident.text), ''];
  lines.push(...facts.map((fact) => `- ${escapeInline(fact)}`), '', '## Timeline (UTC)', '');
  for (const entry of entries) {
    const start = `- ${new Date(entry.time).toISOString().slice(0, 19).replace('T', ' ')} ${escapeInline(describeEntry(entry))}`;
    if (entry.text?.includes(BREAK)) lines.push(`${start}:`, ...fence(entry.text).map((line) => `  ${line}`));
    else lines.push(entry.text ? `${start}: ${escapeInline(entry.text)}` : start);
  }
  return `${[lines.join('\n'), ...describeGaps(timeline)].join('\n\n')}\n`;
}
