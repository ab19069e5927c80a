// @ts-check
// Web Push in a real browser, against real replicas (real.mjs). tests/program/browser.rs runs it.
//
// Chromium reaches no push service here. So `PushManager` is a stub, and the DevTools protocol delivers the pushes. No protocol taps a
// notification: the worker gets that event from the test.

import assert from 'node:assert/strict';
import { createECDH, randomBytes } from 'node:crypto';
import net from 'node:net';
import { after, test } from 'node:test';

import { freePort } from '../../push/cluster.mjs';
import {
  PASSWORD,
  WITHIN,
  box,
  browser,
  button,
  line,
  lines,
  open,
  order,
  proxies,
  say,
  sign,
  startReplicas,
  status,
  until,
  url,
} from '../support/real.mjs';

/** @typedef {import('playwright-core').Page} Page */
/** @typedef {import('playwright-core').BrowserContext} Context */

const NO_SERVICE = 'This browser cannot reach its push service. You are notified only while this page is open.';
/** The only entry of `push.hosts`. */
const SERVICE = `127.0.0.1:${await freePort()}`;
await startReplicas({}, { hosts: [SERVICE], after_seconds: 2 });
/** How often the leader has connected to it. */
let calls = 0;
const service = net.createServer((socket) => ((calls += 1), socket.destroy())).listen(Number(SERVICE.split(':')[1]), '127.0.0.1');
after(() => service.close());

/** Replaces the browser's subscription by one in `localStorage`, and counts how many were made. @param {Context} context */
function stubService(context, host = SERVICE) {
  const keys = { p256dh: createECDH('prime256v1').generateKeys().toString('base64url'), auth: randomBytes(16).toString('base64url') };
  return context.addInitScript(([host, keys]) => {
    const stored = () =>
      localStorage.key_ && {
        options: { applicationServerKey: new Uint8Array(JSON.parse(localStorage.key_)).buffer },
        toJSON: () => ({ keys, endpoint: `https://${host}/${keys.auth}/${localStorage.made}` }),
        unsubscribe: async () => delete localStorage.key_,
      };
    Object.assign(window.PushManager?.prototype ?? {}, {
      getSubscription: async () => stored() || null,
      async subscribe(/** @type {{ applicationServerKey: Uint8Array }} */ { applicationServerKey }) {
        if (stored()) throw new DOMException('it has another key', 'InvalidStateError');
        Object.assign(localStorage, { key_: `[${applicationServerKey}]`, made: Number(localStorage.made ?? 0) + 1 });
        return stored();
      },
    });
  }, /** @type {const} */ ([host, keys]));
}

/** One browser of an account that is in `room`, with a second account `${name}-bot` that writes to it. */
class Device {
  /** The requests `push` of its pages, and their answers. @type {string[]} */
  pushes = [];

  /** @param {Context} context @param {Page} page @param {string} name */
  constructor(context, page, name) {
    this.context = context;
    this.page = page;
    this.name = name;
    this.room = `#${name}s`;
    const note = (/** @type {{ payload: unknown }} */ { payload }) => /^(ok\|)?push\b/.test(`${payload}`) && this.pushes.push(`${payload}`);
    page.on('websocket', (socket) => socket.on('framesent', note).on('framereceived', note));
  }

  /**
   * @param {string} name @param {(context: Context) => Promise<unknown>} prepare
   * @param {import('playwright-core').BrowserContextOptions} options
   */
  static async start(name, prepare = stubService, options = { permissions: ['notifications'] }) {
    const context = await browser.newContext(options);
    context.setDefaultTimeout(WITHIN);
    context.on('weberror', (error) => assert.fail(`${error.error().stack}`));
    await prepare(context);
    await context.addInitScript(() => (navigator.setAppBadge = async (badge) => void Object.assign(self, { badge })));
    const device = new Device(context, await context.newPage(), name);
    for (const account of [name, `${name}-bot`]) await lines(2, `create|${account}|${PASSWORD}`, `join|${device.room}`);
    await device.page.goto(url(1));
    await sign(device.page, 'Sign in', name);
    await until('the worker is active', () =>
      device.page.evaluate(async () => (await navigator.serviceWorker.ready).active?.state === 'activated'),
    );
    await device.worker.evaluate(() => (navigator.setAppBadge = async (badge) => void Object.assign(self, { badge })));
    return device;
  }

