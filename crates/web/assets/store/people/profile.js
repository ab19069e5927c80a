// @ts-check
// This account's own profile: its display name, status, role, pause, quiet hours and password resets. Pure, except that it reads the date.

import { countDown } from '../../connection/durations.js';
import { LIMITS, RAN_OUT } from '../action-limits.js';
import { asDisplayName, checkDisplayName } from '../names.js';
import { isQuiet, parseQuietHours, printQuietHours } from './quiet-hours.js';
import { explain } from '../requests.js';

/** @import { Texts } from '../../connection/wire.js' */
/** @import { ActionKind } from '../action-types.js' */
/** @import { QuietHours } from './quiet-hours.js' */
/** @import { Store } from '../store.js' */

/** A device announces resets only if the newest is more recent than this. The settings always list them. */
const ANNOUNCED_FOR = 30 * 86_400_000;

/** The outbox's descriptions of a change, by its setting. @type {Texts} */
const CHANGES = {
  name: 'Change your display name',
  status: 'Change your status',
  pause: 'Change your pause',
  quiet: 'Change your quiet hours',
};

export class Profile {
  displayName = '';
  isAdmin = false;
  /** The end of the pause, or 0. */
  pausedUntil = 0;
  /** @type {QuietHours | null} */
  quietHours = null;
  /** The resets of the password, the oldest first. @type {{ by: string, time: number }[]} */
  resets = [];

  /** @param {Pick<Store, 'keep' | 'me' | 'outbox' | 'people' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /** The outbox's row for the settings. @returns {Record<string, ActionKind>} */
  get kinds() {
    return {
      profile: {
        limit: LIMITS.day,
        describe: ({ value = '' }) => CHANGES[value],
        explain: (reply) => explain(reply),
        listLanes: () => ['profile'],
        // An earlier attempt had more of its duration left.
        isHarmless: (code) => code === 'KEY_REUSED',
        send({ value = '', fields: [first = '', ...rest] = [] }, { age, ask, finish }) {
          const left = value === 'pause' ? countDown(first, age) : first;
          if (left === undefined) finish(RAN_OUT);
          else ask(['profile', value, left, ...rest], finish);
        },
        onDone: (action, reply, { isAwaited }) => isAwaited || this.fetch(),
      },
    };
  }

  /** Fetches the profile. @param {() => void} [done] is also called if no reply comes */
  fetch(done) {
    const { store } = this;
    store.session.ask(
      ['profile'],
      ({ code, data }) => {
        if (!code) this.learn(data);
        done?.();
      },
      { lost: done },
    );
  }

  /** Stores the reply to `profile`. @param {string[][]} data */
  learn(data) {
    const { people, me } = this.store;
    const settings = new Map(data.filter(([word]) => word === 'profile').map(([, what, value]) => [what, value]));
    this.displayName = settings.get('name') ?? '';
    this.isAdmin = settings.get('role') === 'admin';
    this.pausedUntil = Date.parse(settings.get('pause') ?? '') || 0;
    this.quietHours = parseQuietHours(settings.get('quiet') ?? '');
    this.resets = data.filter(([word]) => word === 'reset').map(([, by, time]) => ({ by, time: Date.parse(time) }));
    people.update([{ ...people.get(me), displayName: this.displayName, isAdmin: this.isAdmin, pausedUntil: this.pausedUntil }]);
    // Only `whois` has the picture, the status, and the end of the quiet hours.
    people.refresh([me]);
  }

  /** Whether notifications are held back, by a pause or by the quiet hours. */
  isPaused(now = Date.now()) {
    return this.pausedUntil > now || Boolean(this.quietHours && isQuiet(this.quietHours, now));
  }

  /** Changes a setting, and resolves with the reason if that has failed. @param {string} what @param {string[]} fields */
  async set(what, ...fields) {
    const { problem } = await this.store.outbox.submit({ kind: 'profile', chat: '', value: what, fields });
    if (!problem && what === 'status') this.store.people.lookUp([this.store.me]);
    if (!problem && this.store.session.isLoggedIn) await new Promise((resolve) => this.fetch(() => resolve('')));
    return problem;
  }

  /** Sets the display name, or removes it if the text is empty. @param {string} typed */
  async setDisplayName(typed) {
    const displayName = asDisplayName(typed);
    return checkDisplayName(displayName) || this.set('name', displayName);
  }

  /** Pauses notifications for a duration such as `1h`, or until a time. An empty text resumes them. @param {string} until */
  pause(until) {
    return this.set('pause', until);
  }

  /** @param {QuietHours | null} hours */
  async setQuietHours(hours) {
    if (hours && hours.from === hours.until) return 'Choose two different times.';
    return this.set('quiet', hours ? printQuietHours(hours) : '');
  }

  /** Returns the resets that have not been dismissed on this device. Whoever opened a reset link cannot dismiss them for the owner. */
  unseenResets(now = Date.now()) {
    const newest = this.resets.at(-1);
    if (!newest || now - newest.time > ANNOUNCED_FOR) return [];
    const seenUntil = this.store.keep.get('seenReset', 0);
    return this.resets.filter(({ time }) => time > seenUntil);
  }

  dismissResets() {
    this.store.keep.set('seenReset', this.resets.at(-1)?.time);
  }
}
