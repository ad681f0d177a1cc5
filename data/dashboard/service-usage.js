// Processor, memory and restarts of the services' containers. The first two come from "faering app top".

import {h} from './dom.js';
import {bytes, count} from './format.js';
import {graph, History} from './graph.js';
import {muted, remark, sentence} from './parts.js';
import {follow, state} from './state.js';

const HEADROOM = 2; // times the peak of a service that has no limit, so that its graph does not look full

/** @typedef {{unit: string, cpuPercent: ?number, memory: ?number, memoryLimit: ?number, why: string}} Row */

/** @type {History<Row>} */
const history = new History();

/**
 * Samples one application, or all. Returns a warning while that does not work.
 * @param {string[]} names
 */
export function sampleServices(names) {
  if (state.lost) return null;
  const {hasEnded, errors} = follow('app top', names, (/** @type {Row[]} */ rows) => rows.forEach(row => history.add(row.unit, row)));
  return hasEnded && errors.length > 0 && h('div.card', null, remark('warn', 'The usage of services is not known.', sentence(errors.join(' '))));
}

/** @param {number} value 100 is one processor */
function percent(value) {
  return `${value.toFixed(value < 10 ? 1 : 0)}%`;
}

/**
 * The sum over the units that run. It says "at least" if one of them has no figure.
 * @param {Unit[]} units
 * @param {'cpuPercent' | 'memory'} figure
 */
export function total(units, figure) {
  const values = units.map(unit => ({unit, value: history.of(unit.name).at(-1)?.[figure] ?? NaN}))
    .filter(({unit, value}) => value >= 0 || ['running', 'unhealthy', 'unknown'].includes(unit.condition)).map(({value}) => value);
  const known = values.filter(value => value >= 0), sum = known.reduce((a, b) => a + b, 0);
  if (known.length === 0) return muted('–');
  return [known.length < values.length && muted('at least '), figure === 'memory' ? bytes(sum) : percent(sum)];
}

/**
 * The graph of the processor ends at one whole processor, or at its peak. That of memory ends at the limit, if there is one.
 * @param {Unit} unit
 */
export function serviceGauges(unit) {
  const samples = history.of(unit.name), last = samples.at(-1);
  if (!last || ['stopped', 'scheduled', 'finished'].includes(unit.condition)) return null;
  // A note of one word is a condition, which the badge shows.
  if (last.memory === null) return last.why.includes(' ') && muted('Its usage is not known: ', sentence(last.why), '.');
  const cpuTop = Math.max(100, ...samples.map(row => row.cpuPercent ?? 0));
  const memoryTop = last.memoryLimit ?? HEADROOM * Math.max(...samples.map(row => row.memory ?? 0));
  return h('div.meters', {title: last.why || undefined},
    h('div.gauge', null, h('p', null, muted('CPU'), h('b', null, last.cpuPercent === null ? '–' : percent(last.cpuPercent))),
      graph(samples, row => (row.cpuPercent ?? NaN) / cpuTop, false)),
    h('div.gauge', null, h('p', null, muted('Memory'),
      h('span', null, h('b', null, bytes(last.memory)), last.memoryLimit && muted(` of ${bytes(last.memoryLimit)}`))),
      graph(samples, row => (row.memory ?? NaN) / memoryTop, last.memoryLimit !== null)));
}

/**
 * An earlier release counts none.
 * @param {Unit[]} units
 */
export function restartsOf(units) {
  return units.reduce((sum, unit) => sum + (unit.restarts ?? 0), 0);
}

/** @param {Unit} unit */
export function restartNote({restarts, lastFailure, why}) {
  const failure = lastFailure && !why.includes(lastFailure) && `last failure: ${lastFailure}`;
  return [restarts && count(restarts, 'restart'), failure].filter(Boolean).join(' · ');
}
