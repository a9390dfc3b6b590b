// Draws rates, latencies and sizes from /metrics, after those of the last hour.

import { ask, request, session } from "./api.js";
import { byId, h, update } from "./dom.js";
import { bytes, duration, failure, rate } from "./format.js";
import { increase, parse, quantile } from "./metrics.js";

// Times in seconds.
const WINDOW = 5; // that one point covers
const HOUR = 3600;
const RECENT_STEP = 10; // between the samples of the server

// A chart has one or two lines. measure returns the value of each between two scrapes.
const rates = (title, metric, lines) => ({
  title, metric, format: rate, names: Object.keys(lines),
  measure: (a, b) => Object.values(lines).map(
    (labels) => increase(a.samples, b.samples, metric, labels) / (b.time - a.time)),
});
const latencies = (title, metric, labels) => ({
  title, metric, format: duration, names: ["median", "p99"],
  measure: (a, b) => [0.5, 0.99].map((q) => quantile(a.samples, b.samples, metric, labels, q)),
});
const sizes = (title, lines) => ({
  title, metric: Object.values(lines).at(-1), format: bytes, names: Object.keys(lines), base: 1024,
  measure: (_, b) => Object.values(lines).map((name) => b.samples.get(name)?.[0].value ?? NaN),
});

const charts = [
  rates("Writes of the cluster", "applied_entries_total", { entries: {} }),
  latencies("Time to write to disk", "write_stage_duration_seconds_bucket", { stage: "disk" }),
  latencies("Further wait for a majority", "write_stage_duration_seconds_bucket", { stage: "commit" }),
  rates("Requests received here", "requests_total",
    { commands: { kind: "command" }, queries: { kind: "query" } }),
  latencies("Latency of commands", "request_duration_seconds_bucket", { kind: "command" }),
  latencies("Latency of queries", "request_duration_seconds_bucket", { kind: "query" }),
  sizes("Memory", { resident: "process_resident_memory_bytes", heap: "go_memstats_heap_alloc_bytes" }),
  sizes("Disk", { free: "disk_free_bytes" }),
];

let scrapes = []; // of the last WINDOW
let points = []; // of the last HOUR: {time, values}, with the values of each chart

export async function refresh() {
  try {
    const samples = parse(await (await request("/metrics?findings=false&machines=false")).text());
    const time = Date.now() / 1000;
    if (!(time - points.at(-1)?.time <= 3 * RECENT_STEP)) await loadRecent(); // after any pause
    scrapes = [...scrapes.filter((s) => time - s.time <= WINDOW), { time, samples }];
    points = points.filter((p) => time - p.time <= HOUR);
    if (scrapes.length > 1 || points.length === 0) record(scrapes[0], scrapes.at(-1));
    show();
  } catch (error) {
    update(byId("charts"), failure(error));
  }
}

// loadRecent adds the samples of the server that are newer than all points.
async function loadRecent() {
  const recent = await ask("/v1/metrics/recent").catch((error) => {
    if (error.status !== 404) throw error;
    return { samples: [] }; // the server keeps none
  });
  const now = Date.now() / 1000;
  const all = recent.samples.map(({ age, values }) => ({
    time: now - age, samples: parse(values.map((v, i) => `${recent.series[i]} ${v}`).join("\n")),
  }));
  all.slice(1).forEach((b, i) => b.time <= points.at(-1)?.time || record(all[i], b));
}

function record(a, b) {
  points.push({ time: b.time, values: charts.map((chart) => chart.measure(a, b)) });
}

function show() {
  const span = Number(byId("span").value);
  const { time: now, samples } = scrapes.at(-1);
  const shown = points.filter((p) => now - p.time <= span);
  // Only the sizes are of the server as a whole; functions.js draws the calls of a named machine.
  const isShown = (chart) => samples.has(chart.metric) && (!session.machine || chart.format === bytes);
  update(byId("activity"), session.machine ? "This server" : "Activity");
  update(byId("charts"), charts.map((chart, c) => isShown(chart) && draw(
    chart, shown.map(({ time, values }) => ({ age: (now - time) / span, values: values[c] })), span)));
}

// ceiling returns the top of an axis: 1, 2 or 5 times a power of ten, in units of a power of base.
function ceiling(peak, base = 1000) {
  if (!(peak > 0)) return 0;
  const unit = base ** Math.floor(Math.log(peak) / Math.log(base));
  return unit * [1, 2, 5, 10, 20, 50, 100, 200, 500, base].find((n) => n * unit >= peak || n === base);
}

// draw returns a chart of points {age, values}; age is from 0 to 1.
export function draw({ title, format, names, base }, line, span) {
  const top = ceiling(Math.max(0, ...line.flatMap((p) => p.values).filter(Number.isFinite)), base);
  const legend = names.map((name, i) => {
    const value = line.at(-1)?.values[i];
    return h("span", { class: `series-${i}` },
      h("b", {}, Number.isFinite(value) ? format(value) : "–"), " ", name);
  });
  const labels = (name, texts) => h("div", { class: name }, texts.map((t) => h("span", {}, t)));
  return h("article", { class: "card chart" },
    h("h3", {}, title), h("p", {}, legend),
    h("div", { class: "plot", "aria-hidden": true },
      labels("y-axis", top > 0 ? [format(top), format(top / 2), "0"] : ["\u00a0", "", "0"]),
      h("svg", { viewBox: "0 0 100 100", preserveAspectRatio: "none" },
        h("path", { class: "rules", d: "M0,0H100M0,50H100M0,100H100" }),
        names.map((_, i) => paths(line, i, top || 1, (3 * RECENT_STEP) / span)).reverse()),
      labels("x-axis", [`−${span / 60} min`, `−${span / 120} min`, "now"])));
}

// paths returns line i of a chart, and the area below it. Both end where a value is missing, or
// where two points are more than gap apart.
function paths(line, i, top, gap) {
  const runs = [[]];
  line.forEach(({ age, values }, n) => {
    if (!Number.isFinite(values[i]) || line[n - 1]?.age - age > gap) runs.push([]);
    if (!Number.isFinite(values[i])) return;
    runs.at(-1).push([1 - age, 1 - values[i] / top].map((x) => Math.round(1e4 * x) / 100));
  });
  return runs.filter((run) => run.length > 0).map((run) => [
    h("path", { class: `area series-${i}`, d: `M${run.join("L")}V100H${run[0][0]}Z` }),
    h("path", { class: `line series-${i}`, d: `M${run.join("L")}h0` }),
  ]);
}

byId("span").onchange = () => scrapes.length > 0 && show();
