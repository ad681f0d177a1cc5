// Pages describe themselves with h(), and patch() changes only what differs, so that focus, selection and scrolling survive.
// A string always becomes a text node. Nothing here parses markup.

const SVG = 'http://www.w3.org/2000/svg';
// Control characters, and those that reverse the direction of the text after them.
const UNPRINTABLE = /(?![\t\n])[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu;

/** @type {WeakMap<Node, Tag | string>} */
const drawn = new WeakMap();

/**
 * `name` may have classes, as in "span.badge". The attribute `key` tells siblings apart whose order may change.
 * @param {string} name
 * @param {?Record<string, Attribute>} [attributes]
 * @param {...Content} content
 * @returns {Tag}
 */
export function h(name, attributes, ...content) {
  const [tag, ...classes] = name.split('.');
  const children = /** @type {any[]} */ (content).flat(Infinity).filter(child => child || child === 0);
  return {
    tag,
    attributes: {class: classes.join(' ') || undefined, ...attributes},
    children: children.map(child => typeof child === 'object' ? child : String(child)),
  };
}

/** @param {Tag | string | undefined} node */
function kindOf(node) {
  return typeof node === 'object' ? `${node.tag} ${node.attributes.key ?? node.attributes.class}` : typeof node;
}

/**
 * @param {Element} element
 * @param {Tag} wanted
 */
function update(element, wanted) {
  const before = /** @type {Tag | undefined} */ (drawn.get(element))?.attributes ?? {};
  patch(element, wanted.children);
  for (const name of Object.keys({...before, ...wanted.attributes})) {
    const value = wanted.attributes[name];
    if (name === 'key' || value === before[name]) continue;
    if (name.startsWith('on') || name === 'value') Reflect.set(element, name, value ?? null);
    else if (value === undefined || value === false) element.removeAttribute(name);
    else element.setAttribute(name, value === true ? '' : String(value));
  }
}

/**
 * @param {Element} parent
 * @param {Tag | string} wanted
 */
function create(parent, wanted) {
  if (typeof wanted === 'string') return document.createTextNode('');
  return document.createElementNS(wanted.tag === 'svg' ? SVG : parent.namespaceURI, wanted.tag);
}

/**
 * @param {Element} parent
 * @param {(Tag | string)[]} children
 */
export function patch(parent, children) {
  /** @type {Map<string, ChildNode[]>} */
  const spare = new Map();
  for (let node = parent.lastChild; node; node = node.previousSibling) {
    const kind = kindOf(drawn.get(node));
    if (!spare.has(kind)) spare.set(kind, []);
    spare.get(kind)?.push(node);
  }
  const nodes = children.map(wanted => spare.get(kindOf(wanted))?.pop() ?? create(parent, wanted));
  for (const rest of spare.values()) rest.forEach(node => node.remove());
  let next = parent.firstChild;
  nodes.forEach((node, i) => {
    const wanted = children[i];
    if (drawn.get(node) !== wanted) {
      if (typeof wanted === 'string') node.nodeValue = wanted.replace(UNPRINTABLE, '\ufffd');
      else update(/** @type {Element} */ (node), wanted);
      drawn.set(node, wanted);
    }
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  });
}
