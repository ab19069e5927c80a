// @ts-check
// The dialogs of a chat and of the account.

import { openDevices } from '../features/devices/dialog.js';
import { openPhoneGuide } from '../features/phones/guide.js';
import { avatar } from '../widgets/avatar.js';
import { describeAccess, drawTopic } from './chat-header.js';
import { drawChatLabel } from '../widgets/chat-label.js';
import { setUpDefaultLevel } from './default-level.js';
import { confirmLoss, isOutside, question } from '../widgets/dialogs.js';
import { $, around, button, counting, el, put, said, sync } from '../widgets/dom.js';
import { mayManageIntegrations, openIntegrations } from '../features/integrations/dialog.js';
import { canNotify, needsInstalling } from '../features/notifications/browser-push.js';
import { drawName } from '../widgets/person-name.js';
import { setUpProfileSettings } from '../features/people/settings.js';
import { askForPeople, askForTopic } from './room-questions.js';
import { PAGER, addressOf, exactly } from '../connection/wire.js';
import { askForNewPassword } from '../features/login/change-password.js';

/** @param {Talk} talk @param {Acts} acts */
export function setUpPanels(talk, acts) {
  const { changed, fail, signOut } = acts;
  const defaultLevel = setUpDefaultLevel(talk, acts);
  const drawProfile = setUpProfileSettings(talk, acts);
  const room = $('room');
  const account = $('account');
  // A click next to a question must not lose what was typed.
  addEventListener('click', (event) => {
    const clicked = /** @type {Element} */ (event.target);
    if (clicked.matches('.close') || (clicked.matches('dialog:not(.question)') && isOutside(event, clicked))) clicked.closest('dialog')?.close();
  });

  /** @param {NewAction} action */
  const act = async (action) => {
    const { problem } = await talk.outbox.submit(action);
    if (problem) fail(problem);
    talk.presence.look();
    ask();
  };

  let isBlocked = false;
  const ask = () => {
    const name = talk.open;
    if (!talk.isIn) return;
    if (!name.startsWith('#')) {
      return talk.ask(['block'], ({ code, data }) => {
        if (!code) talk.blocks.learn(data);
        isBlocked = talk.blocks.names.has(name);
        changed();
      });
    }
    talk.ask(['rooms', exactly(name)], ({ data }) => {
      for (const [, found, , access] of data) talk.directory.setAccess(found, access);
      changed();
    });
  };

  $('title').onclick = $('here').onclick = () => {
    defaultLevel.reset();
    isBlocked = false;
    ask();
    talk.presence.look();
    talk.people.refresh([talk.open, ...(talk.presence.here?.people ?? []).map(({ name }) => name)]);
    room.showModal();
    drawRoom();
  };
  $('bring').onclick = () => askForPeople(talk, acts);
  $('openintegrations').onclick = () => openIntegrations(talk, talk.open);
  $('settopic').onclick = () => askForTopic(talk, acts);
  $('topicby').onclick = () => act({ kind: 'topicBy', chat: talk.open, value: talk.pins.isTopicShared(talk.open) ? 'owner' : 'members' });
  $('access').onclick = async () => {
    const name = talk.open;
    const isPrivate = talk.directory.isPrivate(name);
    const isSure = isPrivate
      ? await confirmLoss(`Make ${name} public?`, 'Make public', 'Anyone on this server will be able to join it, and to read all of its messages, including the earlier ones.')
      : await question(`Make ${name} private?`, 'Make private', [], 'Its members stay. Others can find and read it only after a member has added them.');
    if (isSure) act({ kind: 'private', chat: name, isOn: !isPrivate });
  };
  $('block').onclick = async () => {
    const name = talk.open;
    if (isBlocked) return act({ kind: 'block', chat: name, isOn: false });
    if (await confirmLoss(`Block ${name}?`, 'Block', 'They can no longer send you direct messages or add you to rooms.')) act({ kind: 'block', chat: name, isOn: true });
  };
  $('level').onchange = () => talk.alerts.setLevel(talk.open, $('level').value);
  $('leave').onclick = async () => {
    const name = talk.open;
    const warnings = [];
    if (talk.schedule.includes(talk.me)) warnings.push('You are in its on-call schedule. If you leave, its incidents no longer page you.');
    if (talk.directory.isPrivate(name)) warnings.push('It is private, so you can return only if a member adds you again.');
    const isSure = !warnings.length || (await confirmLoss(`Leave ${name}?`, 'Leave', warnings.join(' ')));
    if (isSure) act({ kind: 'leave', chat: name });
  };
  $('archive').onclick = async () => {
    const name = talk.open;
    const note = 'It takes no new messages, and leaves the sidebar. It can still be read and searched, and you can reopen it.';
    if (!(await question(`Archive ${name}?`, 'Archive', [], note))) return;
    room.close();
    act({ kind: 'archive', chat: name, isOn: true });
  };
  $('reopen').onclick = () => act({ kind: 'archive', chat: talk.open, isOn: false });
  $('end').onclick = async () => {
    const name = talk.open;
    const isSure = await confirmLoss(`Delete ${name}?`, 'Delete room', 'All of its messages and files are deleted for everyone. This cannot be undone.');
    if (isSure) act({ kind: 'deleteRoom', chat: name });
  };
  room.onclick = async (event) => {
    const name = talk.open;
    const member = around(event, '#members button')?.value;
    if (around(event, '[href^="#"]')) room.close();
    const note = talk.directory.isPrivate(name) ? 'Only you can add them again.' : 'The room is public, so they can join it again.';
    const warning = member && talk.schedule.includes(member) ? 'They are in its on-call schedule, and will no longer be paged. ' : '';
    if (member && (await confirmLoss(`Remove ${member} from ${name}?`, 'Remove', warning + note))) act({ kind: 'removeMember', chat: name, value: member });
  };

  $('me').onclick = () => {
    if (!talk.push.isTesting) talk.push.testResult = '';
    account.showModal();
    drawAccount();
    drawProfile();
  };
  $('newpassword').onclick = () => {
    account.close();
    askForNewPassword(talk);
  };
  let mayAskToNotify = false;
  /** The page waits for another process meanwhile, so this is not done at each draw. */
  function readPermission() {
    mayAskToNotify = isSecureContext && window.Notification?.permission === 'default';
    changed();
  }
  readPermission();
  addEventListener('focus', readPermission);
  navigator.permissions?.query({ name: 'notifications' }).then((status) => (status.onchange = readPermission), () => {});
  /** The button outside the dialog was clicked, so a failure is told outside, too. */
  let isAwaited = false;
  $('notify').onclick = $('alert').onclick = async () => {
    const isOn = canNotify(talk.keep);
    if (!isOn) await Notification.requestPermission();
    readPermission();
    talk.push.turn(!isOn);
    isAwaited = !account.open;
    changed();
    drawAccount();
  };
  $('setupphone').onclick = () => {
    $('account').close();
    openPhoneGuide(talk);
  };
  $('devices').onclick = () => {
    account.close();
    openDevices(talk);
  };
  $('showtyping').onclick = () => {
    talk.typing.toggle();
    changed();
  };
  $('testpush').onclick = () => talk.push.sendTest();
  $('out').onclick = async () => {
    account.close();
    const isSure = !(talk.outbox.actions.length + talk.attachments.length) || (await confirmLoss('Sign out?', 'Sign out', 'Some messages were not sent yet. They will be lost.'));
    if (isSure) signOut();
  };

  function drawAccount() {
    const isThere = 'Notification' in window && isSecureContext;
    drawChatLabel($('accountname'), talk, talk.me);
    $('showtyping').ariaPressed = `${talk.typing.isOn}`;
    $('notify').disabled = !isThere;
    $('notify').ariaPressed = `${canNotify(talk.keep)}`;
    $('testpush').hidden = !canNotify(talk.keep);
    $('testpush').disabled = !talk.push.isSubscribed;
    put($('tested'), talk.push.testResult);
    const isDenied = isThere && Notification.permission === 'denied';
    const mustInstall = isSecureContext && needsInstalling();
    let why = isDenied ? 'Notifications are blocked. You can allow them in the settings of the browser.' : talk.push.problem;
    if (!isThere) why = 'Browsers allow notifications only on pages with HTTPS.';
    $('install').hidden = !mustInstall;
    put($('nonotes'), mustInstall ? 'Share, Add to Home Screen, and open it there.' : why);
  }

  function draw() {
    const isArchived = talk.directory.archived.has(talk.open);
    const isOwner = talk.presence.here?.people.some((person) => person.isOwner && person.name === talk.me);
    const mayArchive = talk.open.startsWith('#') && (isOwner || talk.profile.isAdmin);
    $('say').hidden = $('thread-say').hidden = isArchived || talk.open === PAGER;
    $('readonly').hidden = talk.open !== PAGER;
    $('archived').hidden = !isArchived;
    $('archive').hidden = isArchived || !mayArchive;
    $('reopen').hidden = !mayArchive;
    if (account.open) drawAccount();
    drawProfile();
    if (isAwaited && talk.push.problem) {
      isAwaited = false;
      fail(talk.push.problem);
    }
    drawRoom();
  }

  function drawRoom() {
    $('alert').hidden = !mayAskToNotify;
    const name = talk.open;
    if (!room.open) return;
    if (!name) return room.close();
    const isRoom = name.startsWith('#');
    const { people = [], all = 0 } = talk.presence.here ?? {};
    const isOwner = people.some((person) => person.isOwner && person.name === talk.me);
    const isPrivate = talk.directory.isPrivate(name);
    const topic = talk.chats.get(name)?.topic ?? '';
    drawChatLabel($('roomname'), talk, name);
    put($('access'), isPrivate ? 'Make public' : 'Make private');
    const state = [talk.presence.online.has(name) ? 'Online' : 'Offline', !isRoom && talk.availability.describe(name)];
    put($('about'), isRoom ? describeAccess(talk, name) : state.filter(Boolean).join(' · '));
    $('about').hidden = name === PAGER;
    put($('membercount'), counting(all, 'member'));
    drawTopic($('fulltopic'), topic || 'No topic yet');
    $('level').value = talk.alerts.level(name);
    for (const id of ['topicrow', 'memberrow', 'leave']) $(id).hidden = !isRoom;
    $('block').hidden = isRoom || name === talk.me || name === PAGER;
    put($('block'), isBlocked ? 'Unblock' : 'Block');
    for (const id of ['access', 'end', 'default']) $(id).hidden = !isOwner;
    $('integrationrow').hidden = !mayManageIntegrations(talk);
    $('settopic').hidden = !isOwner && !talk.pins.isTopicShared(name);
    $('topicby').hidden = !isOwner;
    $('topicby').ariaPressed = `${talk.pins.isTopicShared(name)}`;
    if (isOwner) defaultLevel.show(name);
    const make = (/** @type {Named} */ person) => el('li', {}, el('a', { href: addressOf(person.name) }, avatar(person.name), said('span', '', person.name)), el('small'));
    sync($('members'), isRoom ? people.map((person) => ({ key: person.name, ...person })) : [], make, (node, person) => {
      node.className = person.isHere ? 'online' : '';
      const details = talk.people.get(person.name);
      const pause = details.pausedUntil > Date.now();
      const absence = talk.absences.endOf(person.name);
      drawName(node.firstChild.lastChild, details);
      put(node.children[1], [person.isOwner && 'owner', talk.traits.isBot(person.name) && 'bot', details.isSuspended ? 'suspended' : person.isHere ? 'online' : 'offline', pause && 'paused', absence && 'absent'].filter(Boolean).join(' · '));
      node.children[1].title = talk.availability.describe(person.name);
      const canRemove = isOwner && !person.isOwner;
      if (canRemove && !node.children[2]) node.append(button('Remove', { className: 'bad quiet', value: person.name, ariaLabel: `Remove ${person.name}` }));
      else if (!canRemove) node.children[2]?.remove();
    });
  }
  return draw;
}
