// @ts-check
// Decides the state that the table shows for a machine, from the list and the findings of cluster why.

/**
 * @typedef {object} Listed an element of GET /v1/machines
 * @property {string} name
 * @property {string} state
 * @property {number[]} replicas
 * @property {number} [leader]
 * @property {boolean} [moving]
 * @property {number[]} [silent]
 * @property {number} [size]
 * @property {number} [max_size]
 * @property {string} [script]
 * @property {string} [script_name]
 * @property {number} [script_version]
 * @property {string} [script_hash]
 */

/**
 * @typedef {import("./findings.js").Finding} Finding
 * @typedef {{ node: number, role: string, member?: string }} Member
 * @typedef {{ findings: Finding[], nodes: Member[] }} Health the answer of GET /v1/cluster/nodes
 * @typedef {Listed & { tone: string, problems: Finding[] }} Judged
 */

// The states with their tones, the worst first.
const TONES = new Map([
  ["no leader", "bad"], ["full", "bad"], ["failing", "bad"], ["degraded", "warn"], ["warning", "warn"],
  ["not checked", ""], ["creating", "accent"], ["moving", "accent"], ["ready", "good"],
]);
export const STATES = [...TONES.keys()];

// The causes that give a machine a state of their own. Any other error makes it degraded.
const FULL = ["machine_full", "no_memory", "no_room"];
const FAILING = ["function_crashes", "conversion_stopped", "calls_fail", "calls_held", "timers_held"];

/**
 * judge gives each machine its state and its findings. Only a machine without problems is green.
 * @param {Listed[]} machines
 * @param {Health} [health]
 * @returns {Judged[]}
 */
export function judge(machines, health) {
  const findings = byMachine(health?.findings ?? []);
  const isChecked = health !== undefined && !health.findings.some((f) => f.cause === "survey_failed");
  const silentVoters = health?.nodes.filter((n) => n.role === "unreachable" && n.member === "voter");
  return machines.map((listed) => {
    const m = listed.name === "default" ? { ...listed, silent: silentVoters?.map((n) => n.node) ?? [] } : listed;
    const problems = findings.get(m.name) ?? [];
    const state = stateOf(m, problems, isChecked);
    return { ...m, state, problems, tone: TONES.get(state) ?? "" };
  });
}

/**
 * byMachine returns one finding of each cause for each machine. The default machine gets the findings
 * that name no machine. A warning about the cluster, or one that follows from another finding, says
 * nothing of a machine's state.
 * @param {Finding[]} findings
 */
function byMachine(findings) {
  /** @type {Map<string, Finding[]>} */
  const all = new Map();
  for (const f of findings) {
    const decidesState = f.severity === "error" || [...FULL, ...FAILING].includes(f.cause);
    const isOfMachines = f.machines && !f.follows;
    if (!decidesState && !isOfMachines) continue;
    for (const name of f.machines ?? ["default"]) {
      const known = all.get(name) ?? [];
      if (!known.some(({ cause }) => cause === f.cause)) all.set(name, [...known, f]);
    }
  }
  return all;
}

/**
 * @param {Listed} m
 * @param {Finding[]} problems
 * @param {boolean} isChecked
 */
function stateOf({ state, leader, moving, silent }, problems, isChecked) {
  if (state !== "ready") return state;
  if (!leader) return "no leader";
  if (problems.some((f) => FULL.includes(f.cause))) return "full";
  if (problems.some((f) => FAILING.includes(f.cause))) return "failing";
  if (moving) return "moving";
  if (silent?.length || problems.some((f) => f.severity === "error")) return "degraded";
  if (problems.length > 0) return "warning";
  return isChecked ? "ready" : "not checked";
}
