// Shows what each function of the script does: a table, charts, and the newest errors and lines.

import { askOwn } from "./api.js";
import { draw } from "./charts.js";
import { byId, h, update } from "./dom.js";
import { badge, duration, failure, integer, notice, rate } from "./format.js";

const PERIOD = 10; // seconds that a point of the timeline covers
const SPAN = 600;
const MAX_LINES = 100;

let chosen = ""; // the function of the charts and the lines; empty: all
let lines = []; // newest first
let cursor = "";
let generation = 0; // rises when the answers under way no longer apply

export function enter(parameters) {
  chosen = parameters.get("name") ?? "";
  update(byId("function-chosen"), chosen
    ? [h("code", {}, chosen), " ", h("small", {}, h("a", { href: "#/functions" }, "Show all"))]
    : "All functions");
  reset();
  refresh();
}

export function forget() {
  reset();
  for (const id of ["function-state", "function-rows", "function-charts", "line-state", "line-rows"]) {
    update(byId(id));
  }
}

function reset() {
  [lines, cursor] = [[], ""];
  generation++;
}

export const refresh = () => Promise.all([showStats(), showLines()]);

// readStats is a stale read, so that it works without a majority.
export const readStats = (name = "") =>
  askOwn(`/v1/script/stats?@read=stale&${new URLSearchParams({ function: name })}`);

async function showStats() {
  const asked = generation;
  try {
    const report = await readStats(chosen);
    if (asked !== generation) return;
    const since = report.since && `, ${new Date(report.since).toLocaleString()}`;
    update(byId("function-state"),
      report.functions.length === 0 && "No function was called yet. ",
      `Commands are counted from index ${integer(report.from_index)} on`, since, ".",
      report.replicas.map((r) =>
        r.error && notice("warn", `The queries of node ${r.node} are missing: ${r.error}`)));
    update(byId("function-rows"), report.functions.map(row));
    update(byId("function-charts"), chartsOf(report));
  } catch (error) {
    update(byId("function-state"), failure(error));
    update(byId("function-rows"));
    update(byId("function-charts"));
  }
}

const micros = (ns) => (ns < 1e6 ? `${Number((ns / 1e3).toPrecision(2))} µs` : duration(ns / 1e9));

function row(f) {
  const number = (text) => h("td", { class: "number" }, text);
  const time = (ns) => number(f.latency.counts.some((n) => n > 0) ? micros(ns) : "–");
  const href = `#/functions?${new URLSearchParams({ name: f.name })}`;
  return h("tr", {},
    h("td", {}, h("a", { href }, h("code", {}, f.name)), " ", h("small", {}, f.kind), " ",
      f.crashing && badge("bad", "keeps failing")),
    number(integer(f.calls)), number(integer(f.crashes)),
    h("td", {}, Object.entries(f.codes ?? {}).map(([code, n]) => [badge("", `${code} ${integer(n)}`), " "])),
    number(integer(Math.round(f.steps / Math.max(f.calls, 1)))), time(f.p50_ns), time(f.p99_ns));
}

// chartsOf draws the timeline of a report, which has no points for periods without calls.
export function chartsOf({ timeline, time }) {
  const now = Date.parse(time) / 1000;
  const points = new Map(timeline.map((p) => [p.time, p]));
  const periods = [];
  for (let t = Math.ceil((now - SPAN) / PERIOD) * PERIOD; t <= now - 1; t += PERIOD) {
    const end = Math.min(t + PERIOD, now);
    periods.push({ calls: 0, refusals: 0, crashes: 0, ...points.get(t), age: (now - end) / SPAN, seconds: end - t });
  }
  const chart = (title, format, names, values) =>
    draw({ title, format, names }, periods.map((p) => ({ age: p.age, values: values(p) })), SPAN);
  return [
    chart("Calls", rate, ["calls"], (p) => [p.calls / p.seconds]),
    chart("Failures", rate, ["refusals", "script errors"], (p) => [p.refusals / p.seconds, p.crashes / p.seconds]),
    chart("Time in the machine", micros, ["mean"], (p) => [p.ns / p.timed]),
  ];
}

async function showLines() {
  const [asked, after] = [generation, cursor];
  try {
    const log = await askOwn(`/v1/script/logs?@read=stale&${new URLSearchParams({ cursor })}`);
    if (asked !== generation || after !== cursor) return;
    cursor = log.cursor;
    const news = log.lines.filter((line) => !chosen || line.function === chosen).reverse();
    lines = [...news, ...(log.lost ? [{ lost: true }] : []), ...lines].slice(0, MAX_LINES);
    update(byId("line-state"), lines.length === 0 && "There are no errors and no printed lines.");
    update(byId("line-rows"), lines.map(lineRow));
  } catch (error) {
    update(byId("line-state"), failure(error));
    update(byId("line-rows"));
  }
}

function lineRow({ lost, time, index, node, function: name, code, place, text }) {
  if (lost) return h("tr", {}, h("td", { colspan: 3, class: "muted" }, "Some lines may be missing here."));
  return h("tr", {},
    h("td", {}, new Date(time).toLocaleTimeString(), " ",
      h("small", {}, index ? `index ${integer(index)}` : `node ${node}`)),
    h("td", {}, h("code", {}, name)),
    h("td", {}, code ? badge("bad", code) : h("small", {}, place), " ", h("code", {}, text)));
}
