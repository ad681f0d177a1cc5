// Draws the order in which an application's services start. The list of services says the same in words.

import {conditionOf, instancesOf} from './applications.js';
import {h} from './dom.js';
import {icon, toneOf} from './parts.js';

const WIDTH = 150, HEIGHT = 32, COLUMN = 210, ROW = 44, LETTERS_MAX = 14;

/** @typedef {{service: Service, needs: Box[], x: number, y: number}} Box */

/**
 * Each service stands to the right of all that it needs.
 * @param {Service[]} services in the order in which they start
 */
function layOut(services) {
  /** @type {Box[]} */
  const boxes = [];
  for (const service of services) {
    const needs = boxes.filter(box => Object.hasOwn(service.needs ?? {}, box.service.name));
    const x = Math.max(1, ...needs.map(box => box.x + COLUMN));
    boxes.push({service, needs, x, y: 1 + ROW * boxes.filter(box => box.x === x).length});
  }
  return boxes;
}

/**
 * An arrow passes below a box that is in its way.
 * @param {Box} from
 * @param {Box} to
 * @param {Box[]} boxes
 */
function arrow(from, to, boxes) {
  const bend = (COLUMN - WIDTH) / 2, start = from.y + HEIGHT / 2, end = to.y + HEIGHT / 2;
  const drop = boxes.some(box => box.y === from.y && box.x > from.x && box.x < to.x) ? ROW / 2 : 0;
  const detour = drop > 0 ? `c${bend},0 ${bend},${drop} ${2 * bend},${drop}` : '';
  return `M${from.x + WIDTH},${start}${detour}H${to.x - 2 * bend}C${to.x - bend},${start + drop} ${to.x - bend - 8},${end} ${to.x - 8},${end}`
    + 'h6m-5,-4l5,4l-5,4';
}

/** @param {Application} application */
export function dependencyGraph(application) {
  const boxes = layOut(application.services), arrows = boxes.flatMap(to => to.needs.map(from => arrow(from, to, boxes)));
  const size = {width: Math.max(...boxes.map(box => box.x)) + WIDTH + 1, height: Math.max(...boxes.map(box => box.y)) + ROW};
  return arrows.length > 0 && h('div.dependencies', {tabindex: 0, role: 'img', 'aria-label': 'The order in which the services start'},
    h('svg', size, h('path.arrows', {d: arrows.join('')}), boxes.map(({service, service: {name}, x, y}) => h('g', {key: name},
      h('title', null, name), h('rect', {x, y, width: WIDTH, height: HEIGHT, rx: 6}),
      icon(toneOf(conditionOf(instancesOf(application, service))), {x: x + 9, y: y + 8}),
      h('text', {x: x + 32, y: y + 20}, name.length > LETTERS_MAX ? `${name.slice(0, LETTERS_MAX - 1)}…` : name)))));
}
