// @ts-check
// The notification of a chat. The page and its worker both show it through this file, so a message that reaches both rings once.
//
// The worker is a classic script and the page a module. So this file has no `import` or `export`, and defines the global `Ring`.

/**
 * What a push carries: the newest message that alerts in a chat, and their `count`. `badge` counts those of all `chats`.
 * `unsent` says that the message was taken back, and `test` that the person has asked for a test. An on-call `page` carries its
 * oldest incident, and the `count` of its incidents. If there are several, `ids` names the oldest 100. The protocol page has its other fields.
 * @typedef {{
 *   chat: string, id: number, from: string, text: string, count: number, badge?: number, chats?: string[], unsent?: boolean, test?: boolean,
 *   page?: boolean, ids?: number[], testPage?: boolean, title?: string, body?: string, lead?: number, seen?: number, gaps?: number[],
 * }} News
 */
/**
 * What the worker needs to renew a subscription or acknowledge an incident: a login, the cluster's public key, and the addresses of the replicas.
 * @typedef {{ name: string, ticket: string, key: string, addresses: string[] }} WorkerLogin
 */
/** The last message of a chat that has rung, and when. @typedef {{ id: number, time: number }} Rung */
/** What counts of a notification that is shown. @typedef {Pick<Notification, 'title' | 'body' | 'tag' | 'data'>} Shown */

class Ring {
  /** The cache with the `Rung` of each chat. It outlasts the worker, and a notification that was dismissed. */
  static CACHE = 'plainsong-rung';
  /** The cache with the `WorkerLogin`, while notifications are on. A worker cannot read `localStorage`. */
  static LOGIN_CACHE = 'plainsong-login';
  /** The tag of a test notification. No chat has a space in its name. */
  static TEST_TAG = ' test';
  /** The tag of a test page, which any tap acknowledges, because iOS shows no buttons. */
  static TEST_PAGE_TAG = ' test page';
  /** The start of the tag of an on-call page, and the name of its button. */
  static PAGE_TAG = 'page ';
  static ACKNOWLEDGE = 'acknowledge';
  /** What a notification says in place of a message that was taken back. */
  static TAKEN_BACK = 'This message was taken back.';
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

  /** The address of a message in the web client. @param {News} news */
  static addressOf({ chat, id, lead = id }) {
    const isRoom = chat.startsWith('#');
    return `#${isRoom ? '' : '@'}${encodeURIComponent(chat.slice(Number(isRoom)))}${lead ? `/${lead}` : ''}`;
  }

  /** Returns the on-call page that a notification shows, if it shows one. Others have only an address as their data. @param {Shown} note @returns {News | undefined} */
  static pageOf({ data }) {
    return data?.chat ? data : undefined;
  }

  /** The incidents that a page's button acknowledges. @param {Pick<News, 'id' | 'ids' | 'gaps'>} page */
  static incidentsOf({ id, ids = [id], gaps = [] }) {
    const all = [...ids];
    for (const gap of gaps) all.push(all[all.length - 1] + gap);
    return all;
  }

  /**
   * The notification for an on-call page. It always rings, and each incident has its own. `problem` says why it was not acknowledged. Pure.
   * @param {News} page
   */
  static noteOfPage({ chat, id, from, text, count, ids, title, body = text, lead, seen, gaps }, problem = '') {
    const named = Ring.incidentsOf({ id, ids, gaps }).length;
    const subject = title || (count > 1 ? `${count} incidents in ${chat}` : `Incident in ${chat}`);
    return {
      title: problem ? `Not acknowledged: ${subject}` : `🚨 ${subject}${title || count > 1 || !from ? '' : ` from ${from}`}`,
      body: problem ? `${problem} Try again, or tap to open it.\n${body}` : body,
      data: { chat, id, from, text, count, ids, title, body, lead, seen, gaps },
      tag: `${Ring.PAGE_TAG}${chat}/${id}`,
      // A host that pages alone gives no id, because a browser could not log in to answer.
      actions: id ? [{ action: Ring.ACKNOWLEDGE, title: count > 1 ? `Acknowledge ${named < count ? named : 'all'}` : 'Acknowledge' }] : [],
      vibrate: [400, 150, 400, 150, 800],
      renotify: true,
      requireInteraction: true,
      silent: false,
    };
  }

  /** Decodes the cluster's public key. @param {string} key in base64url */
  static decodeKey(key) {
    return Uint8Array.from(atob(key.replaceAll('-', '+').replaceAll('_', '/')), (letter) => letter.charCodeAt(0));
  }

