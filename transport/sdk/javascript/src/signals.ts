// Signals that end requests.

/** The part of an AbortSignal that requests use. */
export interface Signal {
  readonly aborted: boolean;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

/** A signal that is its own controller. On Node, an AbortController costs many times as much. */
export class Stop implements Signal {
  aborted = false;
  private listeners: readonly (() => void)[] = [];

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    for (const listener of this.listeners) if (this.listeners.includes(listener)) listener();
  }

  addEventListener(_: "abort", listener: () => void): void {
    this.listeners = [...this.listeners, listener];
  }

  removeEventListener(_: "abort", listener: () => void): void {
    this.listeners = this.listeners.filter((other) => other !== listener);
  }
}

const listeners = new WeakMap<Signal, Set<() => void>>();

/**
 * Calls a function when a signal is aborted, until the result is called. It adds one listener to
 * an AbortSignal, because Node warns of a leak from the eleventh on.
 */
export function onAbort(signal: Signal | undefined, listener: () => void): () => void {
  if (!signal) return () => undefined;
  if (signal instanceof Stop) {
    signal.addEventListener("abort", listener);
    return () => signal.removeEventListener("abort", listener);
  }
  const all = listeners.get(signal) ?? new Set();
  if (!listeners.has(signal)) {
    listeners.set(signal, all);
    signal.addEventListener("abort", () => all.forEach((each) => each()));
  }
  all.add(listener);
  return () => all.delete(listener);
}
