// @ts-check
// The subscription of this login to Web Push. It is repeated after each login: a new ticket or a restored backup has none. Pure.

/** A browser that does not reach its push service may never say so. */
const PATIENCE = 10_000;
/** What was refused for now is asked again after this time. An upgrade takes longer than an election. */
const AGAIN = 2000;
const AGAIN_UPGRADING = 30_000;

export const NO_SERVICE = 'This browser does not reach its push service. You are alerted while this page is open.';
export const REFUSED = `${NO_SERVICE} (The server has refused it.)`;

export class Push {
  /** Why a closed page is not alerted, as a sentence. */
  problem = '';
  /** Counts the attempts. Only the last one goes on, so no subscription overtakes its end. */
  attempt = 0;
  /** What `tick` does at a time. @type {{ at: number, act: () => void } | null} */
  timer = null;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** The switch was clicked. @param {boolean} isOn */
  turn(isOn) {
    this.talk.keep.set('notify', isOn);
    this.talk.keep.set('push', true);
    return this.sync();
  }

  tick() {
    const { timer } = this;
    if (!timer || this.talk.now < timer.at) return;
    this.timer = null;
    timer.act();
  }

  /** Subscribes or ends the subscription, as the switch says. `push` is stored while the cluster may have one. */
  async sync() {
    const { talk } = this;
    const { pusher } = talk.shell;
    const attempt = ++this.attempt;
    const isLast = () => attempt === this.attempt && talk.push === this && talk.isIn;
    this.timer = null;
    if (!pusher) return;
    if (!pusher.isWanted()) {
      this.report('');
      if (!talk.keep.get('push')) return;
      pusher.unsubscribe();
      if (await this.ask(isLast, 'end')) talk.keep.set('push');
      return;
    }
    const [, , key] = (await this.ask(isLast)) ?? [];
    if (!key) return;
    this.timer = { at: talk.now + PATIENCE, act: () => this.report(NO_SERVICE) };
    const fields = await pusher.subscribe(key).catch(() => null);
    if (!isLast()) return;
    this.timer = null;
    if (!fields) return this.report(NO_SERVICE);
    talk.keep.set('push', true);
    const answer = await this.ask(isLast, ...fields);
    if (answer?.[2] === key) this.report('');
    // A backup with another key was restored between the two requests.
    else if (answer) this.sync();
  }

  /**
   * Gives the fields of the answer to `push`. Nothing if it is refused, or the attempt is over.
   * @param {() => boolean} isLast @param {string[]} fields @returns {Promise<string[] | void>}
   */
  async ask(isLast, ...fields) {
    const { talk } = this;
    if (!isLast()) return;
    /** @type {Reply} */
    const { code, isForNow, fields: answer } = await new Promise((done) => talk.ask(['push', ...fields], done, { isOnce: true }));
    if (!isLast()) return;
    const isUpgrading = code === 'UPGRADING';
    if (isForNow || isUpgrading) this.timer = { at: talk.now + (isUpgrading ? AGAIN_UPGRADING : AGAIN), act: () => this.sync() };
    if (code && (isUpgrading || !isForNow) && fields[0] !== 'end') this.report(REFUSED);
    return answer;
  }

  /** @param {string} problem */
  report(problem) {
    this.problem = problem;
    this.talk.shell.changed();
  }
}