  /**
   * The notification for news. Only a test or a greater id rings, and an older message does not replace a newer one. A message that
   * was taken back replaces only itself, and a late push does not bring its text back. Pure.
   * It has no icon: a browser would wait for that from a replica that hangs. macOS plays a sound only if `silent` is false.
   * @param {News} news @param {Shown} [shown] @param {Rung} [rung]
   */
  static noteOf({ chat, id, from, text, count, test, unsent }, shown, rung, now = 0) {
    if (test) return { title: from, body: text, data: '', tag: Ring.TEST_TAG, renotify: true, silent: false };
    const last = Math.max(Ring.idOf(shown), rung && now - rung.time < Ring.REPEAT_WITHIN ? rung.id : 0);
    const rings = id > last && !unsent;
    const isRoom = chat.startsWith('#');
    const isTakenBack = Ring.idOf(shown) === id && shown?.body === Ring.TAKEN_BACK;
    const keepsShown = unsent ? Ring.idOf(shown) !== id : Ring.idOf(shown) > id || isTakenBack;
    const { title, body, data } =
      shown && keepsShown
        ? shown
        : {
            title: `${from}${isRoom ? ` in ${chat}` : ''}${count > 1 ? ` (${count})` : ''}`,
            body: unsent ? Ring.TAKEN_BACK : text,
            data: Ring.addressOf({ chat, id, from, text, count }),
          };
    return { title, body, data, tag: chat, renotify: rings, silent: !rings };
  }

  /**
   * Closes the notifications that a new one should have replaced: iOS shows several with the same tag.
   * They are listed again, because in other browsers closing a replaced notification closes its replacement.
   * @param {ServiceWorkerRegistration} worker @param {Shown} note
   */
  static async closeReplaced(worker, { tag, title, body, data }) {
    const listed = (await worker.getNotifications()).filter((other) => other.tag === tag);
    const newest = listed.findLast(
      (other) => other.title === title && other.body === body && JSON.stringify(other.data) === JSON.stringify(data),
    );
    for (const other of listed) if (other !== newest) other.close();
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

  /** Shows an on-call page. @param {ServiceWorkerRegistration} worker @param {News} page @param {string} [problem] */
  showPage(worker, page, problem) {
    return this.showNoteOfPage(worker, Ring.noteOfPage(page, problem));
  }

  /** Says that a page has more incidents than its button has acknowledged. @param {ServiceWorkerRegistration} worker @param {News} page */
  showRestOfPage(worker, page) {
    const title = `Acknowledged ${Ring.incidentsOf(page).length} of ${page.count} incidents in ${page.chat}`;
    return this.showNoteOfPage(worker, {
      ...Ring.noteOfPage(page),
      title,
      body: 'The rest will page again. Tap to open the room.',
      actions: [],
    });
  }

  /** @param {ServiceWorkerRegistration} worker @param {ReturnType<typeof Ring.noteOfPage>} note */
  showNoteOfPage(worker, note) {
    return this.inTurn(async () => {
      const isRepeat = (await worker.getNotifications()).some(({ tag }) => tag === note.tag);
      await worker.showNotification(note.title, note);
      if (isRepeat) await Ring.closeReplaced(worker, note);
    });
  }

  /** @param {ServiceWorkerRegistration} worker @param {string} body */
  showTestPage(worker, body) {
    const note = {
      body,
      tag: Ring.TEST_PAGE_TAG,
      actions: [{ action: Ring.ACKNOWLEDGE, title: 'Acknowledge' }],
      renotify: true,
      requireInteraction: true,
      silent: false,
    };
    return this.inTurn(() => worker.showNotification('Test page from Plainsong', note));
  }

  /** Closes the on-call pages that need no more attention. @param {ServiceWorkerRegistration} worker @param {(page: News) => boolean} isOver */
  closePages(worker, isOver) {
    return this.inTurn(async () => {
      for (const note of await worker.getNotifications()) {
        const page = Ring.pageOf(note);
        if (page && isOver(page)) note.close();
      }
    });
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
      const rung = await caches
        .match(url, { cacheName: Ring.CACHE })
        .then((found) => found?.json())
        .catch(() => {});
      const all = await worker.getNotifications();
      const shown = all
        .filter(({ tag }) => tag === chat)
        .sort((a, b) => Ring.idOf(a) - Ring.idOf(b))
        .at(-1);
      const note = Ring.noteOf(news, shown, rung, Date.now());
      if (note.renotify || isPush || (news.unsent && Ring.idOf(shown) === id)) {
        await worker.showNotification(note.title, note);
        if (all.some(({ tag }) => tag === note.tag)) await Ring.closeReplaced(worker, note);
      }
      for (const other of all) if (chats && ![chat, ...chats].includes(other.tag) && !Ring.pageOf(other)) other.close();
      if (!note.renotify || news.test) return;
      await caches
        .open(Ring.CACHE)
        .then((cache) => cache.put(url, new Response(JSON.stringify({ id, time: Date.now() }))))
        .catch(() => {});
    });
  }
}
Object.assign(globalThis, { Ring });
