// The order of commands. Those of one user and machine are applied in the order of their starts:
//
//  1. Entrance passes them to the Sequence of their user in that order, whenever their tokens come.
//  2. A Sequence begins each request with its oldest command that has not ended, or else names the
//     command that the request must follow.
//  3. In an ordered session, the cluster applies a command only after the one before it in the
//     request. It declines one that comes too early, and the Sequence sends that again.
//
// Step 3 does not cover keys, or clusters below feature level 7. A Sequence then has one request
// at a time, so only the commands within a request can change places.

import { Problem } from "./answers.js";
import { type Attempt, Batch, type Flight, Lane, type SessionFor } from "./lanes.js";
import { isBrowser, now } from "./platform.js";
import type { Session } from "./sessions.js";
import { userOf } from "./users.js";
import type { Call } from "./wire.js";

const HOLD_SECONDS = 1; // for which a command waits for the token of an earlier one
const TICK_SECONDS = 0.1; // between two checks of that
const GAP_SECONDS = 0.001; // a request that follows another sooner would often overtake it

/** The commands of a user that have not ended, the oldest first. */
export class Sequence extends Lane {
  /** Each has its last attempt. */
  private readonly calls = new Map<Call, Attempt>();

  get isEmpty(): boolean {
    return this.calls.size === 0;
  }

  /** A further attempt of a command keeps its place. */
  add(attempt: Attempt): void {
    this.calls.set(attempt.call, attempt);
  }

  remove(call: Call): void {
    this.calls.delete(call);
  }

  override hasSlot(): boolean {
    for (const { began, attempts } of this.flights) {
      if (!attempts[0]?.isAnswered && now() - began < GAP_SECONDS) return false;
    }
    return super.hasSlot();
  }

  take(sessionFor: SessionFor): Flight | undefined {
    const batch = new Batch();
    let before: Call | undefined; // the last command that is on its way
    let session: Session | "new" | undefined; // of the tickets of the batch
    for (const attempt of this.calls.values()) {
      const { call, token } = attempt;
      const first = batch.attempts[0];
      if (attempt.isAnswered) break; // it pauses, or is about to end
      if (attempt.flight) {
        if (first || !mayFollow(call.ticket?.session, before ?? call)) break;
        before = call;
        continue;
      }
      const own = call.ticket?.session ?? (call.key === undefined ? "new" : undefined);
      if ((first && token !== first.token) || (own && session && own !== session)) break;
      if (before) {
        const count = batch.attempts.length + 1;
        const next = own === "new" ? sessionFor(this.machine, token, count) : own;
        if (call.timesEarly > 0 || !mayFollow(next, before)) break;
      }
      if (!batch.add(attempt)) break;
      session ??= own;
    }
    return batch.flight(before?.ticket?.seq);
  }
}

/** Reports whether the cluster can keep a command of a session behind another command. */
const mayFollow = (session: Session | undefined, before: Call): boolean =>
  session !== undefined && session.isOrdered && session === before.ticket?.session;

/** A command that has not been passed on. */
interface Start {
  readonly number: number;
  /** Its first attempt, and when that came. */
  arrival?: { readonly attempt: Attempt; readonly time: number };
  /** It was woken to ask for a token, because a later command has one. */
  wasWoken?: boolean;
}

/**
 * Passes on the first attempts of commands in the order in which the commands were started.
 *
 * Until a command has a token, it may be of any user, so all later ones wait. On a server, one
 * user's token function must not stop the others. So such a command becomes late after a while,
 * and is refused if one of its own user has passed it by the time its token comes.
 */
