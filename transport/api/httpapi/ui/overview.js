// Shows the health of the chosen machine, a card for each of its nodes, the findings of cluster why,
// and the storage of this node. The default machine stands for the cluster. The nodes come before the
// findings, and their cards do not grow, so that no problem pushes a node off the first screen.

import { session } from "./api.js";
import { byId, h, update } from "./dom.js";
import * as findings from "./findings.js";
import { badge, bytes, count, duration, facts, failure, integer } from "./format.js";
import { chartsOf, readStats } from "./functions.js";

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
  findings.show(cluster.findings, cluster.unchecked);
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
  if (title) showVerdict("", title, error.message + age);
  else showVerdict("bad", error.status ? "No status" : "No connection", error.message + age);
}

function verdictOf({ healthy, spare, findings: all, unchecked }) {
  if (all.some((f) => f.cause === (session.machine ? "machine_no_quorum" : "no_quorum"))) return ["bad", "No majority"];
  if (spare < 0) return ["bad", "Unavailable"];
  if (!healthy) return ["warn", "Degraded"];
  if (unchecked && all.length === 0) return ["good", "Healthy, as far as checked"];
  return all.length > 0 ? ["warn", "Healthy, with warnings"] : ["good", "Healthy"];
}

function showVerdict(tone, title, text) {
  document.title = `${title} · Tidelock`;
  byId("health").className = `card ${tone}`;
  update(byId("verdict"), h("strong", {}, title), h("p", {}, text));
}

// answers reports whether a row of /v1/cluster/nodes is from the status of the node.
const answers = (node) => !["unreachable", "stranger", "waiting"].includes(node.role);

export function roleBadge(node) {
  const tone = { leader: "accent", follower: "" }[node.role] ?? (answers(node) ? "warn" : "bad");
  return badge(tone, node.role);
}

function nodeCard(node, self) {
  const about = [node.endpoint, node.member, self && node.node === self && "this node"];
  const clipped = (text, kind) => h("p", { class: `muted ${kind}`, title: text }, text);
  return h("article", { class: "card node", "data-role": node.role },
    h("div", { class: "row" },
      h("h3", { class: "grow" }, `Node ${node.node || "?"}`),
      node.problems?.length > 0 && h("span", { class: "badge warn", title: node.problems.join(", ") }, node.problems[0]),
      roleBadge(node)),
    clipped(about.filter(Boolean).join(" · "), "one-line"),
    answers(node) ? progress(node) : clipped(node.error ?? "", "two-lines"));
}

function progress(node) {
  const age = node.lag_ms > 0 ? `, ${duration(node.lag_ms / 1000)}` : "";
  return h("dl", {}, facts({
    Term: integer(node.term),
    Applied: integer(node.applied_index),
    Lag: node.lag_entries > 0 ? count(node.lag_entries, "entry", "entries") + age : "none",
    Contact: node.contact_ms < 0 ? "–" : duration(node.contact_ms / 1000),
    Store: node.store ?? "–",
    Transport: node.transport ?? "–",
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
        h("p", { class: "muted" }, "This node runs without ", h("code", {}, "--backup"), ".")),
  ];
}
