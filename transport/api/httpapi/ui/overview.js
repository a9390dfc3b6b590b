// Shows the health of the chosen machine, the findings of cluster why, a card for each of its nodes,
// and the storage of this one. The default machine stands for the cluster.

import { session } from "./api.js";
import { byId, h, update } from "./dom.js";
import { advice, badge, bytes, count, duration, facts, failure, integer } from "./format.js";
import { chartsOf, readStats } from "./functions.js";

const MAX_UNFOLDED = 3; // findings about machines, of one cause and severity
const MAX_NAMED = 5; // machines of the others

let shownAt; // the time of the last answer

export function forget() {
  shownAt = undefined;
  showVerdict("", "Connecting…", "");
  for (const id of ["totals", "findings", "nodes", "storage", "route-port", "machine-charts"]) update(byId(id));
}

export async function refresh() {
  byId("machine-activity").hidden = !session.machine;
  if (session.machine) update(byId("machine-charts"), await readStats().then(chartsOf, failure));
}

// show shows the answers of /v1/cluster/nodes and /v1/cluster/status.
export function show(cluster, status) {
  shownAt = new Date();
  document.body.classList.remove("outdated");
  showVerdict(...verdictOf(cluster), cluster.headline);
  update(byId("totals"), facts({
    Leader: cluster.leader ? `node ${cluster.leader}` : "–",
    "May fail": cluster.leader && cluster.spare >= 0 ? `${cluster.spare} of ${cluster.voters}` : "–",
    Committed: integer(cluster.commit_index),
  }));
  update(byId("findings"), [...findingCards(cluster.findings), ...notChecked(cluster)]);
  update(byId("nodes"), cluster.nodes.map((node) => nodeCard(node, status.node)));
  update(byId("storage"), storage(status));
  update(byId("route-port"), routePort(status));
  update(byId("source"), [
    status.node ? `Served by node ${status.node}` : "Served by a gateway",
    status.cluster_name && `cluster ${status.cluster_name}`,
    status.version && `version ${status.version}`,
  ].filter(Boolean).join(" · "));
}

// showError says why there is no answer, and marks the last one as outdated.
export function showError(error) {
  document.body.classList.add("outdated");
  const title = { 401: "Not signed in", 403: "Status not permitted", 404: "No such machine" }[error.status];
  const age = shownAt ? `; this is the state at ${shownAt.toLocaleTimeString()}` : "";
  if (title) showVerdict("", title, advice(error.message) + age);
  else showVerdict("bad", error.status ? "No status" : "No connection", advice(error.message) + age);
}

function verdictOf({ healthy, spare, findings, unchecked }) {
  if (findings.some((f) => f.cause === (session.machine ? "machine_no_quorum" : "no_quorum"))) return ["bad", "No majority"];
  if (spare < 0) return ["bad", "Unavailable"];
  if (!healthy) return ["warn", "Degraded"];
  if (unchecked && findings.length === 0) return ["good", "Healthy, as far as checked"];
  return findings.length > 0 ? ["warn", "Healthy, with warnings"] : ["good", "Healthy"];
}

function showVerdict(tone, title, text) {
  document.title = `${title} · Tidelock`;
  byId("health").className = `card ${tone}`;
  update(byId("verdict"), h("strong", {}, title), h("p", {}, text));
}

// findingCards returns a card for each finding, but one for the rest if many machines have the same cause.
function findingCards(all) {
  const kinds = new Map();
  for (const [i, f] of all.entries()) {
    const key = f.machines ? `${f.severity} ${f.cause}` : i;
    if (!kinds.has(key)) kinds.set(key, []);
    kinds.get(key).push(f);
  }
  return [...kinds.values()].flatMap((same) => {
    if (same.length <= MAX_UNFOLDED + 1) return same;
    const rest = same.slice(MAX_UNFOLDED);
    const names = [...new Set(rest.flatMap((f) => f.machines))];
    return [...same.slice(0, MAX_UNFOLDED), {
      ...rest[0], text: `${integer(rest.length)} more findings of this cause`,
      evidence: [`on ${names.slice(0, MAX_NAMED).join(", ")}${names.length > MAX_NAMED ? ", …" : ""}`],
      next: ["choose a machine to see its own"],
    }];
  }).map(finding);
}

