// Sends the calls of each machine to its leader, if that is one of the client's nodes.
//
// Each response of a node states its id, and a follower also states the id of the leader. No call
// waits for the client to find that node: until then, the follower passes the calls on.

import type { Problem } from "./answers.js";
import type { Machine } from "./machines.js";
import type { Node, Nodes } from "./nodes.js";
import { now } from "./platform.js";
import { SILENT_SECONDS } from "./search.js";
import { onAbort } from "./signals.js";

// The time between two questions to a node, while a leader is not found.
const SILENT_ASK_SECONDS = 2; // if the node has not answered, or is down
const ASK_SECONDS = 30;

// No machine turns to a node for some time after a failure there. Each missing answer may have
// stalled calls, so it multiplies that time, until the node has not failed for MAX_SHUN_SECONDS.
const MIN_SHUN_SECONDS = 1;
const MAX_SHUN_SECONDS = 64;
const SHUN_FACTOR = 4;

export class Leaders {
  private readonly followed = new WeakMap<Machine, Node>();
  private readonly shunned = new WeakMap<Node, { until: number; seconds: number }>();
  /** The last question to each node. Its time is infinite while it is under way. */
  private readonly asked = new WeakMap<Node, { time: number; isAnswered: boolean }>();

  constructor(private readonly nodes: Nodes, private readonly closed: AbortSignal) {}

  /** Returns the node for the next call that the leader of a machine must answer. */
  of(machine: Machine): Node {
    const node = this.followed.get(machine);
    const isUsable = node && !node.isDown && !node.isShared && this.nodes.all.includes(node);
    return isUsable ? node : this.nodes.of(machine);
  }

  /** Records that a follower has named the leader of a machine. */
  note(machine: Machine, follower: Node, id: string): void {
    if (this.of(machine) !== follower || this.follow(machine, follower, id)) return;
    const due = this.nodes.all.filter((node) => node !== follower && this.isDue(node));
    if (due.length === 0) return;
    const found = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    void Promise.all(due.map(async (node) => {
      await this.ask(node, found.signal);
      if (this.of(machine) === follower) this.follow(machine, follower, id);
      // The question to a silent node would keep the process alive.
      if (node.raftId === id) timer ??= setTimeout(() => found.abort(), 1000 * SILENT_SECONDS);
    })).then(() => clearTimeout(timer));
  }

  /** Stops following a node at which a request for a machine has failed. */
  leave(node: Node, machine: Machine, problem: Problem): void {
    if (this.followed.get(machine) !== node) return;
    this.followed.delete(machine);
    if (this.isShunned(node)) return;
    const last = this.shunned.get(node);
    const isRepeated = last && now() < last.until + MAX_SHUN_SECONDS;
    const before = isRepeated ? last.seconds : MIN_SHUN_SECONDS;
    const longer = Math.min(SHUN_FACTOR * before, MAX_SHUN_SECONDS);
    const seconds = problem.error === "no_answer" ? longer : MIN_SHUN_SECONDS;
    this.shunned.set(node, { until: now() + seconds, seconds });
  }

  /** Reports whether it has found the leader. Another cluster has nodes with the same ids. */
  private follow(machine: Machine, follower: Node, id: string): boolean {
    const leader = this.nodes.all.find((node) => {
      const isLeader = node.raftId === id && node.history?.id === follower.history?.id;
      return isLeader && !node.isDown && !node.isShared && !this.isShunned(node);
    });
    if (!leader) return false;
    leader.isHeard = true;
    this.followed.set(machine, leader);
    return true;
  }

  private isShunned(node: Node): boolean {
    return now() < (this.shunned.get(node)?.until ?? 0);
  }

  private isDue(node: Node): boolean {
    if (this.closed.aborted || this.isShunned(node)) return false;
    const last = this.asked.get(node);
    const seconds = last?.isAnswered && !node.isDown ? ASK_SECONDS : SILENT_ASK_SECONDS;
    return !last || now() >= last.time + seconds;
  }

  private async ask(node: Node, found: AbortSignal): Promise<void> {
    this.asked.set(node, { time: Infinity, isAnswered: false });
    const limit = new AbortController();
    const stops = [this.closed, found].map((signal) => onAbort(signal, () => limit.abort()));
    const isAnswered = await node.identify(limit.signal);
    for (const stop of stops) stop();
    if (isAnswered && !node.isStranger) node.isDown = false;
    this.asked.set(node, { time: now(), isAnswered });
  }
}
