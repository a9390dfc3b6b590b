// Keeps commands back until the watches that were made before them have a position.

import { delayOf } from "./platform.js";
import { onAbort } from "./signals.js";

const MAX_STARTING = 1024; // watches without a position; then the oldest is given up

/** A watch that no node has given a position yet. */
export interface Starting {
  /** Its token function has not given it a token yet. */
  readonly lacksToken: boolean;
  /** Tells it that commands have begun or ceased to wait. */
  wake(): void;
  /** Tells it that a command goes ahead, whose events it may miss. */
  giveUp(): void;
}

/** A command that waits for the watches up to a number. */
interface Hold {
  readonly last: number;
  release(): void;
}

/** The starting watches of a machine. */
export class Starts {
  private count = 0;
  /** Both are in the order of their numbers. */
  private readonly watches = new Map<Starting, number>();
  private readonly holds = new Set<Hold>();

  /** While it has watches, it is in all, under the name of its machine. */
  constructor(private readonly all: Map<string, Starts>, private readonly name: string) {}

  isAwaited(watch: Starting): boolean {
    return this.holds.size > 0 && this.watches.has(watch);
  }

  add(watch: Starting): void {
    this.all.set(this.name, this);
    this.watches.set(watch, ++this.count);
    if (this.watches.size > MAX_STARTING) this.giveUp(this.oldest);
  }

  /** Records that a watch has a position, or has ended. */
  remove(watch: Starting): void {
    if (!this.watches.delete(watch)) return;
    if (this.watches.size === 0) this.all.delete(this.name);
    const { oldest } = this;
    for (const hold of this.holds) {
      if (hold.last >= oldest) break;
      hold.release();
    }
  }

  /**
   * Resolves when the present watches have begun, after some seconds, or when a signal is aborted.
   * A watch without a token gets only tokenSeconds. Commands are released in their order. It
   * returns undefined if there is nothing to wait for.
   */
  hold(
    seconds: number,
    tokenSeconds: number,
    signal: AbortSignal | undefined,
  ): Promise<void> | undefined {
    if (this.watches.size === 0 || signal?.aborted) return undefined;
    return new Promise((resolve) => {
      const release = (): void => {
        clearTimeout(timer);
        clearTimeout(tokenTimer);
        stop();
        this.holds.delete(hold);
        if (this.holds.size === 0) this.wakeAll();
        resolve();
      };
      const hold = { last: this.count, release };
      const timer = setTimeout(() => this.giveUp(hold.last), delayOf(seconds));
      const tokenTimer = tokenSeconds < seconds
        ? setTimeout(() => this.giveUp(hold.last, (w) => w.lacksToken), delayOf(tokenSeconds))
        : undefined;
      const stop = onAbort(signal, release);
      this.holds.add(hold);
      if (this.holds.size === 1) this.wakeAll();
    });
  }

  private get oldest(): number {
    const [number = Infinity] = this.watches.values();
    return number;
  }

  private giveUp(last: number, isDue: (watch: Starting) => boolean = () => true): void {
    for (const [watch, number] of this.watches) {
      if (number > last) break;
      if (!isDue(watch)) continue;
      this.remove(watch);
      watch.giveUp();
    }
  }

  private wakeAll(): void {
    for (const watch of this.watches.keys()) watch.wake();
  }
}
