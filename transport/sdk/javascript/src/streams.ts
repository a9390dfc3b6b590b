// Streams as their readers see them.

import type { ErrorLine } from "./answers.js";
import { Refused } from "./errors.js";
import { Feed, type Source } from "./feed.js";
import type { Message, Subscription } from "./hub.js";
import { type StreamOptions, checkOptions, shown } from "./options.js";
import { now } from "./platform.js";

export interface NextOptions {
  /** The seconds after which `next` throws a `TimeoutError`. The stream goes on. */
  timeout?: number;
}

/** An iterator that goes on through any outage, and ends when its identity changes. */
export interface Stream<T> extends AsyncGenerator<T, void, undefined> {
  /** Whether a node serves the stream now. */
  readonly online: boolean;
  /** Resolves to the next item. It has no deadline, unless it is given one. */
  next(options?: NextOptions): Promise<IteratorResult<T, void>>;
  /** Ends the stream, and the loop that reads it. */
  close(): void;
}

/** What a command has emitted. A watch with `after: id` continues behind it. */
export interface Event<T = unknown> {
  kind: "event";
  id: string;
  index: number;
  topic: string;
  value: T;
}

/** A write to a key. The last three members are for maps within rows. */
export interface Change<T = unknown> {
  kind: "change";
  id: string;
  index: number;
  collection: string;
  key: string | number | Uint8Array;
  op: "put" | "del";
  value?: T;
  owner?: string | number | Uint8Array;
  cleared?: boolean;
  from?: string | number | Uint8Array;
}

/** Some events of the entries `first` to `last` are gone, so read the state again. */
export interface Lost {
  kind: "lost";
  id: string;
  first: number;
  last: number;
}

/** @internal */
export function streamOf<T>(source: Source, s: Subscription, options: StreamOptions): Stream<T> {
  const reader = new Reader(source, s, options);
  const stream: Stream<T> = {
    get online() {
      return reader.feed.isOnline;
    },
    close: () => reader.close(),
    next: (limits?: NextOptions) => reader.next(limits) as Promise<IteratorResult<T, void>>,
    return: async (value) => (reader.leave(), { done: true, value: await value }),
    throw: (error) => (reader.leave(), Promise.reject(error)),
    [Symbol.asyncIterator]: () => stream,
  };
  return stream;
}

// The new tokens that a stream checks before one item. A function may vary a claim in each token.
const MAX_LOGINS = 2;

/** Takes the items of a stream, and reports its status. */
class Reader {
  readonly feed: Feed;
  private reported: { readonly isOnline: boolean; readonly code: string | undefined } | undefined;
  /** The calls of next that have not returned, the first one first. */
  private readonly turns = new Set<object>();

  constructor(
    private readonly source: Source,
    private readonly s: Subscription,
    private readonly options: StreamOptions,
  ) {
    this.feed = new Feed(source, s, options.signal, Boolean(options.onStatus));
  }

  close(): void {
    const { signal } = this.options;
    this.feed.end(signal?.aborted ? { error: signal.reason } : undefined);
  }

  /** Is close for a loop that has ended, and so wants no error. */
  leave(): void {
    this.close();
    if (this.turns.size === 0) this.feed.failure = undefined;
  }

  async next(options: NextOptions | undefined): Promise<IteratorResult<unknown, void>> {
    const timeout = timeoutOf(options);
    const turn = { deadline: now() + timeout };
    this.turns.add(turn);
    try {
      for (let hasWaited = false, logins = 0; ; hasWaited = true) {
        // No item of a page's user is handed out after the logout.
        if (this.feed.hasItem && logins < MAX_LOGINS) {
          const { tokens } = this.source;
          const login = tokens.last?.login;
          const refreshing = tokens.refresh();
          if (refreshing) await refreshing;
          if (tokens.last?.login !== login) logins++;
        }
        const [first] = this.turns;
        const result = turn === first && this.take();
        if (result) return result;
        if (hasWaited && now() >= turn.deadline) {
          const error = new Error(`the stream has had no item for ${timeout} s`);
          throw Object.assign(error, { name: "TimeoutError" });
        }
        await this.feed.wait(turn.deadline - now());
      }
    } finally {
      this.turns.delete(turn);
      if (this.turns.size > 0) this.feed.announce();
    }
  }

  /** Returns the next result, if there is one, or throws what has ended the stream. */
  private take(): IteratorResult<unknown, void> | undefined {
    const { feed, s } = this;
    feed.beginReading();
    try {
      if (!feed.isEnded) this.report();
      const message = feed.hasItem ? s.take() : undefined;
      if (message?.event === "refused") throw new Refused(message as ErrorLine);
      if (message) return { done: false, value: itemOf(s.kind, message) };
    } catch (error) {
      feed.end({ error });
    }
    const { failure } = feed;
    feed.failure = undefined;
    if (failure) throw failure.error;
    return feed.isEnded ? { done: true, value: undefined } : undefined;
  }

  private report(): void {
    const isOnline = this.feed.isOnline || this.feed.hasItem;
    const error = isOnline ? undefined : this.feed.outage;
    const hasNewCause = this.feed.isLockedOut && error?.code !== this.reported?.code;
    if ((isOnline === this.reported?.isOnline && !hasNewCause) || !(isOnline || error)) return;
    this.reported = { isOnline, code: error?.code };
    this.options.onStatus?.(isOnline, error);
  }
}

function timeoutOf(options: NextOptions | undefined): number {
  if (options === undefined) return Infinity;
  checkOptions("next", options, ["timeout"]);
  const timeout = options?.timeout ?? Infinity;
  if (typeof timeout === "number" && timeout >= 0) return timeout;
  throw new TypeError(`timeout must be a number of seconds from 0 on, got ${shown(timeout)}`);
}

function itemOf(kind: Subscription["kind"], { id, event, value, from, to }: Message): unknown {
  if (event === "lost") return { kind: "lost", id, first: from, last: to };
  if (kind === "follow") return value;
  if (kind === "watch_keys") return { kind: "change", id, ...(value as object) };
  return { kind: "event", id, value: null, ...(value as object) };
}
