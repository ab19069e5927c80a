// @ts-check
// Starts real Firefox and WebKit through WebDriver, and drives the web client in them by the ids of its elements.
//
// These browsers call their makers by default, so they start only in a network namespace that has nothing but loopback.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Builder, By, Key } from 'selenium-webdriver';

import { IS_ISOLATED, freePort } from '../../push/cluster.mjs';
import { until } from '../../push/wait.mjs';
import { PASSWORD } from './cluster.mjs';

Object.assign(process.env, { SE_OFFLINE: 'true', SE_AVOID_STATS: 'true' });

const FIREFOX_PREFERENCES = {
  'toolkit.telemetry.enabled': false,
  'app.update.enabled': false,
  'network.captive-portal-service.enabled': false,
  'network.manage-offline-status': false,
  'dom.push.connection.enabled': false,
};

export class Browser {
  /** @param {import('selenium-webdriver').WebDriver} driver */
  constructor(driver) {
    this.driver = driver;
  }

  /** Runs the body of a function in the page, and returns its result. @param {string} script @param {unknown[]} args @returns {Promise<any>} */
  run(script, ...args) {
    return this.driver.executeScript(script, ...args);
  }

  /** Starts to collect the page's uncaught errors. */
  watchErrors() {
    return this.run(`window.errors = [];
      addEventListener('error', ({ message }) => errors.push(message));
      addEventListener('unhandledrejection', ({ reason }) => errors.push(String(reason)));`);
  }

  async assertNoErrors() {
    assert.deepEqual(await this.run('return window.errors'), []);
  }

  /** @param {string} url */
  async visit(url) {
    await this.driver.get(url);
    await this.watchErrors();
  }

  /** Reloads as a person does. The driver's own command would bypass the service worker. */
  async reload() {
    await this.assertNoErrors();
    await this.run('setTimeout(() => location.reload())');
    await until('the page has reloaded', () => this.run('return !window.errors && document.readyState === "complete"').catch(() => false));
    await this.watchErrors();
  }

  /** Waits for a visible element that contains a text, and returns it. @param {string} selector @returns {Promise<import('selenium-webdriver').WebElement>} */
  see(selector, text = '') {
    const find = `return [...document.querySelectorAll(arguments[0])].find((it) => it.getClientRects().length && it.textContent.includes(arguments[1]))`;
    return until(`${selector} is shown with "${text}"`, () => this.run(find, selector, text));
  }

  /** Clicks an element. A redraw can replace it meanwhile, so this tries again. @param {string} selector */
  async click(selector, text = '') {
    await until(`${selector} takes a click`, async () =>
      (await this.see(selector, text)).click().then(
        () => true,
        () => false,
      ),
    );
  }

  /** @param {string} selector @param {string} text */
  async type(selector, text) {
    await (await this.see(selector)).sendKeys(text);
  }

  /** @param {string} name @param {'#in' | '#up'} button */
  async signIn(name, button) {
    await this.type('#name', name);
    await this.type('#password', PASSWORD);
    await this.click(button);
    await this.see('#app');
  }

  /** @param {string} name */
  async openChat(name) {
    await this.type('#open', name);
    await this.click(`#lists button[value="${name}"]:not(#create)`);
    await this.see(`#message[placeholder*="${name}"]`);
  }

  /** @param {string} text */
  say(text) {
    return this.type('#message', text + Key.ENTER);
  }

  /** @param {string} path */
  async attach(path) {
    await this.run('document.getElementById("file").hidden = false');
    await this.driver.findElement(By.id('file')).sendKeys(path);
    await this.see('#files li');
    await this.run('document.getElementById("file").hidden = true');
  }

  /** Sends a picture, waits until the chat has loaded it without a click, and returns its size. @param {string} path @param {string} name @returns {Promise<number[]>} */
  async sendPicture(path, name) {
    await this.attach(path);
    await this.say('');
    const size = 'const it = document.querySelector(arguments[0]); return it?.naturalWidth && [it.naturalWidth, it.naturalHeight]';
    return until(`${name} is loaded`, () => this.run(size, `#log img[alt="${name}"]`));
  }
}

/**
 * Starts the browser that `PLAINSONG_ENGINE` names, `firefox` or `webkit`, until the test ends. `PLAINSONG_DRIVER` is its WebDriver server.
 * @param {import('node:test').TestContext} test @param {object} [preferences] for Firefox
 */
export async function startBrowser(test, preferences = {}) {
  assert.ok(IS_ISOLATED, 'these browsers need a network namespace: run `cargo test --test program engines:: -- --ignored`');
  const home = mkdtempSync(join(tmpdir(), 'plainsong-home-'));
  /** @type {NodeJS.ProcessEnv} */
  const env = { PATH: process.env.PATH, HOME: home, TMPDIR: home, MOZ_HEADLESS: '1', WEBKIT_DISABLE_COMPOSITING_MODE: '1' };
  /** @type {import('node:child_process').ChildProcess[]} */
  const children = [];
  /** @type {import('selenium-webdriver').WebDriver[]} */
  const drivers = [];
  test.after(async () => {
    for (const driver of drivers) await driver.quit().catch(() => {});
    for (const child of children) child.kill();
    rmSync(home, { recursive: true, force: true, maxRetries: 10 });
  });

  const isFirefox = process.env.PLAINSONG_ENGINE === 'firefox';
  if (!isFirefox) {
    // Only the abstract socket belongs to the network namespace. A socket file could be that of another display.
    const display = spawn('Xvfb', ['-displayfd', '1', '-nolisten', 'unix', '-screen', '0', '1280x900x24'], {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    children.push(display);
    const [number] = await once(display.stdout, 'data');
    env.DISPLAY = `:${parseInt(number)}`;
  }
  const port = await freePort();
  children.push(spawn(process.env.PLAINSONG_DRIVER ?? '', [`--port=${port}`], { env, stdio: 'ignore' }));
  const server = `http://127.0.0.1:${port}`;
  await until('the WebDriver server answers', () => fetch(`${server}/status`).catch(() => null));

  const capabilities = isFirefox
    ? { browserName: 'firefox', 'moz:firefoxOptions': { prefs: { ...FIREFOX_PREFERENCES, ...preferences } } }
    : { browserName: 'MiniBrowser', 'webkitgtk:browserOptions': { args: ['--automation', '--geometry=1200x800'] } };
  drivers.push(await new Builder().disableEnvironmentOverrides().usingServer(server).withCapabilities(capabilities).build());
  return new Browser(drivers[0]);
}