  get worker() {
    return this.context.serviceWorkers()[0];
  }

  /** Sends a message that alerts, and gives the push for it. @param {string} to @param {string} text */
  async alert(to, text) {
    const from = `${this.name}-bot`;
    const answer = await lines(2, `login|${from}|${PASSWORD}`, `send|${to}|${text}`);
    const id = Number(answer.join('\n').match(/ok\|(?:sent|queued)\|[^|]+\|(\d+)/)?.[1]);
    return { chat: to === this.name ? from : to, id, from, text, count: 1 };
  }

  /** Opens an incident that pages this account, and gives the push for it. @param {string} text */
  async trigger(text) {
    const from = `${this.name}-bot`;
    const answer = await lines(2, `login|${from}|${PASSWORD}`, `trigger|${this.room}|${this.name}||${text}`);
    const id = Number(answer.join('\n').match(/ok\|trigger\|(\d+)/)?.[1]);
    return { chat: this.room, id, from, text, count: 1, page: true };
  }

  /** The states of the unresolved incidents, oldest first. */
  async states() {
    const answer = await lines(2, `login|${this.name}|${PASSWORD}`, 'incidents');
    return answer.flatMap((text) => text.match(/^(?:@\d+\|)?incident\|\d+\|[^|]+\|(\w+)/)?.[1] ?? []);
  }

  /** Another device reads it. @param {{ chat: string, id: number }} news */
  read = ({ chat, id }) => lines(3, `login|${this.name}|${PASSWORD}`, `read|${chat}|${id}`);

  /** Returns when the worker has handled the push. @param {object | string} news */
  async deliver(news) {
    await this.worker.evaluate(() => {
      const scope = /** @type {any} */ (self);
      scope.handled = new Promise((give) => {
        scope.PushEvent.prototype.waitUntil = function (/** @type {Promise<void>} */ work) {
          scope.ExtendableEvent.prototype.waitUntil.call(this, work);
          give(work);
        };
      });
    });
    const tools = await this.context.newCDPSession(this.page);
    const found = new Promise((give) =>
      tools.on('ServiceWorker.workerRegistrationUpdated', ({ registrations: [one] }) => one && give(one.registrationId)),
    );
    await tools.send('ServiceWorker.enable');
    const data = typeof news === 'string' ? news : JSON.stringify(news);
    await tools.send('ServiceWorker.deliverPushMessage', { origin: new URL(url(1)).origin, registrationId: `${await found}`, data });
    await this.worker.evaluate('handled.then(() => 0)');
    await tools.detach();
  }

  /** Waits until exactly these are shown: tag, text, and whether it has rung. @param {...string} wanted */
  async shows(...wanted) {
    let shown = [''];
    await until('the notifications are right', async () => {
      shown = await this.worker.evaluate(async () => {
        const { registration, Ring } = /** @type {any} */ (self);
        const all = await new Ring().inTurn(() => registration.getNotifications());
        return all.map((/** @type {any} */ note) => `${note.tag}: ${note.body}${note.renotify && !note.silent ? '!' : ''}`);
      });
      return `${shown.toSorted()}` === `${wanted.toSorted()}`;
    }).catch((error) => assert.fail(`${error.message}: ${shown} are shown`));
  }

  /** Taps a notification, or its button. Gives the addresses of the windows that the worker opens. @param {string} tag @returns {Promise<string[]>} */
  tap(tag, action = '') {
    return this.worker.evaluate(
      async ([tag, action]) => {
        const { clients, registration, Ring, NotificationEvent } = /** @type {any} */ (self);
        /** @type {string[]} */
        const opened = [];
        // Only a real tap may open or focus a window.
        clients.openWindow = async (/** @type {string} */ address) => opened.push(new URL(address, location.href).href);
        const [notification] = await new Ring().inTurn(() => registration.getNotifications({ tag }));
        await new Promise((waitUntil) =>
          self.dispatchEvent(Object.assign(new NotificationEvent('notificationclick', { notification, action }), { waitUntil })),
        ).catch(() => {});
        return opened;
      },
      [tag, action],
    );
  }

