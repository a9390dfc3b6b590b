// Which cluster a client with several nodes belongs to.
//
// Each response states the history of its node, and a node refuses a request for another history. A
// new client names NO_HISTORY, so its first request is refused. After any such refusal, the client
// asks all its nodes, and chooses. It never chooses a history over a descendant that two nodes
// state. A single node may be a trial restore at an outdated address.
//
// A proxy may drop those headers. The message of a refusal then gives the history, without
// ancestors.

import type { Node } from "./nodes.js";
import { type Signal, onAbort } from "./signals.js";
import { historyIdIn } from "./texts.js";

const POLL_SECONDS = 1; // for which the choice waits for nodes that do not answer
const MINORITY_SECONDS = 0.25; // the same, once they are too few for a majority

export interface History {
  readonly id: string;
  /** The id of the one that it continues. */
  readonly after?: string | null;
  /** The id of the one before that. */
  readonly earlier?: string | null;
}

/** Is that of a node that has none yet, and of a client that has chosen none. */
export const NO_HISTORY: History = { id: "0".repeat(16) };

/** It is undefined if a proxy drops the header Raft-History in both directions. */
type Vote = History | undefined;

export function historyIn(refusal: string): History | undefined {
  const id = historyIdIn(refusal);
  return id ? { id } : undefined;
}

/** The cluster of a client. */
export class Choice {
  private own: History | undefined;
  /** It outlives the requests that wait for it. */
  private poll: Promise<void> | undefined;

  /** all returns no nodes if requests go by fetch: a proxy may allow a page no such header. */
  constructor(private readonly all: () => readonly Node[], private readonly closed: AbortSignal) {}

  /** The number of nodes beside any one. */
  get others(): number {
    return this.all().length - 1;
  }

  /** Returns the history that a request to a node names, unless the node is the only one. */
  wantedAt(node: Node): string | undefined {
    return this.all().some((other) => other !== node) ? (this.own ?? NO_HISTORY).id : undefined;
  }

  /** Takes the history of the only node, whose name may get further addresses. */
  learnFrom(node: Node): void {
    if (this.wantedAt(node) === undefined) this.own = node.history ?? this.own;
  }

  /** Reports whether a node that has just answered would refuse the client's requests. */
  isStranger(node: Node): boolean {
    if (!this.own || !node.history || this.wantedAt(node) === undefined) return false;
    return node.history.id !== this.own.id;
  }

  /** Asks all nodes after one has refused a request. Resolves to whether that node is right. */
  async accepts(node: Node, signal: Signal): Promise<boolean> {
    const stated = node.history;
    if (!stated) return false;
    const isOwn = (): boolean => this.own?.id === stated.id;
    if (isOwn() || signal.aborted || this.closed.aborted) return isOwn();
    const poll = (this.poll ??= this.askAll(node).then((votes) => {
      this.poll = undefined;
      if (!this.closed.aborted) this.conclude(votes);
    }));
    await new Promise<void>((resolve) => {
      const stop = onAbort(signal, resolve);
      void poll.then(stop).then(resolve);
    });
    return isOwn() && !signal.aborted;
  }

  private askAll(first: Node): Promise<Map<Node, Vote>> {
    const votes = new Map([[first, first.history]]);
    const [asked, done, limit] = [new Set([first]), new Set([first]), new AbortController()];
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        clearTimeout(early);
        stop();
        limit.abort();
        resolve(votes);
      };
      const [timer, stop] = [setTimeout(end, 1000 * POLL_SECONDS), onAbort(this.closed, end)];
      let isLate = false;
      const early = setTimeout(() => {
        isLate = true;
        step();
      }, 1000 * MINORITY_SECONDS);
      const ask = async (node: Node): Promise<void> => {
        asked.add(node);
        // Node warns of a leak if a signal has many listeners.
        const own = new AbortController();
        onAbort(limit.signal, () => own.abort());
        const problem = await node.probe(own.signal, { history: NO_HISTORY.id });
        if (limit.signal.aborted) return;
        if (problem.outcome === "declined" || problem.status === 421) votes.set(node, node.history);
        done.add(node);
        step();
      };
      const step = (): void => {
        const all = this.all(); // a lookup may add some
        const given = all.map((node) => votes.get(node));
        const isEnough = isLate && isSettled(this.own ?? NO_HISTORY, given);
        if (isEnough || all.every((node) => done.has(node))) end();
        else for (const node of all) if (!asked.has(node)) void ask(node);
      };
      step();
    });
  }

  private conclude(votes: Map<Node, Vote>): void {
    const own = this.own ?? NO_HISTORY;
    const heard = this.all().filter((node) => votes.has(node));
    const silent = this.all().filter((node) => !votes.has(node));
    const mayBeOwn = silent.filter((node) => (node.history ?? own).id === own.id);
    this.own = choose(own, heard.map((node) => votes.get(node)), mayBeOwn.length);
    // An address that is silent from the start, as the other family of localhost, does not count.
    if (this.own.id !== own.id) for (const node of silent) node.history ??= NO_HISTORY;
    for (const node of heard) node.isDown = this.isStranger(node);
  }
}

const descends = ({ after, earlier }: History, id: string | null | undefined): boolean =>
  Boolean(id) && (after === id || earlier === id);

/** Reports whether a history continues another, or the same one, as after a second restore. */
const replaces = (history: History, other: History): boolean =>
  descends(history, other.id) || descends(history, other.after);

const isKnown = (vote: Vote): vote is History => vote !== undefined && vote.id !== NO_HISTORY.id;

const count = (votes: readonly Vote[], { id }: History): number =>
  votes.filter((vote) => vote?.id === id).length;

/**
 * Returns the history for a client that has had own so far. silent counts the nodes without an
 * answer that may have that history.
 */
function choose(own: History, votes: readonly Vote[], silent: number): History {
  const withAncestors = [own, ...votes].filter((vote) => vote?.after);
  const stated = votes.filter(isKnown).map((h) => withAncestors.find((w) => w?.id === h.id) ?? h);
  const trusted = [own, ...stated.filter((history) => count(votes, history) > 1)];
  const known = stated.filter(({ id }) => !trusted.some((each) => descends(each, id)));
  const related = known.filter((history) => history.id === own.id || replaces(history, own));
  const ranked = related.length > 0 ? related : known;
  const [best] = ranked.sort((a, b) => count(votes, b) - count(votes, a));
  if (!best) return own;
  const [most, untold] = [count(votes, best), votes.filter((vote) => !vote).length];
  if (ranked.some((other) => other.id !== best.id && count(votes, other) === most)) return own;
  const hasAncestor = stated.some(({ id }) => descends(best, id));
  if (own.id === NO_HISTORY.id) return hasAncestor || most >= untold ? best : own;
  // A separate cluster must have taken the place of most nodes. An outage does not suffice.
  return related.length > 0 || most > untold + silent ? best : own;
}

/** Reports whether only a descendant can change the choice. votes has an item for each node. */
function isSettled(own: History, votes: readonly Vote[]): boolean {
  const candidates = own.id === NO_HISTORY.id ? votes.filter(isKnown) : [own];
  return candidates.some((history) => 2 * count(votes, history) > votes.length);
}
