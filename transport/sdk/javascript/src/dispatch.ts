// Carries out single attempts, and sends those that are made at the same time together.

import { type Answer, Problem, isProgress, lost } from "./answers.js";
import { Attempt, type Flight, type Lane, type SessionFor } from "./lanes.js";
import { Queue, SLOW_SECONDS, Singles, Waits, extendDeadline } from "./lanes.js";
import type { Limit } from "./limit.js";
import { type Machine, trim } from "./machines.js";
import type { Node, Nodes } from "./nodes.js";
import type { Settings } from "./options.js";
import { Entrance, Senders, Sequence } from "./order.js";
import { admit, ofOpening, outcomeOfLeaving } from "./outcomes.js";
import { afterCallbacks, now, randomId } from "./platform.js";
import { OWN_KEY, type Session } from "./sessions.js";
import { Slots } from "./slots.js";
import { hasClaims, loginOf } from "./users.js";
import { type Call, Exchange } from "./wire.js";

const MAX_SESSIONS = 4096; // one for each login and machine
const CLOSE_SECONDS = 1; // for closing a session, and after which no further one is closed
const MIN_ATTEMPT_SECONDS = 1; // down to which one is shortened to leave time for another node

/** The session of a token and its renewals at a machine. Their commands are in one Sequence. */
interface Owner {
  /** The node for which the session has last numbered commands. */
  node: Node;
  readonly machine: Machine;
  session?: Session;
  opening?: Promise<Problem | undefined>;
}

/** Sends attempts to their machines' nodes. */
export class Dispatcher {
  readonly senders = new Senders();
  /** Those of the client's own machine, and of the others that have commands. */
  private readonly entrances = new Map<string, Entrance>();
  private readonly lanes = new Map<string, Lane>();
  private readonly slots = new Slots((lane) => this.pump(lane));
  /** The one that was used last is the last. */
  private readonly owners = new Map<string, Owner>();
  /** Saves ownerName from parsing a token for each command. */
  private parsed = { token: "", login: "" };

  constructor(private readonly settings: Settings, readonly nodes: Nodes) {}

  /** Returns the URL of the node for the next command of a machine. */
  urlOf(machine: Machine): string {
    return this.nodes.leaders.of(machine).url;
  }

  /** Gives a command its place in the order. Later ones wait until end is called for it. */
  begin(call: Call): void {
    if (call.kind !== "command") return;
    const entrance = this.entranceOf(call);
    entrance.commands++;
    entrance.begin(call);
  }

  /** Records that a call pauses after its token function has failed. wake ends that pause. */
  lacksToken(call: Call, wake: (() => void) | undefined): void {
    if (call.kind === "command") this.entranceOf(call).lacksToken(call, wake);
  }

  end(call: Call): void {
    if (call.kind !== "command") return;
    const { machine } = call;
    this.leaveOrder(call);
    if (--this.entranceOf(call).commands > 0 || machine.isOwn) return;
    this.entrances.delete(machine.name);
  }

  /** Leaves the sessions of a machine that may have been replaced, and its index if it is. */
  forget(machine: Machine, isGone: boolean): void {
    for (const [key, owner] of this.owners) {
      if (owner.machine.name !== machine.name) continue;
      owner.session?.doubt(); // the opening of the next one closes it
      if (isGone) this.owners.delete(key);
    }
    if (isGone) machine.forget();
  }

  attempt(call: Call, token: string, limit: Limit): Promise<Answer> {
    if (limit.isReached) return Promise.resolve(limit.problem("unsent"));
    this.senders.note(token);
    return new Promise((resolve) => {
      const attempt = new Attempt(call, token, limit, resolve);
      limit.review = () => this.review(attempt);
      limit.interrupt = () => this.abandon(attempt);
      if (call.kind !== "command" || call.sequence) return this.enter(attempt, "");
      const problem = this.entranceOf(call).arrive(attempt);
      if (problem) answer(attempt, problem);
    });
  }

