// Lists of units.

import {h} from './dom.js';
import {ago, compareNames, count} from './format.js';
import {badge, filtered, filterField, firstOf, heading, link, machineLinks, muted, noUnits, sentence, severity, table} from './parts.js';
import {machineOf, view} from './state.js';

/** @param {Machine} machine */
export function unitsOn(machine) {
  return view.units.filter(unit => unit.machines.includes(machine.id));
}

/** @param {Unit[]} units */
export function worstFirst(units) {
  return [...units].sort((a, b) => severity(b.condition) - severity(a.condition) || compareNames(a.name, b.name));
}

/** @param {Unit[]} units */
export function filteredUnits(units) {
  return filtered(units, unit => [unit.name, unit.condition, unit.application, ...unit.machines.map(id => machineOf(id)?.name)].join(' '));
}

/** @param {Unit} unit */
export function unitBadge(unit) {
  return badge(unit.condition === 'running' && unit.health === 'passing' ? 'healthy' : unit.condition);
}

/**
 * @param {Unit[]} units
 * @param {number} most
 */
export function unitTable(units, most) {
  return firstOf('units', worstFirst(units), most, some => table(some, unit => unit.name, {
    Unit: unit => link('units', unit.name),
    State: unitBadge,
    Machine: unit => machineLinks(unit.machines),
    Application: unit => unit.application && link('applications', unit.application),
    Started: unit => unit.since > 0 && muted(ago(unit.since)),
    Restarts: unit => unit.restarts || null,
    Note: unit => unit.why ? muted(sentence(unit.why)) : unit.lastFailure && muted('last failure: ', sentence(unit.lastFailure)),
  }));
}

export function unitsPage() {
  const units = filteredUnits(view.units);
  const none = view.units.length > 0 ? 'No unit matches the filter.' : 'There are no units yet. "faering fleet start FILE" runs a unit file.';
  return [
    heading('Units', view.units.length > 0 && `${count(view.units.length, 'unit')}. Those in trouble come first.`, filterField('Filter units')),
    h('div.card', null, units.length > 0 ? unitTable(units, 100) : noUnits(none)),
  ];
}
