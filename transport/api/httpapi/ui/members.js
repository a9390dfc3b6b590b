// Lists the members, and what can be done with each.

import { byId, h, onSubmit, update } from "./dom.js";
import { failure } from "./format.js";
import { roleBadge } from "./overview.js";
import { propose } from "./plan.js";

// show shows the members in the answers of /v1/cluster/nodes and /v1/cluster/status.
export function show(cluster, { node: self, groups, discovery }) {
  const members = groups?.find((g) => g.group === 1)?.members ?? [];
  byId("by-id").hidden = Boolean(discovery);
  byId("discovered").hidden = !discovery;
  update(byId("member-state"));
  update(byId("member-rows"), members.map((member) => {
    const node = cluster.nodes.find((n) => n.node === member.id);
    return h("tr", {},
      h("td", {}, h("b", {}, `Node ${member.id}`), " ", node && roleBadge(node)),
      h("td", {}, member.role),
      h("td", {}, h("code", {}, member.addr)),
      h("td", {}, h("div", { class: "row end" }, actions(member, cluster.leader, self))));
  }));
}

export function showError(error) {
  update(byId("member-state"), failure(error));
}

// actions returns all buttons, and hides those that do not apply. So the one with the focus keeps
// its meaning when roles change.
function actions({ id, role }, leader, self) {
  const action = (label, applies, ...request) => {
    const title = `${label}: node ${id}`;
    const onclick = () => propose(title, ...request);
    return h("button", { "aria-label": title, hidden: !applies, onclick }, label);
  };
  const steps = (op) => ({ steps: [{ op, node: id }] });
  return [
    action("Resync", id === self && id !== leader, "resync", {}),
    action("Make leader", role === "voter" && id !== leader, "transfer", { to: id }),
    action("Demote", role === "voter", "change", steps("demote")),
    action("Promote", role === "learner", "change", steps("promote")),
    action("Remove", true, "change", steps("remove")),
  ];
}

for (const [form, op, label] of [["add", "add", "Add"], ["move", "address", "Change address"]]) {
  onSubmit(byId(form), ({ node, addr, learner }) => {
    const step = { op, node: Number(node.value), addr: addr.value.trim(), learner: learner?.checked };
    propose(`${label}: node ${step.node}`, "change", { steps: [step] });
  });
}
