// @ts-check
// What a *feature* is: a folder whose index.js calls `defineFeature`. For each login, a feature is created with exactly what it has listed
// from the `Offer`, and with what the features that it `uses` provide. It returns its actions, commands and hooks. Pure.

/** @import { Link } from '../connection/link.js' */
/** @import { Site } from '../connection/site.js' */
/** @import { Transfer } from '../connection/transfer.js' */
/** @import { Line } from '../connection/wire.js' */
/** @import { Action, ActionKind } from '../store/action-types.js' */
/** @import { Item } from '../store/item-types.js' */
/** @import { Counted } from '../store/order.js' */
/** @import { Store, StoreHooks } from '../store/store.js' */
/** @import { Row } from '../widgets/dom.js' */
/** @import { Pane } from '../widgets/panes.js' */

/**
 * What the page offers. A feature has it from its `mount` on.
 * @typedef {object} Frame
 * @property {(chat: string, id?: number) => void} go opens a chat, perhaps at a message
 * @property {(address: string, state?: object, replacesEntry?: boolean) => void} visit opens a view by its address
 * @property {(address: string) => void} follow opens the address of a notification
 * @property {(chat: string, root: number, reply?: number) => void} showThread
 * @property {() => void} closeThread
 * @property {() => void} showNewest scrolls the open chat to its end
 * @property {(action: Action) => void} moveToDraft
 * @property {Pane[]} panes the chat's, and the thread's
 * @property {{
 *   make(item: Item, chat: string): HTMLElement, update(row: Row, item: Item, me: string, showFile: (item: Item) => Node): void,
 * }} rows draws messages as a chat does
 * @property {() => Counted[]} listChats in the order of the sidebar
 * @property {() => number[]} listInView the messages of the open chat that are in view
 * @property {(line: Line) => boolean} isInSight whether the person is looking at a message that has just arrived
 * @property {() => boolean} isOffline whether no replica has answered for a while
 * @property {(op: string, name: string, secret: string) => void} signIn
 * @property {() => void} signOut
 * @property {(old: string, fresh: string) => Promise<string>} setPassword resolves with the problem, if any
 */
/**
 * What exists without a page. `signal` aborts at the end of the login.
 * @typedef {{ [K in keyof Store as Store[K] extends Function ? never : K]: Store[K] }} Parts
 */
/** @typedef {Omit<Parts, 'isBusy'> & Pick<Store, 'changed' | 'showNotice'> & { signal: AbortSignal, link: Link, site: Site, transfer: Transfer }} Basics */
/** @typedef {Basics & Frame} Offer */

/**
 * An entry in the menu of a message. It has the icon of its name, unless it names another.
 * @typedef {{ name: string, label: string, icon?: string, isLast?: boolean, run(): void }} MenuEntry
 */
/**
 * By their names, with the hint of each one's suggestion. `run` resolves with the reason if it has failed.
 * @typedef {Record<string, { run(typed: string): Promise<string>, hint: string }>} Commands
 */
/** A slash command, which gets the text after its name. @template N @typedef {(needs: N, typed: string) => Promise<string>} Command */

/**
 * @typedef {object} ConnectionHooks
 * @property {(line: Line) => void} onMessage
 * @property {(event: string[]) => boolean | void} onEvent returns whether the event concerns only this feature
 * @property {(data: string[][]) => void} onReply gets the data lines of each reply
 * @property {() => void} onEventsMissed also follows each login
 * @property {() => void} onTicket the login has its ticket, which may be a new one
 * @property {() => void} onDisconnected
 * @property {() => void} tick time has passed, and the account is logged in
 * @property {() => boolean} isBusy whether the next tick should come soon
 * @property {() => boolean} hasSlowRequest whether a healthy replica may take ten seconds for its next reply
 */
/**
 * shell/app.js describes the steps `update`, `draw` and `measure`.
 * @typedef {object} PageHooks
 * @property {() => void} update
 * @property {() => void} draw
 * @property {() => void} measure
 * @property {() => void} poll follows each tick, also without a connection
 * @property {() => boolean} isShown whether a view of the feature fills the main pane
 * @property {(id?: number) => void} onLinked the address has changed, and may name a message
 * @property {() => string} markTitle returns what the tab's title begins with
 * @property {(items: Item[], pane: Pane, goal?: number) => Item[]} arrangeRows may join or leave out the items of a list
 * @property {(items: Item[], pane: Pane) => void} markRows adds to the items that have rows
 * @property {(row: Row, item: Item, pane: Pane) => HTMLElement | undefined} drawCard for an item that `hasCard`
 * @property {(item: Item, pane: Pane) => Node} drawFile
 * @property {(item: Item) => MenuEntry[]} listMenu
 */
