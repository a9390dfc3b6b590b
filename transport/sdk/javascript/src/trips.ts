// A trip is one request for calls. It carries the flight of one lane, or those of many users.

import type { Answer } from "./answers.js";
import { type Attempt, CALL_LENGTH, type Flight } from "./lanes.js";
import type { Node } from "./nodes.js";
import { Stop } from "./signals.js";
import { userOf } from "./users.js";

const MAX_SHARED_BYTES = 64 << 10;
const MAX_PART_BYTES = 8 << 10; // a larger flight travels alone
const MAX_PARTS = 64;
const HEAD_BYTES = 120; // of the line that begins a part, beside its token
const MAX_UTF8_BYTES = 3; // for one character of a string

export class Trip {
  readonly flights: Flight[] = [];
  readonly limit = new Stop();
  /** The caller of an attempt has left, so the response may go on after all have their answers. */
  isAbandoned = false;
  private bytes = 0;

  constructor(readonly node: Node, readonly first: Flight) {
    this.add(first);
  }

  get isShared(): boolean {
    return this.flights.length > 1;
  }

  /** Whether any further flight that may share would fit. */
  get hasRoom(): boolean {
    return this.flights.length < MAX_PARTS && this.bytes + MAX_PART_BYTES <= MAX_SHARED_BYTES;
  }

  add(flight: Flight): void {
    flight.trip = this;
    flight.lane.flights.add(flight);
    this.flights.push(flight);
    this.bytes += bytesOf(flight);
  }
}

/** Reports whether a flight may share a request. A token that names no user is for a proxy. */
export const mayShare = (flight: Flight): boolean =>
  userOf(flight.token) !== flight.token && bytesOf(flight) <= MAX_PART_BYTES &&
  !flight.attempts.some(({ call }) => call.isAlone);

function bytesOf({ token, length, attempts }: Flight): number {
  const ascii = CALL_LENGTH * attempts.length;
  return HEAD_BYTES + token.length + ascii + MAX_UTF8_BYTES * (length - ascii);
}

/** Ends an attempt, and its request if that goes on only for callers who have left. */
export function answer(attempt: Attempt, got: Answer): void {
  attempt.isAnswered = true;
  attempt.resolve(got);
  const trip = attempt.flight?.trip;
  if (trip?.isAbandoned && trip.flights.every((flight) => flight.isAnswered)) trip.limit.abort();
}
