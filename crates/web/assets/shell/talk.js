// @ts-check
// The store together with the state of the features. It passes the store's hooks on to them. Pure.

import { PictureCache } from '../features/attachments/picture-cache.js';
import { SavedMessages } from '../features/later/saved-messages.js';
import { endings } from '../features/login/ending.js';
import { Login } from '../features/login/login.js';
import { Push } from '../features/notifications/push-subscription.js';
import { listIncidentKinds } from '../features/oncall/actions.js';
import { CallableRooms } from '../features/oncall/callable-rooms.js';
import { Incidents } from '../features/oncall/incidents.js';
import { SavedOnCall } from '../features/oncall/saved-copy.js';
import { Schedule } from '../features/oncall/schedule.js';
import { Absences } from '../features/people/absences.js';
import { Availability } from '../features/people/availability.js';
import { listStatusKinds } from '../features/people/status.js';
import { Pins } from '../features/pins/pins.js';
import { Preview } from '../features/preview/preview.js';
import { Store } from '../store/talk.js';

export class Talk extends Store {
  login = new Login(this);
  push = new Push(this);
  incidents = new Incidents(this);
  schedule = new Schedule(this);
  callable = new CallableRooms(this);
  savedOnCall = new SavedOnCall(this);
  absences = new Absences(this);
  availability = new Availability(this);
  pictures = new PictureCache();
  pins = new Pins(this);
  saved = new SavedMessages(this);
  preview = new Preview(this);

  /** @param {Keep} keep @param {Keep} tab @param {Shell} shell */
  constructor(keep, tab, shell) {
    super(keep, tab, shell);
    this.#defineFeatureActions();
  }

  forget() {
    super.forget();
    this.#defineFeatureActions();
  }

  #defineFeatureActions() {
    this.outbox.define(listStatusKinds(this));
    this.outbox.define({ ...this.pins.kinds, ...this.saved.kinds, ...listIncidentKinds(this.incidents, (text) => this.showNotice(text)) });
  }

  /** Whether a replica is needed. */
  get isWaiting() {
    return Boolean(this.login.account) || endings(this.keep).length > 0;
  }

  onConnected() {
    this.login.endTickets();
    // An account that is on screen is likely to be accepted.
    if (this.login.account) this.login.enter(Boolean(this.me) && this.hasQuorum);
  }

  onDisconnected() {
    if (this.requests.flights.some(({ fields }) => fields[0] === 'create')) this.login.doubtCreation();
    this.incidents.down();
    this.schedule.refresh();
  }

  onLoggedIn() {
    this.login.fetchTicket();
  }

  /** @type {Store['onLoggedOut']} */
  onLoggedOut(reason) {
    this.login.onLoggedOut(reason);
  }

  onCutOff() {
    this.login.readStored();
  }

  onEventsMissed() {
    this.incidents.refresh();
    this.schedule.refresh();
    this.callable.refresh();
    this.pins.check();
    this.saved.expire();
    this.preview.expire();
    this.pictures.doubt();
  }

  onTick() {
    this.pictures.settle(this.logs);
    for (const feature of [this.push, this.incidents, this.callable, this.absences, this.pins, this.saved, this.preview]) feature.tick();
  }

  hasWork() {
    return this.pins.isBusy;
  }

  /** @type {Store['onMessage']} */
  onMessage(line) {
    for (const feature of [this.incidents, this.incidents.cards, this.schedule]) feature.onMessage(line);
  }

  /** @type {Store['onSent']} */
  onSent(line) {
    this.availability.onSent(line);
  }

  /** @type {Store['onEvent']} */
  onEvent(event) {
    this.incidents.cards.onEvent(event);
    this.schedule.onEvent(event);
    this.preview.onEvent(event);
    return this.saved.onEvent(event) || this.pins.onEvent(event) || this.incidents.onEvent(event);
  }

  /** @type {Store['onReply']} */
  onReply(data) {
    this.incidents.onReply(data);
  }

  /** @type {Store['onRefusedForNow']} */
  onRefusedForNow(flight, code) {
    const { account } = this.login;
    if (code === 'UNKNOWN' && flight.fields[0] === 'create' && account) {
      this.login.doubtCreation();
      flight.fields = ['login', account.name, account.secret];
    }
    if (code === 'NOT_LOGGED_IN' && this.isIn) this.login.enter();
  }

  /** @type {Store['onAmended']} */
  onAmended(ids, text) {
    this.incidents.amend(ids, text);
    this.pins.amend(ids, text);
    this.saved.amend(ids, text);
    if (!text) this.pictures.drop(ids);
  }

  /** @type {Store['onChatGone']} */
  onChatGone(name) {
    this.incidents.drop(name);
    this.pins.drop(name);
    this.saved.drop(name);
    this.pictures.doubt();
  }

  /** @type {Store['onChatsListed']} */
  onChatsListed({ isComplete, hasNewRoom }) {
    if (hasNewRoom) this.incidents.list();
    if (hasNewRoom) this.schedule.onRoomsChanged();
    // Items of a room that the account has been in before can be read again.
    if (hasNewRoom) this.saved.expire();
    if (isComplete) this.pins.onListed();
  }
}
