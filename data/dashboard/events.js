// What has happened: a card for each page, and a page of its own.

import {h} from './dom.js';
import {clock} from './format.js';
import {card, empty, filtered, filterField, firstOf, heading, icon, muted, routeOfSubject, sentence, whenKnown} from './parts.js';
import {query, view} from './state.js';

/** @param {ClusterEvent} event */
function eventRow(event) {
  const href = routeOfSubject(event.subject, event.type), at = ` ${event.text}`.indexOf(` ${event.subject} `);
  const text = href && at >= 0
    ? [event.text.slice(0, at), h('a', {href}, event.subject), sentence(event.text.slice(at + event.subject.length))] : sentence(event.text);
  return h('li', {key: event.id}, h('time.muted', null, clock(event.time * 1000)),
    h('p', null, ['failed', 'lost'].includes(event.action) && icon('bad'), text), muted(event.by));
}

/**
 * @param {ClusterEvent[]} events the oldest first
 * @param {number} most
 */
export function eventList(events, most) {
  if (events.length === 0) return empty('There are no events to show.');
  return firstOf('events', [...events].reverse(), most, some => h('ol.events', null, some.map(eventRow)));
}

/**
 * @param {string[]} names
 * @returns {import('./state.js').Answer<ClusterEvent[]>}
 */
function readEvents(names) {
  return query('events', names, view.lastEvent ?? null);
}

/** @param {string} name */
export function eventsCard(name) {
  return card('Events', whenKnown(readEvents([name]), events => eventList(events, 8)));
}

export function eventsPage() {
  return [
    heading('Events', sentence('These are the last 200, the newest first. "faering events --since 7d" goes further back.'),
      filterField('Filter events')),
    h('div.card', null, whenKnown(readEvents([]), events => eventList(filtered(events, event => `${event.text} ${event.by}`), Infinity))),
  ];
}
