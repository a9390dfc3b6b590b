// Builds and updates elements. Data only ever becomes text nodes and attribute values.

const SVG_TAGS = new Set(["svg", "path"]);

/** @param {string} id of an element of index.html */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * h returns an element. Attributes and children that are false, null or undefined are left out.
 * @param {string} tag
 * @param {Record<string, unknown>} attributes
 * @param {...unknown} children nodes, text, or lists of them
 * @returns {Element}
 */
export function h(tag, attributes = {}, ...children) {
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name === "onclick") element.onclick = value;
    else if (isPresent(value)) element.setAttribute(name, value);
  }
  element.append(...children.flat(Infinity).filter(isPresent));
  return element;
}

const isPresent = (value) => value !== false && value !== null && value !== undefined;

// update gives parent these children. It changes existing nodes where it can, so that the focus and
// selected text survive a refresh.
export function update(parent, ...children) {
  const wanted = [...h("div", {}, children).childNodes];
  wanted.forEach((next, i) => {
    const old = parent.childNodes[i];
    if (!old) parent.append(next);
    else if (old.nodeName !== next.nodeName) old.replaceWith(next);
    else if (old instanceof Element) updateElement(old, next);
    else if (old.data !== next.data) old.data = next.data;
  });
  while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

function updateElement(old, next) {
  for (const name of old.getAttributeNames()) {
    if (!next.hasAttribute(name)) old.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  old.onclick = next.onclick;
  update(old, ...next.childNodes);
}

// onSubmit calls handle with the fields of a form when it is submitted. It ignores further
// submissions until handle has finished, so that a double click sends one command.
export function onSubmit(form, handle) {
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = "true";
    try {
      await handle(form.elements);
    } finally {
      form.ariaBusy = null;
    }
  };
}
