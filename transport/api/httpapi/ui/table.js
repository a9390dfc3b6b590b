// @ts-check
// Shows rows as a table with a column for each field, and one row in full.

import { byId, h, update } from "./dom.js";
import { integer, plain } from "./format.js";

/**
 * A key, or the owner's key, is undefined if the row has none.
 * @typedef {{ owner?: unknown, key?: unknown, value: unknown, expires?: number | false }} Row
 *
 * @typedef {object} Layout
 * @property {string[]} [first] fields that come first, even if no row has them
 * @property {(field: string | null) => Node | undefined} [heading] a heading in place of the name
 *   of a field; null stands for the key
 * @property {(row: Row) => Node} [name] a key in place of the whole one
 * @property {(row: Row) => void} onOpen
 */

const MAX_COLUMNS = 40;
const TAGS = ["@bytes", "@map", "@number"];

// Numbers from 2001 to 2128 in milliseconds have that time as their tooltip.
const TIMES = { from: 1e12, to: 5e12 };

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
  const all = found.length > 0 ? [...new Set([...(layout.first ?? []), ...found])] : [];
  const fields = all.slice(0, MAX_COLUMNS);
  const hasOwner = rows.some((row) => row.owner !== undefined);
  const hasValue = fields.length === 0 || records.includes(null);
  const hasExpiry = rows.some((row) => row.expires);

  const columns = fields.map((name) => column(
    h("code", { title: name }, layout.heading?.(name) ?? name),
    records.map((record) => record?.get(name))));
  if (hasValue) {
    columns.unshift(column(layout.heading?.("value") ?? "Value",
      rows.map((row, i) => (records[i] ? undefined : row.value))));
  }
  const head = h("tr", {},
    hasOwner && heading("Owner"),
    heading(layout.heading?.(null) ?? (rows.some((row) => !("key" in row)) ? "#" : "Key")),
    columns.map(({ title }) => title),
    hasExpiry && heading("Expires"));
  const lines = rows.map((row, i) => h("tr", {},
    hasOwner && h("td", {}, cell(row.owner)),
    h("td", {}, h("button", { class: "link", onclick: () => layout.onOpen(row) },
      "key" in row ? layout.name?.(row) ?? cell(row.key) : i + 1)),
    columns.map(({ cells }) => cells[i]),
    hasExpiry && h("td", { class: "muted" }, row.expires ? new Date(row.expires).toLocaleString() : "")));
  const note = all.length > fields.length &&
    `; ${fields.length} of ${integer(all.length)} fields are shown, and a row in full has all`;
  return { head, lines, note };
}

/** @type {(content: Node | string, isNumeric?: boolean) => Element} */
const heading = (content, isNumeric) =>
  h("th", { scope: "col", class: isNumeric && "number" }, content);

/**
 * column returns a heading and its cells. They are aligned to the right if all values are numbers.
 * @param {Node | string} name
 * @param {unknown[]} values undefined: the row lacks the field
 */
function column(name, values) {
  const present = values.filter((value) => value !== undefined);
  const isNumeric = present.length > 0 && present.every((value) => typeof value === "number");
  const cells = values.map((value) => h("td",
    { class: isNumeric && "number", title: timeOf(value) }, value !== undefined && cell(value)));
  return { title: heading(name, isNumeric), cells };
}

/** @param {unknown} value */
const timeOf = (value) => typeof value === "number" && Number.isInteger(value) &&
  value >= TIMES.from && value < TIMES.to && new Date(value).toISOString();

/**
 * cell shows the beginning of a value. A string that reads as a number or a boolean has quotes.
 * @param {unknown} value
 * @returns {Element}
 */
export function cell(value) {
  const isAmbiguous = typeof value === "string" &&
    /^(-?(0|[1-9]\d{0,40})(\.\d{1,40})?|true|false|null)$/.test(value);
  return isAmbiguous ? h("span", {}, `"${value}"`) : plain(value);
}

/**
 * showRow opens the dialog with a row in full.
 * @param {Row} row
 * @param {Node[]} [links] to the maps within the row
 */
export function showRow(row, links = []) {
  const about = Object.entries({
    Owner: row.owner !== undefined && whole(row.owner),
    Key: row.key !== undefined && whole(row.key),
    Expires: row.expires && new Date(row.expires).toLocaleString(),
    Within: links.length > 0 && links.map((link) => [link, " "]),
  });
  const fields = [...(fieldsOf(row.value) ?? [])];
  update(byId("row-fields"),
    about.filter(([, shown]) => shown).map(([name, shown]) => [h("dt", {}, name), h("dd", {}, shown)]),
    fields.length === 0 && [h("dt", {}, "Value"), h("dd", {}, whole(row.value))],
    fields.map(([name, v]) => [h("dt", {}, h("code", {}, name)), h("dd", {}, whole(v))]));
  update(byId("row-json"), JSON.stringify(row.value, null, 2));
  if (!dialog.open) dialog.showModal();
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
