// @ts-check
// The dialogs that add people to the open room and edit its topic. Buttons and slash commands open them.

import { asText, BREAK } from '../connection/wire.js';
import { addPeople, setTopic } from '../store/rooms.js';
import { question, showForm } from '../widgets/dialogs.js';
import { el } from '../widgets/dom.js';
import { makePeoplePicker } from '../widgets/people-picker.js';

/** @param {Talk} talk @param {Acts} acts */
export function askForPeople(talk, { fail }) {
  const room = talk.open;
  const picker = makePeoplePicker(talk, talk.presence.here?.people.map(({ name }) => name) ?? []);
  const note = el('p', { className: 'hint' }, 'They can read all earlier messages of the room.');
  const { dialog, form } = showForm(`Add people to ${room}`, 'Add', [note, picker.element]);
  form.onsubmit = async (event) => {
    event.preventDefault();
    dialog.close();
    fail(await addPeople(talk, room, picker.names()));
  };
  picker.draw();
  picker.field.focus();
}

/** Turns what was typed into a topic, which has one line. @param {string} typed */
export const asTopic = (typed) => asText(typed).replaceAll(BREAK, ' ');

/** @param {Talk} talk @param {Acts} acts */
export async function askForTopic(talk, { fail }) {
  const room = talk.open;
  const answer = await question(`Edit the topic of ${room}`, 'Save', [{ label: 'Topic', value: talk.chats.get(room)?.topic ?? '' }]);
  if (answer) fail(await setTopic(talk, room, asTopic(answer[0])));
}
