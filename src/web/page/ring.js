// @ts-check
// The notification of a chat. The page and its worker both show it through this file, so a message that reaches both rings once.
//
// The worker is a classic script and the page a module. So this file has no `import` or `export`, and defines the global `Ring`.

/**
 * What a push carries: the newest message that alerts in a chat, and their `count`. `badge` counts those of all `chats`.
 * @typedef {{ chat: string, id: number, from: string, text: string, count: number, badge?: number, chats?: string[] }} News
 */
/** The last message of a chat that has rung, and when. @typedef {{ id: number, time: number }} Rung */
/** What counts of a notification that is shown. @typedef {Pick<Notification, 'title' | 'body' | 'tag' | 'data'>} Shown */

class Ring {
  /** The cache with the `Rung` of each chat. It outlasts the worker, and a notification that was dismissed. */
  static CACHE = 'plainsong-rung';
  /** A repeat comes within this time. Later a smaller id may be a new message: a restored backup gives out ids again. */
  static REPEAT_WITHIN = 3_600_000;
  /** A page can be frozen during its turn. A push waits no longer for it. */
  static TURN_WAIT = 1000;

  /** Each step reads what the one before has shown. @type {Promise<unknown>} */
  queue = Promise.resolve();

  /** The id of the message. `data` is its address in the page. @param {Shown} [note] */
  static idOf(note) {
    return Number(`${note?.data}`.match(/\/(\d+)$/)?.[1] ?? 0);
  }

  /**
   * The notification for news. Only a greater id rings, and an older message does not replace a newer one. Pure.
   * It has no icon: a browser would wait for that from a replica that hangs.
   * @param {News} news @param {Shown} [shown] @param {Rung} [rung]
   */
  static noteOf({ chat, id, from, text, count }, shown, rung, now = 0) {
    const last = Math.max(Ring.idOf(shown), rung && now - rung.time < Ring.REPEAT_WITHIN ? rung.id : 0);
    const isRoom = chat.startsWith('#');
    const { title, body, data } = shown && Ring.idOf(shown) > id ? shown : {
      title: `${from}${isRoom ? ` in ${chat}` : ''}${count > 1 ? ` (${count})` : ''}`,
      body: text,
      data: `#${isRoom ? '' : '@'}${encodeURIComponent(chat.slice(Number(isRoom)))}/${id}`,
    };
    return { title, body, data, tag: chat, renotify: id > last, silent: id > last ? null : true };
  }

  /**
   * Runs a step while no other page or worker runs one: Chromium forgets a notification that is listed while it is being shown.
   * @template T @param {() => Promise<T>} step
   */
  inTurn(step) {
    const done = this.queue.then(async () => {
      /** @type {Promise<T> | undefined} */
      let result;
      await navigator.locks?.request(Ring.CACHE, { signal: AbortSignal.timeout(Ring.TURN_WAIT) }, () => (result = step())).catch(() => {});
      return result ?? step();
    });
    this.queue = done.catch(() => {});
    return done;
  }

  /**
   * Shows news, and closes the notifications of chats that it does not list. A repeat is shown only if it `isPush`.
   * @param {ServiceWorkerRegistration} worker @param {News} news
   */
  show(worker, news, isPush = false) {
    return this.inTurn(async () => {
      const { chat, id, chats } = news;
      const url = `${worker.scope}?${encodeURIComponent(chat)}`;
      // A storage that is full or forbidden must not cost the notification.
      const rung = await caches.match(url, { cacheName: Ring.CACHE }).then((found) => found?.json()).catch(() => {});
      const all = await worker.getNotifications();
      const note = Ring.noteOf(news, all.find(({ tag }) => tag === chat), rung, Date.now());
      if (note.renotify || isPush) await worker.showNotification(note.title, note);
      for (const other of all) if (chats && ![chat, ...chats].includes(other.tag)) other.close();
      if (!note.renotify) return;
      await caches.open(Ring.CACHE).then((cache) => cache.put(url, new Response(JSON.stringify({ id, time: Date.now() })))).catch(() => {});
    });
  }
}
Object.assign(globalThis, { Ring });
