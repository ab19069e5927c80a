// @ts-check
// Deletes the stored copy of the chats once its id is gone.

import { deleteDatabase } from '../../store/copy/database.js';
import { readCopyId } from '../../store/copy/lifetime.js';

/** @import { Keep } from '../../store/keep.js' */

/** Resolves when that is done. @param {Keep} keep */
export const deleteEndedCopy = (keep) => (readCopyId(keep) ? Promise.resolve() : deleteDatabase());
