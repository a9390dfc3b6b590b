// @ts-check
// Shows rows as a table with a column for each field, and one row in full.

import { byId, h, update } from "./dom.js";
import { integer, plain } from "./format.js";
import { canBeTime, date, dateOf, mayBeTime } from "./times.js";

/**
 * A key, or the owner's key, is undefined if the row has none.
 * @typedef {object} Row
 * @property {unknown} [owner]
 * @property {unknown} [key]
 * @property {unknown} value
 * @property {number | false} [expires]
 * @property {number | false} [changed] the entry that last wrote it; 0 or false: unknown
 *
 * @typedef {object} Declared the type of a row, which has an empty path, or of a field in it
 * @property {string[]} path
 * @property {string} type
 * @property {boolean} time it is a tidelock.Time, or a list of them
 *
 * @typedef {object} Layout
 * @property {Declared[]} [declared] its fields come first, even if no row has them
 * @property {string[]} [first] fields that follow those
 * @property {(field: string | null) => Node | undefined} [heading] a heading in place of the name
 *   of a field; null stands for the key
 * @property {(row: Row) => Node} [name] a key in place of the whole one
 * @property {boolean} [hasEntries] a column has Row.changed
 * @property {(row: Row) => void} onOpen
 */

const MAX_COLUMNS = 40;
const MAX_TIMES = 50; // within one field of a row in full
const TAGS = ["@bytes", "@map", "@number"];

const dialog = /** @type {HTMLDialogElement} */ (byId("row"));

/**
 * fieldsOf returns the fields of a table with named fields, and null for any other value.
 * @param {unknown} value in the JSON of the API
 * @returns {Map<string, unknown> | null}
 */
export function fieldsOf(value) {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return null;
  const entries = Object.entries(value);
  if (entries.length === 0 || entries.some(([name]) => TAGS.includes(name))) return null;
  return new Map(entries.map(([name, v]) => [name.replace(/^@@/, "@"), v]));
}

/**
 * tableOf returns the heading and the lines of a table, and a note if it leaves out columns.
 * @param {Row[]} rows
 * @param {Layout} layout
 */
export function tableOf(rows, layout) {
  const records = rows.map((row) => fieldsOf(row.value));
  const found = [...new Set(records.flatMap((record) => [...(record?.keys() ?? [])]))].sort();
  const { declared = [], first = [] } = layout;
  const all = [...new Set([...namesIn(declared), ...(found.length > 0 ? first : []), ...found])];
  const fields = all.slice(0, MAX_COLUMNS);
  const hasOwner = rows.some((row) => row.owner !== undefined);
  const hasValue = fields.length === 0 || records.includes(null);
  const hasExpiry = rows.some((row) => row.expires);
  const hasEntry = layout.hasEntries && rows.some((row) => row.changed);

  const columns = fields.map((name) => column(
    h("code", { title: titleOf(name, declared) }, layout.heading?.(name) ?? name),
    records.map((record) => record?.get(name)), declaredAt([name], declared)));
  if (hasValue) {
    columns.unshift(column(layout.heading?.("value") ?? "Value",
      rows.map((row, i) => (records[i] ? undefined : row.value)), declaredAt([], declared)));
  }
  const head = h("tr", {},
    hasOwner && heading("Owner"),
    heading(layout.heading?.(null) ?? (rows.some((row) => !("key" in row)) ? "#" : "Key")),
    columns.map(({ title }) => title),
    hasExpiry && heading("Expires"),
    hasEntry && heading("Entry", true));
  const lines = rows.map((row, i) => h("tr", {},
    hasOwner && h("td", {}, cell(row.owner)),
    h("td", {}, h("button", { class: "link", onclick: () => layout.onOpen(row) },
      "key" in row ? layout.name?.(row) ?? cell(row.key) : i + 1)),
    columns.map(({ cells }) => cells[i]),
    hasExpiry && h("td", { class: "muted" }, row.expires ? date(row.expires) : ""),
    hasEntry && h("td", { class: "number" }, Boolean(row.changed) && h("button",
      { class: "link", title: "Explain this entry", onclick: () => layout.onOpen(row) }, row.changed))));
  const note = all.length > fields.length &&
    `; ${fields.length} of ${integer(all.length)} fields are shown, and a row in full has all`;
  return { head, lines, note };
}

/** @type {(content: Node | string, isNumeric?: boolean) => Element} */
const heading = (content, isNumeric) =>
  h("th", { scope: "col", class: isNumeric && "number" }, content);

/** @param {Declared[]} declared */
const namesIn = (declared) => declared.flatMap(({ path }) => (path.length === 1 ? path : []));

/** @type {(wanted: string[], declared: Declared[]) => Declared | undefined} */
const declaredAt = (wanted, declared) => declared.find(({ path }) =>
  path.length === wanted.length && path.every((name, i) => name === wanted[i]));

/** @type {(name: string, declared: Declared[]) => string} */
const titleOf = (name, declared) => [name, declaredAt([name], declared)?.type].filter(Boolean).join(": ");

