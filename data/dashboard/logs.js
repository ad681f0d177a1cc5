// Live logs of an application, a service, a unit or all instances of a template, merged by time.

import {listApplications} from './applications.js';
import {h} from './dom.js';
import {clock, compareNames, count} from './format.js';
import {choice, empty, filtered, filterField, heading, muted, noUnits, remark, route, sentence} from './parts.js';
import {follow, redraw, view} from './state.js';

const KEPT_MAX = 10000;
const SHOWN_MAX = 1000;
const LINE_LENGTH_MAX = 4000;
const DRAW_MS = 100;
const COLOURS = /\x1b\[[0-9;?]*[A-Za-z]|\r$/g; // eslint-disable-line no-control-regex

/** @typedef {{number: number, time: number, source: string, text: string, row?: Tag}} Line */

/** `frozen` has the lines that are shown while the reader has paused, or scrolled up. */
let log = {source: '', lines: /** @type {Line[]} */ ([]), frozen: /** @type {?Line[]} */ (null)};
let lineCount = 0, drawTimer = 0, settledTop = 0;

/**
 * @param {{time: number, unit: string, machineName?: string, text: string}} entry
 * @param {boolean} isFirst
 */
function takeLine({time, unit, machineName, text}, isFirst) {
  const plain = text.replace(COLOURS, ''), cut = plain.length - LINE_LENGTH_MAX;
  if (isFirst) log.lines = []; // A new run repeats the last lines.
  log.lines.push({
    number: lineCount++, time, source: `${unit.replace(/\.service$/, '')}${machineName ? ` ${machineName}` : ''}`,
    text: cut > 0 ? `${plain.slice(0, LINE_LENGTH_MAX)}… (${count(cut, 'more character')})` : plain,
  });
  drawTimer = drawTimer || setTimeout(() => {
    drawTimer = 0;
    log.lines = log.lines.sort((a, b) => a.time - b.time).slice(-KEPT_MAX);
    redraw();
  }, DRAW_MS);
}

/**
 * The row is kept, so that patch() passes over it.
 * @param {Line} line
 */
function rowOf(line) {
  line.row = line.row ?? h('div', {key: line.number}, h('time.muted', null, clock(line.time / 1000)), ' ',
    h('span.source', null, line.source), ' ', h('span.text', null, line.text));
  return line.row;
}

/** @param {boolean} isPaused */
function setPaused(isPaused) {
  log.frozen = isPaused ? log.frozen ?? [...log.lines] : null;
  redraw();
}

/** Keeps the newest line in sight. It is called after the page was drawn. */
export function settleLog() {
  const box = document.querySelector('.log');
  if (!box || log.frozen) return;
  box.scrollTop = box.scrollHeight;
  settledTop = box.scrollTop;
}

/** @returns {string[][]} the route and the name of each log */
function listSources() {
  const names = view.units.filter(unit => !unit.application).flatMap(({name}) => [name.replace(/@.*\./, '@.'), name]);
  return [
    ...listApplications().flatMap(({name, services}) => [[route('logs', 'application', name), name],
      ...services.map(service => [route('logs', 'application', name, service.name), `${name} / ${service.name}`])]),
    ...[...new Set(names)].sort(compareNames).map(name => [route('logs', 'unit', name), name.includes('@.') ? `${name} (all)` : name]),
  ];
}

/**
 * @param {string} [kind]
 * @param {...string} names
 */
export function logsPage(kind, ...names) {
  const sources = listSources();
  if (!kind || names.length === 0) {
    if (sources.length > 0) location.replace(sources[0][0]);
    return [heading('Logs'), h('div.card', null, noUnits('There are no logs until a unit runs.'))];
  }
  const source = route('logs', kind, ...names);
  if (log.source !== source) log = {source, lines: [], frozen: null};
  if (!sources.some(([one]) => one === source)) sources.unshift([source, names.join(' / ')]);
  const {errors} = follow(kind === 'unit' ? 'fleet journal' : 'app logs', names, takeLine);
  const all = log.frozen ?? log.lines, lines = filtered(all, line => `${line.source} ${line.text}`).slice(-SHOWN_MAX);
  /** @param {{target: Element}} event */
  const onscroll = ({target}) => target.scrollTop < Math.min(settledTop, target.scrollHeight - target.clientHeight) - 4 && setPaused(true);
  return [
    heading('Logs', 'The lines of all instances and machines are merged by time.', [
      choice('Source', source, sources, value => location.assign(value)), filterField('Filter lines'),
      h('button', {onclick: () => setPaused(!log.frozen)}, log.frozen ? 'Resume' : 'Pause')]),
    h('div.card', null,
      errors.map(error => remark('warn', sentence(error))),
      h('div.log', {tabindex: 0, role: 'log', 'aria-live': 'off', 'aria-label': 'Log lines', onscroll},
        lines.length > 0 ? lines.map(rowOf) : empty(all.length > 0 ? 'No line matches the filter.' : 'Waiting for the first line…')),
      h('p.footnote', null, log.frozen ? 'Paused' : 'Following', muted(` · ${lines.length.toLocaleString('en')} of ${count(all.length, 'line')}`))),
  ];
}
