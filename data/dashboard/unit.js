// One unit: how it does, why it is where it is, and its file.

import {runButtons} from './actions.js';
import {h} from './dom.js';
import {eventsCard} from './events.js';
import {ago, compareNames, count} from './format.js';
import {badge, card, empty, firstOf, heading, link, machineLink, muted, notFound, remark, route, sentence, table, toneOf, whenKnown}
  from './parts.js';
import {restartNote} from './service-usage.js';
import {machineOf, query, view} from './state.js';
import {unitBadge} from './units.js';

/**
 * What "faering fleet status" prints.
 * @typedef {object} Status
 * @property {{options: {section: string, name: string, value: string}[]}} unit
 * @property {{machine: string, present: boolean, active: string, sub: string, text: string, health: string, healthText: string,
 *   progress?: string, ended?: string, retries?: number}[]} states
 * @property {{summary: string, reason?: string, machines: {machine: string, units: number, here: boolean, eligible: boolean,
 *   obstacles: {why: string, remedy: string}[]}[]}} explanation
 */

/**
 * @template {{machine: string}} T
 * @param {T[]} rows
 */
function byMachine(rows) {
  return [...rows].sort((a, b) => compareNames(machineOf(a.machine)?.name ?? '', machineOf(b.machine)?.name ?? ''));
}

/** @param {Status} status */
function stateTable({states}) {
  if (states.length === 0) return empty('No machine has loaded this unit.');
  return firstOf('states', byMachine(states), 8, some => table(some, row => row.machine, {
    Machine: row => machineLink(row.machine),
    State: row => row.present ? [badge(row.active), row.sub !== row.active && muted(` ${row.sub}`)] : badge('unknown'),
    'Health check': row => row.health ? [badge(row.health), muted(` ${row.healthText}`)] : muted(row.active === 'active' ? 'none' : 'not running'),
    Retries: row => row.retries,
    Note: row => row.progress || row.text || (row.ended && `Last time: ${row.ended}`),
  }));
}

/** @param {Status} status */
function whyHere({explanation: {summary, reason}}) {
  return h('div.remark', null, h('div', null, h('p', null, sentence(summary.replace(/^./, first => first.toUpperCase())), '.'),
    reason && h('p.muted', null, 'The scheduler’s reason: ', sentence(reason), '.')));
}

/** @param {Status} status */
function whyNotElsewhere({explanation: {machines}}) {
  const others = byMachine(machines.filter(row => !row.here));
  const stays = others.length < machines.length ? ' A unit stays where it is until it has to move.' : '';
  if (others.length === 0) return empty('No other machine is up.');
  return firstOf('others', others, 6, some => some.map(row => row.eligible
    ? remark('good', [machineLink(row.machine), ' could run it'], `It has ${count(row.units, 'unit')}.${stays}`)
    : remark('idle', [machineLink(row.machine), ' cannot run it: ', sentence(row.obstacles.map(one => one.why).join('; ')), '.'],
      ['To change that: ', sentence(row.obstacles.map(one => one.remedy).join('; '))])));
}

/** @param {Status} status */
function unitFile({unit: {options}}) {
  return h('pre.file', null, options.map(({section, name, value}, i) => [
    section !== options[i - 1]?.section && h('b', null, `${i > 0 ? '\n' : ''}[${section}]\n`), muted(`${name}=`), `${value}\n`]));
}

/** @param {string} name */
export function unitPage(name) {
  const unit = view.units.find(one => one.name === name);
  if (!unit) return [notFound(name, 'unit'), eventsCard(name)];
  /** @type {import('./state.js').Answer<Status>} */
  const status = query('fleet status', [name]);
  return [
    heading(name, [unit.global ? 'Global unit' : 'Unit', unit.application && [' of ', link('applications', unit.application)],
      unit.since > 0 && ` · started ${ago(unit.since)}`, restartNote(unit) && ` · ${restartNote(unit)}`],
    [h('a.button', {href: route('logs', 'unit', name)}, 'Logs'), runButtons('fleet', [name], [unit])], unitBadge(unit)),
    unit.why && h('div.card', null, remark(toneOf(unit.condition), sentence(unit.why))),
    h('div.columns', null,
      card('State', whenKnown(status, stateTable)),
      status.value && card(unit.machines.length > 0 ? 'Why it is here' : 'Why it is nowhere', whyHere(status.value))),
    status.value && card(unit.machines.length > 0 ? 'Why it is not elsewhere' : 'Each machine', whyNotElsewhere(status.value)),
    eventsCard(name),
    status.value && card('Unit file', unitFile(status.value)),
  ];
}
