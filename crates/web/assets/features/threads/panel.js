// @ts-check
// The panel of the open thread: its frame, and where the focus goes when it opens and closes.

import { $, isComposing, isTouch, put, putAttribute } from '../../widgets/dom.js';

/** @import { Needs } from './index.js' */
/** @import { Log } from '../../store/log.js' */

/**  `close` closes the thread. @param {Needs} needs @param {() => void} close */
export function setUpThreadPanel(needs, close) {
  const panel = $('thread');
  let root = 0;
  /** The id of the element that gets the focus once it is drawn. */
  let focusedNext = '';

  $('thread-close').onclick = close;
  const isFollowing = () => Boolean(needs.threads.summaries.get(root)?.isFollowing);
  $('thread-follow').onclick = () => needs.threads.setFollowing(root, !isFollowing());
  panel.onkeydown = (event) => {
    // The field uses this key first, to end an edit or a reply.
    if (event.key === 'Escape' && !event.defaultPrevented && !isComposing(event)) close();
  };

  /** @param {Log} log */
  function describeProblem(log) {
    if (!log.from) return needs.session.isServed ? '' : 'Replies may be missing here until the connection is back.';
    return needs.threads.problem || (log.isWhole && !log.find(log.root) ? 'The first message of this thread was deleted.' : '');
  }

  function draw() {
    const { log } = needs.threads;
    const hadFocus = panel.contains(document.activeElement);
    panel.hidden = !log;
    $('app').classList.toggle('threading', Boolean(log));

    put($('thread-title'), log && needs.oncall.incidents.get(log.root) ? `Incident ${log.root}` : 'Thread');
    put($('thread-chat'), log ? needs.groups.title(log.chat) : '');
    put($('thread-problem'), log ? describeProblem(log) : '');
    // The keyboard of a phone would cover half of the messages.
    const target = isTouch() ? 'log' : 'message';
    if (log && log.root !== root) focusedNext = `thread-${target}`;
    else if (!log && hadFocus) focusedNext = target;
    if (log?.root !== root) $('broadcast').checked = false;
    root = log?.root ?? 0;
    const folds = needs.threads.folds(needs.chats.open);
    $('app').classList.toggle('folding', folds);
    $('thread-follow').hidden = !folds || !needs.threads.summaries.has(root);
    putAttribute($('thread-follow'), 'title', isFollowing() ? 'You are notified of new replies' : 'Get notified of new replies');
    put($('thread-follow').lastChild, isFollowing() ? 'Unfollow' : 'Follow');
  }

  function measure() {
    putAttribute(panel, 'role', root && getComputedStyle($('talk')).visibility === 'hidden' ? 'main' : 'complementary');
    if (focusedNext) $(focusedNext).focus();
    focusedNext = '';
  }

  return { draw, measure };
}
