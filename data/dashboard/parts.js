// The pieces that all pages are made of.

import {h} from './dom.js';
import {compareNames} from './format.js';
import {machineOf, NOT_KNOWN, redraw, state, view} from './state.js';

/** Each tone has a shape of its own, so that colour is never needed to tell them apart. */
const TONES = {
  good: {path: 'M8 1.5a6.5 6.5 0 1 0 .01 0M5.2 8.2l2 2 3.6-4', words: 'up running healthy passing ready fresh current finished active'},
  busy: {path: 'M8 1.5a6.5 6.5 0 1 0 .01 0M8 4.5V8l2.3 1.5', words: 'starting pending rebooting deploying activating deactivating'},
  idle: {path: 'M8 1.5a6.5 6.5 0 1 0 .01 0M5.2 8h5.6', words: 'stopped scheduled none inactive'},
  warn: {path: 'M8 2l6.5 11.5h-13zM8 6.5v3M8 11.5v.01', words: ''},
  bad: {path: 'M5.3 1.5h5.4l3.8 3.8v5.4l-3.8 3.8H5.3l-3.8-3.8V5.3zM6 6l4 4M10 6l-4 4',
    words: 'down failed failing crashing unhealthy unplaced missing damaged no-majority machine-down ill'},
};

/** @typedef {keyof typeof TONES} Tone */

const TONE_OF_WORD = new Map(Object.entries(TONES).flatMap(([tone, {words}]) => words.split(' ').map(word => [word, tone])));

/** @param {string} word */
export function toneOf(word) {
  return /** @type {Tone} */ (TONE_OF_WORD.get(word) ?? 'warn');
}

/**
 * Higher is worse.
 * @param {string} word
 */
export function severity(word) {
  return ['idle', 'good', 'busy', 'warn', 'bad'].indexOf(toneOf(word));
}

/**
 * @param {Tone} tone
 * @param {Record<string, Attribute>} [place]
 */
export function icon(tone, place) {
  return h(`svg.icon.${tone}`, {viewBox: '0 0 16 16', width: 16, height: 16, 'aria-hidden': 'true', ...place}, h('path', {d: TONES[tone].path}));
}

/**
 * @param {string} word
 * @param {Tone} [tone]
 */
export function badge(word, tone = toneOf(word)) {
  return h(`span.badge.${tone}`, null, icon(tone), word);
}

/** @param {...Content} content */
export function muted(...content) {
  return h('span.muted', null, content);
}

/** @param {...string} parts */
export function route(...parts) {
  return `#/${parts.map(encodeURIComponent).join('/')}`;
}

/**
 * @param {string} page
 * @param {string} name
 * @param {Content} [label]
 */
export function link(page, name, label = name) {
  return h('a', {href: route(page, name)}, label);
}

/** @param {string} id */
export function machineLink(id) {
  const machine = machineOf(id);
  return machine ? link('machines', machine.name) : view.names?.[id] ?? `${id.slice(0, 8)}…`;
}

/**
 * Names each machine once, in the order of the names.
 * @param {string[]} ids
 */
export function machineLinks(ids) {
  return commas([...new Set(ids)].sort((a, b) => compareNames(machineOf(a)?.name ?? a, machineOf(b)?.name ?? b)).map(machineLink));
}

/**
 * The page of a problem's or an event's subject, if that still exists.
 * @param {string} name
 * @param {string} [type]
 */
export function routeOfSubject(name, type) {
  /** @type {[string, {name: string}[]][]} */
  const lists = [['unit', view.units], ['machine', view.report.machines], ['application', view.applications ?? []],
    ['volume', view.report.volumes]];
  const found = lists.find(([kind, list]) => (type ?? kind) === kind && list.some(one => one.name === name));
  return found && route(`${found[0]}s`, name);
}

/**
 * @param {Content[]} items
 * @param {number} [most]
 */
export function commas(items, most = 4) {
  const isLong = items.length > most + 1;
  return [(isLong ? items.slice(0, most) : items).map((item, i) => [i > 0 && ', ', item]), isLong && ` and ${items.length - most} more`];
}

/**
 * Sets the commands that a message quotes as code, and names the machines whose IDs it has.
 * @param {string} text
 */
export function sentence(text) {
  const named = (/** @type {string} */ part) => part.replace(/\b[0-9a-f]{32}\b/g, id => (view.report && machineOf(id)?.name) ?? id);
  return text.split(/"((?:faering|systemctl|journalctl|docker) [^"]*)"/).map((part, i) => i % 2 ? h('code', null, part) : named(part));
}

