// One application: its services, what it publishes, and its data.

import {actionButton, runButtons} from './actions.js';
import {conditionOf, instancesOf, listApplications, nameLink, portLink, readiness} from './applications.js';
import {dependencyGraph} from './dependencies.js';
import {h} from './dom.js';
import {eventsCard} from './events.js';
import {ago} from './format.js';
import {attentionCard} from './overview.js';
import {badge, card, empty, firstOf, heading, link, machineLinks, muted, notFound, remark, route, sentence, table} from './parts.js';
import {query, state, view} from './state.js';
import {unitBadge, unitTable} from './units.js';
import {versionCards} from './versions.js';

/**
 * A row of "faering app ps".
 * @typedef {{unit: string, ports: ?string[], published: {url: string, certificate: string, problem: string}[]}} Row
 */

const NEEDS = new Map([['started', 'has started'], ['healthy', 'is healthy'], ['done', 'is done']]);

/**
 * A single TCP port that is open on all addresses becomes a link.
 * @param {Unit} unit
 * @param {string} text such as "8080->80/tcp"
 */
function port(unit, text) {
  const found = /^(\d+)(?:->(\d+))?\/tcp$/.exec(text), label = text.replace('->', ' → ');
  return found ? portLink(unit, Number(found[1]), ['443', '8443'].includes(found[2] ?? found[1]), label) : muted(`${label} `);
}

/**
 * @param {Application} application
 * @param {Service} service
 * @param {Row[]} rows
 */
function serviceBlock(application, service, rows) {
  const units = instancesOf(application, service), names = [application.name, service.name];
  const needs = Object.entries(service.needs ?? {}).map(([name, condition]) => `${name} ${NEEDS.get(condition) ?? condition}`);
  const details = [service.image, service.kind === 'job' && 'runs once', service.schedule && `runs at ${service.schedule}`,
    needs.length > 0 && `starts after ${new Intl.ListFormat('en-GB').format(needs)}`];
  return h('div.service', {key: service.name},
    h('div.heading', null,
      h('div', null, h('h3', null, service.name), h('p.muted', null, details.filter(Boolean).join(' · '))),
      h('div.tools', null, h('a.button', {href: route('logs', 'application', ...names), 'aria-label': `Logs of ${service.name}`}, 'Logs'),
        actionButton('Scale', service.name, 'app scale', names, service.replicas), runButtons('app', names, units))),
    units.length === 0 ? muted('It has no instances.') : firstOf(`instances ${service.name}`, units, 6, some => h('ul.instances', null,
      some.map(unit => h('li', {key: unit.name}, link('units', unit.name), h('span', null, unitBadge(unit)),
        h('span', null, machineLinks(unit.machines)),
        h('span', null, (rows.find(row => row.unit === unit.name)?.ports ?? service.ports ?? []).map(text => port(unit, text)),
          muted(unit.why ? sentence(unit.why) : unit.since > 0 && `started ${ago(unit.since)}`)))))));
}

/**
 * @param {Application} application
 * @param {Row[]} rows
 */
function publishedCard(application, rows) {
  const certificates = new Map(rows.flatMap(row => row.published).map(one => [one.url, one]));
  const names = application.services.flatMap(service => Object.entries(service.publish ?? {})
    .map(([name, target]) => ({name, target: `${service.name}:${target}`, ...certificates.get(`https://${name}`)})));
  return names.length > 0 && card('Published names', table(names, row => row.name, {
    Name: row => nameLink(row.name),
    Service: row => row.target,
    Certificate: row => row.certificate,
    Note: row => row.problem,
  }));
}

/** @param {Volume} volume */
function lastCopy({copy, copyState}) {
  const isLate = copyState === 'overdue' && [' ', badge('overdue')];
  if (copy) return [`${ago(state.agesTime / 1000 - copy.ageSec)} on `, link('machines', copy.machine), isLate];
  return [copyState === 'pending' ? badge('pending') : badge(copyState === 'local' ? 'only on its own machine' : 'no copy', 'warn'), isLate];
}

/** @param {Volume[]} volumes */
function volumeTable(volumes) {
  if (volumes.length === 0) return empty('This application keeps no data.');
  return [
    table(volumes, volume => volume.name, {
      Volume: volume => volume.name,
      State: volume => badge(volume.state),
      Machine: volume => link('machines', volume.machine),
      'Last copy': lastCopy,
    }),
    volumes.every(volume => volume.copyState === 'none')
      && h('p.footnote', null, sentence('"faering deploy --copy-every 1h" keeps copies on another machine.')),
  ];
}

/** @param {Application} application */
function warningOf({name, pending, newerFormat}) {
  if (newerFormat !== undefined) return remark('warn', `Its record has format ${newerFormat}, which this release does not know.`, 'Use a later release.');
  return pending > 0 && remark('busy', `The change to version ${pending} is under way, or has not ended well.`,
    sentence(`Unless that command is still running, deploy again or run "faering app rollback ${name}".`));
}

/** @param {string} name */
export function applicationPage(name) {
  const application = listApplications().find(one => one.name === name);
  if (!application) return [notFound(name, 'application'), eventsCard(name)];
  const {services, version} = application, units = instancesOf(application), warning = warningOf(application);
  const parts = new Set(units.map(unit => unit.name));
  const volumes = view.report.volumes.filter(volume => volume.users.some(user => parts.has(user)));
  /** @type {import('./state.js').Answer<Row[]>} */
  const {value: rows = []} = query('app ps', [name]);
  volumes.forEach(volume => parts.add(volume.name));
  return [
    heading(name, ['Application', version > 0 && ` · version ${version}`, ` · ${readiness(units)} ready`],
      [h('a.button', {href: route('logs', 'application', name)}, 'Logs'), runButtons('app', [name], units)], badge(conditionOf(units))),
    warning && h('div.card', null, warning),
    attentionCard(view.report.problems.filter(problem => parts.has(problem.subject))),
    card('Services', services.length > 0
      ? [dependencyGraph(application), services.map(service => serviceBlock(application, service, rows))] : unitTable(units, 15)),
    h('div.columns', null, publishedCard(application, rows), card('Volumes', volumeTable(volumes))),
    versionCards(application),
    eventsCard(name),
  ];
}
