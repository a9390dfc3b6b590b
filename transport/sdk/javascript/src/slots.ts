// Bounds the requests under way, so that slow machines leave room for the others.

import type { Flight, Lane } from "./lanes.js";
import { now } from "./platform.js";

const MAX_FLIGHTS = 64; // of all lanes, apart from those that wait
const MAX_MACHINE_FLIGHTS = 16; // of a machine other than the client's own
const SPARE_FLIGHTS = 32; // beyond MAX_FLIGHTS, for machines that have no flight

/** Counts flights by the accounts of their lanes. In each queue, the first to come is first. */
export class Slots {
  private flights = 0;
  private readonly counts = new Map<string, number>();
  /** The lanes whose account has no flight, which wait for one of SPARE_FLIGHTS. */
  private readonly starved = new Set<Lane>();
  /** The other lanes wait for a flight of their account to end, and perhaps for any other. */
  private readonly behind = new Map<string, Set<Lane>>();
  private readonly blocked = new Set<Lane>();
  /** The time of the last answer: to any flight, and for each account that has flights. */
  private answeredAt = 0;
  private readonly accountAnsweredAt = new Map<string, number>();

  /** pump is called for a queued lane that may have room now. */
  constructor(private readonly pump: (lane: Lane) => void) {}

  hasRoom({ account, machine }: Lane): boolean {
    const count = this.counts.get(account) ?? 0;
    if (count === 0) return this.flights < MAX_FLIGHTS + SPARE_FLIGHTS;
    const isOwn = machine.isOwn && account === machine.name;
    return this.flights < MAX_FLIGHTS && (isOwn || count < MAX_MACHINE_FLIGHTS);
  }

  /** Queues a lane that has no room. */
  enqueue(lane: Lane): void {
    if (!this.counts.has(lane.account)) return void this.starved.add(lane);
    this.behind.set(lane.account, (this.behind.get(lane.account) ?? new Set<Lane>()).add(lane));
    if (this.flights >= MAX_FLIGHTS) this.blocked.add(lane);
  }

  dequeue(lane: Lane): void {
    this.starved.delete(lane);
    this.blocked.delete(lane);
    const behind = this.behind.get(lane.account);
    if (behind?.delete(lane) && behind.size === 0) this.behind.delete(lane.account);
  }

  /** Records that a flight of a lane has had the final answer to a call. */
  noteAnswer(lane: Lane, flight: Flight): void {
    lane.answeredAt = now();
    if (lane.isWaiting) return;
    for (const other of lane.flights) {
      if (other.began >= flight.began) other.answeredAt = lane.answeredAt;
    }
    this.answeredAt = lane.answeredAt;
    this.accountAnsweredAt.set(lane.account, lane.answeredAt);
  }

  /**
   * Updates answeredAt of a queued lane from the flights that it waits for: the flights of its
   * account, or all flights if the account has none. So the answers of one machine do not keep the
   * calls of a silent machine waiting.
   */
  updateAnsweredAt(lane: Lane): void {
    const { account } = lane;
    let at: number | undefined;
    if (this.starved.has(lane)) at = this.answeredAt;
    else if (this.behind.get(account)?.has(lane)) at = this.accountAnsweredAt.get(account);
    lane.answeredAt = Math.max(lane.answeredAt, at ?? 0);
  }

  take({ account }: Lane): void {
    this.flights++;
    this.counts.set(account, (this.counts.get(account) ?? 0) + 1);
  }

  release({ account }: Lane): void {
    this.flights--;
    const count = (this.counts.get(account) ?? 0) - 1;
    if (count > 0) this.counts.set(account, count);
    else this.counts.delete(account);
    this.resume(this.starved, () => this.flights < MAX_FLIGHTS + SPARE_FLIGHTS);
    this.resume(this.blocked, () => this.flights < MAX_FLIGHTS);
    const isDue = (lane: Lane): boolean => !this.counts.has(account) || this.hasRoom(lane);
    this.resume(this.behind.get(account), isDue);
    if (!this.counts.has(account)) this.accountAnsweredAt.delete(account);
  }

  private resume(queue: Set<Lane> | undefined, isDue: (lane: Lane) => boolean): void {
    for (const lane of queue ?? []) {
      if (!isDue(lane)) return;
      this.updateAnsweredAt(lane);
      this.dequeue(lane);
      this.pump(lane);
    }
  }
}
