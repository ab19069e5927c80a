// @ts-check
// The *New* dialog. With a name it creates a room; without one it opens a direct chat, or a private room for a group.

import { inside, sentence } from '../connection/wire.js';
import { checkAccounts, createRoom, openGroup, toRoomName } from '../store/rooms.js';
import { showForm } from '../widgets/dialogs.js';
import { el, put } from '../widgets/dom.js';
import { makePeoplePicker } from '../widgets/people-picker.js';

/** @import { Store } from '../store/store.js' */

/** Says who will be able to read the new chat. @param {string} room @param {boolean} isPrivate @param {string[]} people */
function describe(room, isPrivate, people) {
  if (!room && people.length === 1) return `Only you and ${inside(people[0])} can read this chat.`;
  return isPrivate
    ? 'Only the people who are added can find and read it.'
    : 'The room is public: anyone on this server can join and read it.';
}

/**
 * @param {Pick<Store, 'chats' | 'directory' | 'groups' | 'me' | 'people' | 'presence' | 'search' | 'session' | 'showNotice'>} store
 * @param {(name: string) => void} go
 * @param {{ name?: string, isMessage?: boolean }} start the name of the room, or whether the dialog begins with the people
 */
export function showNewChat(store, go, { name = '', isMessage = false }) {
  const field = el('input', {
    id: 'newname',
    value: name.replace(/^#/, ''),
    placeholder: 'For example, book-club',
    autocomplete: 'off',
    autocapitalize: 'none',
  });
  const privacy = el('input', { id: 'private', type: 'checkbox', role: 'switch' });
  const effect = el('p', { id: 'effect', className: 'hint', ariaLive: 'polite' });
  const error = el('p', { className: 'error', role: 'alert' });
  const picker = makePeoplePicker(store, [], draw);
  let wantsPrivate = isMessage;
  privacy.setAttribute('aria-describedby', effect.id);

  const nameRow = el('label', {}, isMessage ? 'Room name (optional)' : 'Room name', field);
  const privacyRow = el('div', { className: 'privacy' }, el('label', { className: 'setting' }, 'Private', privacy), effect);
  const rows = isMessage ? [picker.element, nameRow, privacyRow] : [nameRow, privacyRow, picker.element];
  const { dialog, form, submit } = showForm(isMessage ? 'New message' : 'New room', 'Create', [...rows, error]);

  function draw() {
    const room = field.value.trim();
    const people = picker.names();
    // A chat without a name is always private.
    privacy.disabled = !room && (isMessage || people.length > 0);
    privacy.checked = privacy.disabled || wantsPrivate;
    put(effect, describe(room, privacy.checked, people));
    put(submit, privacy.disabled ? 'Start chat' : 'Create');
  }

  /** @returns {ReturnType<typeof createRoom>} */
  async function create() {
    const typed = field.value.trim();
    const people = picker.names();
    const isPrivate = privacy.checked;
    if (!typed && !people.length) return { problem: 'Type a name for the room, or choose people.' };
    if (typed && !toRoomName(typed)) return { problem: sentence('BAD_NAME') };
    const problem = await checkAccounts(store.session, people);
    if (problem) return { problem };
    if (typed) return createRoom(store, toRoomName(typed), isPrivate, people);
    return people.length > 1 ? openGroup(store, people) : { name: people[0], problem };
  }

  field.oninput = draw;
  privacy.onchange = () => {
    wantsPrivate = privacy.checked;
    draw();
  };
  form.onsubmit = async (event) => {
    event.preventDefault();
    // A button that is disabled would lose the focus.
    if (submit.ariaDisabled) return;
    submit.ariaDisabled = 'true';
    put(error, '');
    const { name: created, problem } = await create();
    submit.ariaDisabled = null;
    if (!created) return put(error, problem);
    const isAwaited = dialog.open;
    dialog.close();
    if (isAwaited) go(created);
    store.showNotice(problem);
  };
  picker.draw();
  (isMessage ? picker.field : field).focus();
}
