// @ts-check
// The scale on which the pager compares severities. Pure.

export const WARNING = 2;

/** An alert without a known severity has the rank 0, and comes just above a warning. @param {number} [rank] */
export const urgencyOf = (rank) => rank || WARNING + 0.5;
