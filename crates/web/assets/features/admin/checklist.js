// @ts-check
// *Get started*: the steps from an empty cluster to an acknowledged page.

import { sentence } from '../../connection/wire.js';
import { openAddIntegration } from '../integrations/dialog.js';
import { copyBox } from '../integrations/recipe-view.js';
import { change } from '../oncall/requests.js';
import { editRotation } from '../oncall/rotation-form.js';
import { drawParts, hint, part } from '../oncall/sections.js';
import { drawCode } from '../oncall/verdicts.js';
import { describePages } from '../oncall/wording.js';
import { openPhoneGuide } from '../phones/guide.js';
import { createRoom, request, toRoomName } from '../../store/rooms.js';
import { showDialog } from '../../widgets/dialogs.js';
import { $, button, el, put } from '../../widgets/dom.js';
import { textField } from '../../widgets/forms.js';
import { icon } from '../../widgets/icons.js';
import { fetchHostSetup, listPagingSteps } from './host-setup.js';
import { askForInvitation } from './link-forms.js';
import { fetchProgress } from './progress.js';

/** The first admin, for whom the checklist opens by itself, is stored under this key. */
export const CHECKLIST_OWNER = 'checklistOf';
const REFRESH_EVERY = 1500;
const GENERAL = '#general';
/** The invitation is for so many people, unless the admin changes that. */
const TEAM_SIZE = 10;
/** The account that has done all steps is stored under this key. */
const FINISHED_BY = 'checklistDoneBy';

/** @param {string} title @param {boolean} isDone @param {(Node | string)[]} parts */
function step(title, isDone, ...parts) {
  const mark = el('span', { className: 'step-mark' }, isDone ? icon('check', 'Done') : '');
  return el('li', { className: isDone ? 'done' : '' }, mark, el('div', {}, el('h3', {}, title), ...parts));
}

/** It comes first, because names that are taken meanwhile stand in its way. Many teams have nothing to import, so it does not count. */
function makeImportStep() {
  const how =
    'Coming from Slack or Mattermost? Run `plainsong import EXPORT.zip` before you invite anybody. It brings your people and rooms.';
  const mark = el('span', { className: 'step-mark' }, icon('file'));
  return el('li', { className: 'optional' }, mark, el('div', {}, el('h3', {}, 'Import your history'), hint(...drawCode(how))));
}

