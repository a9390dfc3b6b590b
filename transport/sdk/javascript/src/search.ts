// Finds a node that answers, when the current one may be on a host that is down.

import { problemOf } from "./answers.js";
import type { Node, Request } from "./nodes.js";

/** After this time without a response, the other nodes are asked. */
export const SILENT_SECONDS = 0.2;

// The node itself is asked first, so that one which is only busy with the request is kept.
const HEAD_START_SECONDS = 0.05;

/** Watches the requests to a node that has not been heard. It sends nothing if that is quick. */
export class Search {
  /** Each ends a request, because another node has answered. */
  private readonly requests = new Set<() => void>();
  private readonly limit = new AbortController();
  private readonly timers: ReturnType<typeof setTimeout>[];

  /** found is called with the first node that answers. */
  constructor(
    private readonly node: Node,
    others: readonly Node[],
    private readonly model: Request,
    private readonly found: (node: Node) => void,
  ) {
    this.timers = [
      setTimeout(() => void this.ask(node), 1000 * (SILENT_SECONDS - HEAD_START_SECONDS)),
      setTimeout(() => others.forEach((other) => void this.ask(other)), 1000 * SILENT_SECONDS),
    ];
  }

  get hasEnded(): boolean {
    return this.limit.signal.aborted;
  }

  add(leave: () => void): void {
    this.requests.add(leave);
  }

  remove(leave: () => void): void {
    this.requests.delete(leave);
    if (this.requests.size === 0) this.end();
  }

  end(): void {
    for (const timer of this.timers) clearTimeout(timer);
    this.limit.abort();
  }

  /** Sends an empty batch. A node of any version refuses that by itself, and changes nothing. */
  private async ask(node: Node): Promise<void> {
    const request = { ...this.model, method: "POST", path: "/batch", body: "" };
    const problem = await node.transfer(request, this.limit.signal, problemOf);
    const isOfNode = problem.outcome === "declined";
    if (this.hasEnded || !isOfNode || problem.isTransient || problem.wrongUrl !== undefined) return;
    this.end();
    this.found(node);
    if (node !== this.node) for (const leave of this.requests) leave();
  }
}
