// Lanes decide which attempts of a token form a batch, and when that may be sent.

import type { Answer } from "./answers.js";
import type { Limit } from "./limit.js";
import type { Machine } from "./machines.js";
import { now } from "./platform.js";
import type { Session } from "./sessions.js";
import type { Trip } from "./trips.js";
import type { Call } from "./wire.js";

const MAX_BATCH_CALLS = 1024;
const EAGER_FLIGHTS = 2; // further calls wait for one of these, and so form a batch
const MAX_BATCH_FLIGHTS = 16; // of a lane, so that its slow calls leave room for other lanes

// A new request for waiting commands takes over those of another, which has at most FEW_WAITS or
// MERGE_FACTOR times as many. So there are few requests, and a command is seldom sent again.
const FEW_WAITS = 64;
const MERGE_FACTOR = 8;

/** In UTF-8, it is less than the 1 MiB that nginx takes by default. */
export const MAX_BATCH_LENGTH = 320 << 10;

/** The length of a line, beside its name, arguments and key. */
export const CALL_LENGTH = 100;

/** After this time, no call waits for a flight merely to form a batch. */
export const SLOW_SECONDS = 0.05;

/** One sending of a call. */
export class Attempt {
  lane: Lane | undefined = undefined;
  /** The start of its time behind other calls for which the deadline has not been extended. */
  queuedAt = 0;
  isAnswered = false;
  /** A request for the call itself has begun. */
  isSent = false;
  flight: Flight | undefined = undefined;

  // V8 would allocate an object literal in the old generation, where it keeps its dead call alive.
  constructor(
    readonly call: Call,
    readonly token: string,
    readonly limit: Limit,
    readonly resolve: (answer: Answer) => void,
  ) {}
}

/** A batch of attempts, which have the same token. */
export class Flight {
  readonly began = now();
  /** The time of the last answer to a call of this flight, or of an earlier one of its lane. */
  answeredAt = 0;
  /** Its request. */
  trip: Trip | undefined = undefined;

  /** after is the number of the command that its first must follow, in their session; 0: none. */
  constructor(
    readonly lane: Lane,
    public attempts: Attempt[],
    readonly token: string,
    readonly length: number,
    readonly after: number,
  ) {
    for (const attempt of attempts) attempt.flight = this;
  }

  get unanswered(): Attempt[] {
    return this.attempts.filter((attempt) => !attempt.isAnswered);
  }

  get isAnswered(): boolean {
    return this.attempts.every((attempt) => attempt.isAnswered);
  }
}

/**
 * Extends the deadline of an attempt by its time behind other calls, up to the last answer to one of
 * them. The attempt waits in the queue of a lane, or at the node for its turn in a flight.
 */
export function extendDeadline(attempt: Attempt, { answeredAt }: { answeredAt: number }): void {
  if (answeredAt <= attempt.queuedAt) return;
  attempt.limit.extend(answeredAt - attempt.queuedAt);
  attempt.queuedAt = answeredAt;
}

/** Collects the attempts for one flight. */
export class Batch {
  readonly attempts: Attempt[] = [];
  private length = 0;

  constructor(private readonly maxLength: number, private most = MAX_BATCH_CALLS) {}

  /** Adds an attempt if there is room for it. */
  add(attempt: Attempt): boolean {
    const { call } = attempt;
    const length = call.name.length + call.args.length + (call.key?.length ?? 0) + CALL_LENGTH;
    // If many commands of a batch are declined, each round gets only as far as the first of them.
    // A single time may only mean that the request has overtaken another.
    const halvings = Math.max(0, call.timesEarly - 1);
    const most = Math.min(this.most, call.maxBatch, MAX_BATCH_CALLS / 2 ** halvings);
    const count = this.attempts.length;
    const isFull = count >= most || this.length + length > this.maxLength;
    if (count > 0 && isFull) return false;
    this.attempts.push(attempt);
    this.length += length;
    this.most = most;
    return true;
  }

  flight(lane: Lane, after = 0): Flight | undefined {
    const first = this.attempts[0];
    return first && new Flight(lane, this.attempts, first.token, this.length, after);
  }
}

/** Returns the session in which so many new commands with a token would get their tickets. */
export type SessionFor = (machine: Machine, token: string, commands: number) => Session | undefined;

/** The lanes of one machine and kind of call. Their flights can share a request. */
export class Road {
  /** By token, or for commands by user. */
  readonly lanes = new Map<string, Lane>();
  /** The lanes that have got attempts since a request has last looked for company there. */
  readonly due = new Set<Lane>();

