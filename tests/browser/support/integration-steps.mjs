// @ts-check
// What a person does in the browser to add an integration to the open room.

/** @typedef {import('playwright-core').Page} Page */
/** The fields of the form. `kind` and `purpose` are the labels of options. @typedef {{ kind: string, password: string, purpose?: string, name?: string }} Form */

/** Opens the list of integrations from the room's settings. @param {Page} page */
export async function openIntegrations(page) {
  await page.locator('#title').click();
  await page.getByRole('button', { name: 'Manage integrations' }).click();
}

/** Opens the form from that list, fills it in and submits it. @param {Page} page @param {Form} form */
export async function submitIntegration(page, { kind, password, purpose, name }) {
  await page.locator('dialog.integrations').getByRole('button', { name: 'Add an integration' }).click();
  const form = page.getByRole('dialog', { name: 'Add an integration' });
  await form.getByLabel('Program').selectOption({ label: kind });
  if (purpose) await form.getByLabel('What it does').selectOption({ label: purpose });
  if (name) await form.getByLabel('Name').fill(name);
  await form.getByLabel('Your password').fill(password);
  await form.getByRole('button', { name: 'Create key' }).click();
}

/** Takes all steps, and returns the first text of the recipe. The dialogs stay open. @param {Page} page @param {Form} form */
export async function addIntegration(page, form) {
  await openIntegrations(page);
  await submitIntegration(page, form);
  return page.locator('dialog.recipe pre').first().innerText();
}
