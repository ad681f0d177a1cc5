// Signs in, finds the page that the address names, and draws the frame around it.

import {actionDialog, settleDialog, unseenActions} from './actions.js';
import {explain, isSignedIn, readAbout, signIn} from './api.js';
import {applicationPage} from './application.js';
import {applicationsPage} from './applications.js';
import {h, patch} from './dom.js';
import {eventsPage} from './events.js';
import {clock, count} from './format.js';
import {logsPage, settleLog} from './logs.js';
import {machinePage} from './machine.js';
import {machinesPage} from './machines.js';
import {countProblems, overviewPage} from './overview.js';
import {badge, empty, heading, loading, muted, remark, route, sentence} from './parts.js';
import {beginDrawing, followCluster, redraw, state, view} from './state.js';
import {unitPage} from './unit.js';
import {unitsPage} from './units.js';
import {volumePage, volumesPage} from './volumes.js';

const AGES_MS = 30000; // Texts such as "3 min ago" are drawn again so often. That asks nobody.

/** @type {{path: string, title: string, draw: (...names: string[]) => Content}[]} */
const PAGES = [
  {path: '', title: 'Overview', draw: overviewPage},
  {path: 'machines', title: 'Machines', draw: name => name ? machinePage(name) : machinesPage()},
  {path: 'applications', title: 'Applications', draw: name => name ? applicationPage(name) : applicationsPage()},
  {path: 'volumes', title: 'Volumes', draw: name => name ? volumePage(name) : volumesPage()},
  {path: 'units', title: 'Units', draw: name => name ? unitPage(name) : unitsPage()},
  {path: 'logs', title: 'Logs', draw: logsPage},
  {path: 'events', title: 'Events', draw: eventsPage},
];

let refusal = '';
/**
 * The page that was drawn last.
 * @type {string | undefined}
 */
let shown;

function readRoute() {
  try {
    return location.hash.slice(2).split('/').map(decodeURIComponent);
  } catch {
    return ['malformed'];
  }
}

function signedOut() {
  return h('main.gate', null, h('img', {src: 'icon.svg', alt: '', width: 44, height: 44}), h('h1', null, 'This tab is not signed in'),
    refusal && h('p', null, 'Signing in has failed: ', sentence(refusal), '.'),
    h('p.muted', null, sentence('Open the last link that "faering dashboard" has printed in your terminal. Each link works once.')));
}

/** Says why what is shown may be old. */
function doubt() {
  if (state.lost) {
    return remark('bad', ['Disconnected: ', sentence(state.lost.replace(/\.$/, '')), '.'],
      `The page keeps trying.${state.heard ? ` It shows the units as they were at ${clock(state.heard)}.` : ''}`);
  }
  if (!view.report || view.report.unitsCurrent) return null;
  const isCertain = view.report.problems.some(problem => problem.kind === 'no-majority');
  return remark('bad', isCertain ? 'The cluster has no majority.' : 'The machine that is asked is not in touch with the store.',
    'The page shows what was last known. Units go on running, but nothing can be changed from here.');
}

function summary() {
  if (state.lost) return badge('disconnected', 'bad');
  if (view.report?.problems.length > 0) return badge(count(countProblems(view.report.problems), 'problem'), 'warn');
  return view.surveyed ? badge('all right', 'good') : badge('connecting', 'busy');
}

function focusHeading() {
  document.querySelector('h1')?.focus({preventScroll: true});
}

/** @param {string} path */
function topBar(path) {
  const {place, readOnly} = state.about;
  return h('header.top', null,
    h('button.skip', {onclick: focusHeading}, 'Skip to the content'),
    h('div.brand', null, h('img', {src: 'icon.svg', alt: '', width: 26, height: 26}), h('b', null, 'Faering'),
      muted([view.report?.cluster.name, place, readOnly && 'read-only'].filter(Boolean).join(' · '))),
    h('nav', null, PAGES.map(page => h('a', {href: route(page.path), 'aria-current': page.path === path && 'page'}, page.title))),
    h('div.summary', {role: 'status'}, summary()));
}

function draw() {
  const root = /** @type {Element} */ (document.getElementById('page'));
  if (!isSignedIn()) {
    patch(root, [signedOut()]);
    return;
  }
  followCluster();
  const [path, ...names] = readRoute(), page = PAGES.find(one => one.path === path), warning = doubt();
  const key = path === 'logs' ? path : location.hash; // Choosing another log keeps the filter and the focus.
  const problems = countProblems(view.report?.problems ?? []);
  if (key !== shown) state.inputs = {};
  const content = !view.report ? !state.lost && loading()
    : page?.draw(...names) ?? [heading('Not found'), h('div.card', null, empty('The dashboard has no such page.'))];
  patch(root, [
    topBar(path),
    h('main', {key}, h('div.banners', {role: 'alert'}, warning && h('div.banner.bad', null, warning), unseenActions()), content),
    actionDialog(),
  ]);
  document.title = `${problems ? `(${problems}) ` : ''}${names.at(-1) || page?.title || 'Not found'} · Faering`;
  if (shown !== undefined && key !== shown) {
    scrollTo(0, 0);
    focusHeading();
  }
  shown = key;
  settleDialog();
  settleLog();
}

async function begin() {
  await signIn().catch(error => refusal = explain(error));
  if (isSignedIn()) await readAbout().then(about => state.about = about, error => refusal = explain(error));
  addEventListener('hashchange', () => location.hash.startsWith('#code=') ? location.reload() : redraw());
  addEventListener('keydown', event => {
    const filter = document.getElementById('filter');
    if (event.key !== '/' || !filter || event.target instanceof HTMLInputElement) return;
    event.preventDefault();
    filter.focus();
  });
  addEventListener('resize', settleLog);
  setInterval(redraw, AGES_MS);
  beginDrawing(draw);
}

begin();
