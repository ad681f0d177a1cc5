// The small graphs of machines and services, and the samples that they are drawn from. Only the page keeps these.

import {h} from './dom.js';
import {redraw} from './state.js';

const WINDOW_MS = 300000;
const GAP_MS = 12000; // after a longer gap, a graph begins anew
const DRAW_MS = 100; // the answers of all machines are drawn together
const HIGH = 0.9;

let drawTimer = 0;

/**
 * The last five minutes of samples, for each of several names.
 * @template {object} T
 */
export class History {
  constructor() {
    /** @type {Map<string, (T & {time: number})[]>} */
    this.samples = new Map();
  }

  /**
   * The oldest comes first. There are none if the last is too old to be shown as the present.
   * @param {string} name
   */
  of(name) {
    const samples = this.samples.get(name) ?? [];
    return Date.now() - (samples.at(-1)?.time ?? 0) < GAP_MS ? samples : [];
  }

  /**
   * @param {string} name
   * @param {T} sample
   */
  add(name, sample) {
    const time = Date.now();
    this.samples.set(name, [...this.of(name).filter(one => time - one.time < WINDOW_MS), {...sample, time}]);
    drawTimer = drawTimer || setTimeout(() => {
      drawTimer = 0;
      redraw();
    }, DRAW_MS);
  }
}

/**
 * The samples always fill the width, and a single one is a level line. The top has a margin, so that 100 % is a line, too.
 * @template {{time: number}} T
 * @param {T[]} samples
 * @param {(sample: T) => number} shareOf from 0 to 1, or NaN
 * @param {boolean} [hasLimit] whether a share of 1 means that nothing is left
 */
export function graph(samples, shareOf, hasLimit = true) {
  const known = samples.map(sample => ({time: sample.time, share: Math.min(shareOf(sample), 1)})).filter(({share}) => share >= 0);
  const begin = known[0]?.time, width = (known.at(-1)?.time ?? 0) - begin;
  const heightOf = (/** @type {number} */ share) => (95 - 83 * share).toFixed(1);
  const points = width > 0 ? known.map(({time, share}) => `${(100 * (time - begin) / width).toFixed(1)},${heightOf(share)}`)
    : known.slice(-1).flatMap(({share}) => [`0,${heightOf(share)}`, `100,${heightOf(share)}`]);
  const tone = hasLimit && (known.at(-1)?.share ?? 0) >= HIGH ? 'warn' : 'busy';
  return h('svg', {key: 'graph', class: `graph ${tone}`, viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true'},
    points.length > 0 && [h('path.area', {d: `M0,100 ${points.join(' ')}V100z`}), h('path.line', {d: `M${points.join(' ')}`})]);
}
