// @ts-check
// Two ways to use the page, for tests that run with each: keys at a desk, and a finger on a phone.

import { test } from 'node:test';

import { FULL_ONLY } from '../../tier/tier.mjs';
import { useAction } from './menus.mjs';
import { PASSWORD, PHONE, box, button, device, doors, line, script, until, visit } from './stage.mjs';

/** @typedef {import('./stage.mjs').Page} Page */
/** @typedef {import('./stage.mjs').Locator} Locator */

export class Hand {
  /** @param {boolean} isTouch */
  constructor(isTouch) {
    this.isTouch = isTouch;
  }

  /** @param {import('playwright-core').BrowserContextOptions} [options] */
  device = (options) => device({ ...(this.isTouch ? PHONE : {}), ...options });

  /** Taps an element, or presses Enter on it. @param {Locator} target */
  async press(target) {
    if (this.isTouch) return target.tap();
    // Unlike a tap, a key does not wait until its element is shown and enabled: it would go to whatever has the focus.
    await until(`${target} has the focus`, () =>
      target.evaluate((element) => {
        element.focus();
        return element === document.activeElement;
      }),
    );
    await target.page().keyboard.press('Enter');
  }

  /** @param {Page} page @param {string} name */
  async signIn(page, name) {
    await box(page, 'Name').fill(name);
    await box(page, 'Password').fill(PASSWORD);
    await this.press(button(page, 'Sign in'));
    await page.locator('#app').waitFor();
  }

  /** A page of a new account that is in these rooms, and shows the first. @param {string} name @param {string[]} rooms */
  async guest(name, rooms, address = doors[0]) {
    script(name)(...rooms.map((room) => `join|${room}`));
    const page = await visit(await this.device(), address);
    await this.signIn(page, name);
    if (rooms.length) await this.open(page, rooms[0]);
    return page;
  }

  /** A phone shows a chat or the list. @param {Page} page */
  async list(page) {
    if (await button(page, 'Chats').isVisible()) await this.press(button(page, 'Chats'));
  }

  /** @param {Page} page @param {string} name */
  async open(page, name) {
    await this.list(page);
    await this.press(page.locator(`nav button[value="${name}"]`));
    await page.getByPlaceholder(`Message ${name}`).waitFor();
  }

  /** Scrolls the open chat by most of its height, down or up. @param {Page} page @param {1 | -1} way */
  async scroll(page, way) {
    if (!this.isTouch) return box(page, 'Message').press(way > 0 ? 'PageDown' : 'PageUp');
    const touch = await page.context().newCDPSession(page);
    const begin = Date.now() / 1000;
    // The finger rests before it is lifted, so the chat does not swing on.
    for (const [at, type] of /** @type {const} */ (['touchStart', 'touchMove', 'touchMove', 'touchEnd']).entries()) {
      const touchPoints = type === 'touchEnd' ? [] : [{ x: 340, y: 310 + 220 * way * (1 - at) }];
      await touch.send('Input.dispatchTouchEvent', { type, touchPoints, timestamp: begin + at });
    }
    await touch.detach();
  }

  /** Uses a button of the newest message, which has this text. @param {Page} page @param {string} text @param {string} name */
  async use(page, text, name) {
    // The buttons move to a new message when it is drawn, and are hidden until it is stored.
    await page.locator('.line:not(.sending)').getByText(text, { exact: true }).waitFor();
    if (this.isTouch) await line(page, text).tap();
    await useAction(page, name, (target) => this.press(target));
  }

  /** @param {Page} page */
  send = (page) => this.press(this.isTouch ? button(page, 'Send') : box(page, 'Message'));
}

/**
 * Both take twice as long, so keys are left to the tier `full`. The other files of tests use keys in all tiers.
 * @param {string} name @param {(hand: Hand, context: import('node:test').TestContext) => Promise<void>} run
 */
export function testBoth(name, run) {
  test(`${name}, by keys`, FULL_ONLY, (context) => run(new Hand(false), context));
  test(`${name}, by touch on a phone`, (context) => run(new Hand(true), context));
}

/** For tests in which keys and taps take different ways, in all tiers. @param {string} name @param {(hand: Hand) => Promise<void>} run */
export function testEach(name, run) {
  test(`${name}, by keys`, () => run(new Hand(false)));
  test(`${name}, by touch on a phone`, () => run(new Hand(true)));
}

/** Waits until a person sees it without scrolling. @param {Locator} target */
export const seen = (target) =>
  until(`${target} is in view`, () =>
    target.evaluateAll(([it]) => {
      const { left, top, height } = it?.getClientRects()[0] ?? {};
      return Boolean(height) && it.contains(document.elementFromPoint(left + 4, top + height / 2));
    }),
  );
