// @ts-check
// What the *Acknowledge* button leaves of a page's notification.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

const source = ['notifications/chat-notification.js', 'service-worker/acknowledge.js']
  .map((path) => readFileSync(new URL(`../../../crates/web/assets/${path}`, import.meta.url), 'utf8'))
  .join('\n');

for (const { count, left } of [
  { count: 100, left: [] },
  { count: 130, left: ['Acknowledged 100 of 130 incidents in #ops'] },
]) {
  test(`acknowledging a page for ${count} incidents ${left.length ? 'tells of the rest' : 'closes it'}`, async () => {
    const shown = new Map();
    const registration = {
      getNotifications: async () => [...shown.values()],
      /** @param {string} title @param {NotificationOptions} note */
      showNotification: async (title, note) => shown.set(note.tag, { ...note, title, close: () => shown.delete(note.tag) }),
    };
    await runInNewContext(`${source}; const ring = new Ring(); ring.showPage(worker.registration, page).then(() => acknowledge(page))`, {
      page: { chat: '#ops', id: 1, from: '', text: 'down', count, ids: Array.from({ length: 100 }, (_, n) => n + 1) },
      worker: { registration },
      location: {},
      navigator: {},
      crypto: { randomUUID: () => 'key' },
      setTimeout,
      readLogin: async () => ({ addresses: [] }),
      sendRequest: async () => 'ok|acknowledge|100',
    });
    assert.deepEqual(
      [...shown.values()].map(({ title }) => title),
      left,
    );
  });
}
