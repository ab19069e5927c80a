// @ts-check
// The subscription of this login to Web Push. It is repeated after each login: a new ticket or a restored backup has none. Pure.

/** @import { Reply, Texts } from '../../connection/wire.js' */
/** @import { Needs } from './index.js' */

/**
 * The browser's part of Web Push. `subscribe` takes the key of the cluster, and gives the fields of the request `push`.
 * @typedef {object} Pusher
 * @property {() => boolean} isWanted
 * @property {(key: string) => Promise<string[]>} subscribe
 * @property {() => unknown} unsubscribe
 * @property {(login: WorkerLogin) => void} storeLogin
 */

/** A browser that does not reach its push service may never say so. */
const PATIENCE = 10_000;
/** What was refused for now is asked again after this time. */
const AGAIN = 2000;

export const NO_SERVICE = 'This browser cannot reach its push service. You are notified only while this page is open.';
export const REFUSED = `${NO_SERVICE} (The server has refused it.)`;

/** Explains that the cluster's config lacks the host of a push service. @param {string} endpoint */
const explainRefusedHost = (endpoint) =>
  `${NO_SERVICE} (The server does not push to ${endpoint.split('/')[2]}. Its operator can add that host to push.hosts.)`;

/** What the answers to `push|test` mean, by their last field or their code. @type {Texts} */
const TEST_RESULTS = {
  accepted: 'The push service accepted the test notification. If it does not appear, check the notification settings of this device.',
  refused: 'The push service refused the test notification, or did not answer. Turn notifications off and on, or ask the operator.',
  SLOW_DOWN: 'Wait ten seconds before the next test.',
  FORBIDDEN: 'The server has no subscription for this browser. Turn notifications off and on.',
};

export class Push {
  /** Why a closed page is not alerted, as a sentence. */
  problem = '';
  /** Whether the cluster has accepted the subscription. */
  isSubscribed = false;
  /** Whether the login has its ticket. */
  hasTicket = false;
  /** It is missing without a page. @type {Pusher | undefined} */
  pusher;
  /** The cluster's public key, once it is known. */
  key = '';
  /** Whether a test notification is being sent, and how the last one went, as a sentence. */
  isTesting = false;
  testResult = '';
  /** Counts the attempts. Only the last one goes on, so no subscription overtakes its end. */
  attempt = 0;
  /** What `tick` does at a time. @type {{ at: number, act: () => void } | null} */
  timer = null;

  /** @param {Needs} needs */
  constructor(needs) {
    this.needs = needs;
  }

  /** The switch was clicked. @param {boolean} isOn */
  turn(isOn) {
    this.needs.keep.set('notify', isOn);
    this.needs.keep.set('push', true);
    this.testResult = '';
    return this.sync();
  }

  /** Asks the server to push a test notification to this browser. */
  sendTest() {
    if (this.isTesting) return;
    const report = (/** @type {string} */ result, isTesting = false) => {
      this.testResult = result;
      this.isTesting = isTesting;
      this.needs.changed();
    };
    if (!this.needs.session.isLoggedIn) return report('There is no connection to the server. Try again.');
    report('Sending a test notification…', true);
    const lost = () => report('The connection was lost during the test. Try again.');
    this.needs.session.ask(
      ['push', 'test'],
      ({ code, fields }) => {
        report(TEST_RESULTS[code ?? `${fields?.[2]}`] ?? 'The server cannot send a test notification now. Try again.');
      },
      { isOnce: true, lost },
    );
  }

  tick() {
    const { timer } = this;
    if (!timer || this.needs.session.now < timer.at) return;
    this.timer = null;
    timer.act();
  }

  /** Subscribes or ends the subscription, as the switch says. `push` is stored while the cluster may have one. */
  async sync() {
    const { needs } = this;
    const { pusher } = this;
    const attempt = ++this.attempt;
    const isLast = () => attempt === this.attempt && needs.session.isLoggedIn;
    this.timer = null;
    if (!pusher) return;
    if (!pusher.isWanted()) {
      this.report('');
      if (!needs.keep.get('push')) return;
      pusher.unsubscribe();
      if (await this.ask(isLast, 'end')) needs.keep.set('push');
      return;
    }
    const [, , key] = (await this.ask(isLast)) ?? [];
    if (!key) return;
    this.key = key;
    this.timer = { at: needs.session.now + PATIENCE, act: () => this.report(NO_SERVICE) };
    const fields = await pusher.subscribe(key).catch(() => null);
    if (!isLast()) return;
    this.timer = null;
    if (!fields) {
      this.shareLogin();
      return this.report(NO_SERVICE);
    }
    needs.keep.set('push', true);
    const answer = await this.ask(isLast, ...fields);
    if (!answer) return;
    // A backup with another key was restored between the two requests.
    if (answer[2] !== key) this.sync();
    else {
      this.shareLogin();
      this.report('', true);
    }
  }

  /** Gives the worker the login with which it renews the subscription and acknowledges incidents. */
  shareLogin() {
    const { me, keep } = this.needs;
    this.pusher?.storeLogin({ name: me, ticket: keep.get('ticket'), key: this.key, addresses: keep.get('doors', []) });
  }

  /**
   * Gives the fields of the answer to `push`. Nothing if it is refused, or the attempt is over.
   * @param {() => boolean} isLast @param {string[]} fields @returns {Promise<string[] | void>}
   */
  async ask(isLast, ...fields) {
    const { needs } = this;
    if (!isLast()) return;
    /** @type {Reply} */
    const { code, isForNow, fields: answer } = await new Promise((done) => needs.session.ask(['push', ...fields], done, { isOnce: true }));
    if (!isLast()) return;
    if (isForNow) this.timer = { at: needs.session.now + AGAIN, act: () => this.sync() };
    const [, , endpoint] = fields;
    if (code === 'FORBIDDEN' && endpoint) this.report(explainRefusedHost(endpoint));
    else if (code && !isForNow && fields[0] !== 'end') this.report(REFUSED);
    return answer;
  }

  /** @param {string} problem */
  report(problem, isSubscribed = false) {
    this.problem = problem;
    this.isSubscribed = isSubscribed;
    this.needs.changed();
  }
}
