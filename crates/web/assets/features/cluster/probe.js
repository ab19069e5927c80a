// @ts-check
// Asks one replica for its report every second, on a connection of its own. That needs neither a login nor a majority, and does not
// wait behind the requests of the chat.

import { isAnswering } from '../../connection/addresses.js';
import { parseFinalLine } from '../../connection/exchange.js';
import { read } from '../../connection/wire.js';
import { parseReport } from './report.js';

const ASK_EVERY = 1000;
/** A replica that hangs keeps its connection, so its last report is dropped after this time. */
const ANSWER_WITHIN = 4000;

export class Probe {
  /** It is missing while the replica does not answer. @type {import('./report.js').Report | undefined} */
  report;
  /** Whether the first attempt has ended. */
  hasTried = false;
  /** @type {WebSocket | undefined} */
  #socket;
  #timer = 0;
  #isStopped = false;
  #site;
  #changed;

  /** @param {string} site @param {() => void} changed */
  constructor(site, changed) {
    this.#site = site;
    this.#changed = changed;
    this.#connect();
  }

  stop() {
    this.#isStopped = true;
    this.#disconnect();
  }

  /** @param {number} delay @param {() => void} step */
  #schedule(delay, step) {
    clearTimeout(this.#timer);
    this.#timer = window.setTimeout(step, delay);
  }

  async #connect() {
    // Firefox delays the next WebSocket to an address after each one that fails, also that of the chat.
    const isThere = await isAnswering(this.#site);
    if (this.#isStopped) return;
    if (!isThere) return this.#showNotice();
    const socket = new WebSocket(`${this.#site.replace(/^http/, 'ws')}/lines`);
    /** @type {string[][]} */
    const data = [];
    socket.onopen = () => this.#ask();
    socket.onclose = () => this.#showNotice();
    socket.onmessage = ({ data: line }) => {
      const reply = parseFinalLine(line);
      if (!reply) return void data.push(read(line).fields);
      this.#schedule(ASK_EVERY, () => this.#ask());
      this.#learn(parseReport({ ...reply, data: data.splice(0) }));
    };
    this.#socket = socket;
    this.#schedule(ANSWER_WITHIN, () => this.#showNotice());
  }

  #ask() {
    this.#socket?.send('status');
    this.#schedule(ANSWER_WITHIN, () => this.#showNotice());
  }

  #showNotice() {
    this.#disconnect();
    this.#schedule(ASK_EVERY, () => this.#connect());
    this.#learn(undefined);
  }

  #disconnect() {
    clearTimeout(this.#timer);
    if (this.#socket) Object.assign(this.#socket, { onopen: null, onmessage: null, onclose: null }).close();
    this.#socket = undefined;
  }

  /** @param {Probe['report']} report */
  #learn(report) {
    this.report = report;
    this.hasTried = true;
    this.#changed();
  }
}
