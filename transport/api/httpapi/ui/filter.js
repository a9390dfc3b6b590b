// @ts-check
// The conditions in the form of search.js. The address has them as where: a JSON list of
// [field, operator, text].

import { byId, h, update } from "./dom.js";
import { count, integer, notice } from "./format.js";
import { spanOf } from "./times.js";

/**
 * @typedef {[string, string, string]} Condition
 * @typedef {import("./search.js").About} About
 *
 * @typedef {object} Progress how far a node has read for a page
 * @property {number} read
 * @property {boolean} stopped a limit has ended the page
 * @property {number} [left]
 * @property {string} [index]
 */

const MAX_CONDITIONS = 16;
const MAX_SUGGESTED = 200;

const OPERATORS = new Map([
  ["=", "is"], ["!=", "is not"], ["<", "<"], ["<=", "≤"], [">", ">"], [">=", "≥"],
  ["contains", "contains"], ["lacks", "does not contain"], ["begins", "begins with"],
  ["set", "has a value"], ["null", "is null"], ["missing", "is missing"],
]);
const WITHOUT_TEXT = ["set", "null", "missing"];

const list = byId("conditions");
const adder = /** @type {HTMLButtonElement} */ (byId("add-condition"));

/**
 * conditionsOf reads the parameter where. It throws an error if that is malformed.
 * @param {string} [where]
 * @returns {Condition[]}
 */
export function conditionsOf(where = "[]") {
  /** @param {any} c */
  const isCondition = (c) => Array.isArray(c) && c.length === 3 && OPERATORS.has(c[1]) &&
    c.every((part) => typeof part === "string");
  try {
    const all = JSON.parse(where);
    if (all.every(isCondition)) return all;
  } catch {
    // reported below
  }
  throw new Error("the filter in the address is malformed; press Read to go on without it");
}

/**
 * forNode returns the parameter where for a node: a date also has its milliseconds.
 * @param {Condition[]} conditions
 */
export const forNode = (conditions) => (conditions.length === 0 ? undefined
  : JSON.stringify(conditions.map((c) => (spanOf(c[2]) ? [...c, spanOf(c[2])] : c))));

// typed returns the parameter where of the form. Lines that are left empty do not count.
export function typed() {
  const all = [...list.children].map((line) => {
    const [field = "", operator = "", text = ""] = controlsOf(line).map(({ value }) => value);
    return [field, operator, WITHOUT_TEXT.includes(operator) ? "" : text];
  }).filter(([field, , text]) => field || text);
  return all.length > 0 ? JSON.stringify(all) : undefined;
}

/** @param {Element} line */
const controlsOf = (line) =>
  /** @type {HTMLInputElement[]} */ ([...line.querySelectorAll("input, select")]);

/** @param {Condition[]} conditions */
export function show(conditions) {
  if (JSON.stringify(conditions) !== (typed() ?? "[]")) { // else the focus stays where it is
    list.replaceChildren(...conditions.map(lineOf));
  }
  limitLines();
}

function limitLines() {
  adder.disabled = list.children.length >= MAX_CONDITIONS;
}

/** @param {Condition} condition */
function lineOf([field, operator, text]) {
  const plain = { autocapitalize: "off", autocomplete: "off", spellcheck: "false" };
  const value = /** @type {HTMLInputElement} */ (h("input",
    { ...plain, "aria-label": "Value", placeholder: "value or date", value: text }));
  const select = /** @type {HTMLSelectElement} */ (h("select", { "aria-label": "Operator" },
    [...OPERATORS].map(([name, words]) =>
      h("option", { value: name, selected: name === operator }, words))));
  const adapt = () => (value.hidden = WITHOUT_TEXT.includes(select.value));
  select.onchange = adapt;
  adapt();
  const remove = () => {
    line.remove();
    limitLines();
    adder.focus();
    adder.form?.requestSubmit();
  };
  const line = h("div", { class: "condition" },
    h("input", { ...plain, "aria-label": "Field", placeholder: "field", list: "paths", value: field }),
    select, value,
    h("button", { type: "button", "aria-label": "Remove this filter", onclick: remove }, "×"));
  return line;
}

/**
 * offer suggests the fields that are declared, and those of some rows.
 * @param {About} about
 * @param {import("./table.js").Row[]} rows
 */
export function offer(about, rows) {
  adder.hidden = about.single;
  const paths = new Set(about.declared?.map(({ path }) => pathText(path)));
  /** @type {(value: unknown, path: string) => void} */
  const visit = (value, path) => {
    if (paths.size >= MAX_SUGGESTED) return;
    paths.add(path);
    if (Array.isArray(value)) visit(value[0], path || "value");
    else if (typeof value === "object" && value !== null) {
      for (const [name, v] of Object.entries(value)) {
        if (!/^@[^@]/.test(name)) visit(v, path ? `${path}.${name.replace(/^@@/, "@")}` : name);
      }
    }
  };
  for (const row of rows) visit(row.value, "");
  const others = ["@key", "@value", rows.some((row) => row.expires !== undefined) && "@expires"];
  update(byId("paths"), [...paths, ...others].filter(Boolean).map((value) => h("option", { value })));
}

/** @param {string[]} path */
const pathText = (path) => path.join(".").replace(/^@/, "@@");

/**
 * doubts returns a notice for each condition that compares a time with something else.
 * @param {Condition[]} conditions
 * @param {About} about
 */
export function doubts(conditions, { declared = [] }) {
  const times = declared.filter(({ time }) => time).map(({ path }) => pathText(path) || "@value");
  return conditions
    .filter(([field, , text]) => [...times, "@expires"].includes(field) && text !== "" &&
      !spanOf(text) && Number.isNaN(Number(text)))
    .map(([field, , text]) => notice("warn", h("code", {}, field), " is a time, but ",
      h("code", {}, text), " is no date. Write it as 2030-01-31 or 2030-01-31 13:00."));
}

/**
 * summary says what a page of a filter has found.
 * @param {number} found
 * @param {Progress} progress
 * @param {boolean} isLater earlier pages have read other rows
 */
export function summary(found, { read, left, index }, isLater) {
  return count(found, "match", "matches") + ` in ${isLater ? "the next " : ""}` +
    count(read, "row", "rows") + (index ? ` of the index ${index}` : "") +
    (left ? `, ${integer(left)} not read yet,` : "");
}

/**
 * stopNotice says that a search is unfinished.
 * @param {Progress} progress
 * @param {string} next the address at which it continues
 */
export const stopNotice = ({ read, left }, next) => notice("warn",
  `The search is not finished: it stopped at its limit after ${count(read, "row", "rows")}. `,
  left ? `${count(left, "row is", "rows are")} left. ` : "",
  h("a", { id: "continue", href: next }, "Continue the search"));

adder.onclick = () => {
  const line = lineOf(["", "=", ""]);
  list.append(line);
  limitLines();
  controlsOf(line)[0]?.focus();
};
