// CPU, memory and disk of the machines. They are sampled only while a page shows them, and only the page keeps the samples.

import {h} from './dom.js';
import {bytes, count} from './format.js';
import {empty, muted} from './parts.js';
import {follow, redraw, state} from './state.js';

const WINDOW_LEAST_MS = 20000;
const WINDOW_MOST_MS = 300000;
const GAP_MS = 7000; // after a longer gap, a graph begins anew
const DRAW_MS = 100; // the answers of all machines are drawn together

/**
 * A machine of release 0.2.0 gives none of the figures.
 * @typedef {{machine: string, error?: string, cpus?: number, cpuBusyUsec: number, cpuTotalUsec: number, memoryTotal: number,
 *   memoryAvailable: number, disks?: Disk[]}} Usage
 */
/**
 * Each share is from 0 to 1, or NaN.
 * @typedef {{time: number, cpu: number, memory: number, disk: number}} Sample
 */

/** @type {Map<string, {last: Usage, samples: Sample[]}>} */
const histories = new Map();
let drawTimer = 0;

/**
 * @param {Usage} [usage]
 * @returns {Disk | undefined}
 */
function fullestDisk(usage) {
  return [...usage?.disks ?? []].sort((a, b) => a.free / a.size - b.free / b.size)[0];
}

/** @param {string} id */
function recentHistory(id) {
  const known = histories.get(id);
  return Date.now() - (known?.samples.at(-1)?.time ?? 0) < GAP_MS ? known : undefined;
}

/** @param {Usage} usage */
function takeSample(usage) {
  const time = Date.now(), disk = fullestDisk(usage);
  const {last, samples} = recentHistory(usage.machine) ?? {last: usage, samples: []};
  const ticks = usage.cpuTotalUsec - last.cpuTotalUsec;
  samples.push({
    time,
    cpu: ticks > 0 ? Math.min(Math.max((usage.cpuBusyUsec - last.cpuBusyUsec) / ticks, 0), 1) : NaN,
    memory: 1 - usage.memoryAvailable / usage.memoryTotal,
    disk: disk ? 1 - disk.free / disk.size : NaN,
  });
  histories.set(usage.machine, {last: usage, samples: samples.filter(sample => time - sample.time < WINDOW_MOST_MS)});
  drawTimer = drawTimer || setTimeout(() => {
    drawTimer = 0;
    redraw();
  }, DRAW_MS);
}

/** @param {Machine} machine */
function canBeAsked(machine) {
  return machine.id && !state.lost && !['down', 'no-fleet'].includes(machine.state);
}

/** @param {Machine[]} machines */
export function sampleMachines(machines) {
  const ids = machines.filter(canBeAsked).map(machine => machine.id);
  if (ids.length > 0) follow('dashboard --feed=usage', ids, takeSample);
}

/**
 * The graph's time axis grows from twenty seconds to five minutes.
 * @param {Sample[]} all
 * @param {'cpu' | 'memory' | 'disk'} figure
 */
function graph(all, figure) {
  const samples = all.filter(sample => !isNaN(sample[figure])), end = all.at(-1)?.time ?? 0;
  const width = Math.max(end - (samples[0]?.time ?? end), WINDOW_LEAST_MS);
  const points = samples.map(sample => [100 - 100 * (end - sample.time) / width, 98 - 96 * sample[figure]].map(value => value.toFixed(1)));
  return h('svg.graph', {viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true'},
    points.length > 0 && [h('path.area', {d: `M${points[0][0]},100 ${points.join(' ')}V100z`}), h('path.line', {d: `M${points.join(' ')}`})]);
}

/** @param {Machine} machine */
export function gauges(machine) {
  const last = recentHistory(machine.id)?.last, samples = recentHistory(machine.id)?.samples ?? [];
  const disk = fullestDisk(last), latest = samples.at(-1);
  if (!canBeAsked(machine)) return empty('The machine cannot be asked for its usage.');
  if (last?.error !== undefined) return empty(`Its usage is not known: ${last.error}.`);
  if (last && !last.memoryTotal) return empty('This machine’s release does not report its usage.');

  /**
   * @param {string} label
   * @param {'cpu' | 'memory' | 'disk'} figure
   * @param {string | undefined} detail
   */
  function gauge(label, figure, detail) {
    const share = latest?.[figure] ?? NaN;
    return h('div.gauge', null, h('p', null, muted(label), h('b', null, isNaN(share) ? '–' : `${Math.round(100 * share)}%`)),
      graph(samples, figure), muted(detail ?? '…'));
  }
  return h('div.gauges', null,
    gauge('CPU', 'cpu', last && count(last.cpus ?? 1, 'core')),
    gauge('Memory', 'memory', last && `${bytes(last.memoryAvailable)} free`),
    gauge('Disk', 'disk', disk && `${bytes(disk.free)} free`));
}
