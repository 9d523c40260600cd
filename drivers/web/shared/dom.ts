// Makes and updates elements. A string is always text, never HTML, so a name from outside cannot
// become markup.

export type Content = Node | string | false | undefined | Content[];
type Attributes = Record<string, string | number | boolean | undefined>;

function nodesOf(content: Content): Node[] {
  if (Array.isArray(content)) return content.flatMap(nodesOf);
  if (!content) return [];
  return [typeof content === "string" ? new Text(content) : content];
}

function filled<Made extends Element>(made: Made, attributes: Attributes, content: Content): Made {
  for (const [name, value] of Object.entries(attributes)) {
    if (value === undefined || value === false) continue;
    made.setAttribute(name, value === true ? "" : String(value));
  }
  made.append(...nodesOf(content));
  return made;
}

export function element(tag: string, attributes: Attributes = {}, ...content: Content[]): HTMLElement {
  return filled(document.createElement(tag), attributes, content);
}

export function svg(tag: string, attributes: Attributes = {}, ...content: Content[]): SVGElement {
  return filled(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, content);
}

export function byId(id: string): HTMLElement {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no element ${id}`);
  return found;
}

/** An element that owns its content. patch() gives it its successor instead of changing it. */
export abstract class SelfUpdating extends HTMLElement {
  abstract updateFrom(successor: this): void;
}

/**
 * Gives the parent this content, and changes only what differs. So the focus, a selected text and
 * an open <details> stay. An element with the attribute `data-key` is recognised at another place.
 */
export function patch(parent: Element, content: Content): void {
  const focused = document.activeElement;
  patchChildren(parent, nodesOf(content));
  const lostFocus = focused instanceof HTMLElement && focused !== document.activeElement;
  if (lostFocus) focused.focus({ preventScroll: true }); // a browser drops it when an element moves
}

function keyOf(node: Node): string {
  const key = node instanceof Element ? node.getAttribute("data-key") : null;
  return key === null ? node.nodeName : `${node.nodeName} ${key}`;
}

function patchChildren(parent: Element, wanted: Node[]): void {
  const unused = Map.groupBy(parent.childNodes, keyOf);
  const children = wanted.map((node) => {
    const old = unused.get(keyOf(node))?.shift();
    if (old) patchNode(old, node);
    return old ?? node;
  });
  for (const node of [...unused.values()].flat()) node.remove();

  let next = parent.firstChild;
  for (const child of children) {
    if (child === next) next = next.nextSibling;
    else parent.insertBefore(child, next);
  }
}

function patchNode(old: Node, wanted: Node): void {
  if (old instanceof SelfUpdating && wanted instanceof SelfUpdating) {
    old.updateFrom(wanted);
  } else if (old instanceof Element && wanted instanceof Element) {
    if (old.isEqualNode(wanted)) return; // much faster than the comparison below
    patchAttributes(old, wanted);
    patchChildren(old, [...wanted.childNodes]);
  } else if (old.nodeValue !== wanted.nodeValue) {
    old.nodeValue = wanted.nodeValue;
  }
}

function patchAttributes(old: Element, wanted: Element): void {
  for (const name of old.getAttributeNames()) {
    if (name !== "open" && !wanted.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const name of wanted.getAttributeNames()) {
    const value = wanted.getAttribute(name) ?? "";
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
}

/** The JSON that drivers/web/embedded.h has put into the page. */
export function pageData<Data>(): Data {
  return JSON.parse(byId("data").textContent);
}
