// Buttons that change the cluster. Each opens a dialog with the command's own dry run, and does nothing until that is confirmed.

import {run} from './api.js';
import {h} from './dom.js';
import {loading, remark} from './parts.js';
import {isLive, redraw, state} from './state.js';

const INSTANCES_MAX = 1000;

/**
 * @typedef {object} Action
 * @property {string} verb
 * @property {string} title
 * @property {string} command
 * @property {string[]} names
 * @property {string} [instances] for "app scale", where it is appended to the last name
 * @property {'planning' | 'planned' | 'refused' | 'running' | 'done' | 'failed' | 'unknown'} step
 * @property {string[]} lines
 * @property {string} shown
 * @property {AbortController} [planner]
 */

/**
 * The one in the dialog.
 * @type {?Action}
 */
let open = null;
/**
 * Those whose dialog was closed before they had ended.
 * @type {Set<Action>}
 */
const unseen = new Set();

/** @param {Action} action */
function requestOf({command, names, instances}) {
  return {command, arguments: instances === undefined ? names : [names[0], `${names[1]}=${instances}`]};
}

/** @param {Action} action */
async function plan(action) {
  const planner = new AbortController(), lines = /** @type {string[]} */ ([]);
  action.planner?.abort();
  Object.assign(action, {planner, step: 'planning'});
  redraw();
  const {code, shown} = await run({...requestOf(action), plan: true}, line => lines.push(line), planner.signal);
  if (!planner.signal.aborted) Object.assign(action, {lines, shown, step: code === 0 ? 'planned' : 'refused'});
  redraw();
}

/** @param {Action} action */
async function carryOut(action) {
  if (action.step !== 'planned') return;
  Object.assign(action, {lines: [], step: 'running'});
  document.getElementById('close')?.focus();
  redraw();
  const {code} = await run(requestOf(action), line => {
    action.lines.push(line);
    redraw();
  });
  action.step = code === 0 ? 'done' : code === null ? 'unknown' : 'failed';
  if (code === 0) unseen.delete(action);
  redraw();
}

/**
 * @param {string} verb
 * @param {string} object
 * @param {string} command
 * @param {string[]} names
 * @param {number} [instances]
 */
export function actionButton(verb, object, command, names, instances) {
  const title = `${verb} ${object}`;
  const begin = () => plan(open = {verb, title, command, names, instances: instances?.toString(), step: 'planning', lines: [], shown: ''});
  return !state.about.readOnly && h('button', {key: verb, 'aria-label': title, 'aria-haspopup': 'dialog', disabled: !isLive(), onclick: begin}, verb);
}

/**
 * Start, restart and stop, as far as they make sense for the units.
 * @param {string} group
 * @param {string[]} names
 * @param {Unit[]} units
 */
export function runButtons(group, names, units) {
  const isWanted = units.some(unit => unit.condition !== 'stopped');
  const isIdle = units.length === 0 || units.some(unit => ['stopped', 'ended', 'failed'].includes(unit.condition));
  const isPlaced = units.some(unit => !['stopped', 'unplaced', 'waiting', 'held'].includes(unit.condition));
  return [isIdle && 'Start', isPlaced && 'Restart', isWanted && 'Stop']
    .map(verb => verb && actionButton(verb, names[names.length - 1], `${group} ${verb.toLowerCase()}`, names));
}

/** @type {Partial<Record<Action['step'], [import('./parts.js').Tone, string]>>} */
const OUTCOMES = {
  refused: ['warn', 'This cannot be done now. Nothing was changed.'],
  running: ['busy', 'The command is running. It goes on if you close this.'],
  done: ['good', 'The command has finished.'],
  failed: ['bad', 'The command has failed.'],
  unknown: ['warn', 'The connection broke, so the result is not known. The events show what happened.'],
};

export function unseenActions() {
  return [...unseen].map(action => {
    const show = () => {
      unseen.delete(open = action);
      redraw();
    };
    return h('div.banner', null, remark(action.step === 'running' ? 'busy' : 'bad',
      `“${action.title}” ${action.step === 'running' ? 'is running' : 'has not ended well'}.`, null, h('button', {onclick: show}, 'Show')));
  });
}

function close() {
  open?.planner?.abort();
  if (open?.step === 'running') unseen.add(open);
  open = null;
  redraw();
}

/** @param {Action} action */
function dialogContent(action) {
  const isBefore = ['planning', 'planned', 'refused'].includes(action.step), outcome = OUTCOMES[action.step];
  return [
    h('h2', {id: 'action-title'}, action.title),
    isBefore && action.instances !== undefined && h('label.field', null, 'Instances', h('input', {
      type: 'number', name: 'instances', min: 0, max: INSTANCES_MAX, value: action.instances, autofocus: true,
      oninput: event => plan(Object.assign(action, {instances: event.target.value}))})),
    h('div', {'aria-live': 'polite'},
      outcome && remark(...outcome),
      (isBefore || action.lines.length > 0) && h('h3', null, isBefore ? 'Plan' : 'Output'),
      action.step === 'planning' ? loading() : action.lines.length > 0 && h('pre.output', {tabindex: 0}, action.lines.join('\n'))),
    action.shown && [h('h3', null, 'The same in a terminal'), h('pre.command', null, action.shown)],
    h('div.tools', null,
      h('button', {id: 'close', autofocus: true, onclick: close}, isBefore ? 'Cancel' : 'Close'),
      isBefore && h('button.primary', {disabled: action.step !== 'planned' || !isLive(), onclick: () => carryOut(action)}, action.verb)),
  ];
}

export function actionDialog() {
  return h('dialog', {'aria-labelledby': open ? 'action-title' : undefined, oncancel: close}, open && dialogContent(open));
}

/** A dialog is modal only if it is opened by this call, after it was drawn. */
export function settleDialog() {
  const dialog = document.querySelector('dialog');
  if (!open) dialog?.close();
  else if (dialog && !dialog.open) dialog.showModal();
}
