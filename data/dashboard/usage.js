// CPU, memory and disk of the machines. They are sampled only while a page shows them.

import {h} from './dom.js';
import {bytes, count} from './format.js';
import {graph, History} from './graph.js';
import {empty, muted} from './parts.js';
import {follow, state} from './state.js';

/**
 * A machine of release 0.2.0 gives none of the figures.
 * @typedef {{machine: string, error?: string, cpus?: number, cpuBusyUsec: number, cpuTotalUsec: number, memoryTotal: number,
 *   memoryAvailable: number, disks?: Disk[]}} Usage
 */
/**
 * Each share is from 0 to 1, or NaN.
 * @typedef {{usage: Usage, cpu: number, memory: number, disk: number}} Sample
 */

/** @type {History<Sample>} */
const history = new History();

/**
 * @param {Usage} [usage]
 * @returns {Disk | undefined}
 */
function fullestDisk(usage) {
  return [...usage?.disks ?? []].sort((a, b) => a.free / a.size - b.free / b.size)[0];
}

/** @param {Usage} usage */
function takeSample(usage) {
  const last = history.of(usage.machine).at(-1)?.usage ?? usage, disk = fullestDisk(usage);
  const ticks = usage.cpuTotalUsec - last.cpuTotalUsec;
  history.add(usage.machine, {
    usage,
    cpu: ticks > 0 ? Math.min(Math.max((usage.cpuBusyUsec - last.cpuBusyUsec) / ticks, 0), 1) : NaN,
    memory: 1 - usage.memoryAvailable / usage.memoryTotal,
    disk: disk ? 1 - disk.free / disk.size : NaN,
  });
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

/** @param {Machine} machine */
export function gauges(machine) {
  const samples = history.of(machine.id), latest = samples.at(-1), last = latest?.usage, disk = fullestDisk(last);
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
      graph(samples, sample => sample[figure]), muted(detail ?? '…'));
  }
  return h('div.gauges', null,
    gauge('CPU', 'cpu', last && count(last.cpus ?? 1, 'core')),
    gauge('Memory', 'memory', last && `${bytes(last.memoryAvailable)} free`),
    gauge('Disk', 'disk', disk && `${bytes(disk.free)} free`));
}
