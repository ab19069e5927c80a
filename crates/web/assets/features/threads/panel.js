// @ts-check
// The panel of the open thread: its frame, and where the focus goes when it opens and closes.

import { $, isComposing, isTouch, put } from '../../widgets/dom.js';

/** Returns the function that draws the panel. `close` closes the thread. @param {Talk} talk @param {() => void} close */
export function setUpThreadPanel(talk, close) {
  const panel = $('thread');
  let root = 0;

  $('thread-close').onclick = close;
  const isFollowing = () => Boolean(talk.threads.summaries.get(root)?.isFollowing);
  $('thread-follow').onclick = () => talk.threads.setFollowing(root, !isFollowing());
  panel.onkeydown = (event) => {
    // The field uses this key first, to end an edit or a reply.
    if (event.key === 'Escape' && !event.defaultPrevented && !isComposing(event)) close();
  };

  /** @param {Log} log */
  function describeProblem(log) {
    if (!log.from) return talk.isIn && talk.hasQuorum ? '' : 'Replies may be missing here until the connection is back.';
    return talk.threads.problem || (log.isWhole && !log.find(log.root) ? 'The first message of this thread was deleted.' : '');
  }

  return function draw() {
    const { log } = talk.threads;
    const hadFocus = panel.contains(document.activeElement);
    panel.hidden = !log;
    $('app').classList.toggle('threading', Boolean(log));
    panel.role = log && getComputedStyle($('talk')).visibility === 'hidden' ? 'main' : 'complementary';
    put($('thread-title'), log && talk.incidents.get(log.root) ? `Incident ${log.root}` : 'Thread');
    put($('thread-chat'), log ? talk.groups.title(log.chat) : '');
    put($('thread-problem'), log ? describeProblem(log) : '');
    // The keyboard of a phone would cover half of the messages.
    const target = isTouch() ? 'log' : 'message';
    if (log && log.root !== root) $(`thread-${target}`).focus();
    else if (!log && hadFocus) $(target).focus();
    if (log?.root !== root) $('broadcast').checked = false;
    root = log?.root ?? 0;
    const folds = talk.threads.folds(talk.open);
    $('app').classList.toggle('folding', folds);
    $('thread-follow').hidden = !folds || !talk.threads.summaries.has(root);
    $('thread-follow').title = isFollowing() ? 'You are notified of new replies' : 'Get notified of new replies';
    put($('thread-follow').lastChild, isFollowing() ? 'Unfollow' : 'Follow');
  };
}
