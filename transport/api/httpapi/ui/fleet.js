// @ts-check
// The table of machines. It filters and sorts the whole list in the browser, so typing asks no node,
// and it has elements for one page of rows only.

import { byId, h, update } from "./dom.js";
import { badge, bytes, count, integer } from "./format.js";
import { STATES, judge } from "./states.js";

/** @typedef {import("./states.js").Judged} Machine */
/** @typedef {{title: string, compare(a: Machine, b: Machine): number, isNumber?: boolean}} Column */

const PAGE_ROWS = 20;
const MIN_FILTERED = 6; // machines; fewer need no filters
const MAX_SUMMARIZED = 5; // scripts

const natural = new Intl.Collator("en", { numeric: true }).compare;

// The list comes in the order of the names, and sorting is stable. The first press on a number puts
// the largest first.
/** @type {Column[]} */
const COLUMNS = [
  { title: "Machine", compare: () => 0 },
  { title: "State", compare: (a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state) },
  { title: "Version", compare: (a, b) => natural(a.script ?? "", b.script ?? "") },
  { title: "Size", compare: (a, b) => (b.size ?? 0) - (a.size ?? 0), isNumber: true },
  { title: "Replicas", compare: (a, b) => natural(a.replicas.join(), b.replicas.join()) },
  { title: "Leader", compare: (a, b) => (a.leader ?? 0) - (b.leader ?? 0) },
];

/** @param {string} name */
const filter = (name) => /** @type {HTMLInputElement} */ (byId(`fleet-${name}`));

/** @type {Machine[]} */
let machines = [];
let sorted = /** @type {Column} */ (COLUMNS[0]);
let isReversed = false;
let page = 0;
/** @type {(name: string) => void} */
let onChosen;

/** @param {typeof onChosen} chosen is called with the name of a machine that the user presses */
export function start(chosen) {
  onChosen = chosen;
  byId("fleet-filters").oninput = () => turnTo(0);
  byId("fleet-previous").onclick = () => turnTo(page - 1);
  byId("fleet-next").onclick = () => turnTo(page + 1);
}

/**
 * @param {import("./states.js").Listed[]} listed
 * @param {import("./states.js").Health} [health] missing if it could not be read
 */
export function show(listed, health) {
  const all = (machines = judge(listed, health));
  byId("machine-sheet").classList.remove("outdated");
  byId("machines").hidden = all.length === 1;
  byId("fleet-filters").hidden = all.length < MIN_FILTERED &&
    ["name", "state", "script", "node"].every((name) => !filter(name).value);
  const states = tally(all.map((m) => m.state));
  offer("state", STATES.map((state) => [state, `${state} (${integer(states.get(state) ?? 0)})`]));
  offer("script", versionsOf(all).map(({ script, label, n }) => [script, `${label} (${integer(n)})`]));
  offer("node", [...tally(all.flatMap((m) => m.replicas))].sort(([a], [b]) => a - b)
    .map(([id, n]) => [String(id), `node ${id} (${integer(n)})`]));
  draw();
}

/**
 * showOutdated greys the table out, after the list could not be read.
 * @param {boolean} isDenied the user may not see the list, so the page does not bring it up
 */
export function showOutdated(isDenied) {
  byId("machine-sheet").classList.add("outdated");
  if (!isDenied) byId("machines").hidden = false;
}

/**
 * offer sets the options of a filter. It keeps the chosen one, even if no machine has it any more.
 * @param {string} name
 * @param {[string, string][]} options values and texts
 */
function offer(name, options) {
  const chosen = filter(name).value;
  if (chosen && !options.some(([value]) => value === chosen)) options.push([chosen, `${chosen} (0)`]);
  update(filter(name), [["", "Any"], ...options].map(([value, text]) => h("option", { value }, text)));
  filter(name).value = chosen;
}

/**
 * @template T
 * @param {T[]} values
 */
function tally(values) {
  /** @type {Map<T, number>} */
  const counts = new Map();
  for (const value of values) counts.set(value, (counts.get(value) ?? 0) + 1);
  return counts;
}

/**
 * versionsOf counts the machines of each script, the most common first. A label has the hash only
 * if its version has several sources.
 * @param {Machine[]} some
 */
