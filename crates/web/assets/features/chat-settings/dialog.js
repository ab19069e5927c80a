// @ts-check
// The dialog with the members and settings of the open chat.

import { avatar } from '../../widgets/avatar.js';
import { describeAccess, drawChatLabel, drawTopic } from '../../widgets/chat-label.js';
import { setUpDefaultLevel } from './default-level.js';
import { confirmLoss, question } from '../../widgets/dialogs.js';
import { $, around, button, counting, el, put, said, sync } from '../../widgets/dom.js';
import { drawName } from '../../widgets/person-name.js';
import { askForPeople, askForTopic } from '../../widgets/room-questions.js';
import { PAGER, addressOf, exactly } from '../../connection/wire.js';

/** @import { Needs } from './index.js' */
/** @import { NewAction } from '../../store/action-types.js' */
/** @import { Named } from '../../store/order.js' */

/** @param {Needs} needs */
export function setUpChatDialog(needs) {
  const { changed, showNotice } = needs;
  const defaultLevel = setUpDefaultLevel(needs);
  const room = $('room');

  /** @param {NewAction} action */
  const act = async (action) => {
    const { problem } = await needs.outbox.submit(action);
    if (problem) showNotice(problem);
    needs.presence.look();
    ask();
  };

  let isBlocked = false;
  const ask = () => {
    const name = needs.chats.open;
    if (!needs.session.isLoggedIn) return;
    if (!name.startsWith('#')) {
      return needs.session.ask(['block'], ({ code, data }) => {
        if (!code) needs.blocks.learn(data);
        isBlocked = needs.blocks.names.has(name);
        changed();
      });
    }
    needs.session.ask(['rooms', exactly(name)], ({ data }) => {
      for (const [, found, , access] of data) needs.directory.setAccess(found, access);
      changed();
    });
  };

  $('title').onclick = $('here').onclick = () => {
    defaultLevel.reset();
    isBlocked = false;
    ask();
    needs.presence.look();
    needs.people.refresh([needs.chats.open, ...(needs.presence.here?.people ?? []).map(({ name }) => name)]);
    room.showModal();
    drawRoom();
  };
  $('bring').onclick = () => askForPeople(needs);

  $('settopic').onclick = () => askForTopic(needs);
  $('topicby').onclick = () =>
    act({ kind: 'topicBy', chat: needs.chats.open, value: needs.pins.isTopicShared(needs.chats.open) ? 'owner' : 'members' });
  $('access').onclick = async () => {
    const name = needs.chats.open;
    const isPrivate = needs.directory.isPrivate(name);
    const isSure = isPrivate
      ? await confirmLoss(
          `Make ${name} public?`,
          'Make public',
          'Anyone on this server will be able to join it, and to read all of its messages, including the earlier ones.',
        )
      : await question(
          `Make ${name} private?`,
          'Make private',
          [],
          'Its members stay. Others can find and read it only after a member has added them.',
        );
    if (isSure) act({ kind: 'private', chat: name, isOn: !isPrivate });
  };
  $('block').onclick = async () => {
    const name = needs.chats.open;
    if (isBlocked) return act({ kind: 'block', chat: name, isOn: false });
    if (await confirmLoss(`Block ${name}?`, 'Block', 'They can no longer send you direct messages or add you to rooms.'))
      act({ kind: 'block', chat: name, isOn: true });
  };
  $('level').onchange = () => needs.alerts.setLevel(needs.chats.open, $('level').value);
  $('leave').onclick = async () => {
    const name = needs.chats.open;
    const warnings = [];
    if (needs.oncall.schedule.includes(needs.me))
      warnings.push('You are in its on-call schedule. If you leave, its incidents no longer page you.');
    if (needs.directory.isPrivate(name)) warnings.push('It is private, so you can return only if a member adds you again.');
    const isSure = !warnings.length || (await confirmLoss(`Leave ${name}?`, 'Leave', warnings.join(' ')));
    if (isSure) act({ kind: 'leave', chat: name });
  };
  $('archive').onclick = async () => {
    const name = needs.chats.open;
    const note = 'It takes no new messages, and leaves the sidebar. It can still be read and searched, and you can reopen it.';
    if (!(await question(`Archive ${name}?`, 'Archive', [], note))) return;
    room.close();
    act({ kind: 'archive', chat: name, isOn: true });
  };
  $('reopen').onclick = () => act({ kind: 'archive', chat: needs.chats.open, isOn: false });
  $('end').onclick = async () => {
    const name = needs.chats.open;
    const isSure = await confirmLoss(
      `Delete ${name}?`,
      'Delete room',
      'All of its messages and files are deleted for everyone. This cannot be undone.',
    );
    if (isSure) act({ kind: 'deleteRoom', chat: name });
  };
  room.onclick = async (event) => {
    const name = needs.chats.open;
    const member = around(event, '#members button')?.value;
    if (around(event, '[href^="#"]')) room.close();
    const note = needs.directory.isPrivate(name) ? 'Only you can add them again.' : 'The room is public, so they can join it again.';
    const warning =
      member && needs.oncall.schedule.includes(member) ? 'They are in its on-call schedule, and will no longer be paged. ' : '';
    if (member && (await confirmLoss(`Remove ${member} from ${name}?`, 'Remove', warning + note)))
      act({ kind: 'removeMember', chat: name, value: member });
  };

  const isOwner = () => Boolean(needs.presence.here?.people.some((person) => person.isOwner && person.name === needs.me));

  function update() {
    if (room.open && isOwner()) defaultLevel.show(needs.chats.open);
  }

  function draw() {
    const isArchived = needs.directory.archived.has(needs.chats.open);

    const mayArchive = needs.chats.open.startsWith('#') && (isOwner() || needs.profile.isAdmin);

    $('readonly').hidden = needs.chats.open !== PAGER;
    $('archived').hidden = !isArchived;
    $('archive').hidden = isArchived || !mayArchive;
    $('reopen').hidden = !mayArchive;
    drawRoom();
  }

  function drawRoom() {
    const name = needs.chats.open;
    if (!room.open) return;
    if (!name) return room.close();
    const isRoom = name.startsWith('#');
    const { people = [], all = 0 } = needs.presence.here ?? {};

    const isPrivate = needs.directory.isPrivate(name);
    const topic = needs.chats.get(name)?.topic ?? '';
    drawChatLabel($('roomname'), needs, name);
    put($('access'), isPrivate ? 'Make public' : 'Make private');
    const state = [needs.presence.online.has(name) ? 'Online' : 'Offline', !isRoom && needs.profiles.availability.describe(name)];
    put($('about'), isRoom ? describeAccess(needs, name) : state.filter(Boolean).join(' · '));
    $('about').hidden = name === PAGER;
    put($('membercount'), counting(all, 'member'));
    drawTopic($('fulltopic'), topic || 'No topic yet');
    $('level').value = needs.alerts.level(name);
    for (const id of ['topicrow', 'memberrow', 'leave']) $(id).hidden = !isRoom;
    $('block').hidden = isRoom || name === needs.me || name === PAGER;
    put($('block'), isBlocked ? 'Unblock' : 'Block');
    for (const id of ['access', 'end', 'default']) $(id).hidden = !isOwner();

    $('settopic').hidden = !isOwner() && !needs.pins.isTopicShared(name);
    $('topicby').hidden = !isOwner();
    $('topicby').ariaPressed = `${needs.pins.isTopicShared(name)}`;

    const make = (/** @type {Named} */ person) =>
      el('li', {}, el('a', { href: addressOf(person.name) }, avatar(person.name), said('span', '', person.name)), el('small'));
    sync($('members'), isRoom ? people.map((person) => ({ key: person.name, ...person })) : [], make, (node, person) => {
      node.className = person.isHere ? 'online' : '';
      const details = needs.people.get(person.name);
      const pause = details.pausedUntil > Date.now();
      const absence = needs.oncall.absences.endOf(person.name);
      drawName(node.firstChild.lastChild, details);
      put(
        node.children[1],
        [
          person.isOwner && 'owner',
          needs.traits.isBot(person.name) && 'bot',
          details.isSuspended ? 'suspended' : person.isHere ? 'online' : 'offline',
          pause && 'paused',
          absence && 'absent',
        ]
          .filter(Boolean)
          .join(' · '),
      );
      node.children[1].title = needs.profiles.availability.describe(person.name);
      const canRemove = isOwner() && !person.isOwner;
      if (canRemove && !node.children[2])
        node.append(button('Remove', { className: 'bad quiet', value: person.name, ariaLabel: `Remove ${person.name}` }));
      else if (!canRemove) node.children[2]?.remove();
    });
  }
  return { update, draw };
}
