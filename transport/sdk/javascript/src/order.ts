// The order of commands. Those of one user and machine are applied in the order of their starts:
//
//  1. Entrance passes them to the Sequence of their user in that order, whenever their tokens come.
//  2. A Sequence begins each request with its oldest command that has not ended, or else names the
//     command that the request must follow.
//  3. In an ordered session, the cluster applies a command only after the one before it in the
//     request. It declines one that comes too early, and the Sequence sends that again.
//
// Step 3 does not cover keys. A Sequence then has one request at a time, so only the commands
// within a request can change places.

import { Problem } from "./answers.js";
import { type Attempt, Batch, type Flight, Lane, type SessionFor } from "./lanes.js";
import { delayOf, isBrowser, now } from "./platform.js";
import type { Session } from "./sessions.js";
import { userOf } from "./users.js";
import type { Call } from "./wire.js";

export const SHORT_HOLD_SECONDS = 1; // see Entrance
const SLOW_TOKEN_SECONDS = 0.1; // from the start of its command; see Entrance
const MIN_HOLD_SECONDS = 0.5; // so that a tiny timeout of one command refuses no earlier one
const TICK_SECONDS = 0.1; // between two checks of the commands that wait for an earlier token
const GAP_SECONDS = 0.001; // a request that follows another sooner would often overtake it
const COPY_AFTER = 128; // removals beyond its size, after which a Sequence copies its Map

/** The commands of a user that have not ended, the oldest first. */
export class Sequence extends Lane {
  /** Each has its last attempt. */
  private calls = new Map<Call, Attempt>();
  /** The number of commands that have left this copy of calls. */
  private removed = 0;

  get isEmpty(): boolean {
    return this.calls.size === 0;
  }

  get attempts(): Iterable<Attempt> {
    return this.calls.values();
  }

  /** A further attempt of a command keeps its place. Its pause behind earlier ones is queueing. */
  add(attempt: Attempt): void {
    const last = this.calls.get(attempt.call);
    if (last && this.answeredBegan <= attempt.limit.began) attempt.queuedAt = last.queuedAt;
    this.calls.set(attempt.call, attempt);
  }

  remove(call: Call): void {
    this.calls.delete(call);
    if (++this.removed < this.calls.size + COPY_AFTER) return;
    // A lasting Map keeps removed members alive for a while, which slows garbage collection.
    [this.calls, this.removed] = [new Map(this.calls), 0];
  }

  override hasSlot(): boolean {
    for (const { began, attempts } of this.flights) {
      if (!attempts[0]?.isAnswered && now() - began < GAP_SECONDS) return false;
    }
    return super.hasSlot();
  }

  take(maxLength: number, sessionFor: SessionFor): Flight | undefined {
    const batch = new Batch(maxLength);
    let before: Call | undefined; // the last command that is on its way
    let hasEarly = false; // a command that is on its way has come too early before
    let session: Session | "new" | undefined; // of the tickets of the batch
    for (const attempt of this.calls.values()) {
      const { call, token } = attempt;
      const first = batch.attempts[0];
      if (attempt.isAnswered) break; // it pauses, or is about to end
      if (attempt.flight) {
        if (first || !mayFollow(call.ticket?.session, before ?? call)) break;
        before = call;
        hasEarly ||= call.timesEarly > 0;
        continue;
      }
      const own = call.ticket?.session ?? (call.key === undefined ? "new" : undefined);
      if ((first && token !== first.token) || (own && session && own !== session)) break;
      if (before) {
        if (own === "new" && token !== before.caller.token) break; // that token may be rejected
        const count = batch.attempts.length + 1;
        const next = own === "new" ? sessionFor(this.machine, token, count) : own;
        // The requests behind one that came too early are declined too. Their commands are sent
        // again one behind another, once. No command follows a request that may yet be declined.
        const mayBeDeclined = before.timesEarly === 0 && (hasEarly || call.timesEarly > 0);
        if (call.timesEarly > 1 || mayBeDeclined || !mayFollow(next, before)) break;
      }
      if (!batch.add(attempt)) break;
      session ??= own;
    }
    return batch.flight(this, before?.ticket?.seq);
  }
}

/** Reports whether the cluster can keep a command of a session behind another command. */
const mayFollow = (session: Session | undefined, before: Call): boolean =>
  session !== undefined && session.isOrdered && session === before.ticket?.session;

