// @ts-check
// When the sign-in form warns of an unencrypted connection: `node --test tests/browser/logic/exposure.test.mjs`.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { isExposed } from '../../../crates/web/assets/connection/exposure.js';

test('plain HTTP is exposed at public addresses and names', () => {
  for (const host of ['chat.example.org', '192.0.2.1:8001', '172.32.0.1', '100.128.0.1', '[2001:db8::1]', '10.example.org']) {
    assert.ok(isExposed(new URL(`http://${host}`)), host);
    assert.ok(!isExposed(new URL(`https://${host}`)), host);
  }
});

test('plain HTTP is not exposed on this machine or in a private network', () => {
  for (const host of [
    'localhost:8001',
    '127.0.0.1',
    '10.0.0.1',
    '172.16.0.1',
    '192.168.1.2',
    '100.100.1.1',
    '[::1]',
    '[fd00::1]',
    'nas',
    'chat.lan',
  ]) {
    assert.ok(!isExposed(new URL(`http://${host}`)), host);
  }
});
