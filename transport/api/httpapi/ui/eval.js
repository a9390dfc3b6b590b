// @ts-check
// Runs read-only Lua on the chosen machine, and shows the result, as a table if it has rows.

import { ask, own } from "./api.js";
import { byId, h, onSubmit, update } from "./dom.js";
import { count, duration, failure, integer } from "./format.js";
import { here, note } from "./place.js";
import { fieldsOf, showRow, tableOf } from "./table.js";

/** @typedef {import("./table.js").Row} Row */

const MAX_ROWS = 500;

const form = /** @type {HTMLFormElement} */ (byId("eval"));
const source = /** @type {HTMLTextAreaElement} */ (form.elements.namedItem("source"));

/** @type {AbortController | undefined} aborts the evaluation under way, which the node then ends */
let running;

/** @type {string | undefined} the text that the address had when it was last read or written */
let addressed;

// enter shows the text of the address. It does not run it: a link could come from anybody.
export function enter() {
  const text = here().eval;
  if (text === undefined || text === addressed) return;
  forget();
  source.value = addressed = text;
  unfold(true);
}

/** @param {boolean} isShown */
function unfold(isShown) {
  form.hidden = !isShown;
  byId("show-eval").ariaExpanded = String(isShown);
}

export function forget() {
  running?.abort();
  update(byId("eval-result"));
}

/**
 * suggest shows an example for a collection in the empty box.
 * @param {string} collection
 */
export function suggest(collection) {
  const name = /^[a-z_]\w*$/i.test(collection) ? collection : "orders";
  source.placeholder = `${name}:range { limit = 10 }`;
}

async function run() {
  const { signal } = (running = new AbortController());
  const began = performance.now();
  source.value ||= source.placeholder;
  note({ eval: (addressed = source.value) });
  byId("eval-stop").hidden = false;
  show([h("p", { class: "muted" }, "Running…")]);
  try {
    const { value = null, index, output = [] } = await ask(own("/v1/eval"), {
      body: JSON.stringify({ source: source.value }),
      headers: { "Content-Type": "application/json" },
      signal,
    });
    const rows = rowsOf(value);
    const { shown, omitted } = rows ? asTable(rows) : asJSON(value);
    show([
      output.length > 0 && h("pre", { tabindex: 0, "aria-label": "Printed" }, output.join("\n")),
      shown,
    ], [rows && `${count(rows.length, "row", "rows")} `, `at index ${integer(index)} · `,
      duration((performance.now() - began) / 1000), omitted]);
  } catch (error) {
    if (!signal.aborted) show([failure(error)]);
  } finally {
    byId("eval-stop").hidden = true;
  }
}

/** @type {(content: unknown[], about?: unknown[]) => void} */
function show(content, about = []) {
  const title = h("div", { class: "row" },
    h("h3", { class: "grow" }, "Result ", h("small", {}, about)),
    h("button", { class: "link", onclick: forget }, "Close"));
  byId("eval-result").replaceChildren(h("div", { class: "card stack" }, title, content));
}

/** @param {unknown} value */
const asJSON = (value) =>
  ({ shown: h("pre", { tabindex: 0 }, JSON.stringify(value, null, 2)), omitted: false });

/** @param {Row[]} rows */
function asTable(rows) {
  const { head, lines, note: columns } = tableOf(rows.slice(0, MAX_ROWS), { onOpen: showRow });
  return {
    shown: h("div", { class: "sheet", tabindex: 0 },
      h("table", {}, h("thead", {}, head), h("tbody", {}, lines))),
    omitted: [rows.length > MAX_ROWS && `; the first ${MAX_ROWS} are shown`, columns],
  };
}

/**
 * rowsOf returns the rows of a list of records, of pairs as range returns them, or of a table with
 * keys. It returns null for other values.
 * @param {any} value
 * @returns {Row[] | null}
 */
function rowsOf(value) {
  /** @param {unknown} v */
  const isPair = (v) => Array.isArray(v) && v.length === 2 &&
    (typeof v[0] === "string" || Number.isInteger(v[0]) || v[0]?.["@bytes"] !== undefined);
  const list = Array.isArray(value) ? value : value?.["@map"] ?? [...(fieldsOf(value) ?? [])];
  if (list.length === 0) return null;
  if (list.every(isPair)) return list.map((/** @type {unknown[]} */ [key, v]) => ({ key, value: v }));
  return list.some(fieldsOf) ? list.map((/** @type {unknown} */ v) => ({ value: v })) : null;
}

onSubmit(form, run);
byId("eval-stop").onclick = forget;
source.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
});
byId("show-eval").onclick = () => {
  unfold(form.hidden);
  source.focus();
};
