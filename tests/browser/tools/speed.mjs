// @ts-check
// Times the web client as a person feels it, with Chromium's CPU slowed down like a phone's, and a round trip of 100 ms at 20 Mbit/s:
//
//   PLAINSONG_BROWSER=/usr/bin/chromium node tests/browser/tools/speed.mjs [OPTION…] PROGRAM [PROGRAM]
//
//   --only start,rooms   runs only these parts of speed/parts.mjs
//   --slow 4             how much slower the CPU is
//   --scale 1            the size of the history, in units of about 12,000 messages and 2,000 incidents
//   --verbose            also prints the page's CPU time, its requests, and its profile
//
// Each program gets three replicas of its own with the same team. With two, the last column has the second one's figure as a share of the
// first one's. A time runs from the click to the first painted frame with the result, so it needs an idle machine.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';

const { values, positionals: programs } = parseArgs({
  allowPositionals: true,
  options: {
    only: { type: 'string' },
    slow: { type: 'string', default: '4' },
    scale: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
  },
});
if (programs.length < 1 || programs.length > 2) throw new Error('name one program, or two to compare');

/** @type {import('./speed/run.mjs').Options} */
const options = { only: values.only?.split(','), slow: Number(values.slow), scale: Number(values.scale), isVerbose: values.verbose };

/** The figure of each program, by what was measured. @type {Map<string, number[]>} */
const figures = new Map();
for (const [column, program] of programs.entries()) {
  console.error(program);
  // The tests' cluster takes its program from the environment.
  const run = fork(new URL('speed/run.mjs', import.meta.url), [JSON.stringify(options)], { env: { ...process.env, PLAINSONG: program } });
  run.on('message', (/** @type {{ what: string, figure: number }} */ { what, figure }) => {
    console.error(`  ${what}: ${Math.round(figure)}`);
    figures.set(what, Object.assign(figures.get(what) ?? [], { [column]: figure }));
  });
  const [code] = await once(run, 'close');
  if (code !== 0) process.exitCode = 1;
}

const width = Math.max(...[...figures.keys()].map((what) => what.length));
for (const [what, row] of figures) {
  const cells = programs.map((_, column) => `${row[column]?.toFixed(0) ?? '-'}`);
  if (programs.length > 1) cells.push(row[0] && row[1] !== undefined ? (row[1] / row[0]).toFixed(2) : '-');
  console.log(what.padEnd(width), ...cells.map((cell) => cell.padStart(7)));
}