export class Entrance {
  /** The commands that have begun and not ended. The Dispatcher counts them. */
  commands = 0;
  private count = 0;
  private readonly starts = new Map<Call, Start>();
  private arrivals = 0; // in starts
  /** The newest command, until starts has to list it. Most have their token at once. */
  private unlisted: Call | undefined;
  /** Those of starts that pause after their token function has failed, and what wakes each. */
  private readonly paused = new Map<Call, (() => void) | undefined>();
  private readonly late = new Map<Call, number>();
  /** The number of each user's newest command that has passed a late one. */
  private readonly newest = new Map<string, number>();
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly enter: (attempt: Attempt, user: string) => void) {}

  begin(call: Call): void {
    this.list();
    this.unlisted = call;
  }

  private list(): void {
    if (this.unlisted) this.starts.set(this.unlisted, { number: ++this.count });
    this.unlisted = undefined;
  }

  /** Takes the attempt of a command that is in no Sequence. Returns why it cannot be sent. */
  arrive(attempt: Attempt): Problem | undefined {
    if (this.unlisted === attempt.call && this.starts.size === 0) this.unlisted = undefined;
    this.list();
    const start = this.starts.get(attempt.call);
    if (start) {
      start.arrival = { attempt, time: this.starts.size > 1 ? now() : 0 };
      this.arrivals++;
      this.drain();
      return undefined;
    }
    const number = this.late.get(attempt.call) ?? ++this.count;
    if ((this.newest.get(senderOf(attempt.token)) ?? 0) > number) {
      const message = "the token has come too late: a later command of the user was sent";
      return new Problem("no_token", message, "unsent", 400);
    }
    this.end(attempt.call);
    this.pass(attempt, number);
    return undefined;
  }

  /**
   * A command keeps its place while the token function fails for all. Once a later command has a
   * token, it asks once more without a pause, and becomes late if that fails too.
   */
  lacksToken(call: Call, wake: (() => void) | undefined): void {
    this.list();
    const start = this.starts.get(call);
    if (start?.wasWoken && this.arrivals > 0) {
      this.letPass(call);
    } else if (start) {
      this.paused.set(call, wake);
      this.drain();
    }
  }

  /** Makes a command late if it has had no token yet. */
  private letPass(call: Call): void {
    const start = this.starts.get(call);
    if (!start || start.arrival) return;
    this.starts.delete(call);
    this.late.set(call, start.number);
    this.drain();
  }

  end(call: Call): void {
    this.list();
    this.paused.delete(call);
    if (this.starts.get(call)?.arrival) this.arrivals--;
    if (this.starts.delete(call)) this.drain();
    if (!this.late.delete(call)) return;
    let oldest = Infinity;
    for (const number of this.late.values()) oldest = Math.min(oldest, number);
    for (const [user, number] of this.newest) if (number < oldest) this.newest.delete(user);
  }

  private drain(): void {
    for (const [call, { number, arrival }] of this.starts) {
      if (!arrival) break;
      this.starts.delete(call);
      this.arrivals--;
      if (!arrival.attempt.isAnswered) this.pass(arrival.attempt, number);
    }
    if (this.arrivals > 0) {
      this.wakePaused();
      this.timer ??= setTimeout(() => this.tick(), 1000 * TICK_SECONDS);
    } else if (this.timer !== undefined) {
      clearTimeout(this.timer);
      this.timer = undefined;
    }
  }

  private wakePaused(): void {
    for (const [call, wake] of this.paused) {
      const start = this.starts.get(call);
      if (start) start.wasWoken = true;
      wake?.();
    }
    this.paused.clear();
  }

  private pass(attempt: Attempt, number: number): void {
    const user = senderOf(attempt.token);
    if (this.late.size > 0) this.newest.set(user, number);
    this.enter(attempt, user);
  }

  /** Makes the commands late that have held up another for too long. */
  private tick(): void {
    this.timer = undefined;
    const due = now() - HOLD_SECONDS;
    const holding: Call[] = [];
    for (const [call, { arrival }] of [...this.starts]) {
      if (!arrival) holding.push(call);
      else if (arrival.time <= due) for (const earlier of holding.splice(0)) this.letPass(earlier);
    }
    this.drain();
  }
}

/** Only decides which commands wait for each other. A page has one user at a time. */
const senderOf = (token: string): string => (isBrowser ? "" : userOf(token));
