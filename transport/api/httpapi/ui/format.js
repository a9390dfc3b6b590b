// Shows numbers, values and errors. A tone is the class good, warn, bad or accent.

import { h } from "./dom.js";

// Longer values are folded.
const MAX_INLINE = 120;

const whole = new Intl.NumberFormat("en");
const short = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

export const integer = (n) => whole.format(n);
export const rate = (n) => `${short.format(n < 10 ? Number(n.toPrecision(2)) : n)}/s`;
export const count = (n, one, many) => `${integer(n)} ${n === 1 ? one : many}`;

export function bytes(n) {
  const power = Math.min(Math.max(Math.floor(Math.log2(n) / 10), 0), 4);
  const scaled = n / 1024 ** power;
  return `${integer(Number(scaled.toFixed(scaled < 10 ? 1 : 0)))} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

export function duration(seconds) {
  if (seconds >= 2 * 86400) return `${integer(Math.round(seconds / 86400))} days`;
  if (seconds >= 2 * 3600) return `${integer(Math.round(seconds / 3600))} h`;
  if (seconds >= 120) return `${integer(Math.round(seconds / 60))} min`;
  if (seconds >= 0.9995) return `${short.format(seconds)} s`;
  return `${short.format(seconds * 1000)} ms`;
}

export const badge = (tone, text) => h("span", { class: `badge ${tone}` }, text);
export const notice = (tone, ...text) => h("p", { class: `notice ${tone}` }, text);

// facts returns the children of a <dl> for the properties of an object.
export const facts = (values) =>
  Object.entries(values).map(([name, v]) => h("div", {}, h("dt", {}, name), h("dd", {}, v)));

// failure shows an ApiError.
export function failure(error) {
  return notice("bad", h("b", {}, error.code ?? "error"), ": ", error.message,
    error.isUnknown && ". It may or may not have been carried out; check before you repeat it.");
}

// plain shows the beginning of a key or value: a string as text, anything else in JSON. So does an
// empty string, and one with blanks at its ends.
export function plain(value) {
  const isText = typeof value === "string" && value !== "" && value === value.trim();
  const text = isText ? value : JSON.stringify(value ?? null);
  return h(isText ? "span" : "code", { class: "plain" },
    text.length > MAX_INLINE ? `${text.slice(0, MAX_INLINE)}…` : text);
}

// json shows a value in one line. A long one can be unfolded.
export function json(value) {
  const text = JSON.stringify(value ?? null);
  if (text.length <= MAX_INLINE) return h("code", {}, text);
  const full = h("pre", { tabindex: 0 });
  const summary = h("summary", {}, h("code", {}, `${text.slice(0, MAX_INLINE)}…`));
  const details = h("details", {}, summary, full);
  details.ontoggle = () => (full.textContent = JSON.stringify(value, null, 2));
  return details;
}
