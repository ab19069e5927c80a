// @ts-check
// Tells admins of a replica that is down while the cluster still serves, when nobody else would notice it.

import { $, counting, put } from '../views/dom.js';

const ASK_EVERY = 10_000;

/** Words the reply to `status`. The text is empty if all replicas are up. @param {Reply} reply */
function describeHealth({ data, fields = [] }) {
  const down = data.filter(([word, , , , state]) => word === 'replica' && state === 'down').map(([, id]) => id);
  if (!down.length) return '';
  const spare = Number(fields[5]);
  const outlook = spare > 0 ? `The cluster can survive ${counting(spare, 'more failure')}.` : 'If one more fails, chat and paging stop.';
  return `${down.length > 1 ? `Servers ${down.join(', ')} are` : `Server ${down[0]} is`} down. ${outlook}`;
}

/** Returns the function that draws the warning, and asks again when that is due. @param {Talk} talk */
export function setUpReplicaHealth(talk) {
  let warning = '';
  let askedAt = -Infinity;

  return function draw() {
    if (!talk.profile.isAdmin || !talk.isIn || !talk.hasQuorum) {
      [warning, askedAt] = ['', -Infinity];
    } else if (!document.hidden && talk.now - askedAt >= ASK_EVERY) {
      askedAt = talk.now;
      talk.ask(['status'], (reply) => (warning = describeHealth(reply)), { isOnce: true });
    }
    $('replicahealth').hidden = !warning;
    put($('replicahealth'), warning);
  };
}
