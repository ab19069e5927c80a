// @ts-check
// What every dialog that gives somebody a duty says about their phone.

import { describeGap, fetchReach } from '../phones/reach.js';
import { el, put } from '../views/dom.js';
import { choice } from './fields.js';
import { fetchMembers } from './requests.js';
import { named } from './wording.js';

/** @typedef {import('../phones/reach.js').Reach} Reach */

/** Fetches a room's members, and how those in its schedule can be reached. @param {Talk} talk @param {string} room */
export async function fetchCandidates(talk, room) {
  const [members, reach] = await Promise.all([fetchMembers(talk, room), fetchReach(talk, room)]);
  return { ...members, reach };
}

/** The server tells only the phones of people in the schedule. @param {Reach | undefined} reach @param {string} name */
function gapOf(reach, name) {
  if (!reach) return '';
  return reach.people.some((one) => one.name === name) ? describeGap(reach, name) : 'No phone known';
}

/** @param {Reach | undefined} reach @param {string} name */
export const labelPerson = (reach, name) => [named(name), gapOf(reach, name)].filter(Boolean).join(' · ');

/** A choice of people, with a warning about the chosen one. @param {Reach | undefined} reach @param {string[]} names @param {string} value */
export function personChoice(reach, names, value) {
  const select = choice(names, value, (name) => labelPerson(reach, name));
  const warning = el('p', { className: 'caution', ariaLive: 'polite' });
  function warn() {
    const gap = reach?.isListed && gapOf(reach, select.value);
    put(warning, gap ? `${gap}: a page may not wake ${named(select.value)}.` : '');
  }
  select.addEventListener('change', warn);
  warn();
  return { select, warning };
}
