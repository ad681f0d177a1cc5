// What the page knows. While it draws itself, a page names the commands that it needs with query() and follow().
// Those that it no longer names are ended.

import {isSignedIn, parse, run} from './api.js';

const REST_MS = 400; // between two runs of a query, while the cluster keeps changing
const RETRY_FIRST_MS = 250;
const RETRY_LAST_MS = 5000;
const SILENCE_MS = 20000; // the feed gives a sign of life every two seconds, once it has reached the cluster

export const NOT_KNOWN = 'This is not known until the cluster answers again.';

export const state = {
  /** @type {About} */
  about: {place: '', readOnly: true},
  /** When the report came. */
  reportTime: 0,
  /** When the ages of its copies were counted. Without a majority, a new report repeats the old ones. */
  agesTime: 0,
  /** A machine that has booted without a majority knows none. */
  knowsUnits: false,
  /** When the feed last gave a sign of life. */
  heard: 0,
  /** Why the feed has ended; empty while it runs. */
  lost: '',
  /** Grows with each change in the cluster, and with each new connection. */
  revision: 0,
  /**
   * What the user has entered on this page.
   * @type {Record<string, string | undefined>}
   */
  inputs: {},
};

/** It has no report until the feed's first line, and no page is drawn before that. */
export const view = /** @type {View} */ (/** @type {Partial<View>} */ ({units: []}));

/** @type {Map<string, {used: boolean, controller: AbortController, data: any}>} */
const jobs = new Map();
let draw = () => {};
let isDue = false;

export function redraw() {
  if (isDue) return;
  isDue = true;
  requestAnimationFrame(() => {
    isDue = false;
    if (document.hidden) return;
    jobs.forEach(job => job.used = false);
    draw();
    endJobs(job => !job.used);
  });
}

/** @param {(job: {used: boolean}) => boolean} isOver */
function endJobs(isOver) {
  for (const [key, job] of jobs) {
    if (!isOver(job)) continue;
    job.controller.abort();
    jobs.delete(key);
  }
}

/**
 * A hidden tab runs nothing: it would load the cluster, and use up the browser's six connections.
 * @param {() => void} drawPage
 */
export function beginDrawing(drawPage) {
  draw = drawPage;
  document.addEventListener('visibilitychange', () => document.hidden ? endJobs(() => true) : redraw());
  redraw();
}

/**
 * @template T
 * @param {string[]} words
 * @param {(signal: AbortSignal) => T} begin
 * @returns {T}
 */
function need(words, begin) {
  const key = JSON.stringify(words);
  let job = jobs.get(key);
  if (!job) {
    const controller = new AbortController();
    job = {used: true, controller, data: begin(controller.signal)};
    jobs.set(key, job);
  }
  job.used = true;
  return job.data;
}

/** @param {number} ms */
function pause(ms) {
  return new Promise(resolve => setTimeout(resolve, ms));
}

/** Whether the cluster can answer questions and take orders. */
export function isLive() {
  return !state.lost && view.report.unitsCurrent;
}

/**
 * @template T
 * @typedef {{value?: T, error: string}} Answer
 */

/**
 * The JSON that a command prints. The command runs again when `revision` has changed, and the last value stays meanwhile.
 * @param {string} command
 * @param {string[]} names
 * @param {unknown} [revision]
 * @returns {Answer<any>}
 */
export function query(command, names, revision = state.revision) {
  /** @type {Answer<any> & {signal: AbortSignal, isBusy?: boolean, revision?: unknown}} */
  const job = need([command, ...names], signal => ({error: '', signal}));
  const hasLines = command.startsWith('events'); // It prints an object a line, and needs no majority.
  if (state.lost || (!isLive() && !hasLines)) return {value: job.value, error: job.value ? '' : NOT_KNOWN};
  if (job.isBusy || job.revision === (job.error ? state.revision : revision)) return job;

  const begun = state.revision, out = /** @type {string[]} */ ([]), errors = /** @type {string[]} */ ([]);
  job.isBusy = true;
  run({command, arguments: names}, (line, isError) => (isError ? errors : out).push(line), job.signal).then(async ({code}) => {
    // Some commands print their answer and still fail, such as the status of a unit that does not run.
    const value = hasLines ? code === 0 && out.map(parse).filter(Boolean) : parse(out.join('\n'));
    job.value = value || job.value;
    job.error = errors.join('\n') || (value ? '' : 'The command has given no answer.');
    job.revision = job.error ? begun : revision;
    redraw();
    await pause(REST_MS);
    job.isBusy = false;
    redraw();
  });
  return job;
}

/**
 * Keeps a command running that prints a JSON object a line, and starts it again when it ends.
 * `errors` is what its last run has complained of.
 * @param {string} command
 * @param {string[]} names
 * @param {(line: any, isFirst: boolean) => void} onLine
 * @param {number} [silenceMs]
 */
export function follow(command, names, onLine, silenceMs) {
  return need([command, ...names], signal => {
    const job = {errors: /** @type {string[]} */ ([]), hasEnded: false};
    let attempt = new AbortController();

    async function runOnce() {
      const errors = /** @type {string[]} */ ([]);
      const watch = () => silenceMs && setTimeout(() => attempt.abort(), silenceMs);
      let count = 0, watchdog = watch();
      attempt = new AbortController();
      await run({command, arguments: names}, (text, isError) => {
        const line = isError ? undefined : parse(text);
        clearTimeout(watchdog);
        watchdog = watch();
        if (!line) errors.splice(0, errors.push(text.slice(0, 1000)) - 5);
        else onLine(line, count++ === 0);
        if (!line || job.hasEnded) redraw();
        job.errors = errors;
        job.hasEnded = job.hasEnded && !line;
      }, attempt.signal);
      clearTimeout(watchdog);
      job.hasEnded = true;
      redraw();
    }

    signal.addEventListener('abort', () => attempt.abort());
    (async () => {
      for (let ms = RETRY_FIRST_MS; !signal.aborted && isSignedIn(); ms = Math.min(2 * ms, RETRY_LAST_MS)) {
        const begun = Date.now();
        await runOnce();
        if (Date.now() - begun > RETRY_LAST_MS) ms = RETRY_FIRST_MS;
        await pause(ms);
      }
    })();
    return job;
  });
}

/**
 * @param {Partial<View>} line
 * @param {boolean} isFirst
 */
function takeFeed(line, isFirst) {
  const agesOf = (/** @type {Report | undefined} */ report) => report?.volumes.map(volume => volume.copy?.ageSec).join();
  if (line.report && agesOf(line.report) !== agesOf(view.report)) state.agesTime = Date.now();
  Object.assign(view, line);
  if (view.change > 0) state.heard = Date.now(); // 0: fleet does not answer, and the report says why.
  if (line.units) state.knowsUnits = true;
  if (line.report) state.reportTime = Date.now();
  if (isFirst || line.change) state.revision++;
  if (Object.keys(line).length > 0) redraw();
}

export function followCluster() {
  const {hasEnded, errors} = follow('dashboard --feed=cluster', [], takeFeed, SILENCE_MS);
  state.lost = hasEnded || view.change === 0 ? errors.join(' ') || state.lost || 'the machine that was asked does not answer' : '';
}

/** @param {string} id */
export function machineOf(id) {
  return view.report.machines.find(machine => machine.id === id);
}
