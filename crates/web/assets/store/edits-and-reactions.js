// @ts-check
// The events that say something about a message, such as edits and reactions. Pure.

/** Events about one message. */
const ABOUT = ['file', 'replied', 'broadcast', 'mentioned', 'oncall_mention', 'edited', 'reacted', 'unreacted'];

export class About {
  /** The last message that a reply has described as edited. */
  lastEdited = 0;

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
    else if (what === 'edited') this.lastEdited = Number(value);
    // The reply to a read of one message, as before an edit, may still have this reaction.
    const isReading = talk.requests.flights.some(({ fields, log }) => fields[0] === 'thread' && !log);
    if (what === 'unreacted' && isReading && talk.logs.get(name)) talk.logs.checkNext(name);
    // The events of an answer for another log would look like changes.
    const filling = talk.requests.flights[0]?.log;
    for (const log of talk.logs.list(name)) if (log.asked && (filling ?? log) === log) log.events.push(event);
    return true;
  }
}
