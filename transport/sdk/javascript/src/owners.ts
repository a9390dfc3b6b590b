// The sessions of a client's users, in which commands get their tickets.

import { Problem } from "./answers.js";
import type { Attempt, Flight, SessionFor } from "./lanes.js";
import { type Machine, trim } from "./machines.js";
import type { Node, Nodes } from "./nodes.js";
import { now } from "./platform.js";
import type { Session } from "./sessions.js";
import { hasClaims, loginOf } from "./users.js";
import { Exchange } from "./wire.js";

const MAX_SESSIONS = 4096; // one for each login and machine
const CLOSE_SECONDS = 1; // for closing a session, and after which no further one is closed

/** The session of a token and its renewals at a machine. Their commands are in one Sequence. */
interface Owner {
  /** The node for which the session has last numbered commands. */
  node: Node;
  readonly machine: Machine;
  session?: Session;
  opening?: Promise<Problem | undefined>;
}

const needsTicket = ({ call }: Attempt): boolean =>
  call.kind === "command" && call.key === undefined && !call.ticket;

export class Owners {
  /** The one that was used last is the last. */
  private readonly all = new Map<string, Owner>();

  constructor(private readonly nodes: Nodes) {}

  get size(): number {
    return this.all.size;
  }

  readonly sessionFor: SessionFor = (machine, token, commands) => {
    const owner = this.all.get(nameOf(machine, token));
    const node = this.nodes.leaders.of(machine);
    return owner && hasRoom(owner, node, machine, commands) ? owner.session : undefined;
  };

  /** Gives a ticket to each command that needs one. Reports false if no open session has room. */
  number(flight: Flight, node: Node): boolean {
    const { lane: { machine }, token, attempts, after } = flight;
    const calls = flight.unanswered.filter(needsTicket).map(({ call }) => call);
    if (calls.length === 0) return true;
    const owner = this.use(machine, token, node);
    // A flight that follows another was taken for the present session, and must stay in that.
    if (!owner.session || !(after || hasRoom(owner, node, machine, attempts.length))) return false;
    owner.node = node;
    owner.session.number(calls, token);
    return true;
  }

  /** Opens a session for the token of an exchange, or waits for the one that is being opened. */
  open(exchange: Exchange): Promise<Problem | undefined> {
    const owner = this.use(exchange.machine, exchange.token, exchange.node);
    return (owner.opening ??= open(owner, exchange));
  }

  /** Leaves the sessions of a machine that may have been replaced. */
  forget(machine: Machine, isGone: boolean): void {
    for (const [name, owner] of this.all) {
      if (owner.machine.name !== machine.name) continue;
      owner.session?.doubt(); // the opening of the next one closes it
      if (isGone) this.all.delete(name);
    }
  }

  /** Lets the cluster drop the last results, after all calls have ended. Else they would expire. */
  async close(): Promise<void> {
    const owners = [...this.all.values()];
    this.all.clear();
    const { signal } = new AbortController();
    const { leaders } = this.nodes;
    const end = now() + CLOSE_SECONDS;
    for (const { node, machine, session } of owners) {
      if (!session?.isUnneeded || !this.nodes.all.includes(node)) continue;
      const exchange = new Exchange(node, machine, session.token, CLOSE_SECONDS, signal, leaders);
      if (!(await exchange.closeSession(session)) || now() > end) return;
    }
  }

  private use(machine: Machine, token: string, node: Node): Owner {
    const name = nameOf(machine, token);
    const owner = this.all.get(name) ?? { node, machine };
    this.all.delete(name);
    this.all.set(name, owner);
    trim(this.all, MAX_SESSIONS); // their sessions are left to expire
    return owner;
  }
}

/** No token has a space, so none can pass for the login of another, or for another machine's. */
function nameOf(machine: Machine, token: string): string {
  const login = hasClaims(token) ? loginOf(token) : token;
  return machine.isOwn ? login : `${machine.path}/ ${login}`;
}

/** Reports whether an owner's session takes so many new commands at a node. */
function hasRoom(owner: Owner, node: Node, machine: Machine, commands: number): boolean {
  const { session } = owner;
  if (!session || session.stamp < machine.forgottenAt) return false;
  // A node whose history a proxy hides may be of another cluster.
  const isPeer = node.history !== undefined && node.history.id === owner.node.history?.id;
  const knowsSession = node === owner.node || isPeer;
  return knowsSession && session.hasRoom(commands, isPeer);
}

async function open(owner: Owner, exchange: Exchange): Promise<Problem | undefined> {
  const old = owner.session;
  owner.session = undefined;
  const opened = await exchange.openSession(old?.isUnneeded ? old : undefined);
  owner.opening = undefined;
  if (opened instanceof Problem) return opened;
  opened.touch(exchange.token);
  [owner.session, owner.node] = [opened, exchange.node];
  return undefined;
}
