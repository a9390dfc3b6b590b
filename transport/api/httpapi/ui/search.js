// @ts-check
// The form that chooses a collection, one of its orders, a range of that, and filters.

import { byId, h, onSubmit, update } from "./dom.js";
import * as filter from "./filter.js";
import { integer } from "./format.js";
import { EQUALS, FIRST_PAGE, WHOLE_ORDER, here, linkTo, linkToCollection } from "./place.js";

/**
 * @typedef {import("./place.js").Place} Place
 * @typedef {{ name: string, fields: string[] }} Order
 *
 * @typedef {object} About what a node says of a collection
 * @property {Order[]} orders besides that by key
 * @property {string[]} inner the maps within its rows
 * @property {boolean} single it is a state.value
 * @property {string} [of] the map that owns its rows
 * @property {unknown} [owner] the key of the owner that the search has named
 * @property {boolean} [converting]
 * @property {import("./table.js").Declared[]} [declared]
 */

const form = /** @type {HTMLFormElement} */ (byId("browse"));
const range = byId("range");
const narrow = matchMedia("(width < 56rem)"); // the filters and the rows do not both fit

/** @param {string} name */
const control = (name) => /** @type {HTMLInputElement} */ (form.elements.namedItem(name));

/** @type {(name: string, isShown: boolean) => void} */
function reveal(name, isShown) {
  /** @type {HTMLElement} */ (control(name).closest("label")).hidden = !isShown;
}

/** @type {string[]} the fields of the chosen order */
let fields = [];

export const allowsStale = () => control("stale").checked;

/**
 * start calls go with the address that the user asks for, or with none to read the rows again.
 * @param {(address?: string) => void} go
 */
export function start(go) {
  /** @param {Place} changes */
  const change = (changes) => go(linkTo({ ...FIRST_PAGE, ...changes }));
  const typed = () => Object.fromEntries(["prefix", "owner", "from", "to", ...EQUALS]
    .map((name) => [name, control(name)?.value || undefined]));
  onSubmit(form, () => {
    const asked = typed();
    const leavesOrder = asked.prefix && fields.some((_, i) => !asked[EQUALS[i] ?? ""]);
    const where = filter.typed();
    if (narrow.matches) unfold(false);
    change(leavesOrder
      ? { ...WHOLE_ORDER, by: undefined, prefix: asked.prefix, owner: asked.owner, where }
      : { ...asked, where });
  });
  byId("refine").onclick = () => unfold(byId("refine").ariaExpanded !== "true");
  control("collection").onchange = () => go(linkToCollection(control("collection").value));
  control("by").onchange = () => change({ ...WHOLE_ORDER, by: control("by").value });
  control("separator").onchange = () => change({ separator: control("separator").value });
  control("reverse").onchange = () =>
    change({ reverse: control("reverse").checked ? "true" : undefined });
  control("stale").onchange = () => go();
  range.oninput = showBounded;
}

/**
 * unfold shows or hides the range and the filters.
 * @param {boolean} isShown
 */
function unfold(isShown) {
  const button = byId("refine");
  if (!isShown) button.focus(); // the focused control is hidden
  button.ariaExpanded = String(isShown);
}

/**
 * @param {{ name: string, rows: number }[]} list
 * @param {string} chosen
 */
export function showCollections(list, chosen) {
  update(control("collection"), list.map(({ name, rows }) =>
    h("option", { value: name }, `${name} (${integer(rows)})`)));
  control("collection").value = chosen;
}

/**
 * showOrders offers the controls that a collection has.
 * @param {About} about
 * @param {string} separator
 */
export function showOrders(about, separator) {
  const place = here();
  const isOrdered = !about.single && (!about.of || Boolean(place.owner));
  update(control("by"), h("option", { value: "key" }, "key"), about.orders.map((order) =>
    h("option", { value: order.name }, describe(order))));
  control("by").value = place.by ?? "key";
  control("separator").value = separator;
  fields = about.orders.find((order) => order.name === place.by)?.fields ?? [];
  update(byId("equals"), fields.map((field, i) => h("label", {},
    h("span", {}, h("code", {}, field), " is"),
    h("input", { name: EQUALS[i], autocapitalize: "off", autocomplete: "off" }))));
  update(byId("searched"), about.of && !place.owner ? "Search for an owner" : "Search for a key");
  reveal("prefix", !about.single);
  reveal("owner", Boolean(about.of));
  reveal("by", isOrdered && about.orders.length > 0);
  reveal("reverse", isOrdered);
  reveal("separator", isOrdered && !about.of && fields.length === 0 && !place.where);
  range.hidden = !isOrdered;
  for (const name of EQUALS.slice(0, fields.length)) control(name).value = place[name] ?? "";
  showBounded();
  const narrowing = ["prefix", "owner", "from", "to", ...EQUALS].filter((name) => place[name]).length +
    filter.conditionsOf(place.where).length;
  update(byId("refine"), narrowing > 0 ? `Filters (${narrowing})` : "Filters");
}

// showPlace fills the form from the address.
export function showPlace() {
  const place = here();
  for (const name of ["prefix", "owner", "from", "to"]) control(name).value = place[name] ?? "";
  control("reverse").checked = place.reverse === "true";
}

/** @param {Order} order */
const describe = ({ name, fields }) =>
  (fields.join() === name ? name : `${name} (${fields.join(", ")})`);

// showBounded names what From and To apply to: the first field that is not fixed, or else the key.
function showBounded() {
  const field = fields.find((_, i) => !control(EQUALS[i] ?? "").value);
  for (const name of range.querySelectorAll(".bounded")) {
    update(name, field === undefined ? "Key" : h("code", {}, field));
  }
}
