// @ts-check
// The names that mention a *team*: `@oncall`, `@oncall-ops` and `@ops`. The server decides whom they reach (chat/src/core/mentions.rs).
// This file follows its rule with the rooms that this account knows, to highlight names and to word warnings. Pure.

import { PAGER } from '../connection/wire.js';
import { EVERYONE, findMentions } from './text/mentions.js';

/** @import { Item } from './item-types.js' */
/** @import { Store } from './store.js' */

export const ON_CALL = 'oncall';
export const ON_CALL_PREFIX = 'oncall-';
/** The writer is asked before a message reaches more people than this through the rooms that it mentions. It never reaches more than `REACH_MAX`. */
export const UNASKED_MAX = 10;
export const REACH_MAX = 100;

/** @param {string} name */
export const isOnCallName = (name) => name === ON_CALL || name.startsWith(ON_CALL_PREFIX);

/** Returns the room in which such a name looks for the person on call. @param {string} name @param {string} chat */
export const roomOnCall = (name, chat) => (name === ON_CALL ? chat : `#${name.slice(ON_CALL_PREFIX.length)}`);

/** @param {Pick<Store, 'chats' | 'directory'>} store @param {string} room */
export const knowsRoom = ({ chats, directory }, room) => room.startsWith('#') && (chats.all.has(room) || directory.rooms.has(room));

/**
 * Whether a name is known to be that of an active person, who comes before any team.
 * @param {Pick<Store, 'directory'>} store @param {string} name
 */
export const isPerson = ({ directory }, name) => directory.hasAccount(name) && directory.isReachable(name);

/** Returns those names of one mention that can mean a team. One before a slash cannot. @param {string[]} names */
function listTeamNames(names) {
  if (names.some((name) => EVERYONE.includes(name))) return [];
  const scope = names[0]?.match(/^(.*?)\//)?.[1];
  return names.filter((name) => name !== scope);
}

/**
 * Returns the name by which one mention means a known team, if it does.
 * @param {Pick<Store, 'chats' | 'directory'>} store @param {string[]} names @param {string} chat
 */
export function findTeam(store, names, chat) {
  const isTeam = (/** @type {string} */ name) =>
    (isOnCallName(name) && knowsRoom(store, roomOnCall(name, chat))) || (name !== ON_CALL && knowsRoom(store, `#${name}`));
  const team = listTeamNames(names).find(isTeam);
  return team && !names.some((name) => isPerson(store, name)) ? team : undefined;
}

/** Whether a text may mention a person on call. @param {string} text */
export const mayMentionOnCall = (text) => findMentions(text).some((names) => listTeamNames(names).some(isOnCallName));

/** Whether a text may mention this account through a team. @param {Pick<Store, 'chats'>} store @param {string} text */
export const mayMentionOwnTeam = ({ chats }, text) =>
  mayMentionOnCall(text) || findMentions(text).some((names) => listTeamNames(names).some((name) => chats.all.has(`#${name}`)));

/**
 * Returns the mentions of a text that may mean a room, even one that is too new to be known.
 * @param {Pick<Store, 'directory'>} store @param {string} text
 */
export const listPossibleRooms = (store, text) =>
  findMentions(text).filter(
    (names) => listTeamNames(names).length && !names.includes(ON_CALL) && !names.some((name) => isPerson(store, name)),
  );

/**
 * Sets the names that a row highlights: `mentioned` has all, `everyone` those that stand for a group with the reader, and `teams` those of
 * teams, each with the person who was on call, if any.
 * @param {Pick<Store, 'chats' | 'directory' | 'me'>} store @param {Item} item
 * @param {string[]} everyone the names for all members of its chat
 */
export function markMentions(store, item, everyone) {
  const isAccount = (/** @type {string} */ name) => everyone.includes(name) || (name !== 'all' && store.directory.hasAccount(name));
  const isWritten = item.from !== PAGER && !item.isBot;
  /** @type {[string, string][]} */
  const teams = [];
  item.mentioned = findMentions(item.text ?? '').flatMap((names) => {
    const onCall = item.onCall?.find(([name]) => names.includes(name));
    const team = onCall || !isWritten ? undefined : findTeam(store, names, item.to ?? '');
    // Without an event about it, a name for the person on call has reached nobody.
    const isRoom = team && store.directory.rooms.has(`#${team}`);
    if (!onCall && !isRoom) return names.find(isAccount) ?? [];
    teams.push(onCall ?? [`${team}`, '']);
    return onCall?.[0] ?? `${team}`;
  });
  const ownTeams = teams.filter(([name, person]) => (person ? person === store.me : store.chats.all.has(`#${name}`)));
  item.everyone = [...item.mentioned.filter((name) => everyone.includes(name)), ...ownTeams.map(([name]) => name)];
  item.teams = teams;
}
