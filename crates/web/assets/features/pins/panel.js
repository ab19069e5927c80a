// @ts-check
// The button in a room's header that counts its pins, and the dialog that shows them.

import { showDialog } from '../../widgets/dialogs.js';
import { $, button, el, put, putAttribute, sync } from '../../widgets/dom.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */
/** @import { Row } from '../../widgets/dom.js' */
/** @import { Gallery } from '../../widgets/panes.js' */

/** @param {number} time */
const formatTime = (time) => new Date(time).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'short' });

/**
 * Returns the function that draws the button and the dialog.
 * @param {Needs} needs
 */
export function setUpPins(needs) {
  const { go, rows } = needs;
  /** @type {{ room: string, dialog: HTMLDialogElement, notice: HTMLElement, list: HTMLElement, empty: HTMLElement } | undefined} */
  let shown;

  /** @type {Gallery} */
  const gallery = {
    get log() {
      const lines = needs.pins.linesOf(shown?.room ?? '');
      return { lines, about: new Map(lines.map((line) => [line.id, line])) };
    },
    part: () => shown?.dialog ?? document.body,
  };

  $('pins').onclick = () => {
    const room = needs.chats.open;
    const notice = el('p', { className: 'caution', role: 'status' });
    const list = el('ul', { ariaLabel: 'Pinned messages' });
    const empty = el('p', { className: 'hint' });
    shown = { room, notice, list, empty, dialog: showDialog('pins wide', `Pinned in ${room}`, notice, list, empty) };
    needs.pins.refresh(room);
    draw();
  };

  /** @param {Line} line */
  function makeRow(line) {
    const { id, to: room } = line;
    const jump = button('Show in chat', { className: 'quiet' });
    jump.onclick = () => {
      shown?.dialog.close();
      go(room, id);
    };
    const unpin = button('Unpin', { className: 'quiet' });
    unpin.onclick = () => {
      // The row is about to disappear.
      shown?.dialog.querySelector('button')?.focus();
      needs.pins.setPinned(room, id, false);
    };
    return el('li', {}, rows.make(line, room), el('div', { className: 'buttons' }, jump, unpin));
  }

  /** @param {Row} row @param {Line} line */
  function updateRow({ firstChild: message, lastChild: buttons }, line) {
    rows.update(
      message,
      { ...line, displayName: needs.people.get(line.from).displayName, isBot: needs.traits.isBot(line.from) },
      needs.me,
      (item) => needs.attachments.showFile(gallery, item),
    );
    put(message.getElementsByTagName('time')[0], formatTime(line.time));
    buttons.lastChild.hidden = !needs.pins.isCurrent(line.to);
  }

  /** @param {NonNullable<typeof shown>} parts */
  function drawDialog({ room, notice, list, empty }) {
    const { pins } = needs;
    const lines = pins.linesOf(room);
    const hasCopy = pins.rooms.has(room);
    const isDown = !needs.session.isServed;
    const why = isDown ? 'The servers are out of reach, so it may be out of date.' : 'Checking for changes…';
    put(notice, hasCopy && !pins.isCurrent(room) ? `Saved copy from ${formatTime(pins.savedAt(room))}. ${why}` : '');
    const items = lines.map((line) => ({ key: `${line.id}`, ...line })).reverse();
    needs.outbox.preview(items);
    sync(list, items, makeRow, updateRow);
    if (hasCopy || pins.isCurrent(room))
      put(
        empty,
        lines.length ? '' : 'Nothing is pinned here. Choose Pin on a message to keep it in reach, even when the servers are down.',
      );
    else put(empty, isDown ? 'The servers are out of reach, and this device has no saved copy of these pins.' : 'Loading…');
  }

  function draw() {
    const { pins } = needs;
    const { open } = needs.chats;
    const canPin = open.startsWith('#');
    const count = pins.linesOf(open).length;

    $('pins').hidden = !canPin && !count;
    putAttribute($('pins'), 'aria-label', `Pinned messages${count ? `: ${count}` : ''}`);
    put($('pins').lastChild, `${count || ''}`);
    if (shown?.room !== open) shown?.dialog.close();
    if (shown?.dialog.open) drawDialog(shown);
    else shown = undefined;
  }
  return draw;
}
