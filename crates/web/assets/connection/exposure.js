// @ts-check
// Tells from its address how far away the server is, and so whether a password would cross the internet unencrypted.

/** Addresses of this machine, of private networks, and of carriers and VPNs, as a URL writes them. */
const PRIVATE_ADDRESS =
  /^(?:(?:0|10|127|169\.254|192\.168|172\.(?:1[6-9]|2\d|3[01])|100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7]))(?:\.\d+)+|\[(?:::1|f[cd]\w\w:.*|fe[89ab]\w:.*)\])$/;
/** Names without a dot, and names below the domains that do not exist on the internet. */
const PRIVATE_NAME = /^[^.:]+$|\.(?:localhost|localdomain|local|internal|lan|home|home\.arpa|test)\.?$/;

/**
 * Returns whether a page at this location is served without TLS from a host that is probably public. A page cannot learn the address behind
 * a name, so every name counts as public unless it is evidently private.
 * @param {{ protocol: string, hostname: string }} location
 * @returns {boolean}
 */
export function isExposed({ protocol, hostname }) {
  return protocol === 'http:' && !PRIVATE_ADDRESS.test(hostname) && !PRIVATE_NAME.test(hostname);
}

/** @param {{ hostname: string }} location */
export const isOnThisMachine = ({ hostname }) => /^(?:localhost|127(?:\.\d+){3}|\[::1\])$/.test(hostname);
