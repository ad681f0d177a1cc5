// The first page: what needs attention, and then the cluster at a glance.

import {applicationTable, listApplications} from './applications.js';
import {h} from './dom.js';
import {eventList} from './events.js';
import {clock, count} from './format.js';
import {badge, card, firstOf, heading, link, muted, remark, route, routeOfSubject, sentence, severity, table, toneOf} from './parts.js';
import {state, view} from './state.js';
import {survivalCard} from './survival.js';
import {unitsOn} from './units.js';

/**
 * A page that shows a consequence without its cause treats it as a problem of its own.
 * @param {Problem} problem
 * @param {Problem[]} shown
 */
function follows({cause}, shown) {
  return shown.some(({kind, subject}) => kind === 'ill' && subject === cause);
}

/** @param {Problem[]} problems */
export function countProblems(problems) {
  return problems.filter(problem => !follows(problem, problems)).length;
}

/**
 * @param {Problem} problem
 * @param {Problem[]} shown
 */
function problemRow(problem, shown) {
  const {kind, subject, text, next, cause} = problem, href = routeOfSubject(subject), isBelow = follows(problem, shown);
  const more = cause && !isBelow ? [next && [sentence(next), ' '], 'This follows from the illness of ', link('machines', cause), '.'] : next && sentence(next);
  const row = remark(toneOf(kind), sentence(text), more, href && h('a.button', {href, 'aria-label': `Show ${subject}`}, 'Show'));
  return isBelow ? h('div.consequence', null, row) : row;
}

/** @param {Problem[]} problems */
export function attentionCard(problems) {
  return problems.length > 0 && card('Needs attention', firstOf('problems', problems, 6, some => some.map(problem => problemRow(problem, problems))),
    badge(count(countProblems(problems), 'problem'), 'warn'));
}

function allWell() {
  if (state.lost) return remark('idle', 'Nothing needed attention when the cluster last answered.');
  return view.surveyed ? remark('good', 'Nothing needs attention.') : remark('busy', 'The machines are being asked…');
}

function machineTable() {
  const machines = [...view.report.machines].sort((a, b) => severity(b.state) - severity(a.state));
  return firstOf('machines', machines, 8, some => table(some, machine => machine.id + machine.address, {
    Machine: machine => link('machines', machine.name),
    State: machine => badge(machine.state),
    Role: machine => machine.voteOnly ? `${machine.role}, only votes` : machine.role,
    Address: machine => muted(machine.address),
    Units: machine => state.knowsUnits && unitsOn(machine).length,
  }));
}

export function overviewPage() {
  const {machines, problems, notes} = view.report, applications = listApplications();
  const up = machines.filter(machine => !['down', 'unknown'].includes(machine.state)).length;
  const conditions = [...new Set(view.units.map(unit => unit.condition))]
    .map(word => ({word, number: view.units.filter(unit => unit.condition === word).length})).sort((a, b) => b.number - a.number);
  const counts = conditions.map(({word, number}, i) => `${i > 0 ? ',' : ':'} ${number.toLocaleString('en')} ${word}`);
  return [
    heading('Overview', [`${up} of ${count(machines.length, 'machine')} up`,
      state.knowsUnits && [` · ${count(applications.length, 'application')} · ${count(view.units.length, 'unit')}`, counts]]),
    attentionCard(problems) || h('div.card', null, allWell()),
    h('div.columns', null, card('Machines', machineTable(), h('a', {href: route('machines')}, 'Map')), survivalCard()),
    card('Applications', applicationTable(applications, 8)),
    card('Latest events', eventList(view.report.events, 6, {isExcerpt: true}), h('a', {href: route('events')}, 'All events')),
    notes.length > 0 && card('Notes', h('ul.notes', null, notes.map(note => h('li', null, sentence(note)))), muted(`as of ${clock(state.reportTime)}`)),
  ];
}
