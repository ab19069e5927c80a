// @ts-check
// Reaches what the web client keeps behind a menu.

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {import('playwright-core').Locator} Locator */
/** @typedef {(target: Locator) => Promise<unknown>} Press */

const IN_MENU = ['Copy link', 'Save for later', 'Remind me…', 'Remove from Later', 'Pin', 'Unpin', 'Mark unread', 'Edit', 'Delete'];

/** @type {Press} */
const click = (target) => target.click();

/** Uses an action of the message that has the toolbar. @param {Page} page @param {string} name */
export async function useAction(page, name, press = click) {
  const isInMenu = IN_MENU.includes(name);
  if (isInMenu) await press(page.getByRole('button', { name: 'More actions' }));
  await press((isInMenu ? page.locator('dialog.menu') : page).getByRole('button', { name, exact: true }));
}

/** @param {Page} page */
export async function openAdmin(page, press = click) {
  await press(page.locator('#me'));
  await press(page.getByRole('button', { name: 'Admin', exact: true }));
}

/** Opens the on-call settings of the first room in the schedule, or of this one. @param {Page} page */
export const openSettings = (page, press = click, room = '') => press(page.getByRole('button', { name: `Settings of ${room}` }).first());

/** Closes the uppermost dialog. @param {Page} page */
export const closeDialog = (page, press = click) => press(page.locator('dialog[open]:not(.question)').last().locator('.close'));