  /** Lets the cluster drop the last results, after all calls have ended. Else they would expire. */
  async close(): Promise<void> {
    const owners = [...this.owners.values()];
    this.owners.clear();
    const { signal } = new AbortController();
    const { leaders } = this.nodes;
    const end = now() + CLOSE_SECONDS;
    for (const { node, machine, session } of owners) {
      if (!session?.isUnneeded || !this.nodes.all.includes(node)) continue;
      const exchange = new Exchange(node, machine, session.token, CLOSE_SECONDS, signal, leaders);
      if (!(await exchange.closeSession(session)) || now() > end) return;
    }
  }

  private nodeFor(call: Call, machine = call.machine): Node {
    if (call.isLocal) return this.nodes.ofLocalReads(machine);
    return call.kind === "manage" ? this.nodes.of(machine) : this.nodes.leaders.of(machine);
  }

  /** Ends an attempt whose caller has left. */
  private abandon(attempt: Attempt): void {
    if (attempt.isAnswered) return;
    const { call: { machine, isLocal }, flight, limit } = attempt;
    const node = flight?.node ?? this.nodeFor(attempt.call);
    const problem = limit.problem(outcomeOfLeaving(attempt.isSent), node.describe(machine.path));
    if (flight) flight.isAbandoned = true;
    // Otherwise calls with a short timeout would stay at a node that is cut off from its peers.
    if (flight && limit.isTimedOut) this.nodes.leave(node, machine, problem, isLocal);
    answer(attempt, problem);
  }

  /** A node gets only half of the time that its callers have left, if there is another. */
  private secondsFor(node: Node, { attempts }: Flight): number {
    const { attempt } = this.settings;
    if (!this.nodes.hasOthers(node)) return attempt;
    const left = attempts.reduce((last, { limit }) => Math.max(last, limit.deadline), 0) - now();
    if (left <= MIN_ATTEMPT_SECONDS) return attempt;
    return Math.min(attempt, Math.max(left / 2, MIN_ATTEMPT_SECONDS));
  }

  /** Extends the deadline of an attempt that still waits for its turn when its time is up. */
  private review(attempt: Attempt): void {
    const { lane, flight } = attempt;
    if (!lane || attempt.isAnswered) return;
    this.slots.updateAnsweredAt(lane);
    extendDeadline(attempt, flight ?? lane);
  }

  private entranceOf({ machine }: Call): Entrance {
    let entrance = this.entrances.get(machine.name);
    if (!entrance) {
      entrance = new Entrance(this.senders, (attempt, user) => this.enter(attempt, user));
      this.entrances.set(machine.name, entrance);
    }
    return entrance;
  }

  private leaveOrder(call: Call): void {
    const { sequence } = call;
    if (!sequence) return this.entranceOf(call).end(call);
    call.sequence = undefined;
    sequence.remove(call);
    this.scheduleLate(sequence);
  }

  /** Adds an attempt to its lane. The user matters for a command that has no place yet. */
  private enter(attempt: Attempt, user: string): void {
    const { call, token } = attempt;
    const { machine } = call;
    let lane: Lane;
    if (call.kind === "manage") {
      // One machine creates and drops all others, so these lanes share an account.
      lane = this.laneOf(machine, "manage", (name) => new Singles(name, machine, false, ""));
    } else if (!call.ticket && this.nodeFor(call).isOld) {
      if (call.kind === "command") this.leaveOrder(call); // version 0.5 has no order
      const waits = call.waitUntil !== undefined;
      lane = this.laneOf(machine, `single ${waits}`, (name) => new Singles(name, machine, waits));
    } else if (call.kind === "command") {
      call.sequence ??= this.laneOf(machine, `command ${user}`, (n) => new Sequence(n, machine));
      lane = call.sequence;
    } else {
      const kind = call.kind === "await" ? Waits : Queue;
      const reads = call.reading ? `${call.isLocal ? "local" : ""}${call.history ?? ""}` : "";
      lane = this.laneOf(machine, `${call.kind}${reads} ${token}`, (n) => new kind(n, machine));
    }
    attempt.lane = lane;
    attempt.queuedAt = now();
    lane.add(attempt);
    this.schedule(lane);
  }

  private laneOf<L extends Lane>(machine: Machine, kind: string, make: (name: string) => L): L {
    const name = machine.isOwn ? kind : `${machine.path}/ ${kind}`;
    if (!this.lanes.has(name)) this.lanes.set(name, make(name));
    return this.lanes.get(name) as L;
  }

