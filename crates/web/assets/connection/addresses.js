// @ts-check
// The addresses at which the cluster serves the page. A browser has a storage for each, and so perhaps a login.

const PATIENCE = 5000;

/** The headers with which this address serves the page now. None if it does not answer. */
export const fetchHeaders = () =>
  fetch('./', { method: 'HEAD', cache: 'no-store', signal: AbortSignal.timeout(PATIENCE) }).then(
    ({ headers }) => headers,
    () => new Headers(),
  );

/**
 * Resolves with the address to hand out to others, with a final slash: the one that leads to all hosts, or else this one. While this one
 * is down, another replica that answers takes its place.
 * @param {string[]} doors the addresses of the replicas
 */
export async function fetchCommonAddress(doors) {
  const headers = await fetchHeaders();
  if (headers.has('plainsong-files')) return `${headers.get('plainsong-common-url') ?? location.origin}/`;
  // The stored page remembers what this host has last said.
  const common = (await globalThis.caches?.match('./').catch(() => undefined))?.headers.get('plainsong-common-url');
  if (common && common !== location.origin) return `${common}/`;
  const answers = doors.map(async (site) => ((await isAnswering(site)) ? site : Promise.reject()));
  return `${await Promise.any(answers).catch(() => location.origin)}/`;
}

/**
 * Resolves with whether a replica answers at this address. It asks for `/files`, because a page of another replica may read that
 * answer, and so can tell it from a proxy's error page. Unlike `/health`, it also succeeds without a majority.
 * @param {string} address
 */
export const isAnswering = (address) =>
  fetch(`${address}/files`, { signal: AbortSignal.timeout(PATIENCE) }).then(
    ({ status }) => status < 500,
    () => false,
  );

/** The policy of the page names them: those of the replicas, and `web.origins`. None if the replica does not answer. */
export async function fetchSites() {
  const [frames] = (await fetchHeaders()).get('content-security-policy')?.match(/frame-src [^;]*/) ?? [''];
  return (frames.match(/https?:\S+/gi) ?? []).map((site) => new URL(site).origin);
}

/**
 * Whether a frame of this address has the storage that its tabs have. A frame of another site gets an empty one, and cannot tell.
 * In Safari, a frame of any other address may.
 * @param {string} site
 */
export function sharesStorage(site) {
  const { protocol, hostname } = new URL(site);
  if (protocol !== location.protocol || navigator.vendor.startsWith('Apple')) return false;
  if (hostname === location.hostname) return true;
  const domain = hostname
    .split('.')
    .filter((_, at, all) => `.${location.hostname}`.endsWith(`.${all.slice(at).join('.')}`))
    .join('.');
  if (!domain.includes('.')) return false;
  // Only the browser knows that `a.co.uk` and `b.co.uk` are two sites: it takes no cookie for both.
  const cookie = `plainsong=1;domain=${domain};samesite=strict`;
  document.cookie = cookie;
  const isTaken = document.cookie.includes('plainsong=1');
  document.cookie = `${cookie};max-age=0`;
  return isTaken;
}
