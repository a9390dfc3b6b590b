// @ts-check
// Shows the rows of a collection as a table, page by page. place.js describes the address.

import { ask, own } from "./api.js";
import { byId, h, update } from "./dom.js";
import * as entry from "./entry.js";
import * as evaluation from "./eval.js";
import * as filter from "./filter.js";
import { count, failure, integer, json, notice, plain } from "./format.js";
import { originOf } from "./origin.js";
import {
  EQUALS, FIRST_PAGE, WHOLE_ORDER, here, linkTo, linkToCollection, note, queryOf,
} from "./place.js";
import * as search from "./search.js";
import { cell, fieldsOf, showRow, tableOf } from "./table.js";
import { spanOf } from "./times.js";

/**
 * @typedef {import("./place.js").Place} Place
 * @typedef {import("./table.js").Row} Row
 *
 * @typedef {object} Page the answer of GET /v1/state/COLLECTION to a search
 * @property {import("./search.js").About} about
 * @property {[unknown, unknown][]} rows
 * @property {unknown[]} [owners]
 * @property {(number | false)[]} [expires]
 * @property {(number | false)[]} [changed]
 * @property {import("./filter.js").Progress} [filter]
 * @property {unknown[]} [folders]
 * @property {number} [count] of all pages; without it, pages have cursors
 * @property {string} [next]
 *
 * @typedef {object} Shown
 * @property {string} collection
 * @property {string} separator empty: the keys are not in folders
 * @property {boolean} isEditable it is that of the machine kv, whose commands the page knows
 * @property {AbortSignal} signal
 */

const PAGE_ROWS = 50;

const dialogs = ["row", "entry"].map((id) => /** @type {HTMLDialogElement} */ (byId(id)));

/** @type {AbortController | undefined} aborts the read under way */
let reading;

/** @type {AbortSignal | undefined} that of the page from which a row was last opened */
let opened;

/** @type {Map<string, Place>} the page from which Next has led to an address */
const pageBefore = new Map();

export function enter() {
  search.showPlace();
  evaluation.enter();
  showPage();
}

export function leave() {
  reading?.abort();
  for (const dialog of dialogs) dialog.close();
}

export function forget() {
  leave();
  pageBefore.clear();
  evaluation.forget();
  byId("new-key").hidden = true;
  search.showCollections([], "");
  showNothing("");
}

/** @param {string} [address] */
function go(address = location.hash) {
  if (address === location.hash) showPage();
  else location.hash = address;
}

/** @type {(path: string, parameters: Place, signal: AbortSignal) => Promise<any>} */
function read(path, parameters, signal) {
  const level = search.allowsStale() ? "stale" : "linearizable";
  return ask(`${own(path)}?${queryOf({ ...parameters, "@read": level })}`, { signal });
}

/** @type {(shown: Shown, parameters: Place) => Promise<{ value: Page, index: number }>} */
const readPage = ({ collection, signal }, parameters) =>
  read(`/v1/state/${encodeURIComponent(collection)}`, { by: "key", ...parameters }, signal);

async function showPage() {
  reading?.abort();
  const { signal } = (reading = new AbortController());
  update(byId("key-state"), "Reading…");
  byId("keys").classList.add("reading");
  try {
    const [all, { paths }] =
      await Promise.all([read("/v1/state", {}, signal), ask(own("/openapi.json"), { signal })]);
    if (all.value.length === 0) return showNothing("The script has no collections.");
    const place = here();
    const collection = place.collection || all.value[0].name;
    search.showCollections(all.value, collection);
    evaluation.suggest(collection);
    const isEditable = collection === "kv" && own("/set") in paths &&
      own("/v1/commands/put_with") in paths;
    const separator = place.separator ?? (collection === "kv" ? "/" : "");
    await showCollection({ collection, separator, isEditable, signal });
  } catch (error) {
    if (!signal.aborted) showNothing(failure(error));
  } finally {
    if (!signal.aborted) byId("keys").classList.remove("reading");
  }
}

