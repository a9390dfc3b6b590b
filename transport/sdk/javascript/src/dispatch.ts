// Carries out single attempts, and sends those that are made at the same time together.

import { type Answer, Problem, isProgress, lost } from "./answers.js";
import { Attempt, type Flight, type Lane, Road } from "./lanes.js";
import { MAX_BATCH_LENGTH, Queue, SLOW_SECONDS, Singles, Waits, extendDeadline } from "./lanes.js";
import type { Limit } from "./limit.js";
import type { Machine } from "./machines.js";
import type { Node, Nodes } from "./nodes.js";
import type { Settings } from "./options.js";
import { Entrance, Senders, Sequence } from "./order.js";
import { admit, ofOpening, outcomeOfLeaving } from "./outcomes.js";
import { Owners } from "./owners.js";
import { afterCallbacks, now } from "./platform.js";
import { Slots } from "./slots.js";
import { Trip, answer, mayShare } from "./trips.js";
import { SendWindow } from "./window.js";
import { type Call, Exchange, type Part } from "./wire.js";

const MIN_ATTEMPT_SECONDS = 1; // down to which one is shortened to leave time for another node

/** Sends attempts to their machines' nodes. */
export class Dispatcher {
  readonly senders = new Senders();
  /** Those of the client's own machine, and of the others that have commands. */
  private readonly entrances = new Map<string, Entrance>();
  /** By the name of their road. */
  private readonly lanes = new Map<string, Road>();
  private readonly slots = new Slots((lane) => this.pump(lane));
  private readonly window = new SendWindow((lane) => this.pump(lane));
  private readonly owners: Owners;
  /** The lanes of scheduleLate. */
  private late: Lane[] = [];

