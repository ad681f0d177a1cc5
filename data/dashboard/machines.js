// The map: all machines on one page, with what runs on each.

import {h} from './dom.js';
import {badge, card, filterField, heading, icon, link, muted, noUnits, route, toneOf} from './parts.js';
import {state, view} from './state.js';
import {filteredUnits, unitsOn, worstFirst} from './units.js';
import {gauges, sampleMachines} from './usage.js';

const NAMED_MAX = 16; // With more units on a machine, those that simply run become tiles without a name.

/** @param {Machine} machine */
export function machineDetails({role, voteOnly, address, version}) {
  return [role, voteOnly && 'only votes', address, version && `version ${version}`].filter(Boolean).join(' · ');
}

/** @param {Unit} unit */
function chip({name, condition}) {
  return h(`a.chip.${toneOf(condition)}`, {key: name, href: route('units', name), title: `${name}: ${condition}`},
    icon(toneOf(condition)), h('span', null, name.replace(/\.service$/, '')), condition !== 'running' && muted(condition));
}

/**
 * The Tab key passes over tiles. The filter and the machine's own page name their units.
 * @param {Unit} unit
 */
function tile({name}) {
  return h('a.tile', {key: `tile ${name}`, href: route('units', name), title: `${name}: running`, tabindex: -1}, icon('good'));
}

/** @param {Unit[]} units */
function chips(units) {
  const sorted = worstFirst(units), isTile = (/** @type {Unit} */ unit) => units.length > NAMED_MAX && unit.condition === 'running';
  const tiles = sorted.filter(isTile);
  return h('div.chips', null, sorted.filter(unit => !isTile(unit)).map(chip),
    tiles.length > 0 && h('div.tiles', null, tiles.map(tile), muted(`${tiles.length} running`)),
    units.length === 0 && muted(state.knowsUnits ? 'It has no units.' : 'Its units are not known.'));
}

export function machinesPage() {
  const homeless = filteredUnits(view.units.filter(unit => unit.machines.length === 0 && unit.condition !== 'stopped'));
  const shown = view.report.machines.map(machine => ({machine, units: filteredUnits(unitsOn(machine))}))
    .filter(({units}) => units.length > 0 || !state.inputs.filter);
  sampleMachines(view.report.machines);
  return [
    heading('Machines', 'Choose a machine to see what its loss or its drain would do.', filterField('Find a unit')),
    homeless.length > 0 && card('On no machine', chips(homeless)),
    homeless.length + shown.length === 0 && h('div.card', null, noUnits('No unit matches the filter.')),
    h('div.map', null, shown.map(({machine, units}) => h('section.card', {key: machine.id + machine.address},
      h('header', null, h('h2', null, link('machines', machine.name)), badge(machine.state), h('p.muted', null, machineDetails(machine))),
      gauges(machine), chips(units)))),
  ];
}