  /** @param {number} count @param {{ evaluate(code: string): Promise<unknown> }} by */
  hasBadge = (count, by = this.page) => until(`the badge is ${count}`, async () => (await by.evaluate('self.badge')) === count);

  openAccount = () => this.page.locator('#me').click();
}

test('the switch asks, subscribes and ends; a login repeats it, with a new subscription only for a new key', async () => {
  const ann = await Device.start('ann', stubService, {});
  const { page, context, pushes } = ann;
  await page.exposeFunction('allow', () => context.grantPermissions(['notifications']));
  await page.evaluate('Notification.requestPermission = async () => { await allow(); return "granted"; }; 0');
  await ann.openAccount();
  assert.equal(pushes.length, 0);
  await button(page, 'Notifications').click();
  /** @returns {Promise<string>} */
  const subscribed = async () => {
    await until('it is subscribed', () => pushes.length === 4);
    const [asked, key, subscription, answer] = pushes.splice(0);
    assert.deepEqual([asked, answer], ['push', key]);
    assert.equal(`ok|push|${Buffer.from(JSON.parse(await page.evaluate('localStorage.key_'))).toString('base64url')}`, key);
    return subscription;
  };
  const first = await subscribed();
  assert.match(first, new RegExp(`^push\\|[\\w-]{87}\\|[\\w-]{22}\\|https://${SERVICE}/`));
  await ann.alert('ann', 'are you there?');
  await until('the leader calls the push service', () => calls > 0);
  await page.reload();
  assert.equal(await subscribed(), first);
  await page.evaluate('localStorage.key_ = "[4, 1, 2]"');
  await page.reload();
  assert.equal(await subscribed(), first.replace(/1$/, '2'));
  await ann.openAccount();
  assert.equal(await page.locator('#nonotes').innerText(), '');
  await button(page, 'Notifications').click();
  await until('it has ended', async () => pushes.length === 2 && !(await page.evaluate('localStorage.key_')));
  assert.deepEqual(pushes, ['push|end', 'ok|push|']);
});

for (const [name, why, more, prepare] of /** @type {[string, string, string, (context: Context) => Promise<unknown>][]} */ ([
  ['bea', 'the browser reaches no push service', '', async () => {}],
  ['cay', 'push.hosts lacks the service', ' (The server does not push to 127.0.0.1:1.', (context) => stubService(context, '127.0.0.1:1')],
])) {
  test(`${why}: a sentence says so, and the open page alerts`, async () => {
    const device = await Device.start(name, prepare);
    await device.openAccount();
    await device.page
      .getByRole('dialog')
      .getByText(NO_SERVICE + more)
      .waitFor();
    assert.ok(await button(device.page, 'Send a test notification').isDisabled());
    await device.alert(name, '/notice :fire: *hello*');
    await device.shows(`${name}-bot: 🔥 hello!`);
  });
}

test('the button for a test notification reports that the push service has not accepted it', async () => {
  const ida = await Device.start('ida');
  await ida.openAccount();
  await button(ida.page, 'Send a test notification').click();
  await ida.page.getByText('The push service refused the test notification').waitFor();
  await ida.deliver({ chat: 'ida', id: 0, from: 'plainsong', text: 'A test.', count: 1, test: true });
  await ida.shows(' test: A test.!');
});

