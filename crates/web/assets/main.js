// @ts-check
// The entry point: joins the client (shell/client.js), its connection (connection/socket.js) and the page (shell/app.js).

import { createExchange } from './connection/exchange.js';
import { createKey } from './connection/keys.js';
import { Link } from './connection/link.js';
import { Site } from './connection/site.js';
import { Connection } from './connection/socket.js';
import { forgetHome, goHome, rememberHome } from './features/login/home.js';
import { findWorker, startWorker } from './features/notifications/browser-push.js';
import { setUpApp } from './shell/app.js';
import { Client } from './shell/client.js';
import { watchRelease } from './shell/release.js';
import { openDatabase } from './store/copy/database.js';
import { Keep } from './store/keep.js';

/** The pause between two draws, in which the first is painted and a run of replies is read. */
const DRAW_PAUSE = 20;

/** @param {'localStorage' | 'sessionStorage'} name */
function openStorage(name) {
  try {
    return new Keep(window[name] ?? {});
  } catch {
    return new Keep({});
  }
}

const keep = openStorage('localStorage');
const tab = openStorage('sessionStorage');
const link = new Link(location.origin, Math.random);
link.learn(keep.get('doors', []));
const site = new Site(createExchange(link), learnDoors, changed);

let isQueued = false;
/** When the last draw ended. It is `Infinity` during one. */
let drawnAt = -Infinity;

/** @type {Client} */
const client = new Client({
  keep,
  tab,
  link,
  site,
  createKey,
  openDatabase,
  changed,
  showNotice: (text) => app.showNotice(text),
  write: (line) => connection.write(line),
  leave: () => connection.leave(),
  moveOn() {
    const isLeaving = link.leaveCutOff();
    if (isLeaving) connection.leave();
    return isLeaving;
  },
  onServed() {
    link.served();
    startWorker().then(
      () => client.signedIn && rememberHome(link.doors, true),
      () => {},
    );
    checkRelease();
  },
  onEnded(why) {
    connection.leave();
    forgetHome();
    app.onEnded(why);
  },
});

/** @type {Connection} */
const connection = new Connection(link, {
  changed,
  getSession: () => client.session,
  isWanted: () => client.isWaiting,
  hasAccount: () => Boolean(client.login.account),
  hasSlowRequest: () => Boolean(client.signedIn?.features.some('hasSlowRequest')),
  onConnected: (now) => client.onConnected(now),
  onDisconnected: () => client.onDisconnected(),
  onWoken: () => client.session.isLoggedIn && client.signedIn?.store.marks.resume(),
  tick(now) {
    const idle = client.tick(now);
    app.tick();
    return idle;
  },
});

const app = setUpApp({ client, connection, keep, tab, site, changed });
const checkRelease = watchRelease(() => Boolean(client.signedIn), changed);

/** @param {string[]} doors */
function learnDoors(doors) {
  link.learn(doors);
  keep.set('doors', link.doors);
  app.learnAddresses();
  findWorker().then((worker) => client.signedIn && rememberHome(link.doors, Boolean(worker?.active)));
}

function changed() {
  if (isQueued) return;
  isQueued = true;
  setTimeout(render, performance.now() - drawnAt < DRAW_PAUSE ? DRAW_PAUSE : 0);
}

function render() {
  [isQueued, drawnAt] = [false, Infinity];
  app.render();
  drawnAt = performance.now();
  connection.step();
}

if (!keep.get('ticket')) goHome();
app.start();
// The socket opens while the stored copy is being drawn.
connection.step();
render();