/**
 * column returns a heading and its cells. They are aligned to the right if all values are numbers.
 * If the field has no declared type and all values may be times, they have their dates beside them.
 * @param {Node | string} name
 * @param {unknown[]} values undefined: the row lacks the field
 * @param {Declared} [declared]
 */
function column(name, values, declared) {
  const present = values.filter((value) => value !== undefined && value !== null);
  const isGuessed = !declared && present.every(mayBeTime);
  const isNumeric = present.length > 0 && !declared?.time && !isGuessed &&
    present.every((value) => typeof value === "number");
  /** @param {unknown} value */
  const content = (value) => {
    if (typeof value !== "number") return cell(value);
    if (declared?.time) return date(value);
    return isGuessed ? withDate(value) : cell(value);
  };
  const cells = values.map((value) => h("td", {
    class: [isNumeric && "number", value === undefined && "missing"].filter(Boolean).join(" ") || null,
    title: value === undefined ? "missing" : !declared && mayBeTime(value) && dateOf(Number(value)),
  }, value !== undefined && content(value)));
  return { title: heading(name, isNumeric), cells };
}

/** @param {number} ms */
const withDate = (ms) => h("span", {}, cell(ms), " ", h("small", {}, dateOf(ms)));

/**
 * cell shows the beginning of a value. A string that reads as a number or a boolean has quotes.
 * @param {unknown} value
 * @returns {Element}
 */
export function cell(value) {
  if (value === null) return h("code", { class: "null" }, "null");
  const isAmbiguous = typeof value === "string" &&
    /^(-?(0|[1-9]\d{0,40})(\.\d{1,40})?|true|false|null)$/.test(value);
  return isAmbiguous ? h("span", {}, `"${value}"`) : plain(value);
}

/**
 * showRow opens the dialog with a row in full.
 * @param {Row} row
 * @param {object} [more]
 * @param {Node[]} [more.links] to the maps within the row
 * @param {Declared[]} [more.declared]
 * @param {Node[]} [more.origin]
 */
export function showRow(row, more = {}) {
  const { links = [], declared = [], origin = [] } = more;
  const about = Object.entries({
    Owner: row.owner !== undefined && whole(row.owner),
    Key: row.key !== undefined && whole(row.key),
    Expires: row.expires && timed(row.expires),
    Within: links.length > 0 && links.map((link) => [link, " "]),
  });
  const fields = fieldsOf(row.value);
  const names = fields ? [...new Set([...namesIn(declared), ...fields.keys()])] : [];
  update(byId("row-fields"),
    about.filter(([, shown]) => shown).map(([name, shown]) => [h("dt", {}, name), h("dd", {}, shown)]),
    !fields && [h("dt", {}, "Value"), h("dd", {}, inFull(row.value, [], declared))],
    names.map((name) => [h("dt", {}, h("code", { title: titleOf(name, declared) }, name)),
      h("dd", {}, inFull(fields?.get(name), [name], declared))]));
  byId("row-origin").replaceChildren(...origin);
  update(byId("row-json"), JSON.stringify(row.value, null, 2));
  if (!dialog.open) dialog.showModal();
}

/** @param {number} ms */
const timed = (ms) => [canBeTime(ms) && [date(ms), " "], cell(ms)];

/**
 * inFull shows a field, and the dates of the times in it.
 * @param {unknown} value
 * @param {string[]} path
 * @param {Declared[]} declared
 */
function inFull(value, path, declared) {
  if (value === undefined) return h("span", { class: "absent" }, "missing");
  const type = declaredAt(path, declared);
  if (typeof value === "number" && type?.time) return timed(value);
  if (!type && mayBeTime(value)) return withDate(Number(value));
  const times = timesIn(value, path, path, declared).slice(0, MAX_TIMES);
  return [whole(value), times.map(([place, ms]) =>
    h("small", { class: "inner-time" }, h("code", {}, place), " ", date(ms)))];
}

/**
 * timesIn returns the declared times within a value, each after its place.
 * @param {unknown} value
 * @param {string[]} path
 * @param {unknown[]} place the path with the positions in lists
 * @param {Declared[]} declared
 * @returns {[string, number][]}
 */
function timesIn(value, path, place, declared) {
  const type = declaredAt(path, declared);
  if (!type) return [];
  if (typeof value === "number") return type.time ? [[place.join("."), value]] : [];
  return Array.isArray(value)
    ? value.flatMap((v, i) => timesIn(v, path, [...place, i + 1], declared))
    : [...(fieldsOf(value) ?? [])].flatMap(([name, v]) =>
      timesIn(v, [...path, name], [...place, name], declared));
}

/** @param {unknown} value */
function whole(value) {
  const short = cell(value);
  if (typeof value === "object" && value !== null && short.textContent?.endsWith("…")) {
    return h("pre", { tabindex: 0 }, JSON.stringify(value, null, 2));
  }
  return typeof value === "string" && short.textContent?.endsWith("…") ? h("span", {}, value) : short;
}

byId("row-close").onclick = () => dialog.close();
