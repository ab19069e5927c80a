// @ts-check
// The message field: it sends, replies and corrects. What is not sent yet is kept for each chat and thread, also over a reload.

import { findCommands, runCommand } from './commands.js';
import { pickEmoji, question } from '../widgets/dialogs.js';
import { setUpLongText } from './long-text.js';
import { keepPastedLinks } from './paste-links.js';
import { isComposing, isTouch, put } from '../widgets/dom.js';
import { appendToDraft } from '../store/drafts.js';
import { hashBase } from '../store/edits.js';
import { directionOf } from '../store/text/direction.js';
import { findEmoji } from '../store/text/emoji.js';
import { endsInCode } from '../store/text/fences.js';
import { findTypedMention } from '../store/text/mentions.js';
import { suggest } from '../widgets/suggestions.js';
import { flat } from '../store/text/text.js';
import { BREAK, PAGER, mayHoldPassword } from '../connection/wire.js';

/** @import { listCommands } from './commands.js' */
/** @import { Item } from '../store/item-types.js' */
/** @import { Store } from '../store/store.js' */
/** @import { Choice } from '../store/text/emoji.js' */
/** @import { Pane } from '../widgets/panes.js' */

/** The shorter side of a tablet has so many pixels. Its bars take less of the screen than this, and a keyboard on it more. */
const TABLET = 600;
const BARS = 280;
/** The beginning of an `:emoji:`. A number, such as a time of day, a score or a port, is none. */
const EMOJI_BEGUN = /(?<![^\s(]):(?!\d+$)[\w+-]{2,}$/u;
/** The beginning of a `#room`. A number, such as that of an issue, is none. */
const ROOM_BEGUN = /(?<![^\s(])#(?!\d+$)[\p{L}\p{M}\p{N}._-]+$/u;

/** The beginning of a command, if the field holds nothing else. */
const COMMAND_BEGUN = /^\/[a-z]*$/i;

/** Returns the `/command`, `:emoji:`, `#room` or `@name` that is being typed. @param {string} text @param {number} cursor */
function findWord(text, cursor) {
  if (cursor === text.length && COMMAND_BEGUN.test(text)) return text;
  const before = text.slice(0, cursor);
  if (endsInCode(before)) return undefined;
  return (before.match(EMOJI_BEGUN) ?? before.match(ROOM_BEGUN))?.[0] ?? findTypedMention(text, cursor);
}

/**
 * The rooms whose names begin so, the person's own first.
 * @param {Pick<Store, 'chats' | 'directory' | 'groups'>} store @param {string} begun @returns {Choice[]}
 */
function findRooms({ chats, directory, groups }, begun) {
  const names = [...new Set([...chats.all.keys(), ...directory.rooms.keys()])];
  return names
    .filter((name) => name.startsWith(begun) && !groups.has(name))
    .map((name) => [name, (chats.get(name) ?? directory.rooms.get(name))?.topic]);
}

/** Whether Enter sends. A keyboard on the screen has no other key for a new line. */
function hasKeys() {
  const [short, long] = [screen.width, screen.height].sort((a, b) => a - b);
  // Safari does not turn the sides of the screen.
  const covered = (innerWidth > short ? short : long) - Number(visualViewport?.height) * Number(visualViewport?.scale);
  return !isTouch() || (short >= TABLET && covered < BARS);
}

/**
 * `files.send` sends what was typed, with the files that wait. `remove` deletes a message after a question.
 * @param {Pick<Store, 'chats' | 'directory' | 'groups' | 'logs' | 'messages' | 'outbox' | 'session' | 'showNotice' | 'tab' | 'threads' | 'typing'>} store
 * @param {Pane} pane
 * @param {object} shell
 * @param {ReturnType<typeof listCommands>} shell.commands
 * @param {{ send(pane: Pane, typed: string, original?: number): boolean, add(pane: Pane, files: File[]): Promise<boolean> }} shell.files
 * @param {{ suggest(begun: string, show: (choices: Choice[]) => void): void, mayReachMany(text: string): boolean, confirmReach(text: string): Promise<boolean> }} shell.mentions
 * @param {() => void} shell.onSent
 * @param {(line: { id: number, to: string }) => Promise<boolean>} shell.remove
 */
export function setUpMessage(store, pane, { commands, files, mentions, onSent, remove }) {
  const { tab } = store;
  const message = pane.part('message');
  const drawLongText = setUpLongText(pane, (added) => files.add(pane, added));
  /** The key of the pane that the field was filled for. */
  let chat = '';
  /** The message that is answered. Its text is not kept: it may be erased. @type {{ id: number, from: string, cluster?: string } | undefined} */
  let reply;
  /** The message that is corrected, and its next text. Reply and draft wait meanwhile. @type {{ id: number, text: string, base?: string, cluster?: string } | undefined} */
  let edit;
  /** The text whose mentions of rooms have been counted or agreed to, and whether that is under way. */
  let [counted, isCounting] = ['', false];

  /** Whether the field has got another chat's draft, and is not measured yet. */
  let isSwitching = false;
  const isInCode = () => endsInCode(message.value.slice(0, message.selectionStart));

  /** Puts a text into the field: by default what was typed for this chat. */
  function fill(text = edit ? edit.text : tab.get(`draft ${chat}`, '')) {
    message.value = text;
    tab.set(`reply ${chat}`, reply);
    message.dispatchEvent(new Event('input'));
    draw();
  }

  /** After a restore, the id may be that of another message. The text of an edit stays as a draft. */
  function dropOutdatedTask() {
    if (reply?.cluster && reply.cluster !== store.session.cluster) reply = undefined;
    if (!edit?.cluster || edit.cluster === store.session.cluster) return;
    tab.set(`draft ${chat}`, appendToDraft(tab.get(`draft ${chat}`, ''), edit.text));
    edit = undefined;
  }

  /** Adds a text to the draft of a chat or thread, which need not be open. @param {string} key @param {string} text */
  function addDraft(key, text) {
    if (key === chat && !edit) fill(appendToDraft(message.value, text));
    else tab.set(`draft ${key}`, appendToDraft(tab.get(`draft ${key}`, ''), text));
  }

  function update() {
    if (chat === pane.key) return;
    chat = pane.key;
    [reply, edit] = [tab.get(`reply ${chat}`), tab.get(`edit ${chat}`)];
    dropOutdatedTask();
    isSwitching = true;
    if (chat) fill();
  }

  function draw() {
    const { open } = store.chats;
    pane.part('say').hidden = store.directory.archived.has(open) || open === PAGER;
    put(pane.part('typing'), store.typing.describe(chat));
    const task = edit ?? reply;
    const text =
      task &&
      store.logs
        .list(store.chats.open)
        .map((log) => log.find(task.id))
        .find(Boolean)?.text;
    pane.part('task').hidden = !task;
    put(pane.part('task').firstChild, task ? `${edit ? 'Editing' : `Reply to ${reply?.from}`}${text ? `: ${flat(text)}` : ''}` : '');
    pane.part('task').lastChild.ariaLabel = `Cancel the ${edit ? 'edit' : 'reply'}`;
  }

  /** @param {Item} item */
  function answer({ id, from }) {
    reply = { id, from, cluster: store.session.cluster };
    end(true);
    message.focus();
  }

  /** @param {Partial<Item>} item */
  function correct({ id = 0, text = '', isCut }) {
    if (isCut) return store.showNotice('Only the beginning of this message is on this device. Edit it when the servers are back.');
    if (edit?.id !== id) edit = { id, text: text.replaceAll(BREAK, '\n'), base: hashBase(text), cluster: store.session.cluster };
    fill();
    message.focus();
  }

  /** Ends the correction, or else the reply. What was typed before stays. */
  function end(keepsReply = Boolean(edit)) {
    const typed = edit ? undefined : message.value;
    edit = undefined;
    if (!keepsReply) reply = undefined;
    fill(typed);
  }

  /** Saving an edit without a text offers to delete the message. @param {{ id: number }} edited */
  async function removeEdited(edited) {
    const isRemoved = await remove({ id: edited.id, to: store.chats.open });
    if (isRemoved && edit === edited) end();
  }

  /** Empties the field, and puts the command back if it fails. @param {Promise<string>} command @param {string} typed */
  async function followCommand(command, typed) {
    const typedIn = chat;
    fill('');
    const problem = await command;
    if (!problem) return;
    store.showNotice(problem);
    // An overdue command is still in the outbox, and a second one could take effect as well.
    const isKept = store.outbox.refused.some(({ isOverdue, error }) => isOverdue && error === problem);
    if (chat === typedIn && !message.value && !edit && !isKept) fill(typed);
  }

  /** A text that begins like a login may be one that was meant for another window, or a report such as `/login is broken`. */
  async function askAboutPassword() {
    const [typed, typedIn] = [message.value, chat];
    const note = 'This looks like a command with a password. If it has one, others will read it.';
    const isSure = await question(edit ? 'Save this text?' : 'Send this message?', edit ? 'Save anyway' : 'Send anyway', [], note);
    if (isSure && chat === typedIn && message.value === typed) store.messages.confirm(typed, () => pane.part('say').requestSubmit());
  }

  /** What is typed during the count belongs to the next message. */
  async function askAboutReach() {
    const [typed, typedIn] = [message.value, chat];
    isCounting = true;
    const isSure = await mentions.confirmReach(typed);
    isCounting = false;
    if (!isSure || chat !== typedIn || edit || !message.value.startsWith(typed)) return;
    const next = message.value.slice(typed.length);
    message.value = counted = typed;
    pane.part('say').requestSubmit();
    if (next) fill(message.value + next);
  }

  pane.part('say').onsubmit = (event) => {
    event.preventDefault();
    const typed = message.value.trim();
    if (edit && !typed) return removeEdited(edit);
    const original = reply?.id ?? (pane.isThread ? store.threads.target : undefined);
    // As a reply, a question mark is a question.
    const command = !edit && runCommand(commands, typed === '?' && !original ? '/help' : typed);
    if (command) return followCommand(command, typed);
    if (isCounting) return;
    if (!edit && message.value !== counted && mentions.mayReachMany(typed)) return askAboutReach();
    if (store.messages.needsConfirmation(message.value)) return askAboutPassword();
    if (!(edit ? store.messages.edit(edit.id, message.value, edit.base ?? '') : files.send(pane, message.value, original))) return;
    message.value = counted = '';
    if (!edit) onSent();
    end();
  };
  pane.part('emoji').onclick = () =>
    pickEmoji('Insert an emoji', pane.part('emoji'), (emoji) => {
      message.setRangeText(emoji, message.selectionStart, message.selectionEnd, 'end');
      message.focus();
      message.dispatchEvent(new Event('input'));
    });
  pane.part('task').lastChild.onclick = () => end();
  // The keyboard of a phone stays open.
  pane.part('send').onpointerdown = (event) => event.preventDefault();
  message.oninput = (event) => {
    // A draft that is restored has not been typed just now, and a command is not a message.
    if (!edit && (event?.isTrusted || !message.value)) store.typing.announce(chat, /^[^/]/.test(message.value), Date.now());
    const text = mayHoldPassword(message.value) ? '' : message.value;
    if (edit) edit.text = text;
    else tab.set(`draft ${chat}`, text);
    tab.set(`edit ${chat}`, edit);
    drawLongText(Boolean(edit));
    message.dir = directionOf(message.value);
    pane.part('say').classList.toggle('in-code', isInCode());
    if (!isSwitching) fitHeight();
  };

  function fitHeight() {
    if (!message.value) return void message.style.removeProperty('height');
    // While the field is measured, the chat above it must not grow: it would scroll away from its end.
    pane.part('say').style.minHeight = `${pane.part('say').offsetHeight}px`;
    message.style.height = 'auto';
    if (message.scrollHeight) message.style.height = `${message.scrollHeight}px`;
    pane.part('say').style.minHeight = '';
  }

  function measure() {
    if (isSwitching) fitHeight();
    isSwitching = false;
  }
  message.onkeydown = (event) => {
    if (isComposing(event)) return;
    if (event.key === 'Enter' && !event.shiftKey && (event.ctrlKey || event.metaKey || (hasKeys() && !isInCode()))) {
      event.preventDefault();
      pane.part('say').requestSubmit();
    } else if (event.key === 'Escape') {
      if (edit || reply) event.preventDefault();
      end();
    } else if (event.key === 'ArrowUp' && !message.value && !edit) {
      event.preventDefault();
      const last = store.messages.findLast(pane.isThread ? pane.log : undefined);
      if (last?.id) return correct(last);
      // What a replica may have stored is corrected once it has its answer.
      if (last && !last.id && !store.messages.takeBack(`${last.key}`)) return;
      fill(last?.text?.replaceAll(BREAK, '\n') ?? '');
    } else if (event.key === 'PageUp' || event.key === 'PageDown') {
      pane.part('log').scrollBy(0, (event.key === 'PageUp' ? -0.8 : 0.8) * pane.part('log').clientHeight);
    }
  };

  keepPastedLinks(message);
  suggest(message, findWord, (word, show) => {
    const begun = word.slice(1);
    if (word[0] === '/') return show(edit ? [] : findCommands(commands, word), Infinity);
    if (word[0] === ':') return show(findEmoji(begun));
    if (word[0] === '#') return show(findRooms(store, word));
    mentions.suggest(begun, show);
  });
  return { addDraft, answer, correct, update, draw, measure };
}