  constructor(private readonly settings: Settings, readonly nodes: Nodes) {
    this.owners = new Owners(nodes);
  }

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
    const { machine, sequence } = call;
    if (sequence) {
      call.sequence = undefined;
      sequence.remove(call);
      this.scheduleLate(sequence);
    } else {
      this.entranceOf(call).end(call);
    }
    if (--this.entranceOf(call).commands > 0 || machine.isOwn) return;
    this.entrances.delete(machine.name);
  }

  /** Leaves the sessions of a machine that may have been replaced, and its index if it is. */
  forget(machine: Machine, isGone: boolean): void {
    this.owners.forget(machine, isGone);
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

  /** Closes the sessions, after all calls have ended. */
  close(): Promise<void> {
    return this.owners.close();
  }

  private nodeFor(call: Call, machine = call.machine): Node {
    if (call.isLocal) return this.nodes.ofLocalReads(machine);
    return call.kind === "manage" ? this.nodes.of(machine) : this.nodes.leaders.of(machine);
  }

  /** Ends an attempt whose caller has left. */
  private abandon(attempt: Attempt): void {
    if (attempt.isAnswered) return;
    const { call: { machine, isLocal }, flight, limit } = attempt;
    const node = flight?.trip?.node ?? this.nodeFor(attempt.call);
    const problem = limit.problem(outcomeOfLeaving(attempt.isSent), node.describe(machine.path));
    if (flight?.trip) flight.trip.isAbandoned = true;
    // Otherwise calls with a short timeout would stay at a node that is cut off from its peers.
    if (flight && limit.isTimedOut) this.nodes.leave(node, machine, problem, isLocal);
    answer(attempt, problem);
  }

  /** A node gets only half of the time that its callers have left, if there is another. */
  private secondsFor({ node, flights }: Trip): number {
    const { attempt } = this.settings;
    if (!this.nodes.hasOthers(node)) return attempt;
    let last = 0;
    for (const { attempts } of flights) {
      for (const { limit } of attempts) last = Math.max(last, limit.deadline);
    }
    const left = last - now();
    if (left <= MIN_ATTEMPT_SECONDS) return attempt;
    return Math.min(attempt, Math.max(left / 2, MIN_ATTEMPT_SECONDS));
  }

  /** Extends the deadline of an attempt that still waits for its turn when its time is up. */
  private review(attempt: Attempt): void {
    const { lane, flight } = attempt;
    if (!lane || attempt.isAnswered) return;
    this.slots.updateAnsweredAt(lane);
    this.window.updateAnsweredAt(lane);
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

  /** Adds an attempt to its lane. The user matters for a command that has no place yet. */
  private enter(attempt: Attempt, user: string): void {
    const node = this.nodeFor(attempt.call);
    const lane = (attempt.lane = this.laneFor(attempt, user));
    attempt.queuedAt = now();
    lane.add(attempt);
    const seeksCompany = this.senders.areSeveral && !lane.isSingle && !lane.isWaiting;
    if (seeksCompany) lane.road.due.add(lane);
    // The calls of a server's users come from different events.
    if (seeksCompany && node.hasBatches) this.scheduleLate(lane);
    else this.schedule(lane);
  }

  private laneFor({ call, token }: Attempt, user: string): Lane {
    const { machine } = call;
    if (call.kind === "manage") {
      return this.laneOf(machine, "manage", "", (road) => new Singles(road, machine));
    }
    if (call.kind === "command") {
      const make = (road: Road): Sequence => new Sequence(road, user, machine);
      return (call.sequence ??= this.laneOf(machine, "command", user, make));
    }
    const kind = call.kind === "await" ? Waits : Queue;
    const reads = call.reading ? `${call.isLocal ? "local" : ""}${call.history ?? ""}` : "";
    return this.laneOf(machine, call.kind + reads, token, (road) => new kind(road, token, machine));
  }

  private laneOf<L extends Lane>(
    machine: Machine,
    kind: string,
    key: string,
    make: (road: Road) => L,
  ): L {
    const name = machine.isOwn ? kind : `${machine.path}/ ${kind}`;
    let road = this.lanes.get(name);
    if (!road) this.lanes.set(name, (road = new Road(name)));
    let lane = road.lanes.get(key);
    if (!lane) road.lanes.set(key, (lane = make(road)));
    return lane as L;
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
    if (this.late.push(lane) > 1) return;
    afterCallbacks(() => {
      const lanes = this.late;
      this.late = [];
      for (const each of lanes) each.isDueLate = false;
      for (const each of lanes) this.pump(each);
    });
  }

  /** Begins the flights of a lane, now or when there is room for them. */
  private pump(lane: Lane): void {
    const { road } = lane;
    while (!lane.isEmpty) {
      if (!lane.hasSlot()) {
        lane.timer ??= setTimeout(() => {
          lane.timer = undefined;
          this.pump(lane);
        }, 1000 * SLOW_SECONDS);
        return;
      }
      if (!lane.isWaiting && !this.slots.hasRoom(lane)) return this.slots.enqueue(lane);
      const flight = lane.take(this.window.batchLength, this.owners.sessionFor);
      if (!flight) break;
      const node = this.nodeFor((flight.attempts[0] as Attempt).call, lane.machine);
      if (!this.window.admit(flight)) return lane.putBack(flight);
      void this.fly(this.tripFor(flight, node));
    }
    if (lane.timer !== undefined) clearTimeout(lane.timer);
    lane.timer = undefined;
    if (!lane.isEmpty || lane.flights.size > 0) return;
    this.slots.dequeue(lane);
    if (road.lanes.get(lane.key) !== lane) return;
    road.lanes.delete(lane.key);
    road.due.delete(lane);
    if (road.lanes.size === 0) this.lanes.delete(road.name);
  }

  /** Returns a request for a flight, which takes along the flights that other users have due. */
  private tripFor(first: Flight, node: Node): Trip {
    const { due } = first.lane.road;
    const trip = new Trip(node, first);
    const isReady = (flight: Flight): boolean =>
      mayShare(flight) && this.owners.number(flight, node);
    due.delete(first.lane);
    if (due.size === 0 || !node.mayShare || !isReady(first)) return trip;
    for (const lane of due) {
      if (!trip.hasRoom) break;
      due.delete(lane);
      const flight = lane.hasSlot() && lane.take(MAX_BATCH_LENGTH, this.owners.sessionFor);
      if (!flight) continue;
      this.slots.updateAnsweredAt(lane);
      if (isReady(flight)) trip.add(flight);
      else lane.putBack(flight);
    }
    return trip;
  }

  private async fly(trip: Trip): Promise<void> {
    const { node, first, flights } = trip;
    const { lane, lane: { machine } } = first;
    const isFollowed = !first.attempts[0]?.call.isLocal && node !== this.nodes.of(machine);
    for (const flight of flights) {
      for (const attempt of flight.attempts) extendDeadline(attempt, flight.lane);
    }
    const failure = (error: unknown): Problem => lost(node.describe(machine.path), error);
    const [token, seconds] = [trip.isShared ? "" : first.token, this.secondsFor(trip)];
    const exchange = new Exchange(node, machine, token, seconds, trip.limit, this.nodes.leaders);
    if (!lane.isWaiting) this.slots.take(lane);
    const problem = await this.send(trip, exchange).catch(failure);
    if (!flights.every((flight) => flight.isAnswered)) {
      let reason = problem ?? failure("the answer is cut off");
      // The client has chosen the leader by itself, which must not cost a call its only attempt.
      if (isFollowed && reason.isSilence) reason = reason.with({ hasMoved: true });
      this.fail(trip, reason);
    }
    for (const flight of flights) this.land(flight);
    if (!lane.isWaiting) this.slots.release(lane);
    this.window.release(first);
  }

  /** Ends a flight, which need not wait for the others of its request. */
  private land(flight: Flight): void {
    if (!flight.lane.flights.delete(flight)) return;
    flight.attempts = []; // see the end of send
    this.scheduleLate(flight.lane);
  }

  /** Gives the attempts without an answer the problem of their request. */
  private fail({ node, first, flights, isShared }: Trip, problem: Problem): void {
    const attempts = flights.flatMap((flight) => flight.unanswered);
    if (isProgress(problem) && !isShared) this.slots.noteAnswer(first.lane, first);
    const isFaulty =
      problem.isTransient || problem.outcome === "unknown" || problem.wrongUrl !== undefined;
    if (this.window.isLoneUpload(first)) problem = problem.with({ uploadBegan: first.began });
    if (isFaulty && !problem.isOversize && !problem.isOfSharing) {
      this.nodes.leave(node, first.lane.machine, problem, attempts[0]?.call.isLocal);
    }
    for (const attempt of attempts) {
      extendDeadline(attempt, attempt.flight as Flight);
      attempt.call.isAlone ||= isShared;
      attempt.call.wasRejected = problem.status === 401;
      answer(attempt, problem);
    }
    if (problem.status === 401 && !isFaulty) rejectQueued(first, problem);
  }

  /** Resolves to the problem of the attempts that it has not answered. */
  private async send(trip: Trip, exchange: Exchange): Promise<Problem | undefined> {
    const { node, first, isShared } = trip;
    const [single] = first.lane.isSingle ? first.attempts : [];
    if (single) {
      if (!markSent(single)) return undefined;
      const got = await exchange.manage(single.call);
      if (got instanceof Problem) return got;
      this.deliver(single, got, exchange);
      return undefined;
    }
    while (!isShared && !this.owners.number(first, node)) {
      const problem = await this.owners.open(exchange);
      if (problem) return ofOpening(problem);
      this.schedule(first.lane); // later commands can follow these then
    }
    const attempts: Attempt[] = [];
    const parts: Part[] = [];
    for (const { token, after, unanswered } of trip.flights) {
      const sent = unanswered.filter(markSent);
      attempts.push(...sent);
      if (sent.length > 0) parts.push({ token, after, calls: sent.map(({ call }) => call) });
    }
    if (!parts[0]) return undefined;
    const deliver = (position: number, got: Answer): void => {
      const attempt = attempts[position];
      if (attempt) this.deliver(attempt, got, exchange);
    };
    const problem =
      await (isShared ? exchange.batches(parts, deliver) : exchange.batch(parts[0], deliver));
    // The objects of a request outlive young garbage collections, which would copy all its calls.
    for (const { calls } of parts) calls.length = 0;
    attempts.length = 0;
    return problem;
  }

  private deliver(attempt: Attempt, got: Answer, { node, origin }: Exchange): void {
    const { call, flight } = attempt;
    if (!flight) return; // Waits has queued it again
    const { lane, trip } = flight;
    if (isProgress(got)) {
      this.slots.noteAnswer(lane, flight);
      lane.answeredBegan = attempt.limit.began;
    } else {
      extendDeadline(attempt, flight);
    }
    if (got instanceof Problem) {
      call.machine.noteError(origin.sent, got);
      if (got.isTransient) this.nodes.leave(node, lane.machine, got, call.isLocal);
      if (got.rejectsToken && trip?.isShared) {
        // A proxy or the program's fetch may turn the header into a token that the node accepts.
        call.isAlone = true;
        got = got.with({ isOfSharing: true, rejectsToken: false });
      }
    } else {
      call.machine.note(origin, got.index);
      call.ticket?.session.touch(flight.token);
    }
    answer(attempt, got);
    if (trip?.isShared && flight.isAnswered) this.land(flight);
  }
}

/** Lets the queued attempts with a rejected token get a new one, without an upload in vain. */
function rejectQueued({ lane, token }: Flight, rejection: Problem): void {
  const problem = rejection.with({ outcome: "unsent", isOfOtherCall: true });
  for (const attempt of lane.attempts) {
    const isQueued = !attempt.flight && !attempt.isAnswered;
    if (!isQueued || attempt.token !== token) continue;
    extendDeadline(attempt, { answeredAt: now() });
    answer(attempt, problem);
  }
}

/** Reports whether an attempt goes into its request. If not, it has its answer. */
function markSent(attempt: Attempt): boolean {
  if (admit(attempt.call)) return (attempt.isSent = true);
  const message = "an attempt may have been applied, and the cluster may have forgotten its " +
    "idempotency key; read the state before a repetition";
  answer(attempt, new Problem("key_forgotten", message, "unsent", 410));
  return false;
}
