// @ts-check
// Asks before `/page` addresses all members of a room, because the person on call is usually in another one.

import { inside } from '../../connection/wire.js';
import { showForm } from '../../widgets/dialogs.js';
import { button, el } from '../../widgets/dom.js';
import { currentDuty } from './shifts.js';
import { query } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Reply } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/** A page waits this long to learn who is on call. Then the last known schedule decides. */
const ANSWER_WITHIN = 2000;

/**
 * Resolves with nothing if no replica answers in time.
 * @param {Session} session @param {string} room @returns {Promise<Reply | undefined>}
 */
async function askOnCall(session, room) {
  if (!session.isLoggedIn || !session.hasQuorum) return undefined;
  return Promise.race([query(session, ['oncall', room]), new Promise((resolve) => setTimeout(resolve, ANSWER_WITHIN))]);
}

/**
 * Finds out what a name is that is none of the account's rooms: a room that takes callers, one that does not, or perhaps no room at all.
 * @param {Needs} needs @param {string} name @returns {Promise<'callable' | 'members only' | 'unknown'>}
 */
export async function classifyRoom(needs, name) {
  const reply = name ? await askOnCall(needs.session, name) : undefined;
  if (reply?.code === 'NOT_A_MEMBER') return 'members only';
  const isAnswered = reply && reply.code !== 'UNREACHABLE';
  return (isAnswered ? !reply.code : needs.callable.has(name)) ? 'callable' : 'unknown';
}

/** Resolves with an empty text if nobody is on call, and with nothing if that is not known. @param {Needs} needs @param {string} room */
async function findOnCall(needs, room) {
  const reply = await askOnCall(needs.session, room);
  if (reply && !reply.code) return reply.data.find(([word]) => word === 'oncall')?.[1] ?? '';
  return knownOnCall(needs, room);
}

/** @param {Needs} needs @param {string} room */
export function knownOnCall(needs, room) {
  const schedule = needs.schedule.rooms.get(room);
  return schedule && currentDuty(schedule, Date.now()).name;
}

/**
 * Resolves with the room to page, or with an empty text after *Cancel*.
 * @param {Needs} needs @param {string} room @returns {Promise<string>}
 */
export async function chooseRoomToPage(needs, room) {
  if ((await findOnCall(needs, room)) !== '') return room;
  const others = needs.schedule.candidates.filter((other) => other !== room).sort();
  const names = await Promise.all(
    others.map((other) => (needs.schedule.checked.has(other) ? knownOnCall(needs, other) : undefined) ?? findOnCall(needs, other)),
  );
  return new Promise((resolve) => {
    const choose = (/** @type {string} */ chosen) => {
      resolve(chosen);
      dialog.close();
      return false;
    };
    const offers = others.flatMap((other, at) =>
      names[at] ? button(`Page ${inside(names[at])} in ${inside(other)}`, { className: 'main', onclick: () => choose(other) }) : [],
    );
    const advice = offers.length
      ? 'These people are on call:'
      : 'None of your rooms has anybody on call. To page one member, type /page @name text.';
    const note = el('p', { className: 'hint' }, `A page here goes to all members, and may ring no phone. ${advice}`);
    const { dialog, form, cancel, submit } = showForm(`Nobody is on call in ${inside(room)}`, 'Page everyone here', [
      note,
      el('div', { className: 'offers' }, ...offers),
    ]);
    submit.classList.toggle('main', !offers.length);
    form.onsubmit = () => choose(room);
    dialog.addEventListener('close', () => resolve(''));
    // A repeated Enter must not choose whom to wake.
    cancel.focus();
  });
}
