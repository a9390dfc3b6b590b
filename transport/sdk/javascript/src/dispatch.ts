// Carries out single attempts, and sends those that are made at the same time together.

import { type Answer, Problem, cancelled, lost } from "./answers.js";
import type { Node, Nodes } from "./nodes.js";
import type { Settings } from "./options.js";
import { now, onAbort, randomId } from "./platform.js";
import { OWN_KEY, type Session } from "./sessions.js";
import { type Call, Exchange } from "./wire.js";

const MAX_BATCH_CALLS = 1024;
const MAX_BATCH_LENGTH = 320 << 10; // in UTF-8, less than the 1 MiB that nginx takes by default
const CALL_LENGTH = 100; // of a line, beside its name, arguments and key
const EAGER_FLIGHTS = 2; // further calls wait for one of these, and so form a batch
const SLOW_SECONDS = 0.05; // after which no call waits for a flight
const MAX_FLIGHTS = 64; // of a lane
const MAX_SESSIONS = 256; // one for each token and node
const CLOSE_SECONDS = 1; // for closing a session

/** One sending of a call. */
interface Attempt {
  readonly call: Call;
  readonly resolve: (answer: Answer) => void;
  isAnswered: boolean;
  /** A request for the call itself has begun. */
  isSent: boolean;
  flight?: Flight;
}

/** A request with its attempts. */
interface Flight {
  readonly attempts: Attempt[];
  readonly began: number;
  readonly limit: AbortController;
}

/** The attempts that can share a request. */
interface Lane {
  readonly name: string;
  readonly token: string;
  /** Its node has no batches. */
  readonly isSingle: boolean;
  /** Its commands have neither a key nor a ticket. */
  readonly needsSession: boolean;
  /** Its requests last, so none waits for another. */
  readonly isWaiting: boolean;
  readonly flights: Set<Flight>;
  queue: Attempt[];
  isDue: boolean;
  timer?: ReturnType<typeof setTimeout>;
}

/** A session takes new commands only at the node that has opened it: another may be too old. */
interface Owner {
  readonly token: string;
  readonly node: Node;
  session?: Session;
  opening?: Promise<Problem | undefined>;
}

/** Sends attempts to the current node. */
export class Dispatcher {
  index = 0;
  private readonly lanes = new Map<string, Lane>();
  private readonly owners = new Map<string, Owner>();
  private isClosed = false;

  constructor(private readonly settings: Settings, private readonly nodes: Nodes) {}

  attempt(call: Call, token: string, signal: AbortSignal | undefined): Promise<Answer> {
    if (this.isClosed || signal?.aborted) return Promise.resolve(cancelled("unsent"));
    return new Promise((resolve) => {
      const stop = signal && onAbort(signal, () => abandon(attempt));
      const end = stop ? (answer: Answer) => (stop(), resolve(answer)) : resolve;
      const attempt: Attempt = { call, resolve: end, isAnswered: false, isSent: false };
      const lane = this.laneOf(call, token);
      lane.queue.push(attempt);
      this.schedule(lane);
    });
  }

  /** Ends all attempts, and lets the cluster drop the last results. Open sessions would expire. */
  async close(): Promise<void> {
    this.isClosed = true;
    for (const lane of this.lanes.values()) {
      clearTimeout(lane.timer);
      lane.queue.splice(0).forEach(abandon);
      for (const flight of lane.flights) flight.attempts.forEach(abandon);
    }
    const owners = [...this.owners.values()];
    this.owners.clear();
    const { signal } = new AbortController();
    for (const { token, node, session } of owners) {
      if (!session?.isUnneeded) continue;
      if (!(await new Exchange(node, token, CLOSE_SECONDS, signal).closeSession(session))) return;
    }
  }

