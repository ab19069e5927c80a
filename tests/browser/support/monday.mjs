// @ts-check
// Stages anna's Monday morning on real replicas: 26 rooms, 15 people with drawn faces, an incident, and what waits for her.

import assert from 'node:assert/strict';

import { Client } from '../../push/client.mjs';
import { NtfyPhone } from '../../push/ntfy.mjs';
import { until } from '../../push/wait.mjs';
import { PASSWORD } from './cluster.mjs';

const NAMES = 'anna bob carol dave erin frank grace hugo ines jon kira liam mia noah olga'.split(' ');
const ROOMS = `announcements backend billing books ci dependabot design docs frontend general hiring infra lunch marketing mobile music ops
  postmortems product random releases sales security support travel web`.split(/\s+/);

/** Draws a face in a page, and returns it as a PNG in base64. Each number gives another one. @param {number} number */
function drawFace(number) {
  const canvas = Object.assign(document.createElement('canvas'), { width: 128, height: 128 });
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
  const skin = ['#f6d3b8', '#8d5a3b', '#e8b48c', '#c68642', '#fbe0cc'][number % 5];
  const hair = ['#7a3b1d', '#1d1a19', '#2e2420', '#c9973f', '#b5b5b5', '#47301f', '#a23e1c'][number % 7];
  /** @param {string} colour @param {number} x @param {number} y @param {number} width @param {number} height */
  function drawOval(colour, x, y, width, height, from = 0) {
    pen.fillStyle = colour;
    pen.beginPath();
    pen.ellipse(x, y, width, height, 0, from, 2 * Math.PI);
    pen.fill();
  }
  drawOval(`hsl(${number * 67 + 170} 55% 76%)`, 64, 64, 99, 99);
  if (number % 2 === 0) drawOval(hair, 64, 66, 39, 46);
  drawOval(`hsl(${number * 67 + 20} 45% 40%)`, 64, 134, 50, 34);
  drawOval(skin, 64, 96, 12, 14);
  drawOval(skin, 64, 62, 29, 34);
  drawOval(hair, 64, 50, 31, 26, Math.PI);
  Object.assign(pen, { strokeStyle: '#241a16', lineWidth: 2.5, lineCap: 'round' });
  for (const x of [52, 76]) {
    drawOval('#241a16', x, 64, 3, 3.5);
    if (number % 3 === 1) pen.strokeRect(x - 9, 57, 18, 14);
  }
  pen.beginPath();
  pen.arc(64, 73, 11, 0.2 * Math.PI, 0.8 * Math.PI);
  pen.stroke();
  return canvas.toDataURL('image/png').split(',')[1];
}

/**
 * Returns `close`, which ends the people's connections.
 * @param {import('../../push/cluster.mjs').Replica} replica @param {import('playwright-core').Browser} browser draws the faces
 * @param {string} [ntfyUrl] the cluster's ntfy server, if it has one. Then bob's phone gets the page, and he taps it.
 */