/** The first attempt of a command. */
interface Arrival {
  readonly attempt: Attempt;
  readonly user: string;
  readonly time: number;
  /** The time up to which its deadline has been extended for the hold. */
  extendedTo: number;
  /** The end of its hold, if that has come while the process was blocked. */
  graceEnd?: number;
}

/** A command that has not been passed on. */
interface Start {
  readonly number: number;
  arrival?: Arrival;
  /** When a later command has begun to wait for its token. */
  holdsSince?: number;
  /** Ends its pause after a failure of the token function. */
  wake?: () => void;
  /** It has held a later command for SHORT_HOLD_SECONDS. Undefined: it has held none. */
  isOverdue?: boolean;
  /** Its token function has thrown at least once. */
  hasThrown?: boolean;
  /** Its token function has thrown again while it was overdue, so no command waits for it. */
  hasFailed?: boolean;
}

/** Notices whether the tokens of a client are of several users. A call without a token has none. */
export class Senders {
  areSeveral = false;
  private last: string | undefined;

  note(token: string): void {
    if (this.areSeveral || token === "" || token === this.last) return;
    this.areSeveral = senderOf(token) !== senderOf(this.last ?? token);
    this.last = token;
  }
}

/**
 * Passes on the first attempts of commands in the order in which the commands were started.
 *
 * Until a command has a token, it may be of any user, so all later ones wait. But one user's token
 * function must not make the commands of others fail. So a command goes ahead:
 *
 *  - at Limit.holdEnd, but not before MIN_HOLD_SECONDS.
 *  - after SHORT_HOLD_SECONDS, if the token function of the earlier command still fails.
 *  - once the earlier command has held any for SHORT_HOLD_SECONDS, if the client has had several
 *    users. A command whose own token took more than SLOW_TOKEN_SECONDS waits SHORT_HOLD_SECONDS
 *    itself, as the two tokens may come from one renewal.
 *
 * A command is refused if one of its own user has gone ahead by the time its token comes.
 */
export class Entrance {
  /** The commands that have begun and not ended. The Dispatcher counts them. */
  commands = 0;
  private count = 0;
  private readonly starts = new Map<Call, Start>();
  private arrivals = 0; // in starts
  /** The newest command, until starts has to list it. Most have their token at once. */
  private unlisted: Call | undefined;
  /** The numbers of the commands that have left starts without a token, the oldest first. */
  private readonly late = new Map<Call, number>();
  /** The number of each user's newest command that has gone ahead of one without a token. */
  private readonly newest = new Map<string, number>();
  private timer: ReturnType<typeof setTimeout> | undefined;
  private tickAt = Infinity;

