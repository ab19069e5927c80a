// @ts-check
// The slash commands of the message field.

import { inside } from '../connection/wire.js';
import { remind } from '../features/later/commands.js';
import { review, timeline } from '../features/look-back/commands.js';
import {
  absence,
  acknowledge,
  escalate,
  hours,
  maintenance,
  override,
  page,
  resolve,
  rotation,
  showIncidents,
  showOnCall,
  showSchedules,
} from '../features/oncall/commands.js';
import { callers, escalation } from '../features/oncall/escalation-commands.js';
import { pause, quiet, resume } from '../features/people/commands.js';
import { addPeople, setTopic } from '../store/rooms.js';
import { help } from '../widgets/dialogs.js';
import { splitNames } from '../widgets/people-picker.js';
import { askForPeople, askForTopic, asTopic } from './room-questions.js';

/** `/invite bob carol` adds people to the open room, and `/invite bob #ops` to another one. @param {Talk} talk @param {Acts} acts @param {string} typed */
async function invite(talk, acts, typed) {
  const words = splitNames(typed);
  const room = words.find((word) => word.startsWith('#')) ?? talk.open;
  const names = words.filter((word) => !word.startsWith('#'));
  if (!room.startsWith('#') || !talk.chats.get(room)) return '/invite works only for a room that you are in.';
  if (!names.length && room !== talk.open) return 'Type the names of the people after /invite.';
  if (!names.length) askForPeople(talk, acts);
  const problem = await addPeople(talk, room, names);
  if (!problem && names.length) acts.showNotice(`Added ${names.map(inside).join(', ')} to ${inside(room)}.`);
  return problem;
}

/** `/topic text` sets the topic of the open room, and `/topic` opens it for editing. @param {Talk} talk @param {Acts} acts @param {string} typed */
async function topic(talk, acts, typed) {
  if (!talk.open.startsWith('#')) return '/topic works only in a room.';
  if (typed) return setTopic(talk, talk.open, asTopic(typed));
  askForTopic(talk, acts);
  return '';
}

/** `/star` stars the open chat, and `/star off` removes its star. @type {Command} */
async function star(talk, acts, typed) {
  if (!/^(off)?$/i.test(typed)) return 'Type /star or /star off.';
  talk.stars.set(talk.open, !typed);
  return '';
}

/** @type {Command} */
async function showHelp() {
  help();
  return '';
}

/** Each command, with what its suggestion says. `/me` is sent as a message. @type {Map<string, { run?: Command, hint: string }>} */
const COMMANDS = new Map([
  ['/help', { run: showHelp, hint: 'Show keys and commands' }],
  ['/invite', { run: invite, hint: 'Add people to the room' }],
  ['/topic', { run: topic, hint: 'Set the topic' }],
  ['/star', { run: star, hint: 'Star this chat, or /star off' }],
  ['/me', { hint: 'Describe an action' }],
  ['/page', { run: page, hint: 'Page whoever is on call, or @name' }],
  ['/ack', { run: acknowledge, hint: 'Acknowledge incidents' }],
  ['/escalate', { run: escalate, hint: 'Page the next person' }],
  ['/resolve', { run: resolve, hint: 'Resolve an incident' }],
  ['/oncall', { run: showOnCall, hint: 'Show or set up on-call' }],
  ['/incidents', { run: showIncidents, hint: 'Show unresolved incidents' }],
  ['/override', { run: override, hint: 'Put somebody on call' }],
  ['/shifts', { run: showOnCall, hint: 'Show the next shifts' }],
  ['/schedule', { run: showSchedules, hint: 'Show the coming weeks' }],
  ['/absence', { run: absence, hint: 'Record a holiday' }],
  ['/rotation', { run: rotation, hint: 'Change the rotation' }],
  ['/then', { run: escalation, hint: 'Page a lead or a manager next' }],
  ['/callers', { run: callers, hint: 'Let other teams page the room' }],
  ['/maintenance', { run: maintenance, hint: 'Hold pages for a while' }],
  ['/hours', { run: hours, hint: 'Set the paging hours' }],
  ['/review', { run: review, hint: 'Look back at resolved incidents' }],
  ['/timeline', { run: timeline, hint: 'Show the steps of an incident' }],
  ['/remind', { run: remind, hint: 'Remind yourself, as in /remind 2h text' }],
  ['/pause', { run: pause, hint: 'Pause your notifications' }],
  ['/resume', { run: resume, hint: 'End the pause' }],
  ['/quiet', { run: quiet, hint: 'Set your quiet hours' }],
]);

/** Returns the commands that begin with what is typed. @param {string} begun @returns {Choice[]} */
export const findCommands = (begun) => [...COMMANDS].filter(([name]) => name.startsWith(begun)).map(([name, { hint }]) => [name, hint]);

/**
 * Runs a text if it is a command, and returns nothing otherwise. The promise has the reason if the command has failed.
 * @param {Talk} talk @param {Acts} acts @param {string} typed @returns {Promise<string> | undefined}
 */
export function runCommand(talk, acts, typed) {
  const [, name = '', rest] = typed.match(/^(\/[a-z]+)(?:\s+|$)(.*)$/is) ?? [];
  return COMMANDS.get(name.toLowerCase())?.run?.(talk, acts, rest);
}
