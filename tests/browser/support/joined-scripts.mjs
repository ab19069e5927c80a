// @ts-check
// The web client's scripts as the program serves them: each entry point is joined with all that it imports.

import assert from 'node:assert/strict';

/**
 * Fetches entry points from a replica that runs just for that.
 * @param {string[]} names
 * @returns {Promise<Map<string, string>>}
 */
export async function fetchJoinedScripts(names) {
  // This module insists on `PLAINSONG`, which a run from the sources does not need.
  const { startCluster } = await import('./cluster.mjs');
  const { cluster, end } = await startCluster(1);
  try {
    const scripts = new Map();
    for (const name of names) {
      const response = await fetch(`http://127.0.0.1:${cluster.replicas[0].web}/${name}`);
      assert.equal(response.status, 200, name);
      scripts.set(name, await response.text());
    }
    return scripts;
  } finally {
    await end();
  }
}
