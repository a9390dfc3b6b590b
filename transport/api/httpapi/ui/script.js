// Shows the timers, the routes and the source of the running script.

import { askOwn } from "./api.js";
import { byId, h, update } from "./dom.js";
import { count, duration, failure, integer, json } from "./format.js";
import { highlight } from "./lua.js";

let shown; // the info of /openapi.json, which source is shown, and when it was last read

// The source is large, so it is read again only if the version has changed, and after this time.
const SOURCE_MS = 15_000;

export function enter() {
  shown = undefined;
  refresh();
}

export function forget() {
  for (const id of ["timer-state", "timer-rows", "files"]) update(byId(id));
  showRoutes();
}

export const refresh = () => Promise.all([showTimers(), showSource()]);

async function showTimers() {
  try {
    const { value } = await askOwn("/v1/timers");
    const more = value.count > value.timers.length && `; the next ${value.timers.length} are shown`;
    update(byId("timer-state"), count(value.count, "timer", "timers"), more,
      value.held_count > 0 && `; ${value.held_count} held (see tidelock timers list)`);
    update(byId("timer-rows"), (value.skipped ?? []).map(skippedRow), (value.held ?? []).map(heldRow),
      value.timers.map(timerRow));
  } catch (error) {
    update(byId("timer-state"), failure(error));
    update(byId("timer-rows"));
  }
}

function timerRow({ call: [command, ...values], due }) {
  const left = (due - Date.now()) / 1000;
  return h("tr", {},
    h("td", {}, new Date(due).toLocaleString(), " ",
      h("small", {}, left > 0 ? `in ${duration(Math.ceil(left))}` : "due")),
    h("td", {}, h("code", {}, command)), h("td", {}, h("code", {}, json(values).textContent)));
}

function heldRow({ call: [command, ...values], due, code, refused }) {
  return h("tr", {},
    h("td", {}, new Date(due).toLocaleString(), " ",
      h("small", {}, `held after ${code}`, refused && "; waits for an operator")),
    h("td", {}, h("code", {}, command)), h("td", {}, h("code", {}, json(values).textContent)));
}

function skippedRow({ command, first, message }) {
  return h("tr", {},
    h("td", {}, new Date(first).toLocaleString(), " ", h("small", {}, "skipped")),
    h("td", {}, h("code", {}, command)), h("td", {}, message));
}

function showRoutes(routes = []) {
  byId("routes").hidden = routes.length === 0;
  update(byId("route-rows"), routes.map(({ pattern, webhook = "", doc = "" }) => h("tr", {},
    h("td", {}, h("a", { href: `#/functions?${new URLSearchParams({ name: pattern })}` },
      h("code", {}, pattern))),
    h("td", {}, webhook), h("td", {}, doc))));
}

async function showSource() {
  try {
    const described = await askOwn("/openapi.json");
    const version = JSON.stringify(described.info);
    showRoutes(described["x-routes"]);
    if (shown?.version === version && performance.now() - shown.at < SOURCE_MS) return;
    const { value } = await askOwn("/v1/script");
    const isSame = shown?.index === value.index && shown.hash === value.hash;
    shown = { version, index: value.index, hash: value.hash, at: performance.now() };
    if (isSame) return;
    update(byId("files"),
      h("p", { class: "muted" }, `${value.name} version ${value.version}, in version ${value.language} `,
        `of the language, since index ${integer(value.index)} · sha256:${value.hash.slice(0, 12)}`),
      value.files.map(file));
  } catch (error) {
    shown = undefined;
    update(byId("files"), failure(error));
  }
}

function file({ name, text }) {
  const source = typeof text === "string" ? text.trimEnd() : JSON.stringify(text);
  const lines = name.endsWith(".lua") ? highlight(source) : source.split("\n");
  return h("article", { class: "card stack" },
    h("h3", {}, h("code", {}, name)),
    h("pre", { class: "listing", tabindex: 0 }, lines.map((line) => h("span", {}, line, "\n"))));
}
