// @ts-check
// The steps that get a program past a host that is down, although it takes only one URL. Pure.

/** @typedef {import('./recipes.js').Setup} Setup */
/** @typedef {import('./recipes.js').Step} Step */

const PROXY = '127.0.0.1:8480';

/** Returns the config of an nginx that tries each host under its own name, so that they need no common certificate. @param {string[]} hosts */
function failoverProxy(hosts) {
  const locations = hosts.map((host, at) => {
    const next = at + 1 < hosts.length ? ` error_page 502 503 504 = @host${at + 2};` : '';
    return `  location ${at ? `@host${at + 1}` : '/'} { proxy_pass ${host};${next} }`;
  });
  return `map $http_idempotency_key $plainsong_failover_key {
  '' $request_id;
  default $http_idempotency_key;
}
server {
  listen ${PROXY};
  access_log off;
  error_log stderr emerg;
  recursive_error_pages on;
  proxy_intercept_errors on;
  proxy_set_header Idempotency-Key $plainsong_failover_key;
  proxy_connect_timeout 2s;
  proxy_send_timeout 6s;
  proxy_read_timeout 6s;
  proxy_ssl_server_name on;
  proxy_ssl_verify on;
  proxy_ssl_verify_depth 3;
  proxy_ssl_trusted_certificate /etc/ssl/certs/ca-certificates.crt;
${locations.join('\n')}
}`;
}

/** Returns the steps for a program that tries one URL once. @param {Setup} setup @param {string} instruction @param {string} path @returns {Step[]} */
export function singleUrl({ hosts, common }, instruction, path) {
  const direct = { instruction, label: 'URL', text: common + path };
  if (hosts.length === 1) return [direct];
  const why =
    'With that URL, a notification can be lost while a host is down. To prevent that, run nginx next to the program, with this in /etc/nginx/conf.d/plainsong.conf.';
  return [
    direct,
    { instruction: why, label: 'Proxy configuration', text: failoverProxy(hosts) },
    { instruction: 'Then give the program this URL instead.', label: 'Proxy URL', text: `http://${PROXY}${path}` },
  ];
}
