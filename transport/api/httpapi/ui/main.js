// Starts the page: switches between the views, and polls the API.
//
// index.html has a section for each view, and the module of the same name fills it.

import * as account from "./account.js";
import { ask, askOwn, session, sleep } from "./api.js";
import * as charts from "./charts.js";
import { byId } from "./dom.js";
import * as events from "./events.js";
import * as functions from "./functions.js";
import * as keys from "./keys.js";
import * as machine from "./machine.js";
import * as machines from "./machines.js";
import * as members from "./members.js";
import * as overview from "./overview.js";
import * as script from "./script.js";
import * as users from "./users.js";

const POLL_MS = 1000;
const MACHINES_POLL_MS = 3000; // the list asks all nodes
const THEME = "tidelock.theme";

// A view may export enter, which gets the parameters in #/VIEW?PARAMETERS; leave; refresh, which is
// polled while the view is shown; and forget, for when another machine is chosen.
const views = new Map(Object.entries(
  { overview, members, machine, functions, script, keys, events, users }));
let current;
let healthAt = -Infinity; // when refreshCluster has last asked

function navigate() {
  const [wanted, parameters] = location.hash.slice("#/".length).split(/\?(.*)/s);
  const name = views.has(wanted) ? wanted : "overview";
  for (const other of views.keys()) byId(other).hidden = other !== name;
  for (const link of document.querySelectorAll("nav a")) {
    link.ariaCurrent = link.hash === `#/${name}` ? "page" : null;
  }
  current?.leave?.();
  current = views.get(name);
  if (current === members) healthAt = -Infinity;
  current.enter?.(new URLSearchParams(parameters));
}

// machineChosen removes what the views show of the machine before, above all its forms.
function machineChosen() {
  byId("entry").close();
  healthAt = -Infinity;
  for (const view of views.values()) view.forget?.();
  navigate();
}

// refreshCluster shows the health of the chosen machine. The members are always the cluster's.
async function refreshCluster() {
  if (performance.now() - healthAt < machines.healthPause()) return;
  healthAt = performance.now();
  const { machine: name } = session;
  try {
    const ofCluster = (!name || current === members) && refreshMembers();
    const ofMachine = name && Promise.all([
      ask(`/v1/cluster/nodes?${new URLSearchParams({ machine: name })}`), askOwn("/status"),
    ]);
    const answers = await Promise.all([ofMachine, ofCluster]);
    if (name === session.machine) overview.show(...answers.find(Boolean));
  } catch (error) {
    if (name === session.machine) overview.showError(error);
  }
}

// refreshMembers shows the members, and returns the health and the status of the cluster.
async function refreshMembers() {
  try {
    const answers = await Promise.all([ask("/v1/cluster/nodes"), ask("/v1/cluster/status")]);
    members.show(...answers);
    return answers;
  } catch (error) {
    members.showError(error);
    throw error;
  }
}

// poll calls refresh again and again while the page is visible. Calls do not overlap.
async function poll(refresh, pause = POLL_MS) {
  for (;;) {
    if (!document.hidden && !account.isSigningIn()) await refresh();
    await sleep(pause);
  }
}

function setTheme(scheme) {
  document.documentElement.style.colorScheme = byId("theme").value = scheme;
  localStorage.setItem(THEME, scheme);
}

setTheme(localStorage.getItem(THEME) ?? "light dark");
byId("theme").onchange = (event) => setTheme(event.target.value);
machines.start(machineChosen);
account.start(() => {
  healthAt = -Infinity;
  navigate();
});
addEventListener("hashchange", navigate);
navigate();
poll(refreshCluster);
poll(machines.refresh, MACHINES_POLL_MS);
poll(charts.refresh);
poll(() => current.refresh?.());
