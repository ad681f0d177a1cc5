// One machine, and what the scheduler would do without it.

import {actionButton} from './actions.js';
import {h} from './dom.js';
import {eventsCard} from './events.js';
import {span} from './format.js';
import {machineDetails} from './machines.js';
import {attentionCard} from './overview.js';
import {badge, card, empty, firstOf, heading, link, machineLink, notFound, noUnits, remark, sentence, whenKnown} from './parts.js';
import {query, state, view} from './state.js';
import {holdsMajority} from './survival.js';
import {unitsOn, unitTable} from './units.js';
import {gauges, sampleMachines} from './usage.js';

/** @param {Required<Loss>['volumes'][0]} volume */
function volumeRow({name, loses, copy}) {
  if (loses === 'copy') return remark('warn', `The volume ${name} would lose its only copy.`);
  if (!copy) return remark('bad', `The volume ${name} would be lost.`, 'No other machine has a copy.');
  const age = view.report.volumes.find(volume => volume.name === name)?.copy?.ageSec ?? copy.ageSec;
  return remark('warn', [`The volume ${name} could be recovered from its copy on `, machineLink(copy.machine), '.'],
    `That copy is ${span(age + (Date.now() - state.agesTime) / 1000)} old.`);
}

/** @param {Loss['units'][0]} row */
function unitRow({unit, to, why, homeless}) {
  const reason = why && ['Reason: ', sentence(why), '.'];
  if (to && homeless) return remark('warn', [link('units', unit), ' would stay, as it fits nowhere else.'], reason);
  if (to) return remark('good', [link('units', unit), ' would move to ', machineLink(to), '.']);
  return remark(homeless ? 'warn' : 'idle', [link('units', unit), homeless ? ' would stop, and wait.' : ' would stop here.'], reason);
}

/**
 * @param {string} kind
 * @param {string} name
 * @param {boolean} [costsMajority]
 */
function forecast(kind, name, costsMajority) {
  return whenKnown(query(`fleet whatif ${kind}`, [name]), (/** @type {{losses: Loss[]}} */ {losses: [loss]}) => {
    const units = [...loss.units].sort((a, b) => Number(b.homeless) - Number(a.homeless));
    const rows = [...(loss.volumes ?? []).map(volumeRow), ...costsMajority ? [] : units.map(unitRow)];
    if (costsMajority) rows.unshift(remark('bad', 'The cluster would have no majority.', 'No unit would move, and nothing could be changed.'));
    return rows.length > 0 ? firstOf(kind, rows, 8, some => some) : empty('No unit would have to move.');
  });
}

/** @param {string} name */
export function machinePage(name) {
  const machine = view.report.machines.find(one => one.name === name);
  if (!machine) return [notFound(name, 'machine'), eventsCard(name)];
  const units = unitsOn(machine), isThere = !['down', 'no-fleet'].includes(machine.state);
  const argument = name.endsWith('...') || name.includes('/') ? machine.id : name; // The first has no name of its own.
  sampleMachines([machine]);
  return [
    heading(name, [machineDetails(machine), Object.entries(machine.metadata ?? {}).map(([key, value]) => ` · ${key}=${value}`)], [
      ['cordoned', 'draining'].includes(machine.state) && actionButton('Uncordon', name, 'machine uncordon', [argument]),
      isThere && machine.state !== 'draining' && actionButton('Drain', name, 'machine drain', [argument]),
    ], badge(machine.state)),
    attentionCard(view.report.problems.filter(problem => problem.subject === name || problem.cause === name)),
    isThere && [
      h('div.card.large', null, gauges(machine)),
      h('div.columns', null,
        card('If it is lost', forecast('node-loss', argument, holdsMajority(machine))), card('If it is drained', forecast('drain', argument))),
    ],
    card('Units', units.length > 0 ? unitTable(units, 15) : noUnits('This machine has no units.')),
    eventsCard(name),
  ];
}
