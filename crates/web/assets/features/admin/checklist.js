// @ts-check
// *Get started*: the steps from an empty cluster to an acknowledged page.

import { sentence } from '../../connection/wire.js';
import { change } from '../oncall/requests.js';
import { drawCode, drawParts, hint, part } from '../../widgets/sections.js';
import { describePages } from '../oncall/wording.js';
import { createRoom, request, toRoomName } from '../../store/rooms.js';
import { showDialog } from '../../widgets/dialogs.js';
import { $, button, el, put } from '../../widgets/dom.js';
import { textField } from '../../widgets/forms.js';
import { icon } from '../../widgets/icons.js';
import { fetchHostSetup, listPagingSteps } from './host-setup.js';
import { askForInvitation } from './link-forms.js';
import { fetchProgress } from './progress.js';
import { copyBox } from '../../widgets/secrets.js';
import { CHECKLIST_OWNER } from '../login/lost-login.js';

/** @import { Needs } from './index.js' */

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

/** @param {Needs} needs */
function openChecklist(needs) {
  const summary = el('p', { className: 'hint', role: 'status' }, 'Loading…');
  const list = el('ol');
  const dialog = showDialog('wide checklist', 'Get started', summary, list);
  const roomName = textField('Room for alerts', { value: 'ops', autocapitalize: 'none', spellcheck: false, oninput: needs.changed });
  const server = textField(
    'ntfy server',
    { value: 'https://ntfy.sh', type: 'url', oninput: needs.changed },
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
  const rotationRoom = () => needs.oncall.schedule.inUse.find(([, { names }]) => names.length)?.[0] ?? '';
  const wantedRoom = () => rotationRoom() || toRoomName(roomName.input.value);
  const joinedRoom = () => (needs.chats.get(wantedRoom()) ? wantedRoom() : '');

  async function refresh() {
    refreshedAt = Infinity;
    const [found, host] = await Promise.all([fetchProgress(needs, joinedRoom(), progress), fetchHostSetup(needs.session)]);
    [progress, setup, refreshedAt] = [found ?? progress, host ?? setup, performance.now()];
    needs.changed();
  }

  /** Creates the room for alerts, unless it exists. Resolves with its name, or with an empty one after a failure. */
  async function ensureRoom() {
    const room = wantedRoom();
    // Every member of this room can wake people.
    const problem = room ? !joinedRoom() && (await createRoom(needs, room, true, [])).problem : sentence('BAD_NAME');
    if (problem) needs.showNotice(problem);
    return problem ? '' : room;
  }

  async function invite() {
    if (!needs.oncall.schedule.joined.some((room) => room !== wantedRoom())) await request(needs.session, ['join', GENERAL]);
    const room = await ensureRoom();
    if (room) needs.chats.list(() => askForInvitation(needs, needs.changed, [room], TEAM_SIZE));
  }

  async function setUpRotation() {
    const room = await ensureRoom();
    if (room) needs.oncall.editRotation(room);
  }

  async function sendTestPage() {
    const { problem, id } = await needs.oncall.incidents.sendTestPage(joinedRoom());
    needs.showNotice(problem);
    testId = id;
  }

  const findTest = () => needs.oncall.incidents.open.find(({ id }) => id === testId);

  function drawTest() {
    const incident = findTest();
    const failure = incident && describePages(incident, needs.me, Date.now()).find(({ isFailure }) => isFailure);
    put(testState, failure ? `${failure.label}. ${failure.remedy}` : incident ? 'Sent. Tap Acknowledge on your phone.' : '');
  }

  function update() {
    if (needs.session.isServed && performance.now() - refreshedAt >= REFRESH_EVERY) refresh();
    // An acknowledged test page is resolved, so that it does not page again.
    if (findTest()?.state !== 'acknowledged') return;
    change(needs.session, ['resolve', testId]);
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
        ? [hint('An app wakes you even when your phone is silenced.'), action(2, 'Set up your phone', () => needs.phones.openGuide())]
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
                action(3, 'Add an integration', () => needs.integrations.openAdd(room)),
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
      needs.keep.set(CHECKLIST_OWNER);
      needs.keep.set(FINISHED_BY, needs.me);
    }
    const count = done.filter(Boolean).length;
    put(summary, next < 0 ? 'All done. Your team can chat, and alerts reach a person.' : `${count} of ${done.length} steps are done.`);
    const steps = makers.map((make, at) => part(`${at}`, [done[at], at === next, room, at === 2 && [hasApp, isListed]], make));
    return [part('import', '', makeImportStep), ...steps];
  }

  function draw() {
    if (!progress) return;
    drawConfigSteps(progress);
    drawParts(list, listSteps(progress));
    drawTest();
  }
  return { dialog, update, draw };
}

/**  @param {Needs} needs */
export function setUpChecklist(needs) {
  /** @type {ReturnType<typeof openChecklist> | undefined} */
  let shown;

  function show() {
    $('account').close();
    shown = openChecklist(needs);
    needs.changed();
  }
  $('getstarted').onclick = $('welcomestart').onclick = show;

  function update() {
    const { isAdmin } = needs.profile;
    const isOwn = isAdmin && needs.keep.get(CHECKLIST_OWNER) === needs.me;

    // The first admin has just been created.
    if (isOwn && needs.tab.get(CHECKLIST_OWNER) !== needs.me && needs.chats.isListed) {
      needs.tab.set(CHECKLIST_OWNER, needs.me);
      if (!needs.chats.listed.size) show();
    }
    if (!isAdmin) shown?.dialog.close();
    if (shown?.dialog.open) shown.update();
    else shown = undefined;
    needs.oncall.schedule.showAll('checklist', Boolean(shown));
  }

  function draw() {
    $('welcomestart').hidden = !needs.profile.isAdmin || needs.keep.get(FINISHED_BY) === needs.me;
    shown?.draw();
  }

  return { update, draw };
}
