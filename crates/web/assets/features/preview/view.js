// @ts-check
// The preview of a room in the main pane: it can only be read, and has one button to join. Its address is `#/preview/ROOM/ID`.

import { addressOf, inside, messageIn, nameIn, sentence, viewIn } from '../../connection/wire.js';
import { drawChatLabel } from '../../widgets/chat-label.js';
import { $, el, put, said, sync } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';

/** @import { Needs } from './index.js' */
/** @import { Item } from '../../store/item-types.js' */

/** Returns the message that the page's address names for a preview, if it does. */
function readAddress() {
  const [name, ...rest] = viewIn(location.hash);
  const address = `#${rest.join('/')}`;
  const [room, id] = [nameIn(address), messageIn(address)];
  return name === 'preview' && room.startsWith('#') && id ? { room, id } : undefined;
}

/** @param {Item} item */
const showFile = ({ file }) =>
  el('div', { className: 'file' }, icon('file'), el('div', {}, said('span', '', `${file?.name}`), ' ', el('small', {}, 'Join to open it')));

/** @param {Needs} needs  */
export function setUpPreview(needs) {
  const { rows, showNotice } = needs;
  /** The address whose message has been brought into view. */
  let reached = '';

  const isShown = () => !needs.chats.open && readAddress() !== undefined;

  const replaceWith = (/** @type {string} */ address) => needs.visit(address, undefined, true);

  /** A member reads the message in the room itself. */
  function leaveIfJoined() {
    const { room = '', id } = readAddress() ?? {};
    if (needs.chats.get(room)) replaceWith(addressOf(room, id));
  }

  /** @param {string} room @param {boolean} isReadable @param {boolean} isFound */
  function describe(room, isReadable, isFound) {
    if (!needs.preview.isLoaded) return needs.session.isServed ? 'Loading…' : 'The messages are shown when the connection is back.';
    if (!isReadable) return `There is nothing that you can read in ${inside(room)}. It may be private, or deleted.`;
    return `${isFound ? '' : `${sentence('NO_SUCH_MESSAGE')} `}Join ${inside(room)} to read all of it, and to reply.`;
  }

  function update() {
    leaveIfJoined();
    const { room, id } = (isShown() && readAddress()) || {};
    needs.preview.show(room, id);
  }

  function draw() {
    const { room, id } = (isShown() && readAddress()) || {};
    if (!room && $('preview').hidden) return;
    $('preview').hidden = !room;
    document.body.classList.toggle('previewing', Boolean(room));
    const items = needs.preview.listItems(Date.now());
    sync(
      $('previewlog'),
      items,
      (item) => rows.make(item, `${room}`),
      (row, item) => {
        if (!item.text) return;
        const sender = { displayName: needs.people.get(item.from).displayName, isBot: needs.traits.isBot(item.from) };
        rows.update(row, { ...item, ...sender }, needs.me, showFile);
        row.toggleAttribute('data-reply', item.isReply);
        row.ariaCurrent = item.id === id ? 'true' : null;
      },
    );
    if (!room || !items.length) reached = '';
    if (!room) return;
    const found = $('previewlog').querySelector('[aria-current]');
    drawChatLabel($('previewtitle'), needs, room);
    put($('previewtopic'), needs.directory.rooms.get(room)?.topic ?? '');
    put($('previewstate'), describe(room, items.length > 0, Boolean(found)));
    $('joinpreviewed').hidden = !items.length;
  }

  function measure() {
    if (!isShown() || !$('previewlog').firstChild || reached === location.hash) return;
    reached = location.hash;
    $('previewlog').querySelector('[aria-current]')?.scrollIntoView({ block: 'center' });
    $('previewlog').focus({ preventScroll: true });
  }

  $('joinpreviewed').onclick = () =>
    needs.search.find(
      `${readAddress()?.room}`,
      (_, problem) => problem && showNotice(problem),
      () => showNotice(sentence('NO_SUCH_ROOM')),
    );
  $('leavepreview').onclick = () => (history.length > 1 ? history.back() : replaceWith(addressOf('')));
  $('preview').onkeydown = ({ key }) => key !== 'Escape' || $('leavepreview').click();

  return { update, draw, measure, isShown };
}
