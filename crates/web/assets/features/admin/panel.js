// @ts-check
// The admin panel: a dialog with the button that invites people, and a tab each for people, links, rooms and newcomers.

import { isOnThisMachine } from '../../connection/exposure.js';
import { showDialog } from '../../widgets/dialogs.js';
import { $, button, el, put } from '../../widgets/dom.js';
import { setUpChecklist } from './checklist.js';
import { askForInvitation } from './link-forms.js';
import { makeLinksTab } from './links-tab.js';
import { makeNewcomersTab } from './newcomers-tab.js';
import { makePeopleTab } from './people-tab.js';
import { makeRoomsTab } from './rooms-tab.js';

/** Returns the function that draws the panel and its button. @param {Talk} talk @param {Acts} acts */
export function setUpAdmin(talk, acts) {
  /** @type {{ dialog: HTMLDialogElement, tab: AdminTab } | undefined} */
  let shown;
  const drawChecklist = setUpChecklist(talk, acts);

  $('admin').onclick = () => {
    $('account').close();
    const tabs = {
      People: makePeopleTab(talk, acts),
      Links: makeLinksTab(talk, acts),
      Rooms: makeRoomsTab(talk, acts),
      Newcomers: makeNewcomersTab(talk, acts),
    };
    const pane = el('div', { role: 'tabpanel' });
    const buttons = Object.entries(tabs).map(([name, tab], at) => button(name, { role: 'tab', onclick: () => select(tab, buttons[at]) }));
    const tabList = el('div', { role: 'tablist', ariaLabel: 'Admin' }, ...buttons);
    tabList.onkeydown = ({ key }) => {
      const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
      if (step) buttons.at((buttons.findIndex((one) => one === document.activeElement) + step) % buttons.length)?.click();
    };
    const invite = button('Invite people', { className: 'main', onclick: () => askForInvitation(talk, tabs.Links.load) });
    const dialog = showDialog('admin wide', 'Admin', el('div', { className: 'setting' }, tabList, invite), pane);

    /** @param {AdminTab} tab @param {HTMLButtonElement} chosen */
    function select(tab, chosen) {
      for (const one of buttons) Object.assign(one, { ariaSelected: `${one === chosen}`, tabIndex: one === chosen ? 0 : -1 });
      chosen.focus();
      pane.ariaLabel = chosen.textContent;
      pane.replaceChildren(tab.element);
      shown = { dialog, tab };
      tab.load();
      tab.draw();
    }
    select(tabs.People, buttons[0]);
    // An invitation offers the rooms too.
    tabs.Rooms.load();
  };

  return function draw() {
    const { isAdmin } = talk.profile;
    $('adminrow').hidden = !isAdmin;
    $('app').classList.toggle('moderating', isAdmin && talk.open.startsWith('#'));
    // Whoever uses a server on their own machine has probably started it.
    $('adminhint').hidden = isAdmin || !isOnThisMachine(location);
    put($('adminhint').children[0], `plainsong account admin ${talk.me}`);
    drawChecklist();
    if (!isAdmin) shown?.dialog.close();
    if (shown?.dialog.open) shown.tab.draw();
    else shown = undefined;
  };
}
