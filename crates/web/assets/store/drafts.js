// @ts-check
// What a person has typed and not yet sent. Each tab has its own drafts, and one that closes hands them to the next. Pure.

/** @import { Keep } from './keep.js' */

const LEFT = 'left';
const DRAFT = /^(draft|reply|edit) /;

/** The page ends, or is only loaded again. @param {Keep} keep what all tabs see @param {Keep} tab @param {string} me */
export function leaveDrafts(keep, tab, me) {
  const left = keep.get(LEFT)?.of === me ? keep.get(LEFT) : { of: me, drafts: {} };
  for (const name of tab.names()) if (DRAFT.test(name)) left.drafts[name] = tab.get(name);
  if (Object.keys(left.drafts).length) keep.set(LEFT, left);
}

/** Takes the drafts that closed tabs of this account have left. @param {Keep} keep @param {Keep} tab @param {string} me */
export function takeDrafts(keep, tab, me) {
  const left = keep.get(LEFT);
  keep.set(LEFT);
  if (left?.of !== me) return;
  for (const [name, text] of Object.entries(left.drafts)) if (!tab.get(name)) tab.set(name, text);
}

/** Returns a draft with another text added below it. @param {string} draft @param {string} text */
export const appendToDraft = (draft, text) => [draft, text].filter(Boolean).join('\n');