/** @param {Shown} shown */
async function showCollection(shown) {
  const { collection, row, row_owner: owner, eval: source, ...asked } = here();
  const conditions = filter.conditionsOf(asked.where);
  filter.show(conditions);
  const { value: page, index } = await readPage(shown, {
    ...asked, ...await datesAsNumbers(shown, asked), where: filter.forNode(conditions),
    scan: conditions.length > 0 ? asked.scan : undefined,
    separator: shown.separator, limit: String(PAGE_ROWS),
  }).catch(async (error) => {
    if (error.code !== "bad_arguments") throw error;
    const { value } = await readPage(shown, { limit: "1" }); // the form can correct the search
    search.showOrders(value.about, shown.separator);
    filter.offer(value.about, rowsOf(value));
    throw error;
  });
  search.showOrders(page.about, shown.separator);
  const rows = rowsOf(page);
  filter.offer(page.about, rows);
  byId("new-key").hidden = !shown.isEditable;
  const separator = page.folders ? shown.separator : "";
  const order = page.about.orders.find(({ name }) => name === asked.by);
  const { head, lines, note: omitted } = tableOf(rows, {
    hasEntries: !shown.isEditable, // the dialog of a key has its revision
    declared: page.about.declared,
    first: order?.fields,
    heading: (field) => heading(field, page),
    name: ({ key }) => (page.about.single ? h("span", {}, shown.collection) : inFolder(key, separator)),
    onOpen: (chosen) => open(chosen, page, shown),
  });
  showPath(separator);
  update(byId("key-notice"), filter.doubts(conditions, page.about),
    page.filter?.stopped && filter.stopNotice(page.filter, linkTo({ ...FIRST_PAGE, cursor: page.next })),
    page.about.converting && notice("warn", "A new version of the script is converting these rows. " +
      "Some are shown and filtered in their old form."));
  byId("key-head").replaceChildren(head);
  byId("key-rows").replaceChildren(
    ...(page.folders ?? []).map((f) => folderLine(f, separator, head.children.length)), ...lines);
  update(byId("key-state"), summary(page), ` at index ${integer(index)}`, omitted);
  showTurns(page);
  if (row !== undefined) await openAddressed(row, owner ?? asked.owner, shown);
}

/**
 * datesAsNumbers returns milliseconds for the dates among the bounds and the fixed fields, where the
 * first row of the order has a number. For text, a date stays text.
 * @param {Shown} shown
 * @param {Place} asked
 * @returns {Promise<Place>}
 */
async function datesAsNumbers(shown, asked) {
  const dates = ["from", "to", ...EQUALS].filter((name) => spanOf(asked[name] ?? ""));
  if (dates.length === 0) return {};
  const { by = "key", owner } = asked;
  const { value: page } = await readPage(shown, { by, owner, limit: "1" });
  const fields = page.about.orders.find(({ name }) => name === by)?.fields ?? [];
  const [key, value] = page.rows[0] ?? [];
  const samples = [...fields.map((name) => [fieldsOf(value)?.get(name) ?? value].flat()[0]), key];
  const bounded = EQUALS.filter((name) => asked[name]).length;
  return Object.fromEntries(dates
    .filter((name) => typeof samples[EQUALS.includes(name) ? EQUALS.indexOf(name) : bounded] === "number")
    .map((name) => [name, String(spanOf(asked[name] ?? "")?.[name === "to" ? 1 : 0])]));
}

/** @type {(page: Page) => Row[]} */
const rowsOf = ({ rows, owners, expires, changed: entries }) => rows.map(([key, value], i) =>
  ({ key, value, owner: owners?.[i], expires: expires?.[i], changed: entries?.[i] }));

/** @param {Page} page */
function summary({ rows, folders = [], count: all, filter: progress }) {
  if (progress) return filter.summary(rows.length, progress, here().cursor !== undefined);
  const skip = Number(here().skip ?? 0);
  if (all !== undefined && all > rows.length && rows.length > 0) {
    return `Rows ${integer(skip + 1)} to ${integer(skip + rows.length)} of ${integer(all)}`;
  }
  return (folders.length > 0 ? `${count(folders.length, "folder", "folders")} and ` : "") +
    count(rows.length, "row", "rows");
}

/**
 * heading links the key, and the first field of an order, to that order or to its reverse.
 * @param {string | null} field
 * @param {Page} page
 */
function heading(field, { about, owners }) {
  const { by = "key", reverse } = here();
  const orders = about.orders.filter(({ fields }) => fields[0] === field).map(({ name }) => name);
  const name = field === null ? "key" : orders.find((o) => o === by) ?? orders[0];
  if (name === undefined || owners || about.single) return undefined;
  const href = linkTo(name === by
    ? { ...FIRST_PAGE, reverse: reverse === "true" ? undefined : "true" }
    : { ...WHOLE_ORDER, by: name, reverse: undefined });
  const direction = name === by && (reverse === "true" ? "descending" : "ascending");
  return h("a", { href, class: direction, title: `Order by ${name}` }, field ?? "Key");
}

/**
 * open shows a row in full, and notes it in the address.
 * @param {Row} row
 * @param {Page} page
 * @param {Shown} shown
 */
