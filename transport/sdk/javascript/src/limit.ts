// The end of a call's time.

import { Problem } from "./answers.js";
import { CANCELLED, type Outcome } from "./outcomes.js";
import { delayOf, now } from "./platform.js";
import { onAbort } from "./signals.js";

const MAX_RESERVE_SECONDS = 5; // see Limit.holdEnd

/**
 * The limits of a client's calls, which end when it is closed. They form a list, because a lasting
 * Set keeps removed members alive for a while, which makes garbage collection several times slower.
 */
export class Limits {
  first: Limit | undefined;

  constructor(readonly closed: AbortSignal) {
    onAbort(closed, () => {
      const all: Limit[] = [];
      for (let limit = this.first; limit; limit = limit.next) all.push(limit);
      for (const limit of all.reverse()) limit.cancel();
    });
  }
}

/**
 * Ends a call at its deadline, by its signal, or when the client is closed. A deadline that the
 * caller has given is exact. Any other is flexible: extend moves it.
 */
export class Limit {
  readonly began = now();
  /** No pause for a further attempt may last beyond this time. */
  deadline: number;
  /** Ends the step that the call is in. */
  interrupt: (() => void) | undefined;
  /** Is called when the time is up, and may extend the deadline. */
  review: (() => void) | undefined;
  /** Its neighbours in Limits. */
  next: Limit | undefined;
  private previous: Limit | undefined;
  private readonly seconds: number;
  private cause: "time" | "signal" | undefined;
  private timer: ReturnType<typeof setTimeout>;
  /** The seconds by which the deadline has moved since the timer was set. */
  private extension = 0;
  private readonly stop: (() => void) | undefined;

  /** An attempt that is under way at the deadline has the seconds of grace. */
  constructor(
    private readonly timeout: number,
    wait: number,
    private readonly grace: number,
    private readonly isFlexible: boolean,
    readonly signal: AbortSignal | undefined,
    private readonly all: Limits,
  ) {
    this.seconds = timeout + wait;
    this.deadline = this.began + this.seconds;
    this.timer = setTimeout(() => this.expire(), delayOf(this.seconds + grace));
    this.stop = signal && onAbort(signal, () => this.cancel());
    this.next = all.first;
    if (this.next) this.next.previous = this;
    all.first = this;
    if (signal?.aborted || all.closed.aborted) this.cancel();
  }

  cancel(): void {
    this.reach("signal");
  }

  /** Moves a flexible deadline. An exact one stays. */
  extend(seconds: number): void {
    if (!this.isFlexible) return;
    this.deadline += seconds;
    this.extension += seconds;
  }

  /**
   * Returns the time at which a command must go ahead that is held for another since some time. A
   * flexible deadline moves during the hold. Before an exact deadline, the requests need a reserve:
   * a quarter of the timeout, at most MAX_RESERVE_SECONDS.
   */
  holdEnd(since: number): number {
    const end = since + this.timeout + this.grace;
    if (this.isFlexible) return end;
    return Math.min(end, this.deadline) - Math.min(this.timeout / 4, MAX_RESERVE_SECONDS);
  }

  get isReached(): boolean {
    return this.cause !== undefined;
  }

  get isTimedOut(): boolean {
    return this.cause === "time";
  }

  /** Returns the problem of an attempt that the limit has ended, perhaps at a URL. */
  problem(outcome: Outcome, url?: string): Problem {
    const at = url ? `${url}: ` : "";
    const [error, message] = this.isTimedOut
      ? ["no_answer", `${at}the call has timed out after ${this.seconds + this.grace} s`]
      : ["cancelled", "the call was cancelled, or the client is closed"];
    return new Problem(error, message, outcome, CANCELLED);
  }

  /** Resolves as a promise that never rejects does, or to undefined at the limit. */
  race<T>(promise: Promise<T>): Promise<T | undefined> {
    return new Promise((resolve) => {
      this.interrupt = () => resolve(undefined);
      if (this.isReached) resolve(undefined);
      void promise.then(resolve);
    });
  }

  async sleep(seconds: number): Promise<void> {
    let timer: ReturnType<typeof setTimeout> | undefined;
    await this.race(new Promise((resolve) => (timer = setTimeout(resolve, delayOf(seconds)))));
    clearTimeout(timer);
  }

  /** Frees the timer and the listeners of a call that has ended. */
  release(): void {
    clearTimeout(this.timer);
    this.stop?.();
    if (this.previous) this.previous.next = this.next;
    else this.all.first = this.next;
    if (this.next) this.next.previous = this.previous;
    this.next = this.previous = undefined;
  }

  private expire(): void {
    this.review?.();
    if (this.extension === 0) return this.reach("time");
    this.timer = setTimeout(() => this.expire(), delayOf(this.extension));
    this.extension = 0;
  }

  private reach(cause: "time" | "signal"): void {
    this.cause ??= cause;
    this.interrupt?.();
  }
}