  /** Pumps after the callers that are about to call have done so. */
  private schedule(lane: Lane): void {
    if (lane.isDue) return;
    lane.isDue = true;
    void Promise.resolve().then(() => {
      lane.isDue = false;
      this.pump(lane);
    });
  }

  /** Pumps after the callers that have just got their answers have called again. */
  private scheduleLate(lane: Lane): void {
    if (lane.isEmpty) return this.pump(lane);
    if (lane.isDueLate) return;
    lane.isDueLate = true;
    afterCallbacks(() => {
      lane.isDueLate = false;
      this.pump(lane);
    });
  }

  /** Begins the flights of a lane, now or when there is room for them. */
  private pump(lane: Lane): void {
    while (!lane.isEmpty) {
      if (!lane.hasSlot()) {
        lane.timer ??= setTimeout(() => {
          lane.timer = undefined;
          this.pump(lane);
        }, 1000 * SLOW_SECONDS);
        return;
      }
      if (!lane.isWaiting && !this.slots.hasRoom(lane)) return this.slots.enqueue(lane);
      const flight = lane.take(this.sessionFor);
      if (!flight) break;
      for (const attempt of flight.attempts) extendDeadline(attempt, lane);
      void this.fly(lane, flight);
    }
    clearTimeout(lane.timer);
    lane.timer = undefined;
    if (!lane.isEmpty || lane.flights.size > 0) return;
    this.slots.dequeue(lane);
    if (this.lanes.get(lane.name) === lane) this.lanes.delete(lane.name);
  }

  private async fly(lane: Lane, flight: Flight): Promise<void> {
    const { machine } = lane;
    const { call } = flight.attempts[0] as Attempt;
    const node = (flight.node = this.nodeFor(call, machine));
    const isFollowed = !call.isLocal && node !== this.nodes.of(machine);
    const failure = (error: unknown): Problem => lost(node.describe(machine.path), error);
    const { signal } = flight.limit;
    const seconds = this.secondsFor(node, flight);
    const exchange = new Exchange(node, machine, flight.token, seconds, signal, this.nodes.leaders);
    lane.flights.add(flight);
    if (!lane.isWaiting) this.slots.take(lane);
    const problem = await this.send(lane, flight, exchange).catch(failure);
    const { unanswered } = flight;
    if (unanswered.length > 0) {
      if (problem && isProgress(problem)) this.slots.noteAnswer(lane, flight);
      for (const attempt of unanswered) extendDeadline(attempt, flight);
      let reason = problem ?? failure("the answer is cut off");
      // The client has chosen the leader by itself, which must not cost a call its only attempt.
      if (isFollowed && reason.isSilence) reason = reason.with({ hasMoved: true });
      this.fail(unanswered, exchange, reason);
    }
    lane.flights.delete(flight);
    flight.attempts = []; // see the end of send
    if (!lane.isWaiting) this.slots.release(lane);
    this.scheduleLate(lane);
  }

  /** Gives attempts the problem of their request. */
  private fail(attempts: Attempt[], { node, machine }: Exchange, problem: Problem): void {
    const isFaulty =
      problem.isTransient || problem.outcome === "unknown" || problem.wrongUrl !== undefined;
    if (problem.lacksRoute) node.markOld();
    // A command that has a ticket needs a newer node.
    const isStranded = problem.lacksRoute && attempts.some((attempt) => attempt.call.ticket);
    if (isStranded) problem = problem.with({ status: 0, lacksRoute: false });
    if (isStranded || (isFaulty && !problem.lacksRoute && !problem.isOversize)) {
      this.nodes.leave(node, machine, problem, attempts[0]?.call.isLocal);
    }
    for (const attempt of attempts) answer(attempt, problem);
  }

