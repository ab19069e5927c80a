// @ts-check
// The slash commands of the message field.

import { inside } from '../connection/wire.js';
import { addPeople, setTopic } from '../store/rooms.js';
import { help } from '../widgets/dialogs.js';
import { splitNames } from '../widgets/people-picker.js';
import { askForPeople, askForTopic, asTopic } from '../widgets/room-questions.js';

/** @import { Commands } from '../features/feature.js' */
/** @import { Store } from '../store/store.js' */
/** @import { Choice } from '../store/text/emoji.js' */

/**
 * `/invite bob carol` adds people to the open room, and `/invite bob #ops` to another one.
 * @param {Pick<Store, 'chats' | 'directory' | 'groups' | 'me' | 'people' | 'presence' | 'search' | 'session' | 'showNotice'>} store
 * @param {string} typed
 */
async function invite(store, typed) {
  const words = splitNames(typed);
  const room = words.find((word) => word.startsWith('#')) ?? store.chats.open;
  const names = words.filter((word) => !word.startsWith('#'));
  if (!room.startsWith('#') || !store.chats.get(room)) return '/invite works only for a room that you are in.';
  if (!names.length && room !== store.chats.open) return 'Type the names of the people after /invite.';
  if (!names.length) askForPeople(store);
  const problem = await addPeople(store, room, names);
  if (!problem && names.length) store.showNotice(`Added ${names.map(inside).join(', ')} to ${inside(room)}.`);
  return problem;
}

/**
 * `/topic text` sets the topic of the open room, and `/topic` opens it for editing.
 * @param {Pick<Store, 'chats' | 'outbox' | 'showNotice'>} store @param {string} typed
 */
async function topic(store, typed) {
  if (!store.chats.open.startsWith('#')) return '/topic works only in a room.';
  if (typed) return setTopic(store, store.chats.open, asTopic(typed));
  askForTopic(store);
  return '';
}

/** `/star` stars the open chat, and `/star off` removes its star. @param {Pick<Store, 'chats' | 'stars'>} store @param {string} typed */
async function star(store, typed) {
  if (!/^(off)?$/i.test(typed)) return 'Type /star or /star off.';
  store.stars.set(store.chats.open, !typed);
  return '';
}

async function showHelp() {
  help();
  return '';
}

/**
 * Returns all commands by their names, in the order of the suggestions. `/me` is sent as a message.
 * @param {Parameters<typeof invite>[0] & Pick<Store, 'outbox' | 'stars'>} store @param {Commands} ofFeatures
 * @returns {Map<string, { run?(typed: string): Promise<string>, hint: string }>}
 */
export function listCommands(store, ofFeatures) {
  const own = {
    '/help': { run: showHelp, hint: 'Show keys and commands' },
    '/invite': { run: invite.bind(null, store), hint: 'Add people to the room' },
    '/topic': { run: topic.bind(null, store), hint: 'Set the topic' },
    '/star': { run: star.bind(null, store), hint: 'Star this chat, or /star off' },
    '/me': { hint: 'Describe an action' },
  };
  return new Map(Object.entries({ ...own, ...ofFeatures }));
}

/**
 * Returns the commands that begin with what is typed.
 * @param {ReturnType<typeof listCommands>} commands @param {string} begun @returns {Choice[]}
 */
export const findCommands = (commands, begun) =>
  [...commands].filter(([name]) => name.startsWith(begun)).map(([name, { hint }]) => [name, hint]);

/**
 * Runs a text if it is a command, and returns nothing otherwise. The promise has the reason if the command has failed.
 * @param {ReturnType<typeof listCommands>} commands @param {string} typed
 */
export function runCommand(commands, typed) {
  const [, name = '', rest] = typed.match(/^(\/[a-z]+)(?:\s+|$)(.*)$/is) ?? [];
  return commands.get(name.toLowerCase())?.run?.(rest);
}
