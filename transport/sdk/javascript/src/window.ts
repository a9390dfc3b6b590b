// Bounds the large requests under way by what the link carries in a second.
//
// On a slow link, many requests would share the bandwidth, so that none had an answer before the
// deadline. Those of one user would also overtake each other, and be declined.
//
// A smaller window does not shorten the delay of a link or a node. So if even the shortest flight
// is slow, flights may take twice as long as that.

import { type Flight, type Lane, MAX_BATCH_LENGTH } from "./lanes.js";
import { now } from "./platform.js";

const LARGE_LENGTH = 32 << 10; // a shorter flight neither waits nor counts
const WINDOW_SECONDS = 1;
const MAX_WINDOW_SECONDS = 4;
const PROBE_LIFE_SECONDS = 60; // the probe may have met a stall that is over
const MAX_GROWTH = 4; // the factor by which the window may exceed what it has been seen to carry

export class SendWindow {
  private length = LARGE_LENGTH;
  private used = 0;
  private readonly flights = new Set<Flight>();
  private readonly waiting = new Set<Lane>();
  private answeredAt = 0;
  /** The time that a flight may take. */
  private seconds = WINDOW_SECONDS;
  /** The flight that has had the link to itself so far, if it has the least length. */
  private probe: Flight | undefined;
  private probedAt = 0;

  /** pump is called for a waiting lane when there is room. */
  constructor(private readonly pump: (lane: Lane) => void) {}

  /** The most for one flight. A full flight has at least half as much, and so counts. */
  get batchLength(): number {
    return Math.min(Math.max(this.length, 2 * LARGE_LENGTH), MAX_BATCH_LENGTH);
  }

  /** Reports whether a flight may begin. If not, its lane waits. */
  admit(flight: Flight): boolean {
    if (flight.length < LARGE_LENGTH || flight.lane.isWaiting) return true;
    // A renewed token could expire again if its calls had to wait once more.
    const hasWaited = flight.attempts[0]?.call.wasRejected;
    if (this.used >= this.length && !hasWaited) {
      this.waiting.add(flight.lane);
      return false;
    }
    this.probe = this.used === 0 && flight.length <= 2 * LARGE_LENGTH ? flight : undefined;
    this.flights.add(flight);
    this.used += flight.length;
    return true;
  }

  /** Reports whether a flight is one large call, which has had its turn on the link. */
  isLoneUpload(flight: Flight): boolean {
    return flight.attempts.length === 1 && this.flights.has(flight);
  }

  /** Ends a flight. If it has had an answer, its time shows the speed of the link. */
  release(flight: Flight): void {
    if (!this.flights.delete(flight)) return;
    if (flight.answeredAt > 0) {
      this.answeredAt = now();
      const took = now() - flight.began;
      if (flight === this.probe) {
        this.seconds = Math.min(Math.max(2 * took, WINDOW_SECONDS), MAX_WINDOW_SECONDS);
        this.probedAt = now();
      } else if (2 * took < WINDOW_SECONDS || now() - this.probedAt > PROBE_LIFE_SECONDS) {
        this.seconds = WINDOW_SECONDS;
      }
      const factor = Math.min(this.seconds / took, MAX_GROWTH);
      this.length = Math.max(factor * this.used, factor < 1 ? LARGE_LENGTH : this.length);
    }
    if (flight === this.probe) this.probe = undefined;
    this.used -= flight.length;
    for (const lane of this.waiting) {
      if (this.used >= this.length) return;
      this.updateAnsweredAt(lane);
      this.waiting.delete(lane);
      this.pump(lane);
    }
  }

  /** Updates answeredAt of a lane from the flights that it waits for. */
  updateAnsweredAt(lane: Lane): void {
    if (this.waiting.has(lane)) lane.answeredAt = Math.max(lane.answeredAt, this.answeredAt);
  }
}
