// @ts-check
// *Save for later*, and the choice of a time for the reminder.

import { describeEnd, tomorrowMorning } from '../../store/people/quiet-hours.js';
import { showMenu } from '../../widgets/dialogs.js';
import { all, el, visible } from '../../widgets/dom.js';
import { labelControl, showRequestForm } from '../../widgets/forms.js';
import { CHOICES } from './times.js';
import { toLocalInput } from '../../store/dates.js';

/** @import { MenuEntry } from '../feature.js' */
/** @import { Needs } from './index.js' */
/** @import { Item } from '../../store/item-types.js' */

/** @typedef {import('./saved-messages.js').SavedItem} SavedItem */

const OTHER = 'Other time…';
const NONE = 'No reminder';

/** Returns the entries for the menu of a message. @param {Needs} needs @param {Item} item @returns {MenuEntry[]} */
export function listEntries(needs, { id }) {
  const save = { name: 'later', run: () => saveForLater(needs, id) };
  if (!needs.saved.items.has(id)) return id ? [{ ...save, label: 'Save for later' }] : [];
  return [
    { ...save, label: 'Remind me…', icon: 'clock' },
    { name: 'unsave', label: 'Remove from Later', icon: 'check', run: () => needs.saved.remove(needs.chats.open, id) },
  ];
}

/** Saves a message of the open chat at once, and then offers a reminder. @param {Needs} needs @param {number} id */
function saveForLater(needs, id) {
  if (!needs.saved.items.has(id)) needs.saved.save(needs.chats.open, id);
  const item = needs.saved.items.get(id);
  // On a touch screen, the buttons of a message are gone by now.
  const [opener = all('.line').find((row) => row.item?.id === id)] = visible('#tools [name=menu]');
  if (item && opener) offerReminder(needs, item, opener);
}

/** @param {Needs} needs @param {SavedItem} item @param {Element} opener */
export function offerReminder(needs, { chat, id, due }, opener) {
  /** @param {number} time */
  function remindAt(time) {
    if (time || due) needs.saved.save(chat, id, time);
    needs.showNotice(time ? `You will be reminded: ${describeEnd(time, Date.now())}.` : 'Saved. You find it in Activity, under Later.');
  }

  const entries = [...Object.keys(CHOICES), OTHER, NONE].map((label) => ({ name: label, label, icon: label === NONE ? 'later' : 'clock' }));
  showMenu('Saved. Remind me?', opener, entries, (name) => {
    if (name === OTHER) askForTime(due || tomorrowMorning(Date.now()), remindAt);
    else remindAt(CHOICES[name]?.(Date.now()) ?? 0);
  });
}

/** @param {number} suggested @param {(time: number) => void} take */
function askForTime(suggested, take) {
  const input = el('input', { type: 'datetime-local', required: true, max: '9999-01-01T00:00', value: toLocalInput(suggested) });
  showRequestForm('Remind me', 'Set reminder', [labelControl('Date and time', input)], async (dialog) => {
    const time = Date.parse(input.value);
    if (!(time > Date.now())) return 'Choose a time in the future.';
    // A notice in the dialog would leave with it.
    dialog.close();
    take(time);
    return '';
  });
}
