// What has happened: a card for each page, and a page of its own.

import {h} from './dom.js';
import {clock, count} from './format.js';
import {card, empty, filtered, filterField, firstOf, heading, icon, muted, routeOfSubject, sentence, setInput, whenKnown} from './parts.js';
import {query, state, view} from './state.js';

const EVENTS_MAX = 200; // of one answer
const SCHEDULED = 'its scheduled copy was due';

/** @param {ClusterEvent} event */
function eventRow(event) {
  const href = routeOfSubject(event.subject, event.type), at = ` ${event.text}`.indexOf(` ${event.subject} `);
  const text = href && at >= 0
    ? [event.text.slice(0, at), h('a', {href}, event.subject), sentence(event.text.slice(at + event.subject.length))] : sentence(event.text);
  return h('li', {key: event.id}, h('time.muted', null, clock(event.time * 1000)),
    h('p', null, ['failed', 'lost'].includes(event.action) && icon('bad'), text), muted(event.by));
}

/**
 * What a routine event is counted as, or ''. Failures, moves, stops and removals are never routine.
 * The starts and updates of an application's units are, since the application's own event sums them up.
 * @param {ClusterEvent} event
 */
function routineOf({type, action, subject, reason}) {
  if (type === 'volume') return action === 'copied' && reason === SCHEDULED ? 'scheduled copy' : '';
  if (type !== 'unit') return '';
  if (action === 'placed') return 'placement';
  if (!view.units.some(unit => unit.name === subject && unit.application)) return '';
  return action === 'started' ? 'start' : action === 'updated' ? 'update' : '';
}

/**
 * Puts routine events that follow each other into one group. Each other event is a group of its own.
 * @param {ClusterEvent[]} events
 */
function fold(events) {
  /** @type {ClusterEvent[][]} */
  const groups = [];
  for (const event of events) {
    const last = groups.at(-1);
    if (last && routineOf(last[0]) && routineOf(event)) last.push(event);
    else groups.push([event]);
  }
  return groups;
}

/**
 * A group is known by the event before it, which stays the same while the group gains and loses events.
 * @param {ClusterEvent[]} group the newest first
 * @param {ClusterEvent[]} [earlier]
 */
function groupRows(group, earlier) {
  if (group.length === 1) return eventRow(group[0]);
  const name = `routine ${earlier?.[0].id}`, isOpen = Boolean(state.inputs[name]), kinds = group.map(routineOf);
  const sums = [...new Set(kinds)].sort().map(kind => count(kinds.filter(one => one === kind).length, kind).replace('copys', 'copies'));
  return [
    h('li.folded', {key: name}, h('time.muted', null, clock(group[0].time * 1000)), h('p', null,
      h('button.fold', {'aria-expanded': String(isOpen), onclick: () => setInput(name, isOpen ? '' : 'open')}, `${group.length} routine events`),
      muted(' ', sums.join(', ')))),
    isOpen && group.map(eventRow),
  ];
}

/**
 * A filter unfolds all.
 * @param {ClusterEvent[]} events the oldest first
 * @param {number} most
 * @param {{isExcerpt?: boolean, isUnfolded?: boolean}} style An excerpt has no button for the rest.
 */
export function eventList(events, most, {isExcerpt, isUnfolded} = {}) {
  if (events.length === 0) return empty('There are no events to show.');
  const newest = [...events].reverse(), groups = isUnfolded || state.inputs.filter ? newest.map(event => [event]) : fold(newest);
  return firstOf('events', isExcerpt ? groups.slice(0, most) : groups, most,
    some => h('ol.events', null, some.map((group, i) => groupRows(group, groups[i + 1]))));
}

/**
 * Frequent copies would push all else out of one answer, so the other events are also asked for by themselves.
 * @param {string[]} names
 * @returns {import('./state.js').Answer<ClusterEvent[]>}
 */
function readEvents(names) {
  const all = query('events', names, view.lastEvent ?? null);
  if (!(all.value?.length >= EVENTS_MAX)) return all;
  const {value = [], error} = query('events --no-routine', names, view.lastEvent ?? null);
  const known = new Set(all.value.map((/** @type {ClusterEvent} */ event) => event.id));
  const earlier = value.filter((/** @type {ClusterEvent} */ event) => !known.has(event.id));
  return {value: [...earlier, ...all.value].sort((a, b) => a.time - b.time), error: all.error || error};
}

/**
 * On a unit's own page, its starts and placements are what one looks for.
 * @param {string} name
 */
export function eventsCard(name) {
  const isUnfolded = view.units.some(unit => unit.name === name);
  return card('Events', whenKnown(readEvents([name]), events => eventList(events, 8, {isUnfolded})));
}

export function eventsPage() {
  return [
    heading('Events', sentence('The newest come first, and routine ones are folded. "faering events --since 7d" goes further back.'),
      filterField('Filter events')),
    h('div.card', null, whenKnown(readEvents([]), events => eventList(filtered(events, event => `${event.text} ${event.by}`), Infinity))),
  ];
}
