// Reads the machines of a cluster that has several, and lets the user choose the one that the views
// show. The address of the page names it: /ui?machine=NAME.

import { ask, session } from "./api.js";
import { byId, h, update } from "./dom.js";
import * as fleet from "./fleet.js";
import { failure } from "./format.js";

const DEFAULT = "default";
const MAX_OPTIONS = 20; // with more machines, the user types the name

// The list and the health each read the status of every replica. Their pauses grow with the number of
// machines, so an open page puts the same load on a cluster of any size. In milliseconds a machine:
const HEALTH_PAUSE = 10;
const LIST_PAUSE = 30;

const chooser = byId("chooser");
const finder = byId("finder");
const typed = finder.elements.machine;
let names = [DEFAULT];
let readAt = -Infinity;
let onChosen;

export const healthPause = () => names.length * HEALTH_PAUSE;

// start reads the machine from the address. It calls chosen whenever that is another one.
export function start(chosen) {
  onChosen = chosen;
  session.machine = named();
  showChooser();
  fleet.start((name) => choose(name, "#/machine"));
  chooser.onchange = () => choose(chooser.value);
  typed.onfocus = () => isOld() && read();
  typed.oninput = (event) => {
    typed.setCustomValidity("");
    const isSuggestion = !event.inputType || event.inputType === "insertReplacementText";
    if (isSuggestion && names.includes(typed.value)) choose(typed.value);
  };
  finder.onsubmit = (event) => {
    event.preventDefault();
    find(typed.value.trim().toLowerCase());
  };
  byId("fleet-refresh").onclick = read;
  addEventListener("popstate", () => session.machine !== named() && follow());
}

const isOld = () => performance.now() - readAt >= names.length * LIST_PAUSE;

// refresh reads the list if it is old. It reads a long one only while the table is shown.
export async function refresh() {
  if (isOld() && (names.length <= MAX_OPTIONS || !byId("overview").hidden)) await read();
}

// read reads the list. A user who may not see it can still name a machine in the address.
async function read() {
  readAt = performance.now();
  try {
    const { machines } = await ask("/v1/machines?sort=name&@read=stale");
    const before = names.join();
    names = machines.map((m) => m.name);
    update(byId("fleet-time"), `Read at ${new Date().toLocaleTimeString()}`);
    byId("fleet-age").hidden = names.length <= MAX_OPTIONS;
    if (names.join() !== before) {
      byId("machine-names").replaceChildren(...names.map((value) => h("option", { value })));
      showChooser();
    }
    await showWithHealth(machines);
  } catch (error) {
    update(byId("machines-state"), failure(error));
    fleet.showOutdated(error.status === 401 || error.status === 403);
  }
}

// showWithHealth shows the list with the findings about its machines.
async function showWithHealth(machines) {
  try {
    fleet.show(machines, machines.length > 1 ? await ask("/v1/cluster/nodes") : undefined);
    update(byId("machines-state"));
  } catch (error) {
    fleet.show(machines);
    update(byId("machines-state"), failure(error));
  }
}

// find chooses the machine with a name, or the only one whose name contains the text.
async function find(text) {
  if (!text) return;
  const search = () => (names.includes(text) ? [text] : names.filter((name) => name.includes(text)));
  if (search().length === 0) await read(); // it may be new
  const found = search();
  if (found.length === 1) {
    choose(found[0]);
    return;
  }
  typed.setCustomValidity(`${found.length || "No"} machines have this in their names.`);
  typed.reportValidity();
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
  typed.value = "";
  typed.setCustomValidity("");
  showChooser();
  onChosen();
}

// showChooser keeps the chosen machine even if it is gone: no call may go to another by itself.
function showChooser() {
  const chosen = session.machine ?? DEFAULT;
  finder.hidden = names.length <= MAX_OPTIONS;
  typed.placeholder = chosen; // a value would hide all other suggestions
  typed.ariaLabel = `Machine: ${chosen}. Type the name of another`;
  const all = [...new Set([...(finder.hidden ? names : []), chosen])];
  update(chooser, all.map((name) => h("option", { value: name }, name)));
  chooser.value = chosen;
  chooser.closest("label").hidden = all.length === 1;
}