test('the open page removes the text of a message that was taken back, and does not ring for a blocked account', async () => {
  const joy = await Device.start('joy');
  await joy.alert('joy', 'one');
  await joy.shows('joy-bot: one!');
  const { id } = await joy.alert('joy', 'hunter2');
  await joy.shows('joy-bot: hunter2!');
  await lines(2, `login|joy-bot|${PASSWORD}`, `unsend|${id}`);
  await joy.shows('joy-bot: This message was taken back.');
  await lines(2, `login|joy|${PASSWORD}`, 'block|joy-bot');
  await joy.alert('#joys', '@joy look');
  await lines(2, `create|joy-friend|${PASSWORD}`, 'send|joy|hello');
  await joy.shows('joy-bot: This message was taken back.', 'joy-friend: hello!');
});

test('without an open page, the worker gives the cluster a subscription that the browser has replaced', async () => {
  const kay = await Device.start('kay');
  await until('the worker has a login', () =>
    kay.worker.evaluate(async () => (await (await caches.open('plainsong-login')).keys()).length),
  );
  const ticket = await kay.page.evaluate(() => JSON.parse(localStorage['plainsong.ticket']));
  await kay.page.goto('about:blank');
  const testPush = async () => (await lines(2, `login|kay|${ticket}`, 'push|test')).join('\n');
  await lines(2, `login|kay|${ticket}`, 'push|end');
  assert.match(await testPush(), /err\|FORBIDDEN/);
  const keys = { p256dh: createECDH('prime256v1').generateKeys().toString('base64url'), auth: randomBytes(16).toString('base64url') };
  const keyBytes = await kay.worker.evaluate(
    async (subscription) => {
      const { registration, ExtendableEvent } = /** @type {any} */ (self);
      let bytes = 0;
      registration.pushManager.subscribe = async (/** @type {{ applicationServerKey: Uint8Array }} */ options) => {
        bytes = options.applicationServerKey.length;
        return { toJSON: () => subscription };
      };
      await new Promise((waitUntil) => self.dispatchEvent(Object.assign(new ExtendableEvent('pushsubscriptionchange'), { waitUntil })));
      return bytes;
    },
    { keys, endpoint: `https://${SERVICE}/renewed` },
  );
  assert.equal(keyBytes, 65);
  assert.match(await testPush(), /ok\|push\|refused/);
});

test('the page and a push are one notification, which rings for each new message, until it is read or the account signs out', async () => {
  const dee = await Device.start('dee');
  const first = await dee.alert('#dees', '@dee one');
  await dee.shows('#dees: @dee one!');
  await dee.deliver(first);
  await dee.shows('#dees: @dee one');
  const second = await dee.alert('#dees', '@dee <b>two</b>');
  await dee.shows('#dees: @dee <b>two</b>!');
  await dee.deliver(first);
  await dee.shows('#dees: @dee <b>two</b>');
  await dee.alert('dee', 'three');
  await dee.shows('#dees: @dee <b>two</b>', 'dee-bot: three!');
  await dee.hasBadge(3);
  await dee.read(second);
  await dee.shows('dee-bot: three!');
  await dee.hasBadge(1);
  await open(dee.page, 'dee-bot');
  await dee.shows();
  await dee.hasBadge(0);
  // A repeat is shown, as each push must be.
  await dee.deliver(second);
  await dee.shows('#dees: @dee <b>two</b>');
  // A tab at the address of another replica signs out.
  await dee.page.goto(`${url(1)}style.css`);
  const other = await dee.context.newPage();
  await other.goto(url(2));
  await sign(other, 'Sign in', 'dee');
  await until('it knows the addresses', () => other.evaluate(() => localStorage['plainsong.sites']));
  await other.locator('#me').click();
  await button(other, 'Sign out').click();
  await until('all is gone', () =>
    dee.page.evaluate(async () => !(await navigator.serviceWorker.getRegistration()) && !(await caches.keys()).length),
  );
});

