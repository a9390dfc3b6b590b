// What a client remembers of each machine that it calls.

import { NO_HISTORY } from "./histories.js";
import type { Reply } from "./http.js";

const DEFAULT = "default";
const MAX_MACHINES = 4096; // that are remembered for later views

let lastStamp = 0;

/** Returns a number that orders events. The clock of a page is too coarse for that. */
export const stamp = (): number => ++lastStamp;

/** Where an answer comes from. */
export interface Origin {
  /** The stamp of its request. */
  readonly sent: number;
  /** The history of the machine, if the answer states one. */
  readonly history?: string;
  /** Its node may be behind the leader. */
  readonly mayLag?: boolean;
}

/** A machine. A name may have several of these, if a view has outlasted MAX_MACHINES others. */
export class Machine {
  /** The highest log index of a result in the present history. */
  index = 0;
  /** Indexes and sessions from before this stamp may be those of a replaced machine. */
  forgottenAt = 0;
  /** Selects its node; see Nodes.of. */
  place: number;
  /** The number of nodes that its stale and bounded reads have left; see Nodes.ofLocalReads. */
  skips = 0;
  /** It changes when the machine is restored, recovered, or dropped and created again. */
  private history: string | undefined;
  private learnedAt = 0;
  private former: string | undefined;
  private forgottenIndex = 0;

  /** path follows /v1. The client's own machine is the one that the client was made for. */
  constructor(readonly name: string, readonly path: string, readonly isOwn: boolean) {
    let hash = 0x811c9dc5; // FNV-1a
    for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x1000193);
    this.place = (hash ^ (hash >>> 15)) >>> 0;
  }

  /** Returns the history of the machine that a response states. */
  historyIn({ headers }: Reply): string | undefined {
    // A proxy may lead the path of the default machine to a named one.
    const history = headers.get("Raft-Machine-History") ??
      (this.name === DEFAULT ? headers.get("Raft-History") : undefined);
    return history && history !== NO_HISTORY.id ? history : undefined;
  }

  /** Returns the history from which a caller's index most likely comes. */
  historyOf(index: number): string | undefined {
    const isForgotten = index > this.index && index <= this.forgottenIndex;
    return (isForgotten && this.former) || this.history;
  }

  /** Records the history and the index of an answer, unless the answer is out of date. */
  note({ sent, history, mayLag }: Origin, index = 0): void {
    if (history && history !== this.history) {
      if (sent < this.learnedAt || (mayLag && history === this.former)) return;
      if (this.history) this.forget();
      else if (sent < this.forgottenAt) return;
      [this.former, this.history, this.learnedAt] = [this.history, history, stamp()];
    }
    const isOfNewHistory = history !== undefined && this.learnedAt > this.forgottenAt;
    if (sent > this.forgottenAt || isOfNewHistory) this.index = Math.max(this.index, index);
  }

  /** Forgets the machine if a request, with the stamp sent, has not found it. */
  noteError(sent: number, { error, status }: { error: string; status: number }): void {
    if (error === "no_machine" && status === 404 && sent > this.learnedAt) this.forget();
  }

  forget(): void {
    this.forgottenIndex = this.index || this.forgottenIndex;
    [this.index, this.forgottenAt] = [0, stamp()];
  }
}

export class Machines {
  readonly own: Machine;
  /** The one that was used last is the last. */
  private readonly recent = new Map<string, Machine>();

  constructor(name: string | undefined, path: string) {
    this.own = new Machine(name ?? DEFAULT, path, true);
  }

  /** Returns the machine of a name, or throws a TypeError. */
  get(name: string): Machine {
    if (checkedMachine(name) === this.own.name) return this.own;
    const machine = this.recent.get(name) ??
      new Machine(name, name === DEFAULT ? "" : `/machines/${name}`, false);
    this.recent.delete(name);
    this.recent.set(name, machine);
    trim(this.recent, MAX_MACHINES);
    return machine;
  }
}

/** Returns a name that a machine can have, which is safe in a path. */
export function checkedMachine(name: unknown): string {
  if (typeof name === "string" && /^[a-z][a-z0-9_-]{0,62}$/.test(name)) return name;
  const got = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : typeof name;
  throw new TypeError("the name of a machine must have 1 to 63 lower-case letters, digits, - or " +
    `_, and begin with a letter, got ${got}`);
}

/** Removes the oldest keys beyond a number. */
export function trim(all: Map<string, unknown> | Set<string>, most: number): void {
  if (all.size <= most) return;
  for (const oldest of all.keys()) {
    all.delete(oldest);
    if (all.size <= most) return;
  }
}
