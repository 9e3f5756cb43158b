// Builds elements and keeps them up to date. Text only ever goes in as text, so nothing from a task can become markup.

const SVG = "http://www.w3.org/2000/svg";
const HANDLERS = ["onclick", "onchange", "oninput", "onsubmit", "onkeydown", "onpointermove", "onpointerleave"];

// An HTML element: el("a", {href: "#/", onclick: open}, "text", child, …). Skips absent children and properties.
export function el(name, properties, ...children) {
  return build(document.createElement(name), properties, children);
}

// The same for SVG.
export function svg(name, properties, ...children) {
  return build(document.createElementNS(SVG, name), properties, children);
}

function build(element, properties, children) {
  for (const [name, value] of Object.entries(properties ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    // A handler that returns false would cancel its event.
    if (name.startsWith("on"))
      element[name] = (event) => void value(event);
    else if (name === "value")
      element.value = value;
    else if (name === "style")
      for (const [key, of] of Object.entries(value)) element.style.setProperty(key, of);
    else
      element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat(Infinity).filter((child) => child || child === 0));
  return element;
}

// Makes the children of `parent` look like `children`. Elements that are there already stay, so focus, selection and
// scroll positions survive. Elements with the same `data-key` are the same; others are compared by position.
export function render(parent, ...children) {
  const focused = document.activeElement;
  const fresh = document.createElement("div");
  fresh.append(...children.flat(Infinity).filter(Boolean));
  updateChildren(parent, fresh);
  // Moving an element takes its focus away.
  if (focused !== document.activeElement && focused?.isConnected) focused.focus({preventScroll: true});
}

function updateChildren(old, fresh) {
  const keyed = new Map();
  for (const child of old.children)
    if (child.dataset.key) keyed.set(child.dataset.key, child);
  let place = old.firstChild;
  for (const child of [...fresh.childNodes]) {
    const key = child.dataset?.key;
    const same = key ? keyed.get(key) : place;
    if (!same || same.nodeName !== child.nodeName || same.dataset?.key !== key) {
      old.insertBefore(child, place);
      continue;
    }
    if (same === place)
      place = place.nextSibling;
    else
      old.insertBefore(same, place);
    updateNode(same, child);
  }
  while (place) {
    const next = place.nextSibling;
    place.remove();
    place = next;
  }
}

function updateNode(old, fresh) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  for (const {name} of [...old.attributes]) {
    // The reader opens and closes a <details>.
    if (name !== "style" && name !== "open" && !fresh.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const {name, value} of fresh.attributes) {
    if (name !== "style" && old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  // The page's security policy forbids the attribute, but not this.
  if (old.style.cssText !== fresh.style.cssText) old.style.cssText = fresh.style.cssText;
  for (const name of HANDLERS) old[name] = fresh[name];
  // Its content belongs to somebody else, such as a canvas or a form that is being filled in.
  if (!old.hasAttribute("data-kept")) updateChildren(old, fresh);
}
