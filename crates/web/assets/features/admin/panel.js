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

/** @import { Needs } from './index.js' */

/** A tab of the admin panel. `load` fetches what it shows. @typedef {{ element: HTMLElement, load(): unknown, draw(): void }} AdminTab */

/**  @param {Needs} needs */
export function setUpAdmin(needs) {
  /** @type {{ dialog: HTMLDialogElement, tab: AdminTab } | undefined} */
  let shown;
  const checklist = setUpChecklist(needs);

  $('admin').onclick = () => {
    $('account').close();
    const tabs = {
      People: makePeopleTab(needs),
      Links: makeLinksTab(needs),
      Rooms: makeRoomsTab(needs),
      Newcomers: makeNewcomersTab(needs),
    };
    const pane = el('div', { role: 'tabpanel' });
    const buttons = Object.entries(tabs).map(([name, tab], at) => button(name, { role: 'tab', onclick: () => select(tab, buttons[at]) }));
    const tabList = el('div', { role: 'tablist', ariaLabel: 'Admin' }, ...buttons);
    tabList.onkeydown = ({ key }) => {
      const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
      if (step) buttons.at((buttons.findIndex((one) => one === document.activeElement) + step) % buttons.length)?.click();
    };
    const invite = button('Invite people', { className: 'main', onclick: () => askForInvitation(needs, tabs.Links.load) });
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

  function draw() {
    const { isAdmin } = needs.profile;
    $('adminrow').hidden = !isAdmin;

    // Whoever uses a server on their own machine has probably started it.
    $('adminhint').hidden = isAdmin || !isOnThisMachine(location);
    put($('adminhint').children[0], `plainsong account admin ${needs.me}`);
    checklist.draw();
    if (!isAdmin) shown?.dialog.close();
    if (shown?.dialog.open) shown.tab.draw();
    else shown = undefined;
  }

  return { update: checklist.update, draw };
}
