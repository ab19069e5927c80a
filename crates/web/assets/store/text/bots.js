// @ts-check
// Guesses whether a message comes from a program. This goes by convention, for programs that use an ordinary account. Pure.

import { parseAlertLine } from './alerts.js';
import { isNotice } from './text.js';

/** A name with the word `bot`, or that of a well-known program. Surnames such as Talbot do not match. */
const BOT_NAME =
  /(?:^|[._-])(?:bot|slackbot|dependabot|webhook)(?:$|[\d._-])|^(?:alertmanager|alerts?|ci|cron|github|gitlab|grafana|monitoring|prometheus)\d*$/;

/** @param {{ from: string, text: string }} line */
export const isFromBot = ({ from, text }) => BOT_NAME.test(from) || isNotice(text) || Boolean(parseAlertLine(text));
