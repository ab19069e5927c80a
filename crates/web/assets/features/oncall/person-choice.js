// @ts-check
// What every dialog that gives somebody a duty says about their phone and their absences.

import { describeGap, fetchReach } from '../phones/reach.js';
import { el, put } from '../../widgets/dom.js';
import { fetchMembers } from './requests.js';
import { fetchOutlook, findAbsence } from './shifts.js';
import { describePeriod, named } from './wording.js';
import { choice } from '../../widgets/forms.js';

/** @import { Needs } from './index.js' */
/** @import { Absence, Shift } from './types.js' */

/** @typedef {import('../phones/reach.js').Reach} Reach */

/** One request for absences takes at most this many names. */
const LOOKED_UP_MAX = 100;

/** Fetches a room's members, their absences, and how those in its schedule can be reached. @param {Needs} needs @param {string} room */
export async function fetchCandidates(needs, room) {
  const [members, reach, outlook] = await Promise.all([
    fetchMembers(needs, room),
    fetchReach(needs.session, room),
    fetchOutlook(needs.session, room),
  ]);
  const suspended = members.members.filter((name) => needs.people.get(name).isSuspended);
  return {
    ...members,
    suspended,
    reach,
    absences: [...(outlook?.absences ?? []), ...(await fetchPresentAbsences(needs, members.members))],
  };
}

/**
 * The schedule has only the absences of its own people, and any member can cover.
 * @param {Needs} needs @param {string[]} names @returns {Promise<Absence[]>}
 */
async function fetchPresentAbsences({ absences }, names) {
  const asked = names.slice(0, LOOKED_UP_MAX);
  await absences.lookUp(asked);
  const all = asked.map((name) => ({ id: absences.idOf(name), name, from: Date.now(), until: absences.endOf(name) }));
  return all.filter(({ until }) => until);
}

/** The server tells only the phones of people in the schedule. @param {Reach | undefined} reach @param {string} name */
function gapOf(reach, name) {
  if (!reach) return '';
  return reach.people.some((one) => one.name === name) ? describeGap(reach, name) : 'No phone known';
}

/** @param {Reach | undefined} reach @param {string} name */
export const labelPerson = (reach, name) => [named(name), gapOf(reach, name)].filter(Boolean).join(' · ');

/** @param {Absence | undefined} absence */
export const warnAboutAbsence = (absence) => (absence ? `${named(absence.name)} is absent: ${describePeriod(absence, Date.now())}.` : '');

/**
 * A choice of people for a duty, with a warning about the chosen one. Unless a `value` is given, the first who is available is chosen.
 * @param {{ reach?: Reach, absences: Absence[], suspended: string[] }} known @param {string[]} names @param {() => Omit<Shift, 'name'>} readPeriod @param {string} [value]
 */
export function personChoice({ reach, absences, suspended }, names, readPeriod, value) {
  const absenceOf = (/** @type {string} */ name) => findAbsence(absences, { ...readPeriod(), name });
  const select = choice(names, value ?? names.find((name) => !absenceOf(name) && !suspended.includes(name)) ?? names[0], named);
  const warning = el('p', { className: 'caution', ariaLive: 'polite' });
  function warn() {
    for (const option of select.options) {
      const label = `${labelPerson(reach, option.value)}${absenceOf(option.value) ? ' · Absent' : ''}`;
      put(option, suspended.includes(option.value) ? `${named(option.value)} · suspended` : label);
    }
    const gap = reach?.isListed && gapOf(reach, select.value);
    put(warning, `${warnAboutAbsence(absenceOf(select.value))} ${gap ? `${gap}: a page may not wake ${named(select.value)}.` : ''}`.trim());
  }
  select.addEventListener('change', warn);
  warn();
  return { select, warning, warn };
}
