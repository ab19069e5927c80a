// @ts-check
// The list of features. Their order is that of their commands, and of their entries in the menu of a message. `login` is not here,
// because it exists before and after a login.

import './activity/index.js';
import './attachments/index.js';
import './notifications/index.js';
import './passwords/index.js';
import './phones/index.js';
import './integrations/index.js';
import './oncall/index.js';
import './look-back/index.js';
import './later/index.js';
import './pins/index.js';
import './people/index.js';
import './mentions/index.js';
import './threads/index.js';
import './search/index.js';
import './preview/index.js';
import './devices/index.js';
import './admin/index.js';
import './cluster/index.js';
import './chat-settings/index.js';
import './account/index.js';