test('without an open page each push is shown, and the next push or the page closes what was read', async () => {
  const eve = await Device.start('eve');
  await eve.page.goto('about:blank');
  const [call, direct] = [await eve.alert('#eves', '@eve one'), await eve.alert('eve', 'two')];
  await eve.deliver({ ...call, badge: 1, chats: ['#eves'] });
  await eve.shows('#eves: @eve one!');
  await eve.deliver({ ...direct, badge: 2 });
  await eve.shows('#eves: @eve one!', 'eve-bot: two!');
  await eve.hasBadge(2, eve.worker);
  await eve.read(call);
  const next = await eve.alert('eve', 'three');
  await eve.deliver({ ...next, count: 2, badge: 2, chats: ['eve-bot'] });
  await eve.shows('eve-bot: three!');
  await eve.deliver(await eve.alert('#eves', '@eve four'));
  await eve.deliver('not JSON');
  await eve.shows('#eves: @eve four!', 'eve-bot: three!', ' : There is a new message.!');
  await eve.read(next);
  await eve.page.goto(url(1));
  await eve.shows('#eves: @eve four!');
  await eve.hasBadge(1);
});

test('a tap opens the chat in the open page or in a new one, also when their replica is dead', async () => {
  const fay = await Device.start('fay');
  const { page, context } = fay;
  assert.equal(await page.evaluate(() => navigator.serviceWorker.controller), null, 'the page is older than its worker');
  await until('it knows the replicas', () => page.evaluate(() => localStorage['plainsong.doors']));
  await fay.openAccount();
  await order('kill', 1);
  const call = await fay.alert('#fays', 'disk 3 is full, @fay');
  await fay.deliver(call);
  assert.deepEqual(await fay.tap('#fays'), []);
  await line(page, call.text).waitFor();
  assert.deepEqual([page.url(), await page.getByRole('dialog').count()], [`${url(1)}#fays/${call.id}`, 0]);

  await page.goto('about:blank');
  const direct = await fay.alert('fay', 'call me');
  await fay.deliver(direct);
  await fay.shows('fay-bot: call me!');
  const opened = await fay.tap('fay-bot');
  assert.deepEqual(opened, [`${url(1)}#@fay-bot/${direct.id}`]);
  await fay.shows();
  const fresh = await context.newPage();
  await fresh.goto(opened[0]);
  await line(fresh, 'call me').waitFor();
  await status(fresh, 'connected').waitFor({ state: 'attached' });
});

test('an on-call page rings until it is acknowledged, by a tap and a click or by its button without a tab', async () => {
  const lee = await Device.start('lee');
  const { page } = lee;
  await until('the worker knows the replicas', () =>
    lee.worker.evaluate(async () => {
      const [login] = await (await caches.open('plainsong-login')).matchAll();
      return (await login?.json())?.addresses.length;
    }),
  );
  await open(page, '#lees');
  await say(page, '/oncall');
  await button(page, 'Set up a rotation').click();
  await page.getByLabel('Add a person').selectOption('lee-bot');
  await button(page, 'Save').click();
  await page.locator('.timeline').waitFor();
  await open(page, '#lees');
  await page.getByText('On call: lee, until').waitFor();

  const first = await lee.trigger('disk 3 is full');
  const tag = `page #lees/${first.id}`;
  // The stand-in for the push service closes every connection, and the test delivers the push itself.
  await page.locator('#log').getByText('page to lee failed').waitFor();
  await lee.deliver(first);
  await lee.deliver(first);
  const direct = await lee.alert('lee', 'hello');
  await lee.deliver({ ...direct, chats: ['lee-bot'] });
  await lee.read(first);
  await lee.read(direct);
  await lee.shows(`${tag}: disk 3 is full!`);
  assert.deepEqual(await lee.tap(tag), []);
  await page.waitForURL(`${url(1)}#lees/${first.id}`);
  await button(page.locator('#incidents'), 'Acknowledge').click();
  await page.getByRole('log').getByText('Acknowledged by you').waitFor();

  await page.goto('about:blank');
  const [second, third, fourth] = [await lee.trigger('two'), await lee.trigger('three'), await lee.trigger('four')];
  await lee.deliver(second);
  proxies.forEach((proxy) => proxy.cut());
  await lee.tap(`page #lees/${second.id}`, 'acknowledge');
  await lee.shows(`page #lees/${second.id}: No server could be reached. Try again, or tap to open it.\ntwo!`);
  // The replica that served the worker stays out of reach.
  proxies.slice(1).forEach((proxy) => (proxy.isCut = false));
  await until('the button has acknowledged it', async () => {
    await lee.tap(`page #lees/${second.id}`, 'acknowledge');
    return !(await lee.worker.evaluate('new Ring().inTurn(() => registration.getNotifications()).then((all) => all.length)'));
  });
  assert.deepEqual(await lee.states(), ['acknowledged', 'acknowledged', 'triggered', 'triggered']);
  proxies[0].isCut = false;
  await lee.deliver({ ...third, count: 2, ids: [third.id, fourth.id] });
  await lee.trigger('arrives after the page');
  await lee.tap(`page #lees/${third.id}`, 'acknowledge');
  await lee.shows();
  assert.deepEqual(await lee.states(), [...Array(4).fill('acknowledged'), 'triggered']);
});

