// Lists the machines of a cluster that has several, and lets the user choose the one that the banner
// and the views show. The address of the page names it: /ui?machine=NAME.

import { ask, session } from "./api.js";
import { byId, h, update } from "./dom.js";
import { badge, failure } from "./format.js";

const DEFAULT = "default";

const chooser = byId("chooser");
let names = [DEFAULT];
let onChosen;

// start reads the machine from the address. It calls chosen whenever that is another one.
export function start(chosen) {
  onChosen = chosen;
  session.machine = named();
  showChooser();
  chooser.onchange = () => choose(chooser.value);
  addEventListener("popstate", () => session.machine !== named() && follow());
}

// refresh reads the list. A user who may not see it can still name a machine in the address.
export async function refresh() {
  try {
    const { machines } = await ask("/v1/machines?@read=stale");
    names = machines.map((m) => m.name);
    byId("machines").hidden = machines.length === 1;
    update(byId("machines-state"));
    update(byId("machine-rows"), machines.map(row));
    showChooser();
  } catch (error) {
    update(byId("machines-state"), failure(error));
  }
}

function named() {
  const name = new URLSearchParams(location.search).get("machine");
  return name && name !== DEFAULT ? name : null;
}

// choose does not load the page again, which would forget a password.
function choose(name, hash = location.hash.split("?")[0]) {
  const search = name === DEFAULT ? "" : `?${new URLSearchParams({ machine: name })}`;
  history.pushState(null, "", location.pathname + search + hash);
  follow();
}

function follow() {
  session.machine = named();
  showChooser();
  onChosen();
}

// showChooser keeps the chosen machine even if it is gone: no call may go to another by itself.
function showChooser() {
  const chosen = session.machine ?? DEFAULT;
  const all = names.includes(chosen) ? names : [...names, chosen];
  update(chooser, all.map((name) => h("option", { value: name }, name)));
  chooser.value = chosen;
  chooser.hidden = all.length === 1;
}

function row({ name, state, replicas, leader, moving, silent = [] }) {
  const onclick = () => choose(name, "#/machine");
  return h("tr", {},
    h("td", {}, h("button", { class: "link", onclick }, name)),
    h("td", {}, replicas.map((id) => [badge(silent.includes(id) ? "bad" : "", `node ${id}`), " "])),
    h("td", {}, leader ? `node ${leader}` : "–"),
    h("td", {}, stateBadge(state, leader, moving, silent)));
}

function stateBadge(state, leader, moving, silent) {
  if (state !== "ready") return badge("accent", state);
  if (!leader) return badge("bad", "no leader");
  if (moving) return badge("accent", "moving");
  return silent.length > 0 ? badge("warn", "degraded") : badge("good", "ready");
}
