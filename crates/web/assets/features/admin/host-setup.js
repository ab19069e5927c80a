// @ts-check
// Asks how the cluster is run, and words the steps that change its config. Pure.

import { query } from '../../store/requests.js';

/** @import { Session } from '../../connection/session.js' */
/** @import { Texts } from '../../connection/wire.js' */

/**
 * `create`, `apply` and `backup` are commands. `create` is empty if the config file exists.
 * `repairs` are commands too, in which `{id}` stands for a replica and `{lost}` for the others.
 * @typedef {{ start: string, refill: string, recover: string, usesApply: boolean }} Repairs
 * @typedef {{ supervisor: string, file: string, hasOnCall: boolean, create: string, apply: string, backup: string, repairs?: Repairs }} HostSetup
 * @typedef {{ instruction: string, label: string, text: string }} ConfigStep
 */

/** Resolves with nothing if the replica does not say. @param {Session} session @returns {Promise<HostSetup | undefined>} */
export async function fetchHostSetup(session) {
  const { data, fields } = await query(session, ['admin', 'setup']);
  const facts = new Map(data.filter(([word]) => word === 'setup').map(([, what, ...value]) => [what, value.join('|')]));
  const [file, create, apply, backup] = ['file', 'create', 'apply', 'backup'].map((what) => facts.get(what) ?? '');
  const [start, refill, recover] = ['start', 'refill', 'recover'].map((what) => facts.get(what) ?? '');
  const repairs = recover ? { start, refill, recover, usesApply: facts.get('tool') === 'apply' } : undefined;
  return fields && { supervisor: fields[3], file, hasOnCall: facts.get('section') === 'oncall', create, apply, backup, repairs };
}

/** @type {Texts} */
const APPLYING = {
  cluster: 'Stop the cluster with Ctrl-C, and start it again in the same directory.',
  service: 'Copy the change to all hosts. The cluster keeps serving meanwhile.',
  container: 'That file is in the folder that you mount. Check it, and restart one container at a time.',
  other: 'Make the same change for every replica, and restart them one at a time.',
};

/**
 * Lists the steps that let a room ring phones. `room` is empty if it is listed already, and `server` if there is an app already.
 * @param {HostSetup} setup @param {{ room: string, server: string }} missing @returns {ConfigStep[]}
 */
export function listPagingSteps({ supervisor, file, hasOnCall, create, apply }, { room, server }) {
  if (supervisor === 'demo')
    return [
      {
        instruction: 'The demo contacts no outside service. To ring a phone, start a cluster that keeps its data.',
        label: 'Command that starts it',
        text: apply,
      },
    ];
  // A JSON string is also a YAML string.
  const lines = [
    !hasOnCall && 'oncall:',
    room && `  rooms: [${JSON.stringify(room)}]`,
    server && `  ntfy: { url: ${JSON.stringify(server)} }`,
  ];
  const merging = room ? ' If it has `rooms` already, add the room to that list.' : '';
  const instruction = hasOnCall ? `Add this to the section \`oncall\` in \`${file}\`.${merging}` : `Add this at the end of \`${file}\`.`;
  return [
    ...(create
      ? [
          {
            instruction:
              supervisor === 'container'
                ? 'An upgrade discards the config inside the container. Copy it out, and run the container again with `-v $PWD/config:/etc/plainsong:ro`.'
                : 'Create a config file in the directory in which you started the cluster.',
            label: 'Command that creates the file',
            text: create,
          },
        ]
      : []),
    { instruction, label: 'Lines for the config', text: lines.filter(Boolean).join('\n') },
    { instruction: APPLYING[supervisor] ?? APPLYING.other, label: 'Command that applies it', text: apply },
  ];
}
