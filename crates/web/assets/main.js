// @ts-check
// The entry point: joins the conversation (shell/talk.js), the connection (connection/socket.js) and the shell (shell/app.js).

import { createExchange } from './connection/exchange.js';
import { Link } from './connection/link.js';
import { watchRelease } from './shell/release.js';
import { Connection } from './connection/socket.js';
import { forgetHome, goHome, rememberHome } from './features/login/home.js';
import { followSignInLinks } from './features/login/sign-in-link.js';
import { followStoredLogin } from './features/login/tabs.js';
import { canNotify, findWorker, startWorker, storeLogin, subscribe, unsubscribe } from './features/notifications/browser-push.js';
import { Keep } from './store/keep.js';
import { Talk } from './shell/talk.js';
import { setUpApp } from './shell/app.js';

/** @param {'localStorage' | 'sessionStorage'} name */
const storage = (name) => {
  try {
    return new Keep(window[name] ?? {});
  } catch {
    return new Keep({});
  }
};
const keep = storage('localStorage');
const tab = storage('sessionStorage');
const link = new Link(location.origin, Math.random);
link.learn(keep.get('doors', []));

const exchange = createExchange(link);
/** The pause between two draws, in which the first is painted and a run of replies is read. */
const DRAW_PAUSE = 20;
let isQueued = false;
/** When the last draw ended. It is `Infinity` during one. */
let drawnAt = -Infinity;
const talk = new Talk(keep, tab, {
  write: (line) => connection.write(line),
  changed,
  leave: () => connection.leave(),
  moveOn() {
    const isLeaving = link.leaveCutOff();
    if (isLeaving) connection.leave();
    return isLeaving;
  },
  exchange: (requests) => exchange(requests).finally(changed),
  key: () => Array.from(crypto.getRandomValues(new Uint8Array(12)), (byte) => byte.toString(36).padStart(2, '0')).join(''),
  tell: (line) => app.tell(line),
  pusher: { isWanted: () => canNotify(keep), subscribe, unsubscribe, storeLogin },
  learned(doors) {
    link.learn(doors);
    keep.set('doors', link.doors);
    app.learnAddresses();
    findWorker().then((worker) => talk.me && rememberHome(link.doors, Boolean(worker?.active)));
  },
  served() {
    link.served();
    startWorker().then(() => talk.me && rememberHome(link.doors, true), () => {});
    checkRelease();
  },
  ended(why) {
    connection.leave();
    forgetHome();
    app.ended(why);
  },
});
const connection = new Connection(talk, link, changed, () => app.tick());
followSignInLinks(talk, connection);
const app = setUpApp(talk, connection, changed);
const checkRelease = watchRelease(talk, app);

function changed() {
  if (isQueued) return;
  isQueued = true;
  setTimeout(draw, performance.now() - drawnAt < DRAW_PAUSE ? DRAW_PAUSE : 0);
}

function draw() {
  [isQueued, drawnAt] = [false, Infinity];
  app.draw();
  drawnAt = performance.now();
  connection.step();
}

if (!keep.get('ticket')) goHome();
followStoredLogin(talk, connection, changed);
addEventListener('storage', ({ key }) => key?.startsWith('plainsong.outbox ') && talk.onOutboxStored(performance.now()));
// The socket opens while the stored copy is being drawn.
connection.step();
draw();