  constructor(
    private readonly senders: Senders,
    private readonly enter: (attempt: Attempt, user: string) => void,
  ) {}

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
    const { call } = attempt;
    if (this.unlisted === call && this.starts.size === 0) this.unlisted = undefined;
    this.list();
    const [start, user] = [this.starts.get(call), senderOf(attempt.token)];
    const number = start?.number ?? this.late.get(call) ?? ++this.count;
    if ((this.newest.get(user) ?? 0) > number) {
      const message = "the token has come too late: a later command of the user was sent";
      return new Problem("no_token", message, "unsent", 400);
    }
    if (!start) {
      this.late.delete(call);
      this.pass(attempt, user, number, this.late.size > 0);
      this.drain();
      return undefined;
    }
    const time = now();
    start.arrival = { attempt, user, time, extendedTo: time };
    this.arrivals++;
    this.drain();
    if (!this.starts.has(call)) return undefined;
    // If others have gone ahead, this command may not have to wait either.
    this.planTick(this.newest.size > 0 ? time : this.holdEnd(start.arrival, time));
    return undefined;
  }

  /** Records that a command pauses after its token function has failed. wake ends that pause. */
  lacksToken(call: Call, wake: (() => void) | undefined): void {
    this.list();
    const start = this.starts.get(call);
    if (!start) return;
    start.hasFailed = start.isOverdue && start.hasThrown;
    [start.wake, start.hasThrown] = [wake, true];
    this.drain();
  }

  end(call: Call): void {
    this.list();
    if (this.starts.get(call)?.arrival) this.arrivals--;
    if (this.starts.delete(call) || this.late.delete(call)) this.drain();
  }

  /** Passes on the commands that wait for no earlier one. */
  private drain(): void {
    for (const [call, { number, arrival, hasFailed }] of this.starts) {
      if (arrival) {
        this.release(arrival, number, this.late.size > 0);
      } else if (hasFailed) {
        this.starts.delete(call);
        this.late.set(call, number);
      } else {
        break;
      }
    }
    if (this.newest.size > 0) this.trimNewest();
    if (this.arrivals > 0 || this.timer === undefined) return;
    clearTimeout(this.timer);
    [this.timer, this.tickAt] = [undefined, Infinity];
  }

  private release({ attempt, user }: Arrival, number: number, isAhead: boolean): void {
    this.starts.delete(attempt.call);
    this.arrivals--;
    if (!attempt.isAnswered) this.pass(attempt, user, number, isAhead);
  }

  private pass(attempt: Attempt, user: string, number: number, isAhead: boolean): void {
    if (isAhead) {
      this.newest.delete(user); // so that trimNewest finds the oldest entries first
      this.newest.set(user, number);
    }
    this.enter(attempt, user);
  }

  /** Forgets the commands that are ahead of none any more. */
  private trimNewest(): void {
    const [late] = this.late.values();
    const [start] = this.starts.values();
    const oldest = late ?? start?.number ?? Infinity;
    for (const [user, number] of this.newest) {
      if (number > oldest) return;
      this.newest.delete(user);
    }
  }

  /** Makes sure that tick runs by a time, and within TICK_SECONDS. */
  private planTick(by: number): void {
    const at = Math.min(by, now() + TICK_SECONDS);
    if (at >= this.tickAt) return;
    clearTimeout(this.timer);
    this.tickAt = at;
    this.timer = setTimeout(() => this.tick(), delayOf(Math.max(0, at - now())));
  }

  /** Lets the commands go ahead that can wait no longer, each with the earlier ones of its user. */
  private tick(): void {
    const time = now();
    const wasBlocked = time - this.tickAt > TICK_SECONDS;
    [this.timer, this.tickAt] = [undefined, Infinity];
    const due = new Map<string, number>(); // the number of each user's last such command
    const holding: Start[] = [];
    let awaited = 0; // the number of the last command so far whose token later ones wait for
    let since = 0; // from when all of those have held a command
    let next = Infinity;
    for (const start of this.starts.values()) {
      const { arrival, number } = start;
      if (!arrival) {
        holding.push(start);
        if (!start.hasFailed) awaited = number;
        continue;
      }
      for (const earlier of holding.splice(0)) {
        earlier.holdsSince ??= arrival.time;
        since = Math.max(since, earlier.holdsSince);
        hurry(earlier, time >= earlier.holdsSince + SHORT_HOLD_SECONDS);
      }
      arrival.attempt.limit.extend(time - arrival.extendedTo);
      arrival.extendedTo = time;
      const wasSlow = arrival.time - arrival.attempt.limit.began > SLOW_TOKEN_SECONDS;
      const held = this.holdEnd(arrival, wasSlow ? arrival.time : Math.min(since, arrival.time));
      // The earlier token may have come meanwhile, with its callback queued behind this timer.
      if (wasBlocked && held <= time) arrival.graceEnd ??= time + TICK_SECONDS;
      const end = arrival.graceEnd ?? held;
      // Waiting saves no command that the user has already gone ahead of.
      const isInVain = awaited < (this.newest.get(arrival.user) ?? 0);
      if (end <= time || isInVain) due.set(arrival.user, number);
      else next = Math.min(next, end);
    }
    for (const { arrival, number } of this.starts.values()) {
      if (arrival && number <= (due.get(arrival.user) ?? 0)) this.release(arrival, number, true);
    }
    if (this.arrivals > 0) this.planTick(next);
  }

  private holdEnd({ attempt: { limit }, time }: Arrival, since: number): number {
    const end = Math.max(limit.holdEnd(time), time + MIN_HOLD_SECONDS);
    return this.senders.areSeveral ? Math.min(end, since + SHORT_HOLD_SECONDS) : end;
  }
}

/** Ends the pause of a command that holds a later one: at first, and when it becomes overdue. */
function hurry(start: Start, isOverdue: boolean): void {
  if (isOverdue !== start.isOverdue) start.wake?.();
  start.isOverdue = isOverdue;
}

/** Only decides which commands wait for each other. A page has one user at a time. */
const senderOf = (token: string): string => (isBrowser ? "" : userOf(token));
