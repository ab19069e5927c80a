// @ts-check
// The browser of one person, behind the slow link. Actions and conditions are scripts for the page, which can use probe.mjs.

import { installProbe } from './probe.mjs';

/** @typedef {Awaited<ReturnType<typeof import('../../support/slow.mjs').slowLine>>} SlowLink */
/** @typedef {{ time: number, longestFrame: number, requests: string[] }} Timing */

const PROFILE_LINES = 30;

/** @param {string} what ends with the unit @param {number} figure */
export function report(what, figure) {
  process.send?.({ what, figure });
}

export const median = (/** @type {number[]} */ values) => values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)];

export class Tab {
  #context;
  #options;
  /** @type {import('playwright-core').Page | undefined} */
  #page;
  /** @type {import('playwright-core').CDPSession | undefined} */
  #session;

  /** @param {import('playwright-core').BrowserContext} context @param {SlowLink} link @param {import('./run.mjs').Options} options */
  constructor(context, link, options) {
    this.#context = context;
    this.#options = options;
    this.link = link;
  }

  /**
   * @param {import('playwright-core').Browser} browser @param {SlowLink} link @param {import('./run.mjs').Options} options
   * @param {{ name: string, ticket: string }} [member] who has signed in here before
   */
  static async create(browser, link, options, member, width = 1280) {
    const stored = Object.entries(member ? { name: member.name, ticket: member.ticket } : {});
    const localStorage = stored.map(([key, value]) => ({ name: `plainsong.${key}`, value: JSON.stringify(value) }));
    const storageState = { cookies: [], origins: [{ origin: link.address, localStorage }] };
    const context = await browser.newContext({ viewport: { width, height: 800 }, storageState });
    await context.addInitScript(installProbe);
    return new Tab(context, link, options);
  }

  get page() {
    if (!this.#page) throw new Error('no page is open');
    return this.#page;
  }

  get #tools() {
    if (!this.#session) throw new Error('no page is open');
    return this.#session;
  }

  /** Visits an address in a new page, while no connection is open. @param {string} address @param {string} isShown @returns {Promise<Timing>} */
  async visit(address, isShown, slow = this.#options.slow) {
    await this.close();
    this.#page = await this.#context.newPage();
    this.#session = await this.#context.newCDPSession(this.#page);
    await this.#tools.send('Emulation.setCPUThrottlingRate', { rate: slow });
    await this.#tools.send('Performance.enable', { timeDomain: 'threadTicks' });
    await this.page.addInitScript(`window.visit = timed(undefined, () => ${isShown})`);
    await this.page.goto(`${this.link.address}/${address}`, { waitUntil: 'commit' });
    return this.#evaluate('visit');
  }

  async close() {
    await this.#page?.close();
    this.link.disconnect();
  }

  /** @param {string} action @param {string} isShown @returns {Promise<Timing>} */
  time(action, isShown) {
    return this.#evaluate(`timed(() => { ${action} }, () => ${isShown})`);
  }

  /** @param {string} selector @param {string} isShown */
  click(selector, isShown = 'true') {
    return this.time(`$(${JSON.stringify(selector)}).click()`, isShown);
  }

  /** @param {string} room */
  openRoom(room) {
    return this.click(`#lists [value="${room}"]`, `showsRoom('${room}')`);
  }

  /** Times what another person does. @param {() => Promise<unknown>} act @param {string} isShown */
  async watch(act, isShown) {
    await this.page.evaluate(`void (window.watched = timed(() => {}, () => ${isShown}))`);
    await act();
    return this.#evaluate('watched');
  }

  /** Returns the milliseconds for which the page's thread has worked meanwhile. @param {() => Promise<unknown>} work */
  async measureCpu(work) {
    const { isVerbose } = this.#options;
    const read = async () => new Map((await this.#tools.send('Performance.getMetrics')).metrics.map(({ name, value }) => [name, value]));
    if (isVerbose) await this.#tools.send('Profiler.enable');
    if (isVerbose) await this.#tools.send('Profiler.start');
    const before = await read();
    await work();
    const after = await read();
    const used = (/** @type {string} */ name) => Number(after.get(name)) - Number(before.get(name));
    if (isVerbose) {
      const times = ['Task', 'Script', 'RecalcStyle', 'Layout'].map((name) => `${name} ${(1000 * used(`${name}Duration`)).toFixed(1)} ms`);
      console.error(`    CPU: ${times.join(', ')}, ${used('LayoutCount')} layouts`);
      await this.#printProfile();
    }
    return 1000 * used('TaskDuration');
  }

  /** @param {string} script @returns {Promise<Timing>} */
  async #evaluate(script) {
    let timing = /** @type {Timing} */ ({});
    await this.measureCpu(async () => (timing = await this.page.evaluate(script)));
    if (this.#options.isVerbose) console.error(`    ${timing.requests.length} requests: ${timing.requests.slice(0, 40).join(' ')}`);
    return timing;
  }

  /** Prints the functions that have taken most time, with all that they call. */
  async #printProfile() {
    const { nodes, samples = [] } = (await this.#tools.send('Profiler.stop')).profile;
    const byId = new Map(nodes.map((node) => [node.id, node]));
    const parents = new Map(nodes.flatMap(({ id, children = [] }) => children.map((child) => [child, id])));
    /** @type {Map<string, number>} */
    const counts = new Map();
    for (const sample of samples) {
      const names = new Set();
      for (let id = sample; parents.has(id); id = Number(parents.get(id))) {
        const frame = byId.get(id)?.callFrame;
        names.add(`${frame?.functionName}:${Number(frame?.lineNumber) + 1}`);
      }
      for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    const most = [...counts].sort((a, b) => b[1] - a[1]).slice(0, PROFILE_LINES);
    console.error(`    samples: ${most.map((entry) => entry.join(' ')).join(', ')}`);
  }
}