function finding({ severity, cause, text, evidence, next }) {
  const list = (lines) => h("ul", {}, lines.map((line) => h("li", {}, advice(line))));
  return h("article", { class: "card finding" },
    h("div", { class: "row" },
      h("h3", { class: "grow" }, advice(text)),
      badge(severity === "error" ? "bad" : "warn", `${severity}: ${cause}`)),
    h("dl", {}, facts({ Seen: list(evidence), Next: list(next) })));
}

// notChecked returns a card for the files that the findings do not cover, or none.
function notChecked({ unchecked }) {
  if (!unchecked) return [];
  return [h("article", { class: "card finding" },
    h("h3", {}, "Not checked"), h("ul", {}, unchecked.map((what) => h("li", {}, advice(what)))))];
}

// answers reports whether a row of /v1/cluster/nodes is from the status of the node.
const answers = (node) => !["unreachable", "stranger", "waiting"].includes(node.role);

export function roleBadge(node) {
  const tone = { leader: "accent", follower: "" }[node.role] ?? (answers(node) ? "warn" : "bad");
  return badge(tone, node.role);
}

function nodeCard(node, self) {
  const about = [node.endpoint, node.member, self && node.node === self && "this node"];
  return h("article", { class: "card node", "data-role": node.role },
    h("div", { class: "row" },
      h("h3", { class: "grow" }, `Node ${node.node || "?"}`),
      node.problems.map((cause) => badge("warn", cause)),
      roleBadge(node)),
    h("p", { class: "muted" }, about.filter(Boolean).join(" · ")),
    answers(node) ? progress(node) : h("p", { class: "muted" }, node.error));
}

function progress(node) {
  const age = node.lag_ms > 0 ? `, ${duration(node.lag_ms / 1000)}` : "";
  return h("dl", {}, facts({
    Term: integer(node.term),
    Applied: integer(node.applied_index),
    Lag: node.lag_entries > 0 ? count(node.lag_entries, "entry", "entries") + age : "none",
    Contact: node.contact_ms < 0 ? "–" : duration(node.contact_ms / 1000),
  }));
}

const card = (title, mark, ...content) => h("article", { class: "card node" },
  h("div", { class: "row" }, h("h3", { class: "grow" }, title), mark), content);

// routePort describes the port for routes of the node whose status it is.
function routePort({ node, route_port: port }) {
  return port && [
    h("h2", {}, "Routes"),
    h("div", { class: "grid live" },
      card(`Port of node ${node}`, port.recent ? badge("warn", "refusing") : badge("good", "ok"),
        h("dl", {}, facts({
          Connections: `${integer(port.connections)} of ${integer(port.max_connections)}`,
          "Refused for a rate": integer(port.refused.rate),
          "Refused for a share": integer(port.refused.share),
          "Refused while full": integer(port.refused.connections),
        })))),
  ];
}

// storage describes the disk and the backups of the node whose status it is.
function storage({ node, disk, backup, time_ns: now }) {
  const size = (n) => (n ? bytes(n) : "–");
  return [
    disk && card(node ? `Disk of node ${node}` : "Disk of the leader",
      badge(disk.state === "ok" ? "good" : "bad", disk.state),
      h("dl", {}, facts({
        Free: size(disk.free_bytes), Size: size(disk.size_bytes),
        "Mean write": disk.mean_ms > 0 ? duration(disk.mean_ms / 1000) : "–",
      }))),
    backup
      ? card("Backups", backup.error ? badge("bad", "failing") : backup.conflict && badge("warn", "shared URL"),
        h("p", { class: "muted" }, backup.error ?? backup.conflict ?? [backup.destination, backup.name].join(" · ")),
        h("dl", {}, facts({
          Newest: backup.last_ns ? `${duration(Math.max(1, (now - backup.last_ns) / 1e9))} ago` : "none known",
          Size: size(backup.bytes), Every: duration(backup.every_ms / 1000),
        })))
      : card("Backups", badge("", "not scheduled"),
        h("p", { class: "muted" }, "This node makes none by itself; see --backup.")),
  ];
}
