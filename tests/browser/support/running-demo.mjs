// @ts-check
// `plainsong demo` in a pseudo-terminal, which util-linux's `script` provides.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';

/** Every wait for something that must come: enough for a slow and busy machine. */
export const WITHIN = 60_000;

export class RunningDemo {
  /** All that the terminal has shown. */
  text = '';
  /** How much of `text` was expected already. */
  #passed = 0;
  #process = spawn('script', ['--quiet', '--flush', '--return', '--command', 'exec "$PLAINSONG" demo', '/dev/null'], {
    env: { ...process.env, SHELL: '/bin/sh' },
  });
  #ended = once(this.#process, 'close');

  constructor() {
    this.#process.stdout.setEncoding('utf8').on('data', (text) => (this.text += text.replaceAll('\r', '').replaceAll('\x07', '')));
  }

  /** Waits until the terminal shows a text after what was expected before, and returns the match. @param {RegExp} pattern */
  async expect(pattern) {
    const signal = AbortSignal.timeout(WITHIN);
    let match;
    while (!(match = pattern.exec(this.text.slice(this.#passed)))) {
      await once(this.#process.stdout, 'data', { signal }).catch(() => assert.fail(`${pattern} is not shown, but:\n${this.text}`));
    }
    this.#passed += match.index + match[0].length;
    return match;
  }

  /** @param {string} key */
  press(key) {
    this.#process.stdin.write(key);
  }

  /** Ends the demo with Ctrl-C, and waits for that. */
  async stop() {
    if (this.#process.exitCode === null) this.press('\x03');
    await this.#ended;
  }
}
