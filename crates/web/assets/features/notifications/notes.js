// @ts-check
// The notifications of an open page, and the number on its icon. One that is shown ends when it is read, and with the login.

/* global Ring */
import { clearWorker, findWorker, setBadge } from './browser-push.js';
import './chat-notification.js';
import { toPlainText } from '../../store/text/text.js';
import { chatOf } from '../../connection/wire.js';

/** @import { Line } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

const LETTERS_MAX = 300;
/** Another tab that shows the line says so within this time. Each tab adds a random part, so that one of several is the first. */
const TABS_WAIT = 400;
const TURNS = 400;

/** Tells each line once, however many tabs are open, and not if one of them shows it. */
export class Notes {
  ring = new Ring();
  /** Those that were shown without a worker. @type {Set<Notification>} */
  shown = new Set();
  /** What other tabs have shown or told. @type {Set<number>} */
  done = new Set();
  /** What this page has last shown for each chat. @type {Map<string, News>} */
  latest = new Map();
  tabs = new BroadcastChannel('plainsong');
  wait = TABS_WAIT + Math.random() * TURNS;
  /** The read marks and the badge at the last `tidy`. Unknown until the chats of this login are listed. @type {string | undefined} */
  tidied;
  

  /** `open(address)` follows a click. @param {Needs} needs @param {(address: string) => void} open */
  constructor(needs, open) {
    this.needs = needs;
    this.open = open;
    this.tabs.onmessage = ({ data }) => this.done.add(data);
  }

  /** @param {Line} line */
  seen(line) {
    this.tabs.postMessage(line.id);
  }

  /** Shows a message, unless it is read by then. @param {Line} line */
  tell(line) {
    // The sender's display name is looked up during the wait.
    this.needs.people.get(line.from);
    setTimeout(() => {
      if (this.done.has(line.id) || this.isOver(line)) return;
      this.tabs.postMessage(line.id);
      this.show(line);
    }, this.wait);
  }

  isOver = (/** @type {Line} */ line) => this.needs.signal.aborted || this.needs.chats.isRead(line) || this.needs.logs.erased.includes(line.id);

  /** @param {Line} line */
  async show(line) {
    const chat = chatOf(line, this.needs.me);
    const text = [...toPlainText(line)].slice(0, LETTERS_MAX).join('');
    const news = { chat, id: line.id, from: this.needs.people.label(line.from), text, count: this.needs.alerts.counts().get(chat) ?? 1 };
    const worker = await findWorker();
    if (this.isOver(line)) return;
    this.latest.set(chat, news);
    if (await (worker && this.ring.show(worker, news).then(() => true, () => false))) return;
    const options = Ring.noteOf(news);
    try {
      const note = new Notification(options.title, options);
      this.shown.add(note);
      note.onclose = () => this.shown.delete(note);
      note.onclick = () => {
        window.focus();
        note.close();
        this.open(options.data);
      };
    } catch {
      // Phones show only those of a worker.
    }
  }

  /** Shows on-call pages that no push brings, unless the person is looking at this tab. @param {News} news */
  async showPage(news) {
    const { push } = this.needs;
    if (push.isSubscribed || document.hasFocus()) return;
    push.shareLogin();
    const worker = await findWorker();
    if (worker) await this.ring.showPage(worker, news).catch(() => {});
  }

  /** Closes the on-call pages that need no answer any more. @param {(news: News) => boolean} isOver */
  async closePages(isOver) {
    const worker = await findWorker();
    if (worker) await this.ring.closePages(worker, isOver).catch(() => {});
  }

  /** Removes the text of erased messages from the notifications, without a sound. */
  replaceErased() {
    for (const [chat, news] of this.latest) {
      if (!this.needs.logs.erased.includes(news.id)) continue;
      this.latest.delete(chat);
      for (const note of this.shown) if (Ring.idOf(note) === news.id) note.close();
      findWorker().then((worker) => worker && this.ring.show(worker, { ...news, count: news.count - 1, unsent: true })).catch(() => {});
    }
  }

  /** Closes what is read and sets the badge, if either has changed. */
  tidy() {
    const { activity, chats, alerts } = this.needs;
    const { isLoggedIn } = this.needs.session;
    if (!isLoggedIn || !chats.isListed || !activity.isKnown) return;
    this.replaceErased();
    if (activity.isFetching) return;
    const { badge } = alerts;
    const marks = [...chats.all.values()].map(({ read, unread }) => (unread ? read : `${read}.`));
    const [before, now] = [this.tidied, `${marks} ${badge}`];
    if (before === now) return;
    this.tidied = now;
    setBadge(badge);
    const close = (/** @type {Notification} */ note) => {
      if (note.tag !== Ring.TEST_TAG && !Ring.pageOf(note) && chats.isSettled(note.tag, Ring.idOf(note), before === undefined)) note.close();
    };
    this.shown.forEach(close);
    this.ring.inTurn(async () => (await (await findWorker())?.getNotifications())?.forEach(close));
  }

  /** The page is looked at again. A push that came late may have shown what is read. */
  doubt() {
    this.tidied &&= '?';
  }

  /** Removes those that only this page can open. */
  close() {
    this.shown.forEach((note) => note.close());
  }

  /** The login has ended. */
  closeAll() {
    this.close();
    this.tabs.close();
    this.ring.inTurn(() => clearWorker());
  }
}
