// Numbers and times for people.

/** Compares names so that m2 comes before m10. */
export const compareNames = new Intl.Collator('en', {numeric: true}).compare;

const CLOCK = new Intl.DateTimeFormat('en-GB', {timeStyle: 'medium'});
const DAY = new Intl.DateTimeFormat('en-GB', {day: 'numeric', month: 'short'});

/**
 * @param {number} number
 * @param {string} noun
 */
export function count(number, noun) {
  return `${number.toLocaleString('en')} ${noun}${number === 1 ? '' : 's'}`;
}

/** @param {number} size */
export function bytes(size) {
  const power = Math.min(Math.floor(Math.log2(Math.max(size, 1)) / 10), 4), value = size / 1024 ** power;
  return `${value.toFixed(power > 0 && value < 10 ? 1 : 0)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

/** @param {number} seconds */
export function span(seconds) {
  if (seconds < 60) return 'less than a minute';
  if (seconds < 2 * 3600) return `${Math.floor(seconds / 60)} min`;
  return seconds < 72 * 3600 ? `${Math.floor(seconds / 3600)} hours` : `${Math.floor(seconds / 86400)} days`;
}

/**
 * A setting, without rounding.
 * @param {number} seconds
 */
export function interval(seconds) {
  const [length, unit] = /** @type {[number, string][]} */ ([[86400, 'day'], [3600, 'hour'], [60, 'minute']])
    .find(([one]) => seconds % one === 0) ?? [1, 'second'];
  return count(seconds / length, unit);
}

/** @param {number} seconds */
export function every(seconds) {
  return `every ${interval(seconds).replace(/^1 /, '')}`;
}

/** @param {number} time seconds since 1970 */
export function ago(time) {
  const seconds = Date.now() / 1000 - time;
  return seconds < 60 ? 'just now' : `${span(seconds)} ago`;
}

/**
 * The time of day, and the day unless it is today.
 * @param {number} ms since 1970
 */
export function clock(ms) {
  const date = new Date(ms);
  if (isNaN(date.getTime())) return '?';
  return `${date.toDateString() === new Date().toDateString() ? '' : `${DAY.format(date)} `}${CLOCK.format(date)}`;
}
