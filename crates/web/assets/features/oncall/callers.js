// @ts-check
// Pages from other teams: the list of the rooms that take them, the dialog that sends one, and the owner's setting.

import { asText } from '../../connection/wire.js';
import { question } from '../../widgets/dialogs.js';
import { button, el, said } from '../../widgets/dom.js';
import { labelControl, showSavingForm } from '../../widgets/forms.js';
import { hint, part, person, row, rowList, section } from '../../widgets/sections.js';
import { WAITING_FOR_CONNECTION, describeSentPage, named } from './wording.js';

/** @import { Needs } from './index.js' */

/** A text of this length always fits into one message. */
const LETTERS_MAX = 2000;

/** What everybody can do and see once a room takes callers. @param {string} room */
const describeExposure = (room) =>
  `Everybody with an account can page ${named(room)}, and sees its name and who is on call now, even if the room is private. ` +
  'They learn who has acknowledged their page, and can read no message or incident. ' +
  'Other rooms can escalate to this one, and then see when their own members will be on call here.';

/** Returns why it has failed, if it has. @param {Needs} needs @param {string} room @param {boolean} takesCallers */
export async function changeCallers(needs, room, takesCallers) {
  const problem = await needs.schedule.change(['set', room, 'callers', takesCallers ? 'anyone' : 'members']);
  needs.callable.refresh();
  return problem;
}

/**
 * The section of a room's settings.
 * @param {Needs} needs @param {string} room @param {{ takesCallers: boolean, isOwner: boolean }} state
 */
export function makeCallersSetting(needs, room, { takesCallers, isOwner }) {
  const label = takesCallers ? 'Turn off' : 'Allow';
  async function change() {
    const isSure = takesCallers || (await question(`Let anyone page ${named(room)}?`, 'Allow', [], describeExposure(room)));
    if (isSure) needs.showNotice(await changeCallers(needs, room, !takesCallers));
  }
  const toggle = button(label, { ariaLabel: `${label} pages from other teams`, onclick: change });
  return section(
    'Pages from other teams',
    isOwner ? toggle : '',
    hint(takesCallers ? describeExposure(room) : 'Only members can page this room.'),
  );
}

/** @param {Needs} needs @param {{ room: string, name: string }} callable */
function showPageForm(needs, { room, name }) {
  const isMember = Boolean(needs.chats.get(room));
  const text = el('textarea', { required: true, rows: 3, maxLength: LETTERS_MAX, dir: 'auto' });
  const who = name
    ? `This pages ${named(name)}, who is on call, and goes on until somebody acknowledges.`
    : `Nobody is on call, so this pages everyone in ${named(room)}.`;
  const report = 'You cannot follow the incident. @pager will tell you who has acknowledged it, or that nobody was reached yet.';
  const parts = [
    hint(who),
    labelControl('What is wrong?', text, `The members of ${named(room)} see this with your name.`),
    hint(isMember ? '' : report),
  ];
  const { dialog } = showSavingForm(`Page ${room}`, 'Page', parts, async () => {
    if (!asText(text.value)) return 'Say what is wrong.';
    const sending = needs.incidents.trigger(room, '', text.value);
    if (!needs.session.isServed) {
      dialog.close();
      needs.showNotice(`${WAITING_FOR_CONNECTION}.`);
    }
    const { problem } = await sending;
    if (problem && dialog.open) return problem;
    // A notice inside the dialog would close with it.
    dialog.close();
    needs.showNotice(problem || describeSentPage(room, isMember));
    return '';
  });
  text.focus();
}

/** Returns the list of the rooms that take callers, unless there are none. @param {Needs} needs */
export function callableParts(needs) {
  const { rooms } = needs.callable;
  const makeRow = (/** @type {typeof rooms[0]} */ callable) => {
    const { room, name } = callable;
    const onCall = name ? person(needs, name) : el('small', {}, 'Nobody is on call');
    const onclick = () => showPageForm(needs, callable);
    return row(
      el('span', { className: 'callable' }, said('b', 'name', room), ' ', onCall),
      '',
      button('Page', { ariaLabel: `Page ${room}`, ariaHasPopup: 'dialog', onclick }),
    );
  };
  const make = () =>
    section('Page a team', '', hint('In an emergency, anyone can page the person on call in these rooms.'), rowList(rooms.map(makeRow)));
  return rooms.length ? [part('callable', [rooms, needs.people.names], make)] : [];
}
