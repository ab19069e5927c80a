// @ts-check
// On-call paging: incidents and their cards, schedules, absences, and the view of them all.

import { bindCommands, defineFeature } from '../feature.js';
import { integrations } from '../integrations/index.js';
import { notifications } from '../notifications/index.js';
import { phones } from '../phones/index.js';
import { Absences } from './absences.js';
import { listIncidentKinds } from './actions.js';
import { CallableRooms } from './callable-rooms.js';
import {
  absence,
  acknowledge,
  escalate,
  hours,
  maintenance,
  override,
  page,
  resolve,
  rotation,
  showIncidents,
  showOnCall,
  showSchedules,
} from './commands.js';
import { callers, escalation } from './escalation-commands.js';
import { Incidents } from './incidents.js';
import { setUpOnCall } from './interface.js';
import { editRotation } from './rotation-form.js';
import { SavedOnCall } from './saved-copy.js';
import { Schedule } from './schedule.js';
import { storeCards } from './stored-cards.js';

/** @import { Command, Given } from '../feature.js' */
/** @import { Incident, OnCallOptions, OnCallTab, Timing } from './types.js' */

const NEEDS = /** @type {const} */ ([
  'changed',
  'chats',
  'copy',
  'directory',
  'go',
  'groups',
  'isOffline',
  'keep',
  'listInView',
  'logs',
  'me',
  'outbox',
  'people',
  'presence',
  'profile',
  'session',
  'showNewest',
  'showNotice',
  'showThread',
  'signal',
  'threads',
  'traits',
  'upkeep',
  'visit',
]);
const USES = { integrations, notifications, phones };
/**
 * @typedef {Given<typeof NEEDS, typeof USES> & {
 *   incidents: Incidents, schedule: Schedule, callable: CallableRooms, absences: Absences, savedOnCall: SavedOnCall,
 *   showView(tab: string, options?: OnCallOptions): void, showRoom(room: string, names?: string[], timing?: Timing): unknown,
 * }} Needs
 */
/**
 * A further tab of the view, and a further button of each incident in its list.
 * @typedef {{ name: string, makeTab(): OnCallTab, links: Record<string, (incident: Incident) => void> }} Extension
 */

/** @type {Record<string, [Command<Needs>, string]>} */
export const COMMANDS = {
  '/page': [page, 'Page whoever is on call, or @name'],
  '/ack': [acknowledge, 'Acknowledge incidents'],
  '/escalate': [escalate, 'Page the next person'],
  '/resolve': [resolve, 'Resolve an incident'],
  '/oncall': [showOnCall, 'Show or set up on-call'],
  '/incidents': [showIncidents, 'Show unresolved incidents'],
  '/override': [override, 'Put somebody on call'],
  '/shifts': [showOnCall, 'Show the next shifts'],
  '/schedule': [showSchedules, 'Show the coming weeks'],
  '/absence': [absence, 'Record a holiday'],
  '/rotation': [rotation, 'Change the rotation'],
  '/then': [escalation, 'Page a lead or a manager next'],
  '/callers': [callers, 'Let other teams page the room'],
  '/maintenance': [maintenance, 'Hold pages for a while'],
  '/hours': [hours, 'Set the paging hours'],
};

export const oncall = defineFeature({
  needs: NEEDS,
  uses: USES,
  /** @param {Needs} needs */
  create(needs) {
    const incidents = (needs.incidents = new Incidents(needs));
    const schedule = (needs.schedule = new Schedule(needs));
    const callable = (needs.callable = new CallableRooms(needs));
    const absences = (needs.absences = new Absences(needs));
    const savedOnCall = (needs.savedOnCall = new SavedOnCall(needs));
    /** @type {Extension[]} */
    const extensions = [];
    savedOnCall.restore();
    storeCards(needs);
    needs.phones.watch(() => schedule.refresh());

    return {
      provides: {
        incidents,
        schedule,
        callable,
        absences,
        savedOnCall,
        editRotation: (/** @type {string} */ room) => editRotation(needs, room),
        /** @type {Needs['showView']} */
        showView: (tab, options) => needs.showView(tab, options),
        extendView: (/** @type {Extension} */ extension) => void extensions.push(extension),
      },
      actions: listIncidentKinds(incidents, needs.showNotice),
      commands: bindCommands(needs, COMMANDS),
      onMessage(line) {
        for (const part of [incidents, incidents.cards, schedule]) part.onMessage(line);
      },
      onEvent(event) {
        incidents.cards.onEvent(event);
        schedule.onEvent(event);
        return incidents.onEvent(event);
      },
      onReply: (data) => incidents.onReply(data),
      onEventsMissed() {
        for (const part of [incidents, schedule, callable]) part.refresh();
      },
      onDisconnected() {
        incidents.down();
        schedule.refresh();
      },
      onAmended: (ids, text) => incidents.amend(ids, text),
      onLogFetched: (log) => incidents.onLogFetched(log),
      onChatGone: (name) => incidents.drop(name),
      onChatsListed({ hasNewRoom }) {
        if (!hasNewRoom) return;
        incidents.list();
        schedule.onRoomsChanged();
      },
      tick() {
        for (const part of [incidents, callable, absences]) part.tick();
      },
      mount: () => setUpOnCall(needs, extensions),
    };
  },
});
