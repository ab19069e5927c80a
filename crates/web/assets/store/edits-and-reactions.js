// @ts-check
// The events that say something about a message, such as edits and reactions. Pure.

/** @import { Store } from './store.js' */

/** Events about one message. */
const ABOUT = ['file', 'replied', 'broadcast', 'mentioned', 'oncall_mention', 'edited', 'reacted', 'unreacted'];

export class About {
  /** The last message that a reply has described as edited. */
  lastEdited = 0;

  /** @param {Pick<Store, 'alerts' | 'logs' | 'session'>} store */
  constructor(store) {
    this.store = store;
  }

  /** Whether an event is about a message. @param {string[]} event @returns {boolean} */
  learned(event) {
    const { store } = this;
    const [, name, , what, by, value] = event;
    if (what === 'notify') store.alerts.levels.set(name, value);
    if (!ABOUT.includes(what)) return what === 'notify';
    if (what === 'mentioned') store.alerts.mentions.add(parseInt(value));
    for (const log of store.logs.list(name)) log.learn(what, by, value);
    // In a history, `edited` has no text.
    const [, id, text] = (what === 'edited' && value.match(/^(\d+)\|(.+)/s)) || [];
    if (text) store.logs.amend([Number(id)], text);
    else if (what === 'edited') this.lastEdited = Number(value);
    // The reply to a read of one message, as before an edit, may still have this reaction.
    const isReading = store.session.flights.some(({ fields, fills }) => fields[0] === 'thread' && !fills);
    if (what === 'unreacted' && isReading && store.logs.get(name)) store.logs.checkNext(name);
    // The events of an answer for another log would look like changes.
    const filling = store.session.flights[0]?.fills;
    for (const log of store.logs.list(name)) if (log.asked && (filling ?? log) === log) log.events.push(event);
    return true;
  }
}