/** @param {Talk} talk @param {Acts} acts */
function openChecklist(talk, acts) {
  const summary = el('p', { className: 'hint', role: 'status' }, 'Loading…');
  const list = el('ol');
  const dialog = showDialog('wide checklist', 'Get started', summary, list);
  const roomName = textField('Room for alerts', { value: 'ops', autocapitalize: 'none', spellcheck: false, oninput: acts.changed });
  const server = textField(
    'ntfy server',
    { value: 'https://ntfy.sh', type: 'url', oninput: acts.changed },
    'The public one is free, and can read your pages. You can also run your own.',
  );
  const configSteps = el('div');
  const testState = el('p', { role: 'status' });
  /** @type {import('./progress.js').Progress | undefined} */
  let progress;
  /** @type {import('./host-setup.js').HostSetup | undefined} */
  let setup;
  let refreshedAt = -Infinity;
  let testId = 0;

  /** A room with a rotation, or else the one that is typed. */
  const rotationRoom = () => talk.schedule.inUse.find(([, { names }]) => names.length)?.[0] ?? '';
  const wantedRoom = () => rotationRoom() || toRoomName(roomName.input.value);
  const joinedRoom = () => (talk.chats.get(wantedRoom()) ? wantedRoom() : '');

  async function refresh() {
    refreshedAt = Infinity;
    const [found, host] = await Promise.all([fetchProgress(talk, joinedRoom(), progress), fetchHostSetup(talk)]);
    [progress, setup, refreshedAt] = [found ?? progress, host ?? setup, performance.now()];
    acts.changed();
  }

  /** Creates the room for alerts, unless it exists. Resolves with its name, or with an empty one after a failure. */
  async function ensureRoom() {
    const room = wantedRoom();
    // Every member of this room can wake people.
    const problem = room ? !joinedRoom() && (await createRoom(talk, room, true, [])).problem : sentence('BAD_NAME');
    if (problem) acts.fail(problem);
    return problem ? '' : room;
  }

  async function invite() {
    if (!talk.schedule.joined.some((room) => room !== wantedRoom())) await request(talk, ['join', GENERAL]);
    const room = await ensureRoom();
    if (room) talk.chats.list(() => askForInvitation(talk, acts.changed, [room], TEAM_SIZE));
  }

  async function setUpRotation() {
    const room = await ensureRoom();
    if (room) editRotation(talk, acts, room);
  }

  async function sendTestPage() {
    const { problem, id } = await talk.incidents.sendTestPage(joinedRoom());
    acts.fail(problem);
    testId = id;
  }

  /** Follows the test page, and resolves it once it is acknowledged, so that it does not page again. */
  function drawTest() {
    const incident = talk.incidents.open.find(({ id }) => id === testId);
    const failure = incident && describePages(incident, talk.me, Date.now()).find(({ isFailure }) => isFailure);
    put(testState, failure ? `${failure.label}. ${failure.remedy}` : incident ? 'Sent. Tap Acknowledge on your phone.' : '');
    if (incident?.state !== 'acknowledged') return;
    change(talk, ['resolve', testId]);
    testId = 0;
  }

  /** @param {import('./progress.js').Progress} known */
  function drawConfigSteps({ hasApp, isListed }) {
    const missing = { room: isListed ? '' : wantedRoom(), server: hasApp ? '' : server.input.value.trim() };
    const steps = setup ? listPagingSteps(setup, missing) : [];
    drawParts(
      configSteps,
      steps.map((one) =>
        part(one.label, one, () => el('div', {}, el('p', {}, ...drawCode(one.instruction)), copyBox(one.label, one.text))),
      ),
    );
  }

  /** @param {import('./progress.js').Progress} known */
  function listSteps({ hasPeople, hasApp, isListed, hasPhone, hasMonitor, wasAcknowledged }) {
    const room = rotationRoom();
    const canRing = hasApp && isListed;
    const done = [hasPeople, Boolean(room), canRing && hasPhone, hasMonitor, wasAcknowledged];
    const next = done.indexOf(false);
    const action = (/** @type {number} */ at, /** @type {string} */ label, /** @type {() => void} */ onclick) =>
      button(label, { className: at === next ? 'main' : '', onclick });
    const needsRoom = () => hint('Set up a rotation first.');
    const phoneParts = () =>
      canRing
        ? [hint('An app wakes you even when your phone is silenced.'), action(2, 'Set up your phone', () => openPhoneGuide(talk))]
        : [
            hint(`The config must first let ${room} ring phones. This step continues by itself once it does.`),
            hasApp ? '' : server.row,
            configSteps,
          ];
    const makers = [
      () =>
        step(
          'Invite people',
          done[0],
          hint('One link lets your team choose their names, and join the private room that alerts will page.'),
          room ? '' : roomName.row,
          action(0, 'Create an invitation', invite),
        ),
      () =>
        step(
          'Set up a rotation',
          done[1],
          hint(
            room
              ? `Alerts in ${room} page these people in turn. Add the others once they have joined.`
              : 'Alerts page its people in turn. You can name those who have joined, and add others later.',
          ),

          action(1, room ? 'Edit the rotation' : 'Choose who is on call', setUpRotation),
        ),
      () => step('Add a phone', done[2], ...(room ? phoneParts() : [needsRoom()])),
      () =>
        step(
          'Connect a monitor',
          done[3],
          ...(room
            ? [
                hint('Your monitoring, or a script, opens incidents with a key. This step is done when its first request arrives.'),
                action(3, 'Add an integration', () => openAddIntegration(talk, room)),
              ]
            : [needsRoom()]),
        ),
      () =>
        step(
          'Send a test page',
          done[4],
          ...(room
            ? [hint('It takes the path of a real alert, but pages only you.'), action(4, 'Page me', sendTestPage), testState]
            : [needsRoom()]),
        ),
    ];
    if (next < 0) {
      talk.keep.set(CHECKLIST_OWNER);
      talk.keep.set(FINISHED_BY, talk.me);
    }
    const count = done.filter(Boolean).length;
    put(summary, next < 0 ? 'All done. Your team can chat, and alerts reach a person.' : `${count} of ${done.length} steps are done.`);
    const steps = makers.map((make, at) => part(`${at}`, [done[at], at === next, room, at === 2 && [hasApp, isListed]], make));
    return [part('import', '', makeImportStep), ...steps];
  }

  function draw() {
    if (talk.isIn && talk.hasQuorum && performance.now() - refreshedAt >= REFRESH_EVERY) refresh();
    if (!progress) return;
    drawConfigSteps(progress);
    drawParts(list, listSteps(progress));
    drawTest();
  }
  return { dialog, draw };
}

/** Returns the function that draws the checklist and its buttons. @param {Talk} talk @param {Acts} acts */
export function setUpChecklist(talk, acts) {
  /** @type {ReturnType<typeof openChecklist> | undefined} */
  let shown;

  function show() {
    $('account').close();
    shown = openChecklist(talk, acts);
    acts.changed();
  }
  $('getstarted').onclick = $('welcomestart').onclick = show;

  return function draw() {
    const { isAdmin } = talk.profile;
    const isOwn = isAdmin && talk.keep.get(CHECKLIST_OWNER) === talk.me;
    $('welcomestart').hidden = !isAdmin || talk.keep.get(FINISHED_BY) === talk.me;
    // The first admin has just been created.
    if (isOwn && talk.tab.get(CHECKLIST_OWNER) !== talk.me && talk.chats.isListed) {
      talk.tab.set(CHECKLIST_OWNER, talk.me);
      if (!talk.chats.listed.size) show();
    }
    if (!isAdmin) shown?.dialog.close();
    if (shown?.dialog.open) shown.draw();
    else shown = undefined;
    talk.schedule.showAll('checklist', Boolean(shown));
  };
}
