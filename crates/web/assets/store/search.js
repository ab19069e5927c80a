// @ts-check
// Finds chats and people by a name that was typed, and checks whom a message mentions.

import { findTeam } from './team-mentions.js';
import { findMentions } from './text/mentions.js';
import { asName, exactly, inside, quoted, sentence } from '../connection/wire.js';
import { explainRefusal } from './rooms.js';

/** @import { Store } from './store.js' */

/** The length of the names in one request for accounts: a regex has at most 1 KiB. */
const NAMES_LENGTH_MAX = 300;
const CLOSED = 'This room is private. Ask one of its members to add you.';

export class Search {
  /** Sends the last request for suggested names again, as long as it has no answer. @type {(() => void) | null} */
  askForPeople = null;

  /** @param {Pick<Store, 'chats' | 'directory' | 'me' | 'people' | 'presence' | 'session' | 'showNotice'>} store */
  constructor(store) {
    this.store = store;
  }

  /**
   * Opens the chat of a name that was typed, and joins a room. `done(name, problem)`. A room that does not exist is created. With
   * `missing`, that is called instead, and a name without `#` may be a room's, too.
   * @param {string} typed @param {(name: string, problem?: string) => void} done @param {() => void} [missing]
   * @returns {unknown}
   */
  find(typed, done, missing) {
    const { store } = this;
    // A chat may have a name that nobody can type, as `@pager` does.
    const name = store.chats.all.has(typed) ? typed : asName(typed);
    if (!name) return done('', sentence('BAD_NAME'));
    if (store.chats.all.has(name)) return done(name);
    if (name.startsWith('#')) {
      if (missing) return store.session.act(['members', name], ({ code }) => (code === 'NO_SUCH_ROOM' ? missing() : this.find(name, done)));
      return store.session.act(['join', name], ({ fields, code, reason }) => {
        if (code) done('', code === 'FORBIDDEN' ? CLOSED : explainRefusal(code, reason));
        else store.chats.list(() => done(`${fields?.[2]}`));
      });
    }
    // Names are stored in lower case. Letter by letter: a last sigma is another one in words.
    const small = Array.from(name, (letter) => letter.toLowerCase()).join('');
    store.session.ask(['list', exactly(...new Set([small, name.toLowerCase()]))], ({ data, code }) => {
      const found = data[0]?.[1];
      if (!found && missing) return this.find(`#${name}`, done, missing);
      if (!found) return done('', sentence(code ?? 'NO_SUCH_USER'));
      store.chats.meet(found);
      done(found);
    });
  }

  /** Says why a room cannot be joined, if that is so. @param {string} room @param {(refusal: string) => void} done */
  canJoin(room, done) {
    // Only members see those of a closed room.
    this.store.session.act(['members', room], ({ code }) =>
      done(code ? sentence(code, { NOT_A_MEMBER: CLOSED, NO_SUCH_ROOM: `There is no ${inside(room)}.` }) : ''),
    );
  }

  /**
   * People whose account names or display names begin so: at once those of the open room and of the chats, then all. One's own name counts only as a whole.
   * @param {string} begun @param {(names: string[]) => void} done
   */
  people(begun, done) {
    const { store } = this;
    const small = begun.toLowerCase();
    const near = [{ name: store.me }, ...(store.presence.here?.people ?? []), ...store.chats.all.values()].map(({ name }) => name);
    const found = new Set(near);
    const tell = (/** @type {string[]} */ names) => {
      names.forEach((name) => found.add(name));
      const matching = [...found].filter(
        (name) => (name !== store.me || name === small) && store.people.matches(name, small) && store.directory.isReachable(name),
      );
      // Anyone can choose any display name, so those who have the typed account name come first.
      done(matching.sort((a, b) => Number(b.startsWith(small)) - Number(a.startsWith(small))));
    };
    tell([]);
    if (!small) return;
    const ask = () => {
      store.session.ask(['list', `^${quoted(small)}`], ({ data }) => {
        if (this.askForPeople === ask) this.askForPeople = null;
        tell(data.map(([, name]) => name));
      });
      store.people.search(small, tell);
    };
    this.askForPeople = ask;
    if (store.session.isLoggedIn) ask();
  }

  /**
   * Looks up which accounts exist. `done` gets a function that picks the names which some of these mentions mean.
   * @param {string[][]} mentions @param {(pick: (mentions: string[][]) => string[]) => void} done
   */
  resolveMentions(mentions, done) {
    const { store } = this;
    const known = new Set(['all', ...store.directory.everyone, store.me, ...(store.presence.here?.people ?? []).map(({ name }) => name)]);
    const pick = (/** @type {string[][]} */ some) => [
      ...new Set(some.flatMap((names) => names.find((name) => known.has(name)) ?? findTeam(store, names, store.chats.open) ?? [])),
    ];
    const unknown = [...new Set(mentions.flat())].filter((name) => asName(name) && !known.has(name));
    const askNext = () => {
      if (!unknown.length) return done(pick);
      const asked = unknown.splice(0, 1);
      while (unknown.length && exactly(...asked, unknown[0]).length <= NAMES_LENGTH_MAX) asked.push(...unknown.splice(0, 1));
      store.session.ask(['list', exactly(...asked)], ({ data }) => {
        data.forEach(([, name]) => known.add(name));
        askNext();
      });
    };
    askNext();
  }

  /** Tells the writer of an edit that the mentions which it adds alert no one. @param {string} before @param {string} after */
  checkEdit(before, after) {
    const [old, now] = [findMentions(before), findMentions(after)];
    if (now.every((names) => old.some((other) => `${other}` === `${names}`))) return;
    this.resolveMentions([...old, ...now], (pick) => {
      const alerted = [this.store.me, ...pick(old)];
      const added = pick(now)
        .filter((name) => !alerted.includes(name))
        .map((name) => inside(`@${name}`));
      if (added.length) this.store.showNotice(`Saved, but an edit notifies no one. To notify ${added.join(', ')}, send a new message.`);
    });
  }
}
