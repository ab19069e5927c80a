// @ts-check
// Proves who is at this device, for the requests that a login by ticket may not send.

import { defineFeature } from '../feature.js';
import { currentPass } from '../login/pass.js';
import { passwordField } from './password-field.js';
import { exchangeWithPassword, isLinked, requestWithPassword } from './with-password.js';
import { all } from '../../widgets/dom.js';

/** @import { Given } from '../feature.js' */

const NEEDS = /** @type {const} */ (['changed', 'keep', 'me', 'site', 'tab', 'traits']);
/** @typedef {Given<typeof NEEDS>} Needs */

export const passwords = defineFeature({
  needs: NEEDS,
  /** @param {Needs} needs */
  create(needs) {
    return {
      provides: {
        isLinked: () => isLinked(needs),
        makeField: passwordField.bind(null, needs),
        exchange: exchangeWithPassword.bind(null, needs),
        request: requestWithPassword.bind(null, needs),
      },
      // A pass runs out while its form is open.
      draw() {
        if (isLinked(needs)) for (const row of all('.needs-pass')) row.hidden = Boolean(currentPass(needs.tab));
      },
    };
  },
});
