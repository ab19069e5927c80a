// @ts-check
// What a closed tab leaves to the next one: lines and actions on incidents without an answer, and unsent texts. Each line and action keeps
// its key, so it takes effect once, also if the old page comes back.

const LEFT = 'left';
const DRAFT = /^(draft|reply|edit) /;

/** The page ends, or is only loaded again. @param {Keep} keep what all tabs see @param {Keep} tab @param {string} me */
export function leave(keep, tab, me) {
  const before = keep.get(LEFT);
  const { lines, drafts, actions = [] } = before?.of === me ? before : { lines: [], drafts: {} };
  for (const name of tab.names()) if (DRAFT.test(name)) drafts[name] = tab.get(name);
  const all = { of: me, lines: join(lines, tab.get('lines', [])), drafts, actions: join(actions, tab.get('incidentActions', [])) };
  keep.set(LEFT, all.lines.length || all.actions.length || Object.keys(drafts).length ? all : undefined);
}

/** Takes what closed tabs of this account have left. @param {Keep} keep @param {Keep} tab @param {string} me */
export function take(keep, tab, me) {
  const left = keep.get(LEFT);
  keep.set(LEFT);
  if (left?.of !== me) return;
  tab.set('lines', join(left.lines, tab.get('lines', [])));
  if (left.actions?.length) tab.set('incidentActions', join(left.actions, tab.get('incidentActions', [])));
  for (const [name, text] of Object.entries(left.drafts)) if (!tab.get(name)) tab.set(name, text);
}

/** @param {{ key: string }[]} old @param {{ key: string }[]} own */
const join = (old, own) => [...old.filter(({ key }) => !own.some((line) => line.key === key)), ...own];
