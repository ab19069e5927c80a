// What the browser takes from the provider's redirect.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import { authorizationUrl, readCallback } from '../../crates/web/assets/login/company-flow.js';

const attempt = {
  purpose: { kind: 'login' },
  state: 's',
  verifier: 'dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk',
  uri: 'https://a.example/',
};

test('the challenge is that of the example in RFC 7636, and the verifier stays in the tab', () => {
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

test('a code is used only with the state of this tab', () => checkCallbacks(readCallback));

test('that table finds the deliberate bug of an unchecked state', () => {
  const buggy = runInNewContext(`(${readCallback})`.replace("query.get('state') !== attempt.state", 'false'), { URLSearchParams });
  assert.throws(() => checkCallbacks((...all) => structuredClone(buggy(...all))), /state=other/);
});