export async function stageMonday({ port, web }, browser, ntfyUrl) {
  const site = `http://127.0.0.1:${web}`;
  const canvas = await browser.newPage();
  /** @type {Record<string, Client>} */
  const team = {};
  for (const [number, name] of NAMES.entries()) {
    const client = (team[name] = await Client.connect(port));
    await client.ok(`create|${name}|${PASSWORD}`);
    const [ticket] = await client.ok('ticket');
    const rooms = number < 2 ? ROOMS : ['general', 'ops', 'releases', 'lunch', ROOMS[number]];
    await Promise.all(rooms.map((room) => client.ok(`join|#${room}`)));
    const body = Buffer.from(await canvas.evaluate(drawFace, number), 'base64');
    const headers = { authorization: `Basic ${btoa(`${name}:${ticket}`)}` };
    assert.ok((await fetch(`${site}/users/${name}/picture`, { method: 'PUT', headers, body })).ok, name);
  }
  await canvas.close();
  const { anna, bob, carol, dave, erin, frank, grace, hugo, ines } = team;
  /** @param {Client} client @param {string[]} requests */
  const ask = (client, ...requests) => Promise.all(requests.map((request) => client.ok(request)));

  await ask(anna, 'set|#ops|topic|Production and its alerts', 'set|#releases|topic|What goes out, and when', 'set|#hiring|access|closed');
  const phone = ntfyUrl ? new NtfyPhone(ntfyUrl, (await bob.ok('contact|ntfy'))[1]) : undefined;
  if (phone) await anna.ok('contact|ntfy');
  await ask(anna, 'set|#ops|rotation|bob,carol,anna', ...['#ops', '#releases', 'carol'].map((chat) => `star|${chat}`));
  await ask(anna, ...['ci', 'dependabot', 'music', 'random', 'sales', 'travel'].map((room) => `notify|#${room}|nothing`));
  const key = (await anna.ok('integration|#ops|create|page|alertmanager')).at(-1);
  await ask(dave, 'profile|status|2d|At the data centre');
  await ask(carol, 'profile|status||Release day');

  const decision = await hugo.send('#docs', 'The migration takes ten minutes, and needs no downtime.');
  const runbook = await bob.send('#releases', 'To roll back, run `deploy --previous` on the build host.');
  const plan = await carol.send('#releases', 'I would like to deploy *4.2* at three. Any objections?');
  await ask(bob, `pin|${runbook.id}`, `react|${plan.id}|👍`);
  await ask(dave, `reply|${plan.id}|None from me`, `react|${plan.id}|👍`);
  await ask(erin, `reply|${plan.id}|Support knows about it`);
  await grace.send('#releases', `About the database: /#docs/${decision.id}`);

  await erin.send('#ops', 'The certificates are renewed on all hosts.');
  await dave.send('#ops', 'I will replace the switch in rack 2 tomorrow.');
  await hugo.send('#ops', 'The restore of the backup took nine minutes.');
  const release = await carol.send('#ops', 'Release 4.1 ran all weekend without errors 🎉');
  for (const client of [bob, grace]) await client.ok(`react|${release.id}|🚀`);
  const labels = { alertname: 'DiskFull', severity: 'critical', instance: 'db3' };
  const annotations = {
    summary: '/var is 96 % full',
    description: 'It will run out of space within an hour.',
    runbook_url: 'https://wiki.example/disk',
  };
  const alerts = [{ status: 'firing', labels, annotations, startsAt: new Date().toISOString(), fingerprint: '1' }];
  const body = JSON.stringify({
    version: '4',
    status: 'firing',
    groupKey: 'disk',
    commonLabels: labels,
    commonAnnotations: annotations,
    alerts,
  });
  assert.ok((await fetch(`${site}/rooms/ops/incidents?alertmanager&key=${key}`, { method: 'POST', body })).ok);
  const incident = Number((await bob.lines('incidents|#ops')).find((line) => line.startsWith('incident|'))?.split('|')[1]);
  if (phone) await phone.tap(await until('bob is paged', () => phone.pages[0]));
  else await bob.ok(`acknowledge|${incident}`);
  await ask(bob, `reply|${incident}|It is the log: *40 GB* since Friday.`);
  await ask(carol, `reply|${incident}|Sorry, I left \`debug\` on after the last release.`);
  const fix = await bob.post(`reply|${incident}|Rotated. We are at *61 %* now.`);
  await ask(carol, `react|${fix.id}|✅`);
  await ask(anna, `read|#ops|${fix.id}`, `read|#releases|${fix.id}`, `later|${runbook.id}|3d`, `later|${decision.id}`);
  await erin.send('#ops', 'Checkout was not affected.');
  await frank.send('#ops', 'Good. I will tell support.');

  for (const name of ['carol', 'dave', 'grace']) await anna.send(name, 'Have a good weekend!');
  await ask(bob, ...['backend', 'ci', 'dependabot', 'general', 'product'].map((room) => `send|#${room}|Good morning`));
  await ines.send('#lunch', 'Ramen at noon?');
  await bob.send('#support', '@anna could you look at the failed export?');
  await erin.send('anna', 'Do you have ten minutes before the review?');
  return { close: () => Object.values(team).forEach((client) => client.close()) };
}

/** Waits until all people on a page have their faces. @param {import('playwright-core').Page} page */
export const awaitFaces = (page) =>
  page.locator('.avatar[data-account]:not(.has-face, [data-account=alertmanager]):visible').first().waitFor({ state: 'detached' });
