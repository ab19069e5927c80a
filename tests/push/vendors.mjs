// @ts-check
// What the real push services enforce beyond the RFCs. Each function judges one request, and names its source.

import { decodeJwt } from 'jose';

/**
 * A request to a device.
 * @typedef {object} Request
 * @property {number} bytes The length of the body.
 * @property {string} [topic]
 * @property {string} [ttl]
 * @property {string} urgency
 * @property {string} authorization
 * @property {number} at When it arrived.
 * @property {{ topic?: string, at: number }[]} earlier The requests that the service has accepted for the device.
 * @property {number} [refusedAt] When the service first refused a request for the device.
 * @property {Defect} [defect]
 */
/** What is wrong with a subscription: the browser has ended it, or has created it for another key. @typedef {'expired' | 'other key'} Defect */
/** `isDelayed`: the service accepts the push, but the phone gets it minutes later. */
/** @typedef {{ code: number, headers?: Record<string, string>, body?: object | string, isDelayed?: boolean }} Verdict */
/** @typedef {(request: Request) => Verdict} Vendor */

/** @param {Request} request */
const contactOf = ({ authorization }) => decodeJwt(authorization.match(/t=([^,]+)/)?.[1] ?? '').sub;
const TOPIC = /^[\w-]{1,32}$/;
const TTL = /^\d+$/;

/**
 * Firefox on Android. Source: github.com/mozilla-services/autopush-rs, in autoendpoint/src.
 * - routers/common.rs, routers/fcm/settings.rs: the bridge wraps the body in JSON, as base64, and that may have 4,096 bytes.
 * - extractors/notification_headers.rs: a `Topic` has at most 32 letters of base64url.
 * The statuses and their `errno` are in errors.md of that repository.
 * @type {Vendor}
 */
export function mozilla({ bytes, topic, ttl = '', defect }) {
  if (defect === 'expired') return { code: 410, body: { errno: 106 } };
  if (defect === 'other key') return { code: 401, body: { errno: 109 } };
  if (!TTL.test(ttl)) return { code: 400, body: { errno: ttl ? 112 : 111 } };
  if (topic !== undefined && !TOPIC.test(topic)) return { code: 400, body: { errno: 113 } };
  const bridged = JSON.stringify({ chid: '0'.repeat(36), con: 'aes128gcm', body: Buffer.alloc(bytes).toString('base64url') });
  return bridged.length > 4096 ? { code: 413, body: { errno: 104 } } : { code: 201 };
}

/**
 * Safari. Source: "Sending web push notifications in web apps and browsers" at developer.apple.com, for the statuses and reasons.
 * It does not say that a missing or local `sub` makes a token bad. Senders report that, such as blog.videah.net/web-push-pitfall
 * for a missing one.
 * @type {Vendor}
 */
export function apple(request) {
  const refuse = (/** @type {number} */ code, /** @type {string} */ reason) => ({ code, body: { reason } });
  const [, host = ''] = contactOf(request)?.match(/^(?:mailto:[^\s@<]+@|https:\/\/)([\w.-]+)(?:[:/]|$)/) ?? [];
  if (!host.includes('.') || /\.(localhost|local|invalid)$/.test(host)) return refuse(403, 'BadJwtToken');
  if (request.defect === 'expired') return { code: 410 };
  if (request.defect === 'other key') return refuse(400, 'VapidPkHashMismatch');
  if (!TTL.test(request.ttl ?? '')) return refuse(400, 'BadTtl');
  if (request.topic !== undefined && !TOPIC.test(request.topic)) return refuse(400, 'BadWebPushTopic');
  if (!/^(very-low|low|normal|high)$/.test(request.urgency)) return refuse(400, 'BadUrgency');
  return request.bytes > 4096 ? refuse(413, 'PayloadTooLarge') : { code: 201 };
}

/**
 * Chrome on an Android phone that dozes. Source: firebase.google.com/docs/cloud-messaging.
 * - "FCM Throttling and Quotas": a device gets a burst of 20 collapsible messages, which are those with a `Topic`, and then one in
 *   three minutes. More than 240 messages a minute are refused.
 * - The page on message priority: only a high priority wakes the phone.
 * - The page on message types: a payload has at most 4,096 bytes.
 * The other statuses are those of RFC 8030 (section 5.2) and RFC 8292 (section 4.2). Senders report that the reason is plain text, such
 * as pushpad.xyz/blog in "Web Push Error 410".
 * @type {Vendor}
 */
export function google({ bytes, topic, ttl = '', urgency, at, earlier, defect }) {
  if (defect === 'expired') return { code: 410, body: 'push subscription has unsubscribed or expired.\n' };
  if (defect === 'other key') return { code: 403, body: 'the VAPID credentials do not correspond to the subscription.\n' };
  if (!TTL.test(ttl)) return { code: 400 };
  if (bytes > 4096) return { code: 413 };
  if (earlier.filter((push) => push.at > at - 60_000).length >= 240) return { code: 429, headers: { 'Retry-After': '60' } };
  const collapsible = earlier.filter((push) => push.topic !== undefined);
  const allowed = 20 + Math.floor((at - (collapsible[0]?.at ?? at)) / 180_000);
  return { code: 201, isDelayed: urgency !== 'high' || (topic !== undefined && collapsible.length >= allowed) };
}

/** Microsoft does not publish its limit. The mock accepts so many pushes, and then refuses all for so long. */
export const MICROSOFT_LIMIT = { pushes: 3, seconds: 8 };

/**
 * Edge on Windows. Source: "Push notification service request and response headers" and "Troubleshooting push notifications" at
 * learn.microsoft.com. A sender that exceeds its limit gets 406, one that may not use the channel 403, and an expired channel is 410.
 * A payload has at most 5,000 bytes. The reason is in a header.
 * @type {Vendor}
 */
export function microsoft({ bytes, at, earlier, refusedAt = at, defect }) {
  if (defect === 'expired') return { code: 410 };
  if (defect === 'other key') return { code: 403, headers: { 'X-WNS-Error-Description': 'Not authorized' } };
  if (bytes > 5000) return { code: 413 };
  const { pushes, seconds } = MICROSOFT_LIMIT;
  if (earlier.length < pushes || at >= refusedAt + seconds * 1000) return { code: 201 };
  return { code: 406, headers: { 'Retry-After': `${seconds}`, 'X-WNS-Error-Description': 'Throttled' } };
}
