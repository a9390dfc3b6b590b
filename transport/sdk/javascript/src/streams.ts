// Streams as their readers see them, and the rules by which they go on.

import { type ErrorLine, Problem } from "./answers.js";
import { Refused } from "./errors.js";
import type { Hub, Message, Subscription } from "./hub.js";
import type { Settings, StreamOptions } from "./options.js";
import { onAbort, sleep } from "./platform.js";
import type { Tokens } from "./tokens.js";

/** An iterator that connects when it is first read, and goes on through any outage. */
export interface Stream<T> extends AsyncGenerator<T, void, undefined> {
  /** Whether a node serves the stream now. */
  readonly online: boolean;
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

/** @internal What the streams of a client share. */
export interface Source {
  readonly settings: Settings;
  readonly hub: Hub;
  readonly tokens: Tokens;
  readonly closed: AbortSignal;
}

/** @internal */
export function streamOf<T>(source: Source, s: Subscription, options: StreamOptions): Stream<T> {
  const reader = new Reader(source, s, options);
  const items = reader.items() as AsyncGenerator<T, void, undefined>;
  const close = (): void => reader.close();
  const stream: Stream<T> = {
    get online() {
      return reader.isOnline;
    },
    close,
    next: () => items.next(),
    return: (value) => (close(), items.return(value)),
    throw: (error) => (close(), items.throw(error)),
    [Symbol.asyncIterator]: () => stream,
  };
  return stream;
}

/** Takes the items of a stream, and connects it again after each failure. */
class Reader {
  private readonly ended = new AbortController();
  private failures = 0;
  private wasServed = false;
  private hasRenewed = false;
  private reported: boolean | undefined;

  constructor(
    private readonly source: Source,
    private readonly s: Subscription,
    private readonly options: StreamOptions,
  ) {}

  get isOnline(): boolean {
    return this.s.group !== undefined && this.s.isServed;
  }

  close(): void {
    this.ended.abort();
    this.source.hub.detach(this.s);
  }

  async *items(): AsyncGenerator<unknown, void, undefined> {
    const signals = [this.options.signal, this.source.closed];
    const stops = signals.map((signal) => onAbort(signal, () => this.close()));
    if (signals.some((signal) => signal?.aborted)) this.close();
    try {
      while (!this.ended.signal.aborted) {
        for (const message of await this.next()) {
          if (this.ended.signal.aborted) break;
          if (message.event === "refused") throw new Refused(message as ErrorLine);
          yield itemOf(this.s.kind, message);
        }
      }
      if (this.options.signal?.aborted) throw this.options.signal.reason;
    } finally {
      for (const stop of stops) stop();
      this.close();
    }
  }

  /** Takes the unread messages, or else takes one step towards getting some. */
  private async next(): Promise<Message[]> {
    const { s } = this;
    if (this.isOnline || s.unread.length > 0) {
      this.failures = 0;
      this.wasServed = true;
      this.report(true);
    }
    if (s.unread.length > 0) {
      s.unreadLength = 0;
      return s.unread.splice(0);
    }
    if (s.group) {
      await new Promise<void>((resolve) => (s.wake = resolve));
    } else if (s.problem) {
      await this.recover(s.problem);
    } else {
      const token = await this.source.tokens.current(this.ended.signal);
      if (token instanceof Problem) s.problem = token;
      else if (!this.ended.signal.aborted) this.source.hub.attach(s, token);
    }
    return [];
  }

  /** Waits for the next attempt, or throws the problem that ends the stream. */
  private async recover(problem: Problem): Promise<void> {
    this.s.problem = undefined;
    if (problem.lacksRoute || problem.hasMoved) return;
    this.wasServed ||= this.s.isServed;
    let mayPass = problem.isTransient || problem.status >= 500;
    if (problem.status === 401 && typeof this.source.settings.token === "function") {
      mayPass = this.wasServed || !this.hasRenewed; // the next token may be late
      this.hasRenewed = true;
    }
    if (!mayPass) throw new Refused(problem);
    this.report(false, new Refused(problem));
    await sleep(problem.pause(++this.failures), [this.ended.signal]);
  }

  private report(isOnline: boolean, error?: Refused): void {
    if (isOnline === this.reported) return;
    this.reported = isOnline;
    this.options.onStatus?.(isOnline, error);
  }
}

function itemOf(kind: Subscription["kind"], { id, event, value, from, to }: Message): unknown {
  if (event === "lost") return { kind: "lost", id, first: from, last: to };
  if (kind === "follow") return value;
  if (kind === "watch_keys") return { kind: "change", id, ...(value as object) };
  return { kind: "event", id, value: null, ...(value as object) };
}
