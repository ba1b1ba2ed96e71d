// Helpers that create and update elements. Strings always become text nodes, so nothing
// here can parse markup.

const svgNamespace = "http://www.w3.org/2000/svg";
const handlers = ["onclick", "onsubmit", "onchange", "oninput", "onpointerdown", "onpointermove", "onpointerup", "onpointerleave", "onkeydown", "onfocus", "onblur"];

// h creates an HTML element. Properties become attributes or event handlers, and are
// skipped if they are null or false. Children are nodes, strings or arrays of them. The
// property key identifies an element among its siblings, as an id does.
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
    else if (value !== undefined && value !== null && value !== false) {
      node.setAttribute(name === "key" ? "data-key" : name, value === true ? "" : value);
    }
  }
  if (properties?.open) node.dataset.opened = "";
  node.append(...flatten(children));
  return node;
}

// flatten flattens nested arrays and drops empty values.
function flatten(children) {
  return children.flat(Infinity).filter((c) => c !== undefined && c !== null && c !== false && c !== "");
}

// identity is equal for the old and the new version of a node. Siblings that share it are matched in order.
const identity = (node) => `${node.nodeName} ${node.id || (node.dataset?.key ?? node.classList?.[0])}`;

// patch updates the children of a node in place. It reuses existing elements, which
// preserves focus, selection, scroll position, typed text and expanded details.
export function patch(parent, ...children) {
  const unused = Map.groupBy([...parent.childNodes].reverse(), identity);
  const wanted = flatten(children).map((child) => {
    const next = child instanceof Node ? child : document.createTextNode(child);
    const old = unused.get(identity(next))?.pop();
    return old ? update(old, next) : next;
  });
  for (const node of [...unused.values()].flat()) node.remove();
  let position = parent.firstChild;
  for (const node of wanted) {
    // Moving an element would take the focus from it, so the others move around it.
    if (node === position || node.contains(document.activeElement)) position = node.nextSibling;
    else parent.insertBefore(node, position);
  }
}

function update(old, next) {
  if (old === next) return old;
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== next.data) old.data = next.data;
    return old;
  }
  // A details element stays as the user has left it, unless there is a new reason to open it.
  if (!next.hasAttribute("data-opened") || old.hasAttribute("data-opened")) next.toggleAttribute("open", old.hasAttribute("open"));
  for (const name of old.getAttributeNames()) {
    if (!next.hasAttribute(name) && name !== "tabindex") old.removeAttribute(name); // focusKeeper adds it
  }
  for (const name of next.getAttributeNames()) {
    if (old.getAttribute(name) !== next.getAttribute(name)) old.setAttribute(name, next.getAttribute(name));
  }
  for (const name of handlers) old[name] = next[name];
  patch(old, [...next.childNodes]);
  return old;
}

// focusKeeper returns a function that restores the focus if its element has gone. The focus then moves
// to the element with the same key, or else to the nearest part of the page that is still there.
export function focusKeeper() {
  const ancestors = [];
  for (let node = document.activeElement; node && node !== document.body; node = node.parentElement) ancestors.push(node);
  return () => {
    if (ancestors.length === 0 || ancestors[0].isConnected) return;
    const { key } = ancestors[0].dataset;
    const twins = key ? [...document.querySelectorAll(`[data-key="${CSS.escape(key)}"]`)] : [];
    const target = twins.find((node) => node.checkVisibility()) ?? ancestors.find((node) => node.isConnected);
    if (target && target.tabIndex < 0) target.tabIndex = -1;
    target?.focus({ preventScroll: true });
  };
}