function open(row, { about }, { collection, isEditable, signal }) {
  opened = signal;
  const key = JSON.stringify(row.key);
  note({ row: key, row_owner: JSON.stringify(row.owner) });
  const links = about.inner.map((name) => h("a", { href: linkToCollection(name, key) }, name));
  if (isEditable) entry.edit(row, changed);
  else {
    const shown = about.single ? { value: row.value } : row;
    const owner = row.owner ?? about.owner;
    const origin = originOf(collection, { ...shown, owner }, links.length > 0);
    showRow(shown, { links, declared: about.declared, origin });
  }
}

// changed shows the rows after a command of the machine kv.
function changed() {
  note({ row: undefined });
  showPage();
}

/**
 * openAddressed opens the row that the address names. It need not be on the page.
 * @param {string} key
 * @param {string | undefined} owner
 * @param {Shown} shown
 */
async function openAddressed(key, owner, shown) {
  const { value: page } = await readPage(shown, { owner, from: key, to: key, limit: "1" });
  const [row] = rowsOf(page);
  const { row_owner: named } = here();
  if (row) open({ ...row, owner: named && JSON.parse(named) }, page, shown);
  else update(byId("key-notice"), notice("warn", "There is no row ", h("code", {}, key), "."));
}

/**
 * showPath links to each folder of the prefix.
 * @param {string} separator
 */
function showPath(separator) {
  const parts = separator ? (here().prefix ?? "").split(separator) : [];
  let prefix = "";
  /** @param {string} name */
  const link = (name) => h("a", { href: linkTo({ ...FIRST_PAGE, prefix }) }, name);
  update(byId("key-path"), separator && link("All keys"), parts.map((part, i) => {
    const name = i < parts.length - 1 ? part + separator : part;
    prefix += name;
    return name !== "" && [" › ", link(name)];
  }));
}

/**
 * inFolder shows a key without the folder that is shown.
 * @param {unknown} key
 * @param {string} separator
 */
function inFolder(key, separator) {
  const { prefix = "" } = here();
  const end = separator ? prefix.lastIndexOf(separator) : -1;
  const rest = typeof key === "string" && end >= 0 && key.startsWith(prefix) &&
    key.slice(end + separator.length);
  return rest ? plain(rest) : cell(key);
}

/**
 * A folder that is not UTF-8 has no link; its keys are listed without a separator.
 * @param {unknown} folder
 * @param {string} separator
 * @param {number} columns
 */
function folderLine(folder, separator, columns) {
  const name = typeof folder === "string"
    ? h("a", { class: "folder", href: linkTo({ ...FIRST_PAGE, prefix: folder }) },
      inFolder(folder, separator))
    : json(folder);
  return h("tr", {}, h("td", {}, name), h("td", { class: "muted", colspan: columns - 1 }, "folder"));
}

/**
 * showTurns enables the buttons that lead to other pages.
 * @param {Page} [page]
 */
function showTurns(page) {
  const { skip = "0", cursor } = here();
  /** @param {number} n */
  const skipping = (n) => ({ ...FIRST_PAGE, skip: n > 0 ? String(n) : undefined });
  const current = { ...skipping(Number(skip)), cursor };
  const end = Number(skip) + (page?.rows.length ?? 0);
  const all = page?.count ?? 0;
  const isLater = page !== undefined && (Number(skip) > 0 || cursor !== undefined);
  const next = page?.next ? { ...FIRST_PAGE, cursor: page.next } : end < all && skipping(end);
  if (next) pageBefore.set(linkTo(next), current);
  const turns = {
    first: isLater && FIRST_PAGE,
    previous: isLater &&
      (pageBefore.get(linkTo(current)) ?? (!cursor && skipping(Math.min(Number(skip), all) - PAGE_ROWS))),
    next,
    last: end < all && skipping(Math.max(end, all - 1 - ((all - 1) % PAGE_ROWS))),
  };
  for (const [id, changes] of Object.entries(turns)) {
    const button = /** @type {HTMLButtonElement} */ (byId(id));
    button.onclick = changes ? () => go(linkTo(changes)) : null;
    button.disabled = !changes;
  }
}

/** @param {Node | string} why */
function showNothing(why) {
  update(byId("key-state"), why);
  for (const id of ["key-head", "key-rows", "key-path", "key-notice"]) update(byId(id));
  showTurns();
}

search.start(go);
byId("new-key").onclick = () => entry.create(here().prefix ?? "", changed);
for (const dialog of dialogs) {
  // A dialog that leave has closed belongs to the address before.
  dialog.onclose = () => !opened?.aborted && note({ row: undefined, row_owner: undefined });
}
