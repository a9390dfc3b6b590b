// The end of a call's time.

import { Problem } from "./answers.js";
import { CANCELLED, type Outcome } from "./outcomes.js";
import { delayOf, now, onAbort } from "./platform.js";

/** Ends a call at its deadline, by its signal, or when the client is closed. */
export class Limit {
  readonly began = now();
  /** No pause for a further attempt may last beyond this time. */
  readonly deadline: number;
  /** Ends the step that the call is in. */
  interrupt: (() => void) | undefined;
  private cause: "time" | "signal" | undefined;
  private readonly timer: ReturnType<typeof setTimeout>;
  private readonly stops: (() => void)[];

  /** An attempt that is under way at the deadline has the seconds of grace. */
  constructor(
    private readonly seconds: number,
    private readonly grace: number,
    readonly signal: AbortSignal | undefined,
    closed: AbortSignal,
  ) {
    this.deadline = this.began + seconds;
    this.timer = setTimeout(() => this.reach("time"), delayOf(seconds + grace));
    const cancel = (): void => this.reach("signal");
    this.stops = [onAbort(signal, cancel), onAbort(closed, cancel)];
    if (signal?.aborted || closed.aborted) cancel();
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
    for (const stop of this.stops) stop();
  }

  private reach(cause: "time" | "signal"): void {
    this.cause ??= cause;
    this.interrupt?.();
  }
}