test('without a subscription, a tab in the background shows an on-call page until somebody acknowledges it', async () => {
  const max = await Device.start('max', (context) => stubService(context, '127.0.0.1:1'));
  await max.page.locator('#rooms button').waitFor();
  await max.page.evaluate('document.hasFocus = () => false; 0');
  const { id } = await max.trigger('*disk* 3 is full');
  await max.shows(`page #maxs/${id}: disk 3 is full\nin #maxs!`);
  await lines(2, `login|max-bot|${PASSWORD}`, `acknowledge|${id}`);
  await max.shows();
});

test('the page can be installed and starts without a network, where a tap opens a chat that fills later', async () => {
  const gus = await Device.start('gus');
  const { page, context } = gus;
  const tools = await context.newCDPSession(page);
  const { errors, data = '' } = await tools.send('Page.getAppManifest');
  assert.deepEqual([errors, JSON.parse(data).display], [[], 'standalone']);
  const { installabilityErrors } = await tools.send('Page.getInstallabilityErrors');
  assert.deepEqual(
    installabilityErrors.filter(({ errorId }) => errorId !== 'in-incognito'),
    [],
  );
  await page.goto('about:blank');
  const call = await gus.alert('#guss', 'wake up, @gus');
  await gus.deliver(call);
  await gus.shows('#guss: wake up, @gus!');
  proxies.forEach((proxy) => proxy.cut());
  await page.goto(url(1));
  await page.locator('#offline').waitFor();
  const width = await page.evaluate(async () => {
    const icon = Object.assign(new Image(), { src: 'icon.png' });
    await icon.decode();
    return icon.naturalWidth;
  });
  assert.deepEqual([width, await gus.tap('#guss')], [180, []]);
  proxies.forEach((proxy) => (proxy.isCut = false));
  await line(page, call.text).waitFor();
  await box(page, 'Message').waitFor();
});

test('an iPhone without push is told how to install the page', async () => {
  const userAgent =
    'Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.0 Mobile/15E148 Safari/604.1';
  const phone = { userAgent, viewport: { width: 360, height: 640 }, isMobile: true, hasTouch: true };
  const hal = await Device.start(
    'hal',
    (context) => context.addInitScript('delete window.PushManager; delete window.Notification;'),
    phone,
  );
  await hal.openAccount();
  await hal.page.getByText('Share, Add to Home Screen, and open it there.', { exact: true }).waitFor();
  assert.deepEqual(hal.pushes, []);
});

test('a tap on a test page makes Web Push a tested method', async () => {
  const una = await Device.start('una');
  await until('it is subscribed', () => una.pushes.length >= 4);
  await una.openAccount();
  for (const name of ['Set up your phone', 'Test Browser notifications', 'Send a test page']) await button(una.page, name).click();
  await una.page.getByText('no push service accepted the page').waitFor();
  await una.deliver({ chat: 'una', id: 0, from: 'plainsong', text: 'a test', count: 1, test: true, testPage: true });
  await una.shows(' test page: a test!');
  await una.tap(' test page');
  await una.shows();
  await button(una.page, 'Done').click();
  await una.page.getByText('Tested on').waitFor();
});
