// @ts-check
// Warns an admin that a new password revokes the links that they have created.

import { counting, el, put } from '../../widgets/dom.js';
import { listLinks } from './links.js';

/** @import { Needs } from './index.js' */

const KIND_NAMES = { invite: 'invitation', welcome: 'welcome link', reset: 'reset link' };

/**
 * Returns a paragraph that gets the numbers as soon as they are known, and is empty if there are no such links.
 * @param {Pick<Needs, 'me' | 'profile' | 'session'>} needs
 */
export function warnAboutOwnLinks(needs) {
  const warning = el('p', { className: 'caution', role: 'status' });
  if (!needs.profile.isAdmin) return warning;
  const warn = (/** @type {string} */ links) => put(warning, links && `This also revokes ${links} that you have created.`);
  warn('all invitations, welcome links and reset links');
  listLinks(needs.session).then(({ links, problem }) => {
    const counts = Object.entries(KIND_NAMES).flatMap(([kind, name]) => {
      const { length } = links.filter((link) => link.by === needs.me && link.kind === kind);
      return length ? counting(length, name) : [];
    });
    if (!problem) warn(new Intl.ListFormat('en-GB').format(counts));
  });
  return warning;
}
