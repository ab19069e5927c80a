// @ts-check
// The events that say something about a message, such as edits and reactions. Pure.

/** Events about one message. */
const ABOUT = ['file', 'replied', 'broadcast', 'mentioned', 'oncall_mention', 'edited', 'reacted', 'unreacted'];

export class About {
  /** @param {Store} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** Whether an event is about a message. @param {string[]} event @returns {boolean} */
  learned(event) {
    const { talk } = this;
    const [, name, , what, by, value] = event;
    if (what === 'notify') talk.alerts.levels.set(name, value);
    if (!ABOUT.includes(what)) return what === 'notify';
    if (what === 'mentioned') talk.alerts.mentions.add(parseInt(value));
    for (const log of talk.logs.list(name)) log.learn(what, by, value);
    // In a history, `edited` has no text.
    const [, id, text] = (what === 'edited' && value.match(/^(\d+)\|(.+)/s)) || [];
    if (text) talk.logs.amend([Number(id)], text);
    // The events of an answer for another log would look like changes.
    const filling = talk.requests.flights[0]?.log;
    for (const log of talk.logs.list(name)) if (log.asked && (filling ?? log) === log) log.events.push(event);
    return true;
  }
}