/** @typedef {StoreHooks & ConnectionHooks & PageHooks} Hooks */
/**
 * `mount` sets up the views, and returns further hooks. `dialogs` can be opened again after a visit to the company login.
 * @template P
 * @typedef {Partial<Hooks> & {
 *   provides?: P, actions?: Record<string, ActionKind>, commands?: Commands, dialogs?: Record<string, (...args: any[]) => unknown>,
 *   mount?(): Partial<Hooks> | void,
 * }} Feature
 */
/**
 * @template P
 * @typedef {{ needs: readonly (keyof Offer)[], uses?: Record<string, Definition<unknown>>, create(given: any): Feature<P> }} Definition
 */
/**
 * What a feature gets, given its lists.
 * @template {readonly (keyof Offer)[]} N @template [U={}]
 * @typedef {Pick<Offer, N[number]> & { [K in keyof U]: U[K] extends Definition<infer P> ? P : never }} Given
 */

/** A feature imports those that it uses, so each comes after them. @type {Definition<unknown>[]} */
const definitions = [];

/** @template P @param {Definition<P>} definition */
export function defineFeature(definition) {
  definitions.push(definition);
  return definition;
}

/**
 * Makes a feature's commands.
 * @template N @param {N} needs @param {Record<string, [Command<N>, string]>} table has each with its hint @returns {Commands}
 */
export const bindCommands = (needs, table) =>
  Object.fromEntries(Object.entries(table).map(([name, [run, hint]]) => [name, { run: (typed) => run(needs, typed), hint }]));

/** @param {Partial<Offer>} offer @param {readonly (keyof Offer)[]} names */
const pick = (offer, names) => Object.fromEntries(names.filter((name) => name in offer).map((name) => [name, offer[name]]));

/** The features of one login. */
export class Features {
  /** @type {Record<string, ActionKind>} */
  actions = {};
  /** @type {Commands} */
  commands = {};
  /** @type {NonNullable<Feature<unknown>['dialogs']>} */
  dialogs = {};
  /** @type {Map<Definition<unknown>, { given: object, feature: Feature<unknown> }>} */
  #created = new Map();
  /** @type {Partial<Hooks>[]} */
  #hooks = [];

  /** @param {Basics} basics */
  start(basics) {
    for (const definition of definitions) {
      const given = pick(basics, definition.needs);
      for (const [name, used] of Object.entries(definition.uses ?? {})) given[name] = /** @type {any} */ (this.get(used));
      const feature = definition.create(given);
      this.#created.set(definition, { given, feature });
      this.addHooks(feature);
      Object.assign(this.actions, feature.actions);
      Object.assign(this.commands, feature.commands);
      Object.assign(this.dialogs, feature.dialogs);
    }
  }

  /** @param {Frame} frame */
  mount(frame) {
    for (const [{ needs }, { given, feature }] of this.#created) {
      Object.assign(given, pick(frame, needs));
      this.addHooks(feature.mount?.() ?? {});
    }
  }

  /** @param {Partial<Hooks>} hooks */
  addHooks(hooks) {
    this.#hooks.push(hooks);
  }

  /** Returns what a feature provides. @template P @param {Definition<P>} definition */
  get(definition) {
    return /** @type {P} */ (this.#created.get(definition)?.feature.provides);
  }

  /** Lists a hook of all features that have it. @template {keyof Hooks} K @param {K} name */
  list(name) {
    return /** @type {Hooks[K][]} */ (this.#hooks.map((hooks) => hooks[name]).filter(Boolean));
  }

  /**
   * Calls a hook of all features, and returns their results.
   * @template {keyof Hooks} K @param {K} name @param {Parameters<Hooks[K]>} args @returns {ReturnType<Hooks[K]>[]}
   */
  call(name, ...args) {
    return this.list(name).map((/** @type {Function} */ hook) => hook(...args));
  }

  /**
   * Calls a hook of all features, and returns whether one says yes.
   * @template {keyof Hooks} K @param {K} name @param {Parameters<Hooks[K]>} args
   */
  some(name, ...args) {
    return this.call(name, ...args).some(Boolean);
  }
}