  /** Resolves to the problem of the attempts that it has not answered. */
  private async send(lane: Lane, flight: Flight, exchange: Exchange): Promise<Problem | undefined> {
    const deliver = (attempt: Attempt | undefined, got: Answer): void => {
      if (isProgress(got)) this.slots.noteAnswer(lane, flight);
      else if (attempt) extendDeadline(attempt, flight);
      const { machine } = attempt?.call ?? lane;
      const isLocal = attempt?.call.isLocal;
      if (got instanceof Problem) {
        machine.noteError(exchange.origin.sent, got);
        if (got.isTransient) this.nodes.leave(exchange.node, lane.machine, got, isLocal);
      } else {
        machine.note(exchange.origin, got.index);
        attempt?.call.ticket?.session.touch(exchange.token);
      }
      if (attempt) answer(attempt, got);
    };
    const first = flight.attempts[0];
    if (lane.isSingle && first) {
      if (needsTicket(first)) first.call.key = `${OWN_KEY}key:${randomId()}`;
      if (!markSent(first)) return undefined;
      const got = await exchange.single(first.call);
      if (got instanceof Problem) return got.with({ lacksRoute: false });
      deliver(first, got);
      return undefined;
    }
    if (flight.attempts.some(needsTicket)) {
      const problem = await this.number(flight, exchange);
      if (problem) return ofOpening(problem);
      this.schedule(lane); // later commands can follow these now
    }
    const attempts = flight.unanswered.filter(markSent);
    if (attempts.length === 0) return undefined;
    const calls = attempts.map((attempt) => attempt.call);
    const problem =
      await exchange.batch(calls, flight.after, (i, got) => deliver(attempts[i], got));
    // The objects of a request outlive young garbage collections, which would copy all its calls.
    attempts.length = calls.length = 0;
    return problem;
  }

  private readonly sessionFor: SessionFor = (machine, token, commands) => {
    const owner = this.owners.get(this.ownerName(machine, token));
    const node = this.nodes.leaders.of(machine);
    return owner && hasRoom(owner, node, machine, commands) ? owner.session : undefined;
  };

  /** Gives each command without a key a ticket, in a session that it opens if necessary. */
  private async number(flight: Flight, exchange: Exchange): Promise<Problem | undefined> {
    const { token, node, machine } = exchange;
    const name = this.ownerName(machine, token);
    const owner = this.owners.get(name) ?? { node, machine };
    this.owners.delete(name);
    this.owners.set(name, owner);
    trim(this.owners, MAX_SESSIONS); // their sessions are left to expire
    const commands = flight.attempts.length;
    // A flight that follows another was taken for the present session, and must stay in that.
    while (!owner.session || !(flight.after || hasRoom(owner, node, machine, commands))) {
      const problem = await (owner.opening ??= open(owner, exchange));
      if (problem) return problem;
    }
    owner.node = node;
    owner.session.number(flight.unanswered.filter(needsTicket).map(({ call }) => call), token);
    return undefined;
  }

  private ownerName(machine: Machine, token: string): string {
    if (token !== this.parsed.token) {
      // No token has a space, so none can pass for the login of another.
      this.parsed = { token, login: hasClaims(token) ? `jwt ${loginOf(token)}` : token };
    }
    return `${machine.path} ${this.parsed.login}`;
  }
}

/** Reports whether an owner's session takes so many new commands at a node. */
function hasRoom(owner: Owner, node: Node, machine: Machine, commands: number): boolean {
  const { session } = owner;
  if (!session || session.stamp < machine.forgottenAt) return false;
  // A node that states no history may be too old for the session of another.
  const isPeer = node.history !== undefined && node.history.id === owner.node.history?.id;
  return (node === owner.node || isPeer) && session.hasRoom(commands, isPeer);
}

const needsTicket = ({ call }: Attempt): boolean =>
  call.kind === "command" && call.key === undefined && !call.ticket;

/** Reports whether an attempt goes into its request. If not, it has its answer. */
function markSent(attempt: Attempt): boolean {
  if (admit(attempt.call)) return (attempt.isSent = true);
  const message = "an attempt may have been applied, and the cluster may have forgotten its " +
    "idempotency key; read the state before a repetition";
  answer(attempt, new Problem("key_forgotten", message, "unsent", 410));
  return false;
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

/** Ends an attempt, and its request if that goes on only for callers who have left. */
function answer(attempt: Attempt, got: Answer): void {
  attempt.isAnswered = true;
  attempt.resolve(got);
  const { flight } = attempt;
  if (flight?.isAbandoned && flight.attempts.every((each) => each.isAnswered)) flight.limit.abort();
}
