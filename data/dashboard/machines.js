// The map: all machines on one page, with what runs on each.

import {h} from './dom.js';
import {badge, card, filterField, heading, icon, link, muted, route, toneOf} from './parts.js';
import {state, view} from './state.js';
import {filteredUnits, unitsOn, worstFirst} from './units.js';
import {gauges, sampleMachines} from './usage.js';

const CHIPS_MAX = 48;

/** @param {Machine} machine */
export function machineDetails({role, address, version}) {
  return [role, address, version && `version ${version}`].filter(Boolean).join(' · ');
}

/**
 * @param {Unit[]} all
 * @param {string} rest the page that lists all of them
 */
function chips(all, rest) {
  const units = worstFirst(filteredUnits(all));
  return h('div.chips', null,
    units.slice(0, CHIPS_MAX).map(({name, condition}) => h(`a.chip.${toneOf(condition)}`,
      {key: name, href: route('units', name), title: `${name}: ${condition}`},
      icon(toneOf(condition)), h('span', null, name.replace(/\.service$/, '')), condition !== 'running' && muted(condition))),
    units.length > CHIPS_MAX && h('a.chip', {href: rest}, `${units.length - CHIPS_MAX} more`),
    units.length === 0 && muted(state.inputs.filter ? 'No unit matches the filter.' : 'It has no units.'));
}

export function machinesPage() {
  const {machines} = view.report, homeless = view.units.filter(unit => unit.machines.length === 0 && unit.condition !== 'stopped');
  sampleMachines(machines);
  return [
    heading('Machines', 'Choose a machine to see what its loss or its drain would do.', filterField('Find a unit')),
    homeless.length > 0 && card('On no machine', chips(homeless, route('units'))),
    h('div.map', null, machines.map(machine => h('section.card', {key: machine.id + machine.address},
      h('header', null, h('h2', null, link('machines', machine.name)), badge(machine.state), h('p.muted', null, machineDetails(machine))),
      gauges(machine), chips(unitsOn(machine), route('machines', machine.name))))),
  ];
}