function versionsOf(some) {
  const counts = [...tally(some.flatMap((m) => (m.script_hash && m.script ? [m.script] : [])))];
  const short = (/** @type {string} */ script) => script.replace(/ sha256:\w+$/, "");
  const sources = tally(counts.map(([script]) => short(script)));
  return counts.sort((a, b) => b[1] - a[1] || natural(a[0], b[0]))
    .map(([script, n]) => ({ script, n, label: sources.get(short(script)) === 1 ? short(script) : script }));
}

// matching returns the machines that pass the filters. The name is any part, or a pattern as in grants.
function matching() {
  const text = filter("name").value.trim().toLowerCase();
  const [state, script, node] = ["state", "script", "node"].map((name) => filter(name).value);
  return machines.filter((m) =>
    (text.endsWith("*") ? m.name.startsWith(text.slice(0, -1)) : m.name.includes(text)) &&
    (!state || m.state === state) && (!script || m.script === script) &&
    (!node || m.replicas.includes(Number(node))));
}

/** @param {number} wanted */
function turnTo(wanted) {
  page = wanted;
  draw();
}

/** @param {Column} column */
function sortBy(column) {
  [sorted, isReversed] = [column, column === sorted && !isReversed];
  turnTo(0);
}

function draw() {
  const rows = matching().sort(sorted.compare);
  if (isReversed) rows.reverse();
  const last = Math.max(Math.ceil(rows.length / PAGE_ROWS) - 1, 0);
  page = Math.min(Math.max(page, 0), last);
  const first = page * PAGE_ROWS;
  const shown = rows.slice(first, first + PAGE_ROWS);
  update(byId("machine-columns"), COLUMNS.map(heading));
  update(byId("machine-rows"), shown.map(row));
  update(byId("fleet-summary"), summary(rows));
  update(byId("fleet-range"), `${integer(first + 1)}–${integer(first + shown.length)} of ${integer(rows.length)}`);
  byId("fleet-pages").hidden = last === 0;
  byId("fleet-previous").ariaDisabled = String(page === 0); // a disabled button would lose the focus
  byId("fleet-next").ariaDisabled = String(page === last);
}

/** @param {Machine[]} rows */
function summary(rows) {
  if (rows.length === 0) return "No machine matches.";
  const all = count(machines.length, "machine", "machines");
  const parts = versionsOf(rows).map(({ label, n }) => `${integer(n)} on ${label}`);
  if (parts.length > MAX_SUMMARIZED) parts.splice(MAX_SUMMARIZED, Infinity, "…");
  return [
    rows.length < machines.length ? `${integer(rows.length)} of ${all}` : all,
    bytes(rows.reduce((sum, m) => sum + (m.size ?? 0), 0)), ...parts,
  ].join(" · ");
}

/** @param {Column} column */
function heading(column) {
  const order = column === sorted && (isReversed === Boolean(column.isNumber) ? "ascending" : "descending");
  return h("th", { "aria-sort": order, class: column.isNumber && "number" },
    h("button", { class: `link ${order || ""}`, onclick: () => sortBy(column) }, column.title));
}

/** @param {Machine} m */
function row(m) {
  const size = m.size || m.max_size ? bytes(m.size ?? 0) : "–";
  return h("tr", {},
    h("td", {}, h("button", { class: "link", onclick: () => onChosen(m.name) }, m.name)),
    h("td", { title: m.problems.map((f) => f.text).join("\n") },
      h("div", {}, badge(m.tone, m.state))),
    h("td", {}, h("div", {}, m.script_hash
      ? [`${m.script_name} v${m.script_version} `, h("code", { class: "muted" }, m.script_hash)]
      : m.script ?? "–")),
    h("td", { class: "number" }, m.max_size ? `${size} of ${bytes(m.max_size)}` : size),
    h("td", {}, h("div", {}, m.replicas.map((id, i) => [
      i > 0 && ", ", m.silent?.includes(id) ? h("s", { title: "no answer" }, `node ${id}`) : `node ${id}`,
    ]))),
    h("td", {}, m.leader ? `node ${m.leader}` : "–"));
}
