// What the browser takes from the provider's redirect.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import { authorizationUrl, hasIgnoredPrompt, readCallback, unexpired } from '../../../crates/web/assets/features/login/company-flow.js';

const attempt = {
  purpose: { kind: 'login' },
  state: 's',
  verifier: 'dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk',
  uri: 'https://a.example/',
};

test('the challenge is that of the example in RFC 7636, and the verifier stays in the browser', () => {
  const url = authorizationUrl('https://id.example/?client_id=c', attempt);
  assert.equal(new URL(url).searchParams.get('code_challenge'), 'E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM');
  assert.ok(!url.includes(attempt.verifier));
});

function checkCallbacks(read) {
  assert.deepEqual(read('?code=c&state=s', attempt).grant, [attempt.uri, attempt.verifier, 'c']);
  for (const [search, stored] of [
    ['?code=c&state=other', attempt],
    ['?code=c', attempt],
    ['?code=c&state=s', null],
    ['?code=c%0Adelete&state=s', attempt],
    ['?error=access_denied&state=s', attempt],
  ]) {
    const { grant, problem } = read(search, stored);
    assert.ok(problem && !grant.length, search);
  }
  assert.equal(read('?release=1', attempt), undefined);
}

test('a code is used only with the state of its attempt', () => checkCallbacks(readCallback));

test('that table finds the deliberate bug of an unchecked state', () => {
  const buggy = runInNewContext(`(${readCallback})`.replace("query.get('state') !== attempt.state", 'false'), { URLSearchParams });
  assert.throws(() => checkCallbacks((...all) => structuredClone(buggy(...all))), /state=other/);
});

test('a provider has ignored the prompt unless it has shown a page', () => {
  const prompted = { ...attempt, historyLength: 2 };
  assert.deepEqual(
    [1, 2, 3, 4].map((length) => hasIgnoredPrompt(prompted, length)),
    [true, true, true, false],
  );
  assert.ok(!hasIgnoredPrompt(attempt, 1));
});

test('only Google is asked for the address, and each provider gets the prompt that it knows', () => {
  const asked = (page, wantsAnother) =>
    ['scope', 'prompt'].map((name) => new URL(authorizationUrl(page, attempt, wantsAnother)).searchParams.get(name));
  assert.deepEqual(asked('https://id.example/?client_id=c', false), ['openid profile', null]);
  assert.deepEqual(asked('https://id.example/?client_id=c', true), ['openid profile', 'login']);
  assert.deepEqual(asked('https://accounts.google.com/o/oauth2/v2/auth?client_id=c', true), ['openid profile email', 'select_account']);
});

test('a refused scope is explained', () => {
  assert.match(readCallback('?error=invalid_scope&state=s', attempt).problem, /must be allowed the scopes openid and profile/);
});

test('an attempt can be finished for half an hour', () => {
  const stored = [{ began: 0 }, { began: 1 }];
  assert.deepEqual(unexpired(stored, 30 * 60_000), [{ began: 1 }]);
});
