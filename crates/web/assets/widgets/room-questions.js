// @ts-check
// The dialogs that add people to the open room and edit its topic. Buttons and slash commands open them.

import { asText, BREAK } from '../connection/wire.js';
import { addPeople, setTopic } from '../store/rooms.js';
import { question, showForm } from './dialogs.js';
import { el } from './dom.js';
import { makePeoplePicker } from './people-picker.js';

/** @import { Store } from '../store/store.js' */

/** @param {Pick<Store, 'chats' | 'directory' | 'groups' | 'me' | 'people' | 'presence' | 'search' | 'session' | 'showNotice'>} store */
export function askForPeople(store) {
  const room = store.chats.open;
  const picker = makePeoplePicker(store, store.presence.here?.people.map(({ name }) => name) ?? []);
  const note = el('p', { className: 'hint' }, 'They can read all earlier messages of the room.');
  const { dialog, form } = showForm(`Add people to ${room}`, 'Add', [note, picker.element]);
  form.onsubmit = async (event) => {
    event.preventDefault();
    dialog.close();
    store.showNotice(await addPeople(store, room, picker.names()));
  };
  picker.draw();
  picker.field.focus();
}

/** Turns what was typed into a topic, which has one line. @param {string} typed */
export const asTopic = (typed) => asText(typed).replaceAll(BREAK, ' ');

/** @param {Pick<Store, 'chats' | 'outbox' | 'showNotice'>} store */
export async function askForTopic(store) {
  const room = store.chats.open;
  const answer = await question(`Edit the topic of ${room}`, 'Save', [{ label: 'Topic', value: store.chats.get(room)?.topic ?? '' }]);
  if (answer) store.showNotice(await setTopic(store, room, asTopic(answer[0])));
}
