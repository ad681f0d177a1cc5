// Off-site saving, as "faering offsite show" has it: for the cluster, and for each volume.

import {h} from './dom.js';
import {ago, every, interval} from './format.js';
import {badge, card, empty, muted, remark, sentence, whenKnown} from './parts.js';
import {query, state} from './state.js';

const AGAIN_MS = 30000; // Nobody announces the end of a run.

/**
 * docs/formats/offsite.md describes a note.
 * @typedef {{settings: string, machine: string, time?: number, failure?: string, volumes?: string[], uncopied?: string[], away?: string[],
 *   untrusted?: Record<string, string[]>}} Note
 */
/**
 * @typedef {{on: boolean, repository: ?string, everySec: number, keepSec: number, cluster: ?Note, machines: ?Record<string, Note>,
 *   problems: Problem[], provenAt: ?number}} Offsite
 */

/** @returns {import('./state.js').Answer<Offsite>} */
export function readOffsite() {
  return query('offsite show', [], `${state.revision} ${Math.floor(Date.now() / AGAIN_MS)}`);
}

/**
 * @param {Note} note
 * @param {boolean} isLate
 */
function saved({time, failure}, isLate) {
  return [failure ? badge('failed') : isLate ? badge('overdue') : badge('saved', 'good'),
    time && muted(failure ? ` last saved ${ago(time)}` : ` ${ago(time)}`)];
}

/**
 * The machine that holds the newest copy saves it. Notes of earlier settings are about another repository.
 * @param {Offsite} offsite
 * @param {string} name
 * @param {Copy[]} copies the newest first
 */
export function offsiteState(offsite, name, copies) {
  if (!offsite.on) return muted('off');
  const {cluster, problems} = offsite;
  const notes = Object.values(offsite.machines ?? {}).filter(note => !cluster || note.settings === cluster.settings);
  const [note] = notes.filter(one => one.volumes?.includes(name)).sort((a, b) => (b.time ?? 0) - (a.time ?? 0));
  const holder = offsite.machines?.[copies[0]?.machine]; // The note of a failed run names no volumes.
  const missed = (/** @type {string} */ why) => [badge('not saved', 'warn'), muted(` ${why}`)];
  if (Object.values(cluster?.untrusted ?? {}).flat().includes(name)) return missed('its copy’s machine gets no secrets');
  if (cluster?.away?.includes(name)) return missed('its copy’s machine was away');
  if (holder?.failure && notes.includes(holder)) return [badge('failed'), muted(` on ${holder.machine}`)];
  if (note) return saved(note, problems.some(problem => problem.subject === note.machine));
  if (copies.length === 0) return missed('it has no copy');
  return problems.length > 0 ? badge('not saved', 'warn') : badge('pending');
}

/** @param {Offsite} offsite */
function offsiteFacts({on, repository, everySec, keepSec, cluster, problems, provenAt}) {
  if (!on) return empty('Off-site saving is off. "faering offsite set" turns it on.');
  const facts = {
    Repository: repository ?? muted('only shown with full access'),
    Schedule: `${every(everySec)}; a snapshot of each day stays for ${interval(keepSec)}`,
    'The cluster’s backup': cluster ? saved(cluster, problems.some(problem => !problem.subject && !problem.part)) : muted('not saved yet'),
    'Last proof': provenAt ? ago(provenAt) : muted('none yet'),
  };
  return [problems.map(({text, next}) => remark('warn', sentence(text), sentence(next))),
    h('dl', null, Object.entries(facts).map(([label, value]) => [h('dt', null, label), h('dd', null, value)]))];
}

export function offsiteCard() {
  return card('Off-site', whenKnown(readOffsite(), offsiteFacts));
}