  private laneOf(call: Call, token: string): Lane {
    const isSingle = !call.ticket && this.nodes.current.isOld;
    const needsSession = call.kind === "command" && call.key === undefined && !call.ticket;
    const isWaiting = call.kind === "await" || (isSingle && call.waitUntil !== undefined);
    const kind = +isSingle + 2 * +needsSession + 4 * +isWaiting;
    const name = `${kind} ${call.ticket?.session.name ?? ""} ${token}`;
    let lane = this.lanes.get(name);
    if (!lane) {
      const flights = new Set<Flight>();
      lane = { name, token, isSingle, needsSession, isWaiting, flights, queue: [], isDue: false };
      this.lanes.set(name, lane);
    }
    return lane;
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

  /** Begins flights for the queue, now or when the others have become slow. */
  private pump(lane: Lane): void {
    while (lane.queue.length > 0 && hasSlot(lane)) {
      const flight = { attempts: take(lane), began: now(), limit: new AbortController() };
      for (const attempt of flight.attempts) attempt.flight = flight;
      if (flight.attempts.length > 0) void this.fly(lane, flight);
    }
    if (lane.queue.length > 0) {
      lane.timer ??= setTimeout(() => {
        lane.timer = undefined;
        this.pump(lane);
      }, 1000 * SLOW_SECONDS);
      return;
    }
    clearTimeout(lane.timer);
    lane.timer = undefined;
    if (lane.flights.size === 0 && this.lanes.get(lane.name) === lane) this.lanes.delete(lane.name);
  }

  private async fly(lane: Lane, flight: Flight): Promise<void> {
    const node = this.nodes.current;
    const exchange = new Exchange(node, lane.token, this.settings.attempt, flight.limit.signal);
    lane.flights.add(flight);
    let problem = await this.send(lane, flight, exchange).catch((error) => lost(node.url, error));
    const unanswered = flight.attempts.filter((attempt) => !attempt.isAnswered);
    if (unanswered[0]) {
      problem ??= lost(node.url, "the answer is cut off");
      if (problem.lacksRoute) node.markOld();
      if (problem.lacksRoute && unanswered[0].call.ticket) {
        problem = problem.with({ status: 0, lacksRoute: false }); // its session needs a newer node
      }
      const isFaulty = problem.isTransient || problem.outcome === "unknown";
      if (isFaulty && !problem.lacksRoute && !problem.isOversize) this.nodes.leave(node);
      for (const attempt of unanswered) answer(attempt, problem);
    }
    lane.flights.delete(flight);
    this.schedule(lane);
  }

  /** Resolves to the problem of the attempts that it has not answered. */
  private async send(lane: Lane, flight: Flight, exchange: Exchange): Promise<Problem | undefined> {
    const deliver = (attempt: Attempt | undefined, got: Answer): void => {
      if (!(got instanceof Problem)) {
        this.index = Math.max(this.index, got.index ?? 0);
        attempt?.call.ticket?.session.touch();
      } else if (got.isTransient) {
        this.nodes.leave(exchange.node);
      }
      if (attempt) answer(attempt, got);
    };
    const first = flight.attempts[0];
    if (lane.isSingle && first) {
      if (lane.needsSession) first.call.key = `${OWN_KEY}key:${randomId()}`;
      first.isSent = true;
      const got = await exchange.single(first.call);
      if (got instanceof Problem) return got.with({ lacksRoute: false });
      deliver(first, got);
      return undefined;
    }
    const refusal = lane.needsSession && (await this.number(flight, exchange));
    if (refusal) return refusal.with({ outcome: "unsent" });
    const attempts = flight.attempts.filter((attempt) => !attempt.isAnswered);
    if (attempts.length === 0) return undefined;
    for (const attempt of attempts) attempt.isSent = true;
    const calls = attempts.map((attempt) => attempt.call);
    return exchange.batch(calls, (position, got) => deliver(attempts[position], got));
  }

  /** Gives each command a ticket, in a session that it opens if necessary. */
  private async number(flight: Flight, exchange: Exchange): Promise<Problem | undefined> {
    const { token, node } = exchange;
    const name = `${node.url} ${token}`;
    const owner = this.owners.get(name) ?? { token, node };
    this.owners.set(name, owner);
    for (const oldest of this.owners.keys()) {
      if (this.owners.size <= MAX_SESSIONS) break;
      this.owners.delete(oldest); // its session is left to expire
    }
    while (!owner.session?.hasRoom(flight.attempts.length)) {
      const problem = await (owner.opening ??= open(owner, exchange));
      if (problem) return problem;
    }
    for (const attempt of flight.attempts) {
      if (!attempt.isAnswered) attempt.call.ticket = owner.session.number();
    }
    return undefined;
  }
}

async function open(owner: Owner, exchange: Exchange): Promise<Problem | undefined> {
  const old = owner.session;
  owner.session = undefined;
  const opened = await exchange.openSession(old?.isUnneeded ? old : undefined);
  owner.opening = undefined;
  if (opened instanceof Problem) return opened;
  owner.session = opened;
  return undefined;
}

function hasSlot(lane: Lane): boolean {
  if (lane.isWaiting) return true;
  if (lane.flights.size >= MAX_FLIGHTS) return false;
  const slow = now() - SLOW_SECONDS;
  return lane.isSingle || [...lane.flights].filter((f) => f.began > slow).length < EAGER_FLIGHTS;
}

function take(lane: Lane): Attempt[] {
  let most = lane.isSingle ? 1 : MAX_BATCH_CALLS;
  let count = 0;
  let length = 0;
  for (const { call } of lane.queue) {
    length += call.name.length + call.args.length + (call.key?.length ?? 0) + CALL_LENGTH;
    most = Math.min(most, call.maxBatch);
    if (count >= most || (count > 0 && length > MAX_BATCH_LENGTH)) break;
    count++;
  }
  return lane.queue.splice(0, count).filter((attempt) => !attempt.isAnswered);
}

function answer(attempt: Attempt, got: Answer): void {
  attempt.isAnswered = true;
  attempt.resolve(got);
}

/** Ends an attempt whose caller has left, and its request if nobody else waits for that. */
function abandon(attempt: Attempt): void {
  answer(attempt, cancelled(attempt.isSent ? "unknown" : "unsent"));
  if (attempt.flight?.attempts.every((other) => other.isAnswered)) attempt.flight.limit.abort();
}
