// @ts-check
// Shows the account's ntfy topic, so that a phone can subscribe to it.

import { el } from '../../widgets/dom.js';
import { parseContacts } from './contacts.js';
import { drawQrCode } from './qr-code.js';
import { copyBox } from '../../widgets/secrets.js';

/** Resolves with what to show, or with a problem. @param {import('./contacts.js').AskContact} ask @returns {Promise<string | Node[]>} */
export async function drawTopic(ask) {
  const listed = parseContacts(await ask());
  const topic = listed.contacts.get('ntfy')?.address;
  if (!topic) return listed.problem || 'Your topic was removed meanwhile. Close this, and set it up again.';
  const { data, fields, problem: refusal } = await ask('qr');
  if (!fields) return refusal;
  const code = el(
    'div',
    { className: 'scan' },
    drawQrCode(
      data.filter(([word]) => word === 'qr').map(([, row]) => row),
      'QR code of your topic',
    ),
    el(
      'p',
      {},
      'On Android, scan this code with the camera. If you are reading this on the phone, ',
      el('a', { href: fields.slice(3).join('|') }, 'open it in the app'),
      '.',
    ),
  );
  return [
    code,
    el('p', {}, 'On an iPhone, tap + in the app, and enter this topic and server.'),
    copyBox('Topic', topic),
    copyBox('Server', listed.services.get('ntfy') ?? ''),
    el('p', { className: 'hint' }, 'Keep the topic secret. Whoever knows it can read and acknowledge your pages.'),
  ];
}
