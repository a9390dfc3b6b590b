// @ts-check
// Lists the findings of cluster why. Each is one line, which opens to its evidence and remedies.

import { byId, h, update } from "./dom.js";
import { badge, integer } from "./format.js";

/**
 * @typedef {object} Finding as in docs/reference/json.md
 * @property {string} cause
 * @property {string} severity
 * @property {string} text
 * @property {number[]} [nodes]
 * @property {string[]} [machines]
 * @property {string[]} [evidence]
 * @property {string[]} [next] the lines of the remedies
 * @property {{ steps: object[], loses?: object }[]} [remedies]
 * @property {string} [guide]
 * @property {string} [follows]
 * @property {Finding[]} [effects] the findings that follow from this one; set by nest
 */

const MAX_UNFOLDED = 3; // findings about machines, of one cause and severity
const MAX_NAMED = 5; // machines of the others

const TONES = new Map([["error", "bad"], ["warning", "warn"]]);

/**
 * show keeps a finding open while its text and its place in the list change.
 * @param {Finding[]} findings
 * @param {string[]} unchecked what the findings do not cover
 */
export function show(findings, unchecked = []) {
  const list = byId("findings");
  const opened = [...list.querySelectorAll("[open]")].map((e) => e.getAttribute("data-key"));
  /** @type {Map<string, number>} */
  const seen = new Map();
  const line = (/** @type {Finding} */ f) => {
    const subject = [f.cause, f.nodes, f.machines?.length === 1 && f.machines].join(" ");
    seen.set(subject, (seen.get(subject) ?? 0) + 1);
    const key = `${subject} ${seen.get(subject)}`;
    return h("details", { "data-key": key, open: opened.includes(key) && "" }, describe(f));
  };
  const gaps = unchecked.map((text) => ({ cause: "not checked", severity: "", text }));
  update(list, [...fold(nest(findings)), ...gaps].map((/** @type {Finding} */ f) =>
    h("article", { class: "finding" }, line(f), fold(f.effects ?? []).map(line))));
}

/**
 * nest returns the findings that follow from none in the list, each with its effects.
 * @param {Finding[]} findings
 */
function nest(findings) {
  /** @type {Finding[]} */
  const causes = [];
  /** @type {Map<string | undefined, Finding[]>} the effects of the newest finding of each cause */
  const effectsOf = new Map();
  for (const f of findings) {
    const siblings = effectsOf.get(f.follows);
    if (siblings) {
      siblings.push(f);
    } else {
      effectsOf.set(f.cause, []);
      causes.push({ ...f, effects: effectsOf.get(f.cause) });
    }
  }
  return causes;
}

/**
 * fold lets one finding stand for all but the first few, if many machines have the same cause.
 * @param {Finding[]} findings
 * @returns {Finding[]}
 */
function fold(findings) {
  /** @type {Map<string | number, Finding[]>} */
  const kinds = new Map();
  for (const [i, f] of findings.entries()) {
    const key = f.machines ? `${f.severity} ${f.cause}` : i;
    if (!kinds.has(key)) kinds.set(key, []);
    kinds.get(key)?.push(f);
  }
  return [...kinds.values()].flatMap((same) => {
    const rest = same.slice(MAX_UNFOLDED);
    if (!rest[0] || rest.length === 1) return same;
    const names = [...new Set(rest.flatMap((f) => f.machines))];
    if (names.length > MAX_NAMED) names.splice(MAX_NAMED, Infinity, "…");
    return [...same.slice(0, MAX_UNFOLDED), {
      cause: rest[0].cause, severity: rest[0].severity, guide: rest[0].guide,
      text: `${integer(rest.length)} more findings of this cause`,
      evidence: [`on ${names.join(", ")}`], next: ["choose a machine to see its own"],
    }];
  });
}

/** @param {Finding} f */
function describe(f) {
  const part = (/** @type {string} */ name, /** @type {Element} */ content) =>
    content.hasChildNodes() && [h("dt", {}, name), h("dd", {}, content)];
  return [
    h("summary", {},
      h("h3", {}, f.text),
      badge(TONES.get(f.severity) ?? "", [f.severity, f.cause].filter(Boolean).join(": "))),
    h("dl", {},
      part("Seen", h("ul", {}, f.evidence?.map((text) => h("li", {}, text)))),
      part("Next", h("ol", {}, remediesOf(f).map((lines) => h("li", {}, lines.map(step))))),
      part("More", h("code", {}, f.guide || null))),
  ];
}

/**
 * remediesOf divides the lines of next: a remedy has one for each step, and one for its loss.
 * @param {Finding} f
 */
function remediesOf({ next = [], remedies = [] }) {
  const rest = [...next];
  const divided = remedies.map((r) => rest.splice(0, r.steps.length + (r.loses ? 1 : 0)));
  return [...divided, ...rest.map((line) => [line])];
}

/**
 * step sets apart the command or the flags that may end a line.
 * @param {string} line
 */
function step(line) {
  const [words, command] = line.trim().split(/(?<=^|: )((?:tidelock |--).*)/s);
  return h("p", {}, words, command && h("code", {}, command));
}
