// Chooses a chat from the sidebar's search results.

/**
 * Clicks the result for `name`. The offer to create a room is hidden as soon as that room is found, and Playwright would go on waiting for
 * the hidden button. So a first attempt that has clicked nothing is repeated, which looks the button up again.
 * @param {import('playwright-core').Page} page @param {string} name
 */
export async function chooseChat(page, name) {
  const result = page.locator(`#lists button[value="${name}"]:visible`);
  try {
    await result.click({ timeout: 5000 });
  } catch (error) {
    if (!(error instanceof Error) || error.name !== 'TimeoutError') throw error;
    if (!error.message.includes('performing click action') || (await result.isVisible())) await result.click();
  }
}
