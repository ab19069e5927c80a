// @ts-check
// Teams in the message field: their rows in the list for `@`, and the question before a message reaches many people through them.

import { inside } from '../../connection/wire.js';
import { ON_CALL, ON_CALL_PREFIX, REACH_MAX, UNASKED_MAX, findTeam, isPerson, listPossibleRooms } from '../../store/team-mentions.js';
import { EVERYONE } from '../../store/text/mentions.js';
import { question } from '../../widgets/dialogs.js';

/** @import { Done } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Choice } from '../../store/text/emoji.js' */

/** A count that takes longer is replaced by an estimate, so that the message gets into the outbox. */
const COUNT_WITHIN = 2000;

/** The rooms that a text mentions, and the people whom it reaches. @typedef {{ rooms: string[], people: number, isEstimate?: boolean }} Reach */

/**
 * Offers the teams that fit what is typed after an `@`: at once the known ones, and then also the rooms that take callers.
 * @param {Needs} needs @param {string} begun @param {(choices: Choice[]) => void} show
 */
export function offerTeams(needs, begun, show) {
  show(findTeams(needs, begun, []));
  if (!needs.session.isLoggedIn || !(ON_CALL_PREFIX.startsWith(begun) || begun.startsWith(ON_CALL_PREFIX))) return;
  needs.session.ask(['oncall'], ({ data }) => {
    const callable = data.filter(([word]) => word === 'callable');
    if (callable.length) show(findTeams(needs, begun, callable));
  });
}

/**
 * Lists first the people on call, then rooms.
 * @param {Needs} needs @param {string} begun @param {string[][]} callable @returns {Choice[]}
 */
function findTeams(needs, begun, callable) {
  const { chats, directory, groups } = needs;
  const { schedule } = needs.oncall;
  const { open } = needs.chats;
  const rooms = [...new Set([...chats.all.keys(), ...directory.rooms.keys()])].filter(
    (name) => name.startsWith('#') && !groups.has(name) && !directory.archived.has(name),
  );
  const people = new Map(callable.map(([, room, name]) => [room, name]));
  for (const [room, { order }] of schedule.rooms) people.set(room, order[0]?.name ?? '');

  /** @type {Choice[]} */
  const choices = [];
  if (people.get(open) && ON_CALL.startsWith(begun)) choices.push([`@${ON_CALL}`, `${people.get(open)}, on call here`]);
  for (const [room, person] of people) {
    const name = ON_CALL_PREFIX + room.slice(1);
    const fits = name.startsWith(begun) || room.startsWith(`#${begun}`);
    if (person && fits && (room !== open || begun.startsWith(ON_CALL_PREFIX))) choices.push([`@${name}`, `${person}, on call in ${room}`]);
  }
  // Only members can read the schedule of a room that takes no callers.
  for (const room of begun.startsWith(ON_CALL_PREFIX) ? rooms : []) {
    const name = ON_CALL_PREFIX + room.slice(1);
    if (name.startsWith(begun) && !chats.all.has(room) && !people.has(room)) choices.push([`@${name}`, `Whoever is on call in ${room}`]);
  }
  for (const room of rooms.filter((name) => name.startsWith(`#${begun}`) && name !== `#${ON_CALL}`))
    choices.push([`@${room.slice(1)}`, `Notifies the members of ${room}`]);
  return choices.filter(([text]) => !EVERYONE.includes(text.slice(1)) && !isPerson(needs, text.slice(1)));
}

/** Whether the people whom a text would reach in the open chat must be counted. @param {Needs} needs @param {string} text */
export const mayReachMany = (needs, text) =>
  needs.chats.open.startsWith('#') && (needs.presence.here?.all ?? Infinity) > UNASKED_MAX + 1 && listPossibleRooms(needs, text).length > 0;

/** Takes all members of the known rooms for readers. @param {Needs} needs @param {string[][]} mentions @returns {Reach} */
function estimateReach(needs, mentions) {
  const named = new Set(mentions.map((names) => `#${findTeam(needs, names, needs.chats.open) ?? ''}`));
  const rooms = [...named].flatMap((name) => needs.directory.rooms.get(name) ?? []);
  const members = rooms.reduce((sum, room) => sum + room.members - Number(needs.chats.all.has(room.name)), 0);
  const people = Math.min(members, (needs.presence.here?.all ?? Infinity) - 1, REACH_MAX);
  return { rooms: rooms.map(({ name }) => name), people, isEstimate: true };
}

/** @param {Needs} needs @param {string} text @returns {Promise<Reach>} */
function countReach(needs, text) {
  const mentions = listPossibleRooms(needs, text);
  const estimate = estimateReach(needs, mentions);
  return new Promise((resolve) => {
    const giveUp = () => resolve(estimate);
    if (!needs.session.isLoggedIn) return giveUp();
    setTimeout(giveUp, COUNT_WITHIN);
    /** @type {Done} */
    const onReply = ({ code, data }) =>
      resolve(code ? estimate : { rooms: data.map(([, room]) => room), people: data.reduce((sum, line) => sum + Number(line[2]), 0) });
    // The whole text may be too long for one request.
    needs.session.ask(['mentions', needs.chats.open, mentions.map(([longest]) => `@${longest}`).join(' ')], onReply, {
      isOnce: true,
      lost: giveUp,
    });
  });
}

/**
 * Returns whether to send a text: it reaches few people through rooms, or the writer has agreed.
 * @param {Needs} needs @param {string} text
 */
export async function confirmReach(needs, text) {
  const { rooms, people, isEstimate } = await countReach(needs, text);
  if (people <= UNASKED_MAX) return true;
  const limit = people < REACH_MAX ? '' : ` One message notifies at most ${REACH_MAX} people in this way.`;
  const note = `This mentions the members of ${rooms.map(inside).join(', ')} who can read it.${limit}`;
  return Boolean(await question(`Notify ${isEstimate ? 'up to ' : ''}${people} people?`, 'Send', [], note));
}
