// @ts-check
// Draws the QR code that a replica has made.

const SVG = 'http://www.w3.org/2000/svg';
/** A scanner needs a light margin of this many modules. */
const QUIET_ZONE = 4;

/** Each row has a `1` for a dark module. @param {string[]} rows @param {string} label */
export function drawQrCode(rows, label) {
  const svg = document.createElementNS(SVG, 'svg');
  const size = rows.length + 2 * QUIET_ZONE;
  const runs = rows.flatMap((row, y) =>
    [...row.matchAll(/1+/g)].map(({ index, 0: { length } }) => `M${index} ${y}h${length}v1h-${length}z`),
  );
  svg.setAttribute('viewBox', `${-QUIET_ZONE} ${-QUIET_ZONE} ${size} ${size}`);
  svg.setAttribute('role', 'img');
  svg.setAttribute('aria-label', label);
  svg.classList.add('qr-code');
  svg.appendChild(document.createElementNS(SVG, 'path')).setAttribute('d', runs.join(''));
  return svg;
}