/**
 * @param {Content} title
 * @param {Content} [details]
 * @param {Content} [tools]
 * @param {Content} [status]
 */
export function heading(title, details, tools, status) {
  return h('div.heading', null,
    h('div', null, h('div.title', null, h('h1', {tabindex: -1}, title), status), details && h('p.muted', null, details)),
    h('div.tools', null, tools));
}

/**
 * @param {string} title
 * @param {Content} content
 * @param {Content} [tools]
 */
export function card(title, content, tools) {
  return h('section.card', {key: title}, h('header', null, h('h2', null, title), tools && h('div.tools', null, tools)), content);
}

/** @param {string} text */
export function empty(text) {
  return h('p.empty', null, sentence(text));
}

/**
 * Says that there are none only if that is known.
 * @param {string} text
 */
export function noUnits(text) {
  return empty(state.knowsUnits ? text : NOT_KNOWN);
}

export function loading() {
  return h('p.empty.loading', {role: 'status'}, 'Loading…');
}

/**
 * @param {Tone} tone
 * @param {Content} text
 * @param {Content} [more]
 * @param {Content} [tools]
 */
export function remark(tone, text, more, tools) {
  return h('div.remark', null, icon(tone), h('div', null, h('p', null, text), more && h('p.muted', null, more)), tools);
}

/**
 * @template T
 * @param {import('./state.js').Answer<T>} answer
 * @param {(value: T) => Content} show
 */
export function whenKnown({value, error}, show) {
  return [error && remark('warn', sentence(error)), value ? show(value) : !error && loading()];
}

/**
 * @param {string} name
 * @param {string} noun
 */
export function notFound(name, noun) {
  return [heading(name), h('div.card', null, noUnits(`The cluster has no ${noun} of this name. It may have been removed.`))];
}

/**
 * On a phone each row becomes a block, in which the cells show their headings. Columns without any content are left out.
 * @template T
 * @param {T[]} rows
 * @param {(row: T) => string | number} keyOf
 * @param {Record<string, (row: T) => Content>} columns
 */
export function table(rows, keyOf, columns) {
  const filled = Object.entries(columns).map(([label, cell]) => ({label, cells: rows.map(row => h('td', {'data-label': label}, cell(row)))}))
    .filter(({cells}) => cells.some(cell => cell.children.length > 0));
  return h('table', null,
    h('thead', null, h('tr', null, filled.map(({label}) => h('th', {scope: 'col', 'data-label': label}, label)))),
    h('tbody', null, rows.map((row, i) => h('tr', {key: keyOf(row)}, filled.map(({cells}) => cells[i])))));
}

/**
 * Shows the first items, and a button for the rest.
 * @template T
 * @param {string} name
 * @param {T[]} items
 * @param {number} most
 * @param {(items: T[]) => Content} show
 */
export function firstOf(name, items, most, show) {
  const isOpen = state.inputs[name];
  const toggle = () => setInput(name, isOpen ? '' : 'all');
  return [show(isOpen ? items : items.slice(0, most)),
    items.length > most && h('button.more', {onclick: toggle}, isOpen ? 'Show fewer' : `Show all ${items.length.toLocaleString('en')}`)];
}

/**
 * @param {string} name
 * @param {string} value
 */
export function setInput(name, value) {
  state.inputs[name] = value;
  redraw();
}

/** @param {string} label */
export function filterField(label) {
  return h('input', {type: 'search', id: 'filter', placeholder: label, 'aria-label': label, 'aria-keyshortcuts': '/', autocomplete: 'off',
    oninput: event => setInput('filter', event.target.value)});
}

/**
 * Keeps the items whose text has each word of the filter.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => string} textOf
 */
export function filtered(items, textOf) {
  const words = state.inputs.filter?.toLowerCase().match(/\S+/g);
  return words ? items.filter(item => words.every(word => textOf(item).toLowerCase().includes(word))) : items;
}

/**
 * @param {string} label
 * @param {string} chosen
 * @param {string[][]} options each a value and its text
 * @param {(value: string) => void} choose
 */
export function choice(label, chosen, options, choose) {
  return h('label.field', null, label, h('select', {name: label, value: chosen, onchange: event => choose(event.target.value)},
    options.map(([value, text]) => h('option', {key: value, value, selected: value === chosen}, text))));
}
