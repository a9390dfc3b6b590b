// Finds a node that answers, when the current one may be on a host that is down.

import { problemOf } from "./answers.js";
import type { Node, Request } from "./nodes.js";
import { now, sleep } from "./platform.js";

/** After this time without a response, the other nodes are asked. */
export const SILENT_SECONDS = 0.2;
const HEARD_SECONDS = 1.5; // for a node that has been heard, as leaving it ends its requests

// The node itself is asked first, so that one which is only busy with the request is kept.
const HEAD_START = 0.25; // of that time

// An upload may fill the link, and the node's question may need a new connection. So the node then
// gets further time: for one lost packet, and a multiple of the time that the other node has taken.
const LOSS_SECONDS = 1;
const SLOW_LINK_FACTOR = 8;

/** Watches the requests to a node until one has a response. It sends nothing if that is quick. */
export class Search {
  hasEnded = false;
  /** Each ends a request, because another node has answered. */
  private readonly requests = new Set<() => void>();
  /** Ends the questions, once there are some. */
  private limit: AbortController | undefined;
  private timer: ReturnType<typeof setTimeout>;
  private readonly asked = new Set<Node>();

  /** found is called with the first node that answers. */
  constructor(
    private readonly node: Node,
    private readonly all: () => readonly Node[],
    private readonly model: Request,
    private readonly found: (node: Node) => void,
  ) {
    this.timer = this.plan(node.isHeard ? HEARD_SECONDS : SILENT_SECONDS);
  }

  add(leave: () => void): void {
    this.requests.add(leave);
  }

  remove(leave: () => void): void {
    this.requests.delete(leave);
    if (this.requests.size === 0) this.end();
  }

  end(): void {
    this.hasEnded = true;
    clearTimeout(this.timer);
    this.limit?.abort();
  }

  /** Asks the nodes after some time, and again while a lookup may find further ones. */
  private plan(seconds: number): ReturnType<typeof setTimeout> {
    const { node } = this;
    return setTimeout(() => {
      const mayChange = node.address?.host.mayChange;
      const others = this.all().filter((other) => other !== node);
      this.timer = setTimeout(() => {
        if (mayChange) this.timer = this.plan(SILENT_SECONDS);
        for (const other of others) void this.ask(other);
      }, HEAD_START * (1000 * seconds));
      if (others.length > 0) void this.ask(node);
    }, (1 - HEAD_START) * (1000 * seconds));
  }

  /** Sends an empty batch. A node of any version refuses that by itself, and changes nothing. */
  private async ask(node: Node): Promise<void> {
    if (this.asked.has(node)) return;
    this.asked.add(node);
    const request = { ...this.model, method: "POST", path: "/batch", body: "", history: undefined };
    this.limit ??= new AbortController();
    const [{ signal }, began] = [this.limit, now()];
    const problem = await node.transfer(request, signal, problemOf);
    if (node !== this.node && this.node.uploads.areUnderWay) {
      await sleep(LOSS_SECONDS + SLOW_LINK_FACTOR * (now() - began), [signal]);
    }
    const isOfNode = problem.outcome === "declined" && !node.isStranger;
    if (this.hasEnded || !isOfNode || problem.isTransient || problem.wrongUrl !== undefined) return;
    this.end();
    this.found(node);
    if (node !== this.node) for (const leave of this.requests) leave();
  }
}
