// One application: its services, what it publishes, and its data.

import {actionButton, runButtons} from './actions.js';
import {conditionOf, instancesOf, listApplications, nameLink, portLink, readiness} from './applications.js';
import {dependencyGraph} from './dependencies.js';
import {h} from './dom.js';
import {eventsCard} from './events.js';
import {ago} from './format.js';
import {attentionCard} from './overview.js';
import {badge, card, empty, firstOf, heading, link, machineLinks, muted, notFound, remark, route, sentence, table} from './parts.js';
import {restartNote, sampleServices, serviceGauges} from './service-usage.js';
import {query, view} from './state.js';
import {costCard} from './survival.js';
import {unitBadge, unitTable} from './units.js';
import {versionCards} from './versions.js';
import {volumeTable} from './volumes.js';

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
 * @param {Unit} unit
 * @param {string[]} ports
 */
function instanceRow(unit, ports) {
  const note = [unit.why || (unit.since > 0 && `started ${ago(unit.since)}`), restartNote(unit)].filter(Boolean).join(' · ');
  return h('li', {key: unit.name}, link('units', unit.name), h('span', null, unitBadge(unit)), h('span', null, machineLinks(unit.machines)),
    h('span', null, ports.map(text => port(unit, text)), muted(sentence(note))), h('div', null, serviceGauges(unit)));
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
      some.map(unit => instanceRow(unit, rows.find(row => row.unit === unit.name)?.ports ?? service.ports ?? [])))));
}

/**
 * @param {Application} application
 * @param {Row[]} rows
 */
function publishedCard(application, rows) {
  const certificates = new Map(rows.flatMap(row => row.published).map(one => [one.url, one]));
  const names = application.services.flatMap(service => [
    ...Object.entries(service.publish ?? {}).map(([name, number]) => [name, `${service.name}:${number} ${service.publishOptions?.[name] ?? ''}`.trim()]),
    ...Object.entries(service.redirects ?? {}).map(([name, host]) => [name, `redirects to ${host}`]),
  ]).map(([name, target]) => ({name, target, ...certificates.get(`https://${name}`)}));
  return names.length > 0 && card('Published names', table(names, row => row.name, {
    Name: row => nameLink(row.name),
    Service: row => row.target,
    Certificate: row => row.certificate,
    Note: row => row.problem,
  }));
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
    sampleServices([name]),
    card('Services', services.length > 0
      ? [dependencyGraph(application), services.map(service => serviceBlock(application, service, rows))] : unitTable(units, 15)),
    h('div.columns', null, publishedCard(application, rows),
      card('Volumes', volumes.length > 0 ? volumeTable(volumes, true) : empty('This application keeps no data.'))),
    costCard(name),
    versionCards(application),
    eventsCard(name),
  ];
}