  constructor(readonly name: string) {}
}

/** Attempts that can form batches. A lane exists while it has attempts or flights. */
export abstract class Lane {
  readonly flights = new Set<Flight>();
  /** Each of its calls has its own request. */
  readonly isSingle: boolean = false;
  /** Its requests last until something happens, so no other waits for them. */
  readonly isWaiting: boolean = false;
  isDue = false;
  isDueLate = false;
  /** The time of the last answer to a call that its queue has waited for. */
  answeredAt = 0;
  /** When its call that was answered last had begun. */
  answeredBegan = 0;
  timer: ReturnType<typeof setTimeout> | undefined;

  /** Its flights count for the account, which is by default the name of its machine. */
  constructor(
    readonly road: Road,
    readonly key: string,
    readonly machine: Machine,
    readonly account = machine.name,
  ) {}

  abstract get isEmpty(): boolean;

  /** The attempts that are in no flight, and perhaps others. */
  abstract get attempts(): Iterable<Attempt>;

  abstract add(attempt: Attempt): void;

  /** Returns the next flight, if one may begin. */
  abstract take(maxLength: number, sessionFor: SessionFor): Flight | undefined;

  /** Undoes take. */
  putBack(flight: Flight): void {
    for (const attempt of flight.attempts) attempt.flight = undefined;
  }

  /** Reports whether a flight may begin now. That may change after SLOW_SECONDS. */
  hasSlot(): boolean {
    if (this.flights.size < EAGER_FLIGHTS) return true;
    return this.flights.size < MAX_BATCH_FLIGHTS && this.youngFlights() < EAGER_FLIGHTS;
  }

  protected youngFlights(): number {
    const slow = now() - SLOW_SECONDS;
    return [...this.flights].filter((flight) => flight.began > slow).length;
  }
}

/** Sends calls that have no order. */
export class Queue extends Lane {
  protected queue: Attempt[] = [];

  get isEmpty(): boolean {
    return this.queue.length === 0;
  }

  get attempts(): Iterable<Attempt> {
    return this.queue;
  }

  add(attempt: Attempt): void {
    // Rejected calls pass the SendWindow, so they must not gather at the end of the queue.
    if (attempt.call.wasRejected) this.queue.unshift(attempt);
    else this.queue.push(attempt);
  }

  take(maxLength: number): Flight | undefined {
    const batch = new Batch(maxLength, this.isSingle ? 1 : MAX_BATCH_CALLS);
    let taken = 0;
    for (const attempt of this.queue) {
      if (!attempt.isAnswered && !batch.add(attempt)) break;
      taken++;
    }
    this.queue.splice(0, taken);
    return batch.flight(this);
  }

  override putBack(flight: Flight): void {
    super.putBack(flight);
    this.queue.unshift(...flight.attempts);
  }
}

/** Sends the calls that create, find or drop a machine. */
export class Singles extends Queue {
  override readonly isSingle = true;

  /** One machine creates and drops all others, so these lanes share an account. */
  constructor(road: Road, machine: Machine) {
    super(road, "", machine, "");
  }

  override hasSlot(): boolean {
    return true;
  }
}

/** Keeps the waiting commands of a user on a few requests. */
export class Waits extends Queue {
  override readonly isWaiting = true;

  override hasSlot(): boolean {
    return this.flights.size < EAGER_FLIGHTS || this.youngFlights() === 0;
  }

  override take(): Flight | undefined {
    if (this.flights.size >= EAGER_FLIGHTS) this.merge();
    return super.take(MAX_BATCH_LENGTH);
  }

  /** Ends small flights, and queues their attempts again. A wait changes nothing. */
  private merge(): void {
    const all = [...this.flights].map((flight) => ({ flight, rest: flight.unanswered }));
    for (const { flight, rest } of all.sort((a, b) => a.rest.length - b.rest.length)) {
      if (rest.length > Math.max(FEW_WAITS, MERGE_FACTOR * this.queue.length)) return;
      const batch = new Batch(MAX_BATCH_LENGTH);
      if (![...this.queue, ...rest].every((attempt) => batch.add(attempt))) return;
      this.queue = batch.attempts;
      for (const attempt of rest) [attempt.flight, attempt.queuedAt] = [undefined, now()];
      flight.attempts = [];
      flight.trip?.limit.abort();
      this.flights.delete(flight);
    }
  }
}
