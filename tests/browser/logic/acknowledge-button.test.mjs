// @ts-check
// What the *Acknowledge* button leaves of a page's notification.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

const source = ['features/notifications/chat-notification.js', 'service-worker/acknowledge.js']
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

test('a request that is too long is split, and each part still covers only what the page has shown', async () => {
  /** @type {string[]} */
  const sent = [];
  await runInNewContext(`${source}; const ring = new Ring(); acknowledge(page)`, {
    page: { chat: '#ops', id: 1, count: 2, ids: [1, 2], seen: 7 },
    worker: { registration: { getNotifications: async () => [] } },
    location: {},
    navigator: {},
    crypto: { randomUUID: () => 'key' },
    setTimeout,
    readLogin: async () => ({ addresses: [] }),
    /** @param {string} address @param {unknown} login @param {string} line */
    sendRequest: async (address, login, line) => (sent.push(line), line.includes(',') ? 'err|TOO_LONG|too long' : 'ok|acknowledge|1'),
  });
  assert.deepEqual(sent, ['@key|acknowledge|1,2|7|seen', '@key|acknowledge|1|7|seen', '@key|acknowledge|2|7|seen']);
});
