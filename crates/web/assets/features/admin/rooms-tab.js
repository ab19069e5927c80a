// @ts-check
// The admin panel's list of the rooms that the admin can see, each of which can be handed over to another member.

import { inside } from '../../connection/wire.js';
import { drawChatLabel } from '../../widgets/chat-label.js';
import { button, counting, el, put, sync } from '../../widgets/dom.js';
import { labelControl, showRequestForm } from '../../widgets/forms.js';
import { handOver } from './moderation.js';
import { listMembers } from '../../store/rooms.js';

/** @import { Needs } from './index.js' */
/** @import { AdminTab } from './panel.js' */
/** @import { RoomInfo } from '../../store/directory.js' */

/** The list shows at most this many rooms. The others are found by searching. */
const SHOWN_MAX = 100;
const NOTE =
  'You see the public rooms, and the private rooms that you are in. To delete a message, open its room and choose Delete on the message.';

/** @param {Needs} needs @param {string} room */
async function askForOwner(needs, room) {
  const { showNotice } = needs;
  const { owner, others, problem } = await listMembers(needs, room);
  if (problem || !others.length) return showNotice(problem || `${inside(room)} has no other member who could own it.`);
  const isSuspended = (/** @type {string} */ name) => needs.people.get(name).isSuspended;
  const options = others
    .toSorted((a, b) => Number(isSuspended(a)) - Number(isSuspended(b)))
    .map((name) => el('option', { value: name }, `${needs.people.label(name)}${isSuspended(name) ? ' · suspended' : ''}`));
  const select = el('select', {}, ...options);
  const note = el(
    'p',
    { className: 'hint' },
    `${owner ? `${needs.people.label(owner)} owns it now. ` : ''}The owner can remove members, make the room public or private, and delete it.`,
  );
  showRequestForm(`Hand over ${room}`, 'Hand over', [note, labelControl('New owner', select)], async (dialog) => {
    const name = select.value;
    const refusal = await handOver(needs, room, name);
    if (refusal) return refusal;
    dialog.close();
    showNotice(`${inside(name)} owns ${inside(room)} now.`);
    return '';
  });
}

/** @param {Needs} needs @returns {AdminTab} */
export function makeRoomsTab(needs) {
  const field = el('input', {
    type: 'search',
    ariaLabel: 'Search rooms',
    placeholder: 'Search rooms',
    autocomplete: 'off',
    autocapitalize: 'none',
    oninput: draw,
  });
  const list = el('ul', { className: 'entries', ariaLabel: 'Rooms' });
  const status = el('p', { className: 'hint', role: 'status' });

  /** @param {RoomInfo} room */
  function makeRow({ name }) {
    const give = button('Hand over', { ariaLabel: `Hand over ${name}`, onclick: () => askForOwner(needs, name) });
    return el('li', {}, el('div', {}, el('span', { className: 'label' }), el('small')), el('span', { className: 'buttons' }, give));
  }

  function draw() {
    const typed = field.value.trim().toLowerCase();
    const rooms = [...needs.directory.rooms.values()].filter(({ name }) => name.includes(typed));
    sync(
      list,
      rooms.slice(0, SHOWN_MAX).map((room) => ({ key: room.name, ...room })),
      makeRow,
      ({ firstChild: text }, room) => {
        drawChatLabel(text.firstChild, needs, room.name);
        put(text.lastChild, counting(room.members, 'member'));
      },
    );
    put(status, rooms.length > SHOWN_MAX ? 'Search to find the other rooms.' : rooms.length ? '' : 'No rooms were found.');
  }

  const load = () => needs.session.isLoggedIn && needs.directory.fetchRooms(needs.changed);
  return { element: el('div', {}, field, list, status, el('p', { className: 'hint' }, NOTE)), load, draw };
}
