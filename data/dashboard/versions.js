// An application's versions, the difference between any two, and the way back.

import {actionButton} from './actions.js';
import {h} from './dom.js';
import {ago} from './format.js';
import {badge, card, choice, commas, empty, muted, setInput, table, whenKnown} from './parts.js';
import {query, state} from './state.js';

/** @typedef {{version: number, state: string, time: number, by: string, changed: string[], commit?: string, dirty?: boolean, subject?: string}} Version */

const SHORT_DIGITS = 7;

/** @param {Version} version */
function commitOf({commit, dirty, subject}) {
  return [commit && h('code', {title: commit}, commit.slice(0, SHORT_DIGITS), dirty && '-dirty'), commit && subject && ' ', subject];
}

/**
 * @param {Application} application
 * @param {Version[]} versions
 */
function versionTable({name, pending}, versions) {
  return table(versions, row => row.version, {
    Version: row => [`${row.version} `, row.state && badge(row.state)],
    Deployed: row => [ago(row.time), muted(` by ${row.by}`)],
    Commit: commitOf,
    Changed: row => commas(row.changed),
    Actions: row => (!row.state || (row.state === 'current' && pending > 0))
      && actionButton('Roll back', `${name} to version ${row.version}`, 'app rollback', [name, String(row.version)]),
  });
}

/** @param {Record<string, string[]>} changes */
function changeList(changes) {
  if (Object.keys(changes).length === 0) return empty('These two versions do not differ.');
  return [
    h('dl', null, Object.entries(changes).map(([service, phrases]) => [h('dt', null, service), phrases.map(phrase => h('dd', null, phrase))])),
    h('p.footnote', null, 'Variables and files are only named, because their values may be secrets.'),
  ];
}

/**
 * @param {string} name
 * @param {string[]} numbers the newest first
 */
function differenceCard(name, numbers) {
  if (numbers.length < 2) return card('Difference', empty('The next deploy can be compared with this one.'));
  const from = numbers.find(one => one === state.inputs.from) ?? numbers[1], to = numbers.find(one => one === state.inputs.to) ?? numbers[0];
  const options = numbers.map(number => [number, `version ${number}`]);
  return card('Difference', whenKnown(query('app diff', [name, from, to], 'versions never change'), changeList),
    [choice('From', from, options, value => setInput('from', value)), choice('to', to, options, value => setInput('to', value))]);
}

/** @param {Application} application */
export function versionCards(application) {
  /** @type {import('./state.js').Answer<Version[]>} */
  const answer = query('app versions', [application.name], `${application.version} ${application.pending}`);
  const versions = [...answer.value ?? []].sort((a, b) => b.version - a.version);
  return h('div.columns', null,
    card('Versions', whenKnown(answer, () => versionTable(application, versions))),
    answer.value && differenceCard(application.name, versions.map(row => String(row.version))));
}
