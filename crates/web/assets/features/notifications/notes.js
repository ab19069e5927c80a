// @ts-check
// The notifications of an open page, and the number on its icon. One that is shown ends when it is read, and with the login.

/* global Ring */
import { clearWorker, findWorker, setBadge } from './browser-push.js';
import './chat-notification.js';
import { listGroups, titleOf } from '../oncall/titles.js';
import { summarise } from '../oncall/wording.js';
import { toPlainText } from '../../store/text/text.js';
import { chatOf } from '../../connection/wire.js';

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
  /** The version of the incidents at the last `closeHandledPages`. */
  incidentsVersion = 0;
  isClosingPages = false;

  /** `open(address)` follows a click. @param {Talk} talk @param {(address: string) => void} open */
  constructor(talk, open) {
    this.talk = talk;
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
    this.talk.people.get(line.from);
    setTimeout(() => {
      if (this.done.has(line.id) || this.isOver(line)) return;
      this.tabs.postMessage(line.id);
      this.show(line);
    }, this.wait);
  }

  isOver = (/** @type {Line} */ line) => !this.talk.me || this.talk.chats.isRead(line) || this.talk.logs.erased.includes(line.id);

  /** @param {Line} line */
  async show(line) {
    const chat = chatOf(line, this.talk.me);
    const text = [...toPlainText(line)].slice(0, LETTERS_MAX).join('');
    const news = { chat, id: line.id, from: this.talk.people.label(line.from), text, count: this.talk.alerts.counts().get(chat) ?? 1 };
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

  /** Shows on-call pages that no push brings, unless the person is looking at this tab. @param {Incident[]} incidents */
  async showPage(incidents) {
    const { push } = this.talk;
    if (push.isSubscribed || document.hasFocus()) return;
    const [{ room, id, text }] = incidents;
    const paged = incidents.filter((incident) => incident.room === room);
    const ids = paged.map((incident) => incident.id);
    const summary = { title: titleOf(paged[0]), body: [...listGroups(paged), `in ${room}`].join('\n') };
    push.shareLogin();
    const worker = await findWorker();
    if (worker) await this.ring.showPage(worker, { chat: room, id, from: '', text: summarise(text), count: ids.length, ids, ...summary }).catch(() => {});
  }

  /** Closes the on-call pages whose incidents are known to be acknowledged or resolved. */
  async closeHandledPages() {
    const { incidents } = this.talk;
    if (this.isClosingPages || this.incidentsVersion === incidents.version || !(incidents.unresolved.size + incidents.resolved.size)) return;
    this.incidentsVersion = incidents.version;
    this.isClosingPages = true;
    const isOver = (/** @type {News} */ { chat, id, count }) => {
      const isHandled = (incidents.get(id)?.state ?? 'triggered') !== 'triggered';
      return isHandled && (count < 2 || !incidents.open.some(({ room, state }) => room === chat && state === 'triggered'));
    };
    const worker = await findWorker();
    if (worker) await this.ring.closePages(worker, isOver).catch(() => {});
    this.isClosingPages = false;
    if (this.talk.isIn) this.closeHandledPages();
  }

  /** Removes the text of erased messages from the notifications, without a sound. */
  replaceErased() {
    for (const [chat, news] of this.latest) {
      if (!this.talk.logs.erased.includes(news.id)) continue;
      this.latest.delete(chat);
      for (const note of this.shown) if (Ring.idOf(note) === news.id) note.close();
      findWorker().then((worker) => worker && this.ring.show(worker, { ...news, count: news.count - 1, unsent: true })).catch(() => {});
    }
  }

  /** Closes what is read and sets the badge, if either has changed. */
  tidy() {
    const { activity, chats, alerts, isIn } = this.talk;
    if (!isIn || !chats.isListed || !activity.isKnown) return;
    this.replaceErased();
    this.closeHandledPages();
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

  /** The login has ended. `isForGood`: by *Sign out*. */
  closeAll(isForGood = false) {
    this.close();
    this.latest.clear();
    this.tidied = undefined;
    this.incidentsVersion = 0;
    this.ring.inTurn(() => clearWorker(isForGood));
  }
}
