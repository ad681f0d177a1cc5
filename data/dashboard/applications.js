// The list of applications, their state, and the links to what they serve.

import {h} from './dom.js';
import {ago, compareNames, count} from './format.js';
import {badge, filtered, filterField, firstOf, heading, link, machineLinks, muted, noUnits, severity, table} from './parts.js';
import {restartsOf, sampleServices, total} from './service-usage.js';
import {machineOf, state, view} from './state.js';

const INSTANCES_MAX = 1000; // Higher numbers belong to "faering app run".

/**
 * Without a majority the applications' records cannot be read, but their units still name them.
 * @returns {Application[]}
 */
export function listApplications() {
  return view.applications ?? [...new Set(view.units.map(unit => unit.application).filter(Boolean))]
    .map(name => ({name, version: 0, pending: 0, time: 0, by: '', services: []}));
}

/**
 * One unit for each instance. A service that waits for its schedule is represented by its timer.
 * @param {Application} application
 * @param {Service} [service]
 */
export function instancesOf(application, service) {
  const units = view.units.filter(unit => unit.application === application.name && unit.name.startsWith(service?.template.replace(/@.*/, '@') ?? ''));
  const timers = new Map(units.filter(unit => unit.name.endsWith('.timer')).map(unit => [unit.name.replace(/timer$/, 'service'), unit]));
  return units.filter(unit => Number(/@(\d+)\.service$/.exec(unit.name)?.[1]) <= INSTANCES_MAX).map(unit => {
    const timer = unit.condition === 'stopped' && timers.get(unit.name);
    return timer ? {...unit, condition: timer.condition === 'running' ? 'scheduled' : timer.condition, why: timer.why} : unit;
  }).sort((a, b) => compareNames(a.name, b.name));
}

/**
 * The worst condition of the units.
 * @param {Unit[]} units
 */
export function conditionOf(units) {
  const conditions = units.map(unit => unit.condition).sort((a, b) => severity(b) - severity(a));
  if (conditions.length > 0 && severity(conditions[0]) > severity('running')) return conditions[0];
  return ['running', 'scheduled', 'stopped', 'finished'].find(one => conditions.includes(one)) ?? 'stopped';
}

/** @param {Unit[]} units */
export function readiness(units) {
  return `${units.filter(unit => ['running', 'finished', 'scheduled'].includes(unit.condition)).length} of ${units.length}`;
}

/**
 * The scheme is ours, so a record cannot make a link that runs code.
 * @param {boolean} isSecure
 * @param {string} rest
 * @param {string} label
 */
function outside(isSecure, rest, label) {
  return h('a.outside', {href: `${isSecure ? 'https' : 'http'}://${rest}`, target: '_blank', rel: 'noreferrer'}, label);
}

/**
 * This computer reaches local machines only through forwarded ports. A browser can open neither a TCP port nor a wildcard.
 * @param {string} name HOST[/PATH] or :PORT
 */
export function nameLink(name) {
  if (name.startsWith(':')) return h('span', null, `TCP port ${name.slice(1)}`);
  if (name.startsWith('*')) return h('span', null, name);
  const forward = state.about.forwards?.find(one => one.port === 443);
  return outside(true, forward ? name.replace(/^[^/]*/, `$&:${forward.hostPort}`) : name, name);
}

/**
 * @param {Unit} unit
 * @param {number} port
 * @param {boolean} isSecure
 * @param {string} [label]
 */
export function portLink(unit, port, isSecure, label) {
  const address = machineOf(unit.machines[0])?.address;
  if (!address) return label;
  const forward = state.about.forwards?.find(one => one.port === port && one.address === address);
  const target = `${address.includes(':') ? `[${address}]` : address}:${port}`;
  return outside(isSecure, forward ? `127.0.0.1:${forward.hostPort}` : target, label ?? target);
}

/** @param {Application} application */
function linksOf(application) {
  return application.services.flatMap(service => [
    ...Object.keys(service.publish ?? {}).map(nameLink),
    ...(service.links ?? []).map(({scheme, port}) => {
      const unit = instancesOf(application, service).find(one => one.condition === 'running');
      return unit && portLink(unit, port, scheme === 'https');
    }),
  ]);
}

/**
 * @param {Application[]} applications
 * @param {number} most
 * @param {boolean} [hasUsage]
 */
export function applicationTable(applications, most, hasUsage) {
  if (applications.length === 0) {
    return noUnits(state.inputs.filter ? 'No application matches the filter.' : 'Nothing is deployed yet. "faering deploy" runs a Compose file.');
  }
  const rows = applications.map(application => ({...application, units: instancesOf(application)}))
    .sort((a, b) => severity(conditionOf(b.units)) - severity(conditionOf(a.units)) || compareNames(a.name, b.name));
  return firstOf('applications', rows, most, some => table(some, row => row.name, {
    Application: row => link('applications', row.name),
    State: row => badge(conditionOf(row.units)),
    Ready: row => readiness(row.units),
    Restarts: row => restartsOf(row.units) || null,
    CPU: row => hasUsage && total(row.units, 'cpuPercent'),
    Memory: row => hasUsage && total(row.units, 'memory'),
    Version: row => row.pending ? `changing to ${row.pending}` : row.version > 0 && [row.version, row.time > 0 && muted(` · ${ago(row.time)}`)],
    Machines: row => machineLinks(row.units.flatMap(unit => unit.machines)),
    Links: linksOf,
  }));
}

export function applicationsPage() {
  const all = listApplications();
  return [
    heading('Applications', all.length > 0 && `${count(all.length, 'application')}. Those in trouble come first.`, filterField('Filter applications')),
    all.length > 0 && sampleServices([]),
    h('div.card', null, applicationTable(filtered(all, application => application.name), Infinity, true)),
  ];
}
