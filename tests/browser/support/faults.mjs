// @ts-check
// Finds what axe-core objects to in a page, and what is wider than its screen.

import axe from 'axe-core';

/** What is wrong with the present state. @param {import('playwright-core').Page} page */
export async function faults(page) {
  // The policy of the page allows no script element.
  if (await page.evaluate(() => !('axe' in window))) await page.evaluate(axe.source);
  return page.evaluate(async () => {
    const { violations } = await /** @type {typeof window & { axe: typeof axe }} */ (window).axe.run({
      preload: false,
      resultTypes: ['violations'],
    });
    const found = violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html.slice(0, 120)}`));
    const boxes = [
      document.documentElement,
      ...document.querySelectorAll('dialog[open], #log, #lists, #hitlist, #incidentframe, #oncallpane, .scroller'),
    ];
    return [...found, ...boxes.filter((one) => one.scrollWidth > one.clientWidth).map((one) => `too wide: ${one.id || one.tagName}`)];
  });
}
