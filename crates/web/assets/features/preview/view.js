// @ts-check
// The preview of a room in the main pane: it can only be read, and has one button to join. Its address is `#/preview/ROOM/ID`.

import { addressOf, inside, messageIn, nameIn, sentence, viewIn } from '../../connection/wire.js';
import { drawChatLabel } from '../../widgets/chat-label.js';
import { $, el, makeItem, put, said, sync, updateItem } from '../../widgets/dom.js';
import { icon } from '../../widgets/icons.js';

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

/** @param {Talk} talk @param {Acts} acts @param {() => void} route opens what the address names */
export function setUpPreview(talk, { fail }, route) {
  /** The address whose message has been brought into view. */
  let reached = '';

  const isShown = () => !talk.open && readAddress() !== undefined;

  /** @param {string} address */
  function replaceWith(address) {
    history.replaceState({ of: talk.me }, '', address);
    route();
  }

  /** A member reads the message in the room itself. */
  function leaveIfJoined() {
    const { room = '', id } = readAddress() ?? {};
    if (talk.chats.get(room)) replaceWith(addressOf(room, id));
  }

  /** @param {string} room @param {boolean} isReadable @param {boolean} isFound */
  function describe(room, isReadable, isFound) {
    if (!talk.preview.isLoaded) return talk.isServed ? 'Loading…' : 'The messages are shown when the connection is back.';
    if (!isReadable) return `There is nothing that you can read in ${inside(room)}. It may be private, or deleted.`;
    return `${isFound ? '' : `${sentence('NO_SUCH_MESSAGE')} `}Join ${inside(room)} to read all of it, and to reply.`;
  }

  function draw() {
    const { room, id } = (isShown() && readAddress()) || {};
    talk.preview.show(room, id);
    if (!room && $('preview').hidden) return;
    $('preview').hidden = !room;
    document.body.classList.toggle('previewing', Boolean(room));
    const items = talk.preview.listItems(Date.now());
    sync(
      $('previewlog'),
      items,
      (item) => makeItem(item, `${room}`),
      (row, item) => {
        if (!item.text) return;
        const sender = { displayName: talk.people.get(item.from).displayName, isBot: talk.traits.isBot(item.from) };
        updateItem(row, { ...item, ...sender }, talk.me, showFile);
        row.toggleAttribute('data-reply', item.isReply);
        row.ariaCurrent = item.id === id ? 'true' : null;
      },
    );
    if (!room || !items.length) reached = '';
    if (!room) return;
    const found = $('previewlog').querySelector('[aria-current]');
    drawChatLabel($('previewtitle'), talk, room);
    put($('previewtopic'), talk.directory.rooms.get(room)?.topic ?? '');
    put($('previewstate'), describe(room, items.length > 0, Boolean(found)));
    $('joinpreviewed').hidden = !items.length;
    if (!items.length || reached === location.hash) return;
    reached = location.hash;
    found?.scrollIntoView({ block: 'center' });
    $('previewlog').focus({ preventScroll: true });
  }

  $('joinpreviewed').onclick = () =>
    talk.search.find(
      `${readAddress()?.room}`,
      (_, problem) => problem && fail(problem),
      () => fail(sentence('NO_SUCH_ROOM')),
    );
  $('leavepreview').onclick = () => (history.length > 1 ? history.back() : replaceWith(addressOf('')));
  $('preview').onkeydown = ({ key }) => key !== 'Escape' || $('leavepreview').click();

  return { draw, isShown, leaveIfJoined };
}
