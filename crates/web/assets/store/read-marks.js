// @ts-check
// How far the open chat was read, and where its *New* line stands. Nothing counts as read that was not in view. Pure.

/** `read` is sent at most so often. */
const READ_EVERY = 1000;

export class Marks {
  /** The *New* line stands behind this id. `Infinity`: there is none. Unknown until the chats are listed. @type {number | undefined} */
  mark;
  /** The chat whose read mark is to be sent. @type {Chat | null} */
  toRead = null;
  readAt = 0;
  /** The newest line of the open chat that was in view. The replica may not know it yet. */
  seen = 0;
  /** What came while the page was asleep or without a connection is not counted yet. */
  isBehind = false;

  /** @param {Talk} talk */
  constructor(talk) {
    this.talk = talk;
  }

  /** Another chat is open. */
  open() {
    const { open, chats, keep } = this.talk;
    const { [open]: marked, ...others } = this.marked;
    this.mark = chats.isListed ? this.unseen() : undefined;
    this.seen = 0;
    if (marked) this.mark = marked - 1;
    keep.set('marked', others);
  }

  tick() {
    if (this.toRead && this.talk.now - this.readAt >= READ_EVERY) this.tellRead();
  }

  /** The newest line of the open chat is in view. */
  see() {
    const { talk } = this;
    const chat = talk.chats.get(talk.open);
    const log = talk.log;
    if (!talk.isIn || !chat || !log?.isLive || log.asked || this.isBehind || this.mark === undefined || !chat.unread) return;
    Object.assign(chat, { read: chat.newest, unread: 0, calls: 0 });
    this.toRead = chat;
    this.seen = chat.read;
    talk.shell.changed();
  }

  /** Up to where the open chat was read, if there is more. */
  unseen() {
    const chat = this.talk.chats.get(this.talk.open);
    return chat?.unread && chat.newest > this.seen ? Math.max(chat.read, this.seen) : Infinity;
  }

  /** The newest lines are not in view, or the window has no focus. */
  miss() {
    if (this.mark !== Infinity || this.unseen() === Infinity) return;
    this.mark = this.unseen();
    this.talk.shell.changed();
  }

  /** The window has the focus again: what came meanwhile is below the unread line. */
  back() {
    if (this.unseen() !== Infinity) this.mark = this.unseen();
  }

  /** The page has a connection again, or has slept. What came meanwhile was not seen, even if the window has had the focus. */
  resume() {
    const { chats } = this.talk;
    if (this.isBehind || !chats.isListed) return chats.list();
    this.isBehind = true;
    chats.list(() => {
      this.isBehind = false;
      this.back();
    });
  }

  tellRead() {
    const { talk } = this;
    const { name, read } = /** @type {Chat} */ (this.toRead);
    Object.assign(this, { toRead: null, readAt: talk.now });
    if (!talk.isIn) return;
    talk.ask(['read', name, read], () => {
      // A list of chats that was asked for before has brought the old mark back.
      const chat = talk.chats.get(name);
      if (chat && chat.read < read) talk.chats.wasRead(chat, read);
    });
  }

  /** Chats that were marked as unread, and from which message on. @returns {Record<string, number>} */
  get marked() {
    return this.talk.keep.get('marked', {});
  }

  /** The open chat counts as unread from this message on, until it is opened again. @param {number} id */
  markUnread(id) {
    const { talk } = this;
    talk.keep.set('marked', { ...this.marked, [talk.open]: id });
    this.mark = id - 1;
    talk.shell.changed();
  }
}
