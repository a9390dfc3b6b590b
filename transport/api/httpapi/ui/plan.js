// Shows the plan of a change of the cluster, and applies the change if the user confirms it.

import { ask } from "./api.js";
import { byId, h, onSubmit, update } from "./dom.js";
import { count, failure, integer, notice } from "./format.js";

const APPLY_SECONDS = 60; // the longest timeout of the API; a resync copies the whole state

const dialog = byId("plan");
const apply = byId("apply");
const force = byId("force").control;
const describe = { change: describeChange, transfer: describeTransfer, resync: describeResync };

let proposal; // the one in the dialog; answers to earlier ones are dropped

// propose opens the dialog for POST /v1/cluster/OPERATION.
export async function propose(title, operation, args) {
  const own = (proposal = { path: `/v1/cluster/${operation}`, args });
  byId("plan-title").textContent = title;
  force.checked = false;
  showState(own, notice("", "Asking for the plan…"));
  dialog.showModal();
  try {
    const plan = await ask(own.path, { body: JSON.stringify({ ...args, plan: true }) });
    if (own !== proposal) return;
    const canForce = plan.refused && operation === "change" &&
      plan.before.spare >= 0 && plan.after.spare >= 0;
    showState(own,
      (!plan.refused || canForce) && describe[operation](plan, args),
      plan.refused
        ? notice("warn", `Refused: ${plan.refused}`)
        : notice("", "Nothing has changed yet."));
    byId("force").hidden = !canForce;
    apply.disabled = Boolean(plan.refused);
  } catch (error) {
    showState(own, failure(error));
  }
}

// showState fills the dialog, and disables everything but closing it.
function showState(own, ...content) {
  if (own !== proposal) return;
  update(byId("plan-body"), content);
  apply.disabled = byId("force").hidden = true;
}

async function carryOut(own) {
  showState(own, notice("", "Applying…"));
  byId("plan-close").focus();
  try {
    const report = await ask(`${own.path}?@timeout=${APPLY_SECONDS}`, {
      body: JSON.stringify({ ...own.args, force: force.checked || undefined }),
      signal: AbortSignal.timeout((APPLY_SECONDS + 5) * 1000),
      writes: true,
    });
    const step = own.args.steps?.[0];
    showState(own, notice("good", "Done."), step?.op === "add" && howToStart(step, report));
  } catch (error) {
    showState(own, failure(error));
  }
}

function describeChange({ before, after, joint, members }, { steps }) {
  const cell = (n) => h("td", {}, n < 0 ? "no majority" : n);
  const row = (name, field) =>
    h("tr", {}, h("th", { scope: "row" }, name), cell(before[field]), cell(after[field]));
  return [
    h("table", {},
      h("thead", {}, h("tr", {}, h("td"), h("th", {}, "Before"), h("th", {}, "After"))),
      h("tbody", {}, row("Voters", "voters"), row("Majority", "majority"),
        row("Answering", "answer"), row("May fail", "spare"))),
    h("p", {}, `Members afterwards: ${members.map((m) => `${m.id} (${m.role})`).join(", ")}.`),
    joint && h("p", {}, "Until the change is complete, the old and the new majority must agree."),
    steps[0].op === "remove" && h("p", {}, "The id of a removed node can never be used again."),
  ];
}

function describeTransfer({ from, to, missing }) {
  return h("p", {}, `Node ${from} hands over to node ${to}, which lacks
    ${count(missing, "entry", "entries")}. New writes wait meanwhile. If node ${to} has not taken
    over within an election timeout, node ${from} remains the leader.`);
}

function describeResync({ node, from, discards, snapshot, replay, queries }) {
  return h("p", {}, `Node ${node} discards its state at index ${integer(discards)}, and keeps its
    log and its vote. It fetches a snapshot of node ${from} at index ${integer(snapshot)} or newer,
    and applies ${count(replay, "entry", "entries")} after it.
    ${count(queries, "other node answers", "other nodes answer")} queries meanwhile.`);
}

function howToStart({ node, addr }, { members }) {
  const others = members.filter((m) => m.id !== node).map((m) => `${m.id}=${m.addr}`);
  return [
    h("p", {}, "Start the node with the flags that the other nodes share, and these:"),
    h("pre", {}, `tidelock node --id ${node} --listen ${addr} --join ${others.join(",")}`),
  ];
}

force.onchange = () => (apply.disabled = !force.checked);
byId("plan-close").onclick = () => dialog.close();
onSubmit(dialog.querySelector("form"), () => {
  carryOut(proposal); // not awaited: the dialog may be closed and used for another change
});
