// Helpers that create and update elements. Strings always become text nodes, so nothing
// here can parse markup.

const svgNamespace = "http://www.w3.org/2000/svg";
const handlers = ["onclick", "onsubmit", "onchange", "oninput", "onpointerdown", "onpointermove", "onpointerup", "onpointerleave", "onkeydown", "onfocus", "onblur"];

// h creates an HTML element. Properties become attributes or event handlers, and are
// skipped if they are null or false. Children are nodes, strings or arrays of them.
export function h(tag, properties, ...children) {
  return fill(document.createElement(tag), properties, children);
}

// svg is like h, but creates an SVG element.
export function svg(tag, properties, ...children) {
  return fill(document.createElementNS(svgNamespace, tag), properties, children);
}

function fill(node, properties, children) {
  for (const [name, value] of Object.entries(properties ?? {})) {
    if (handlers.includes(name)) node[name] = value;
    else if (value !== undefined && value !== null && value !== false) node.setAttribute(name, value === true ? "" : value);
  }
  node.append(...flatten(children));
  return node;
}

// flatten flattens nested arrays and drops empty values.
function flatten(children) {
  return children.flat(Infinity).filter((c) => c !== undefined && c !== null && c !== false && c !== "");
}

// patch updates the children of a node in place. It reuses existing elements, which
// preserves focus, selection, scroll position, typed text and expanded details.
export function patch(parent, ...children) {
  const wanted = flatten(children).map((c) => (c instanceof Node ? c : document.createTextNode(c)));
  wanted.forEach((next, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(next);
    else if (old.nodeName !== next.nodeName || old.id !== next.id) old.replaceWith(next);
    else if (old.nodeType === Node.TEXT_NODE) { if (old.data !== next.data) old.data = next.data; }
    else update(old, next);
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

function update(old, next) {
  for (const name of old.getAttributeNames()) {
    const setByUser = name === "open"; // the user has expanded a details element
    if (!next.hasAttribute(name) && !setByUser) old.removeAttribute(name);
  }
  for (const name of next.getAttributeNames()) {
    if (old.getAttribute(name) !== next.getAttribute(name)) old.setAttribute(name, next.getAttribute(name));
  }
  for (const name of handlers) old[name] = next[name];
  patch(old, ...next.childNodes);
}
