import { Calls } from "./calls.js";
import { Dispatcher } from "./dispatch.js";
import type { Source } from "./feed.js";
import { Hub, Subscription } from "./hub.js";
import { Nodes, type Reading, baseUrl, checkedName, duration } from "./nodes.js";
import type { Args, CallOptions, ClientOptions, FollowOptions, PageOptions } from "./options.js";
import { type QueryOptions, type Token, type WatchOptions, checkOptions } from "./options.js";
import { checkedSeconds } from "./options.js";
import { Starts } from "./starts.js";
import type { Change, Event, Lost, Stream } from "./streams.js";
import { streamOf } from "./streams.js";
import { WaitClaim } from "./tabs.js";
import { Tokens } from "./tokens.js";
import { encodeArgs } from "./values.js";

const READ_LEVELS = ["linearizable", "lease", "bounded", "stale"];
const CLIENT_OPTIONS = ["token", "machine", "attempt", "timeout", "silence", "fetch"];
const QUERY_OPTIONS = ["read", "maxStale", "atLeast", "timeout", "signal"];
const PAGE_OPTIONS = ["cursor", "after", ...QUERY_OPTIONS];
const FOLLOW_OPTIONS = ["read", "signal", "onStatus"];
const WATCH_OPTIONS = ["after", "signal", "onStatus"];

/** Calls a machine at any of its nodes or gateways. */
export class Client {
  /** The URLs below which the machine is served. */
  readonly urls: readonly string[];
  attempt: number;
  timeout: number;
  silence: number;
  /** @internal */
  readonly tokens: Tokens;
  private readonly closed = new AbortController();
  private readonly dispatcher: Dispatcher;
  private readonly calls: Calls;
  private readonly source: Source;

  /** Connects to nothing yet. */
  constructor(urls: string | URL | readonly (string | URL)[], options: ClientOptions = {}) {
    checkOptions("Client", options, CLIENT_OPTIONS);
    const list: unknown[] = Array.isArray(urls) ? urls : [urls];
    this.urls = list.map((url) => baseUrl(url, options.machine));
    this.attempt = options.attempt ?? 5;
    if (!(this.attempt > 0 && this.attempt <= 60)) {
      throw new TypeError(`attempt must be above 0 and at most 60 seconds, got ${this.attempt}`);
    }
    this.timeout = checkedSeconds("timeout", options.timeout ?? 20);
    this.silence = checkedSeconds("silence", options.silence ?? 15);
    const nodes = new Nodes(this.urls, options.fetch);
    const tokens = (this.tokens = new Tokens(this, options.token));
    const starts = new Starts();
    this.dispatcher = new Dispatcher(this, nodes);
    const claim = new WaitClaim(() => nodes.current.url);
    this.calls = new Calls(this, this.dispatcher, tokens, this.closed.signal, starts, claim);
    const hub = new Hub(this, nodes);
    this.source = { settings: this, hub, tokens, starts, closed: this.closed.signal };
    // The parts hold tokens, so loggers, which walk over the properties, must not find them.
    for (const [name, part] of Object.entries(this)) {
      if (name !== "urls" && typeof part === "object") {
        Object.defineProperty(this, name, { enumerable: false });
      }
    }
  }

  /** A new one ends the streams, unless it is of the same user. */
  get token(): Token | undefined {
    return this.tokens.source;
  }

  set token(token: Token | undefined) {
    this.tokens.source = token;
  }

  /** The highest log index of a result of `call` or `query`, for `atLeast`. */
  get index(): number {
    return this.dispatcher.index;
  }

  /** Runs a command at most once, and resolves to its result, or throws `Refused` or `Unknown`. */
  call<T = any>(name: string, args: Args = [], options?: CallOptions): Promise<T> {
    return this.calls.command(name, args, options) as Promise<T>;
  }

  /** Resolves to the result of a query, or throws `Refused`. */
  async query<T = any>(name: string, args: Args = [], options?: QueryOptions): Promise<T> {
    if (options) checkOptions("query", options, QUERY_OPTIONS);
    const reading = options ? readingOf(options) : undefined;
    return (await this.calls.query(name, args, options, reading)) as T;
  }

  /** Yields the results of a query, and passes the field `cursor` of each as the next `after`. */
  async *pages<T = any>(
    name: string,
    args: object = {},
    options: PageOptions = {},
  ): AsyncGenerator<T, void, undefined> {
    checkOptions("pages", options, PAGE_OPTIONS);
    const { cursor = "cursor", after = "after", ...ofQuery } = options;
    if (Array.isArray(args)) throw new TypeError("pages takes its arguments by name");
    for (let next: Record<string, unknown> = { ...args }; ; ) {
      const page = await this.query<Record<string, unknown> | null>(name, next, ofQuery);
      if (typeof page !== "object" || (Array.isArray(page) && page.length > 0)) {
        throw new TypeError(`a page must be an object with the field ${cursor}`);
      }
      const place = page?.[cursor];
      if (place !== undefined && place === next[after]) {
        throw new TypeError(`the query has returned the ${cursor} that it got as ${after}`);
      }
      yield page as T;
      if (place === undefined || place === null) return;
      next = { ...next, [after]: place };
    }
  }

  /** Yields the result of a query, and then the newest one whenever it has changed. */
  follow<T = any>(name: string, args: Args = [], options: FollowOptions = {}): Stream<T> {
    checkOptions("follow", options, FOLLOW_OPTIONS);
    const reading = readingOf({ read: options.read });
    const s = new Subscription("follow", checkedName(name), encodeArgs(args), reading, undefined);
    return streamOf(this.source, s, options);
  }

  /** Yields the events of a topic, or of all, with those of each later command of this client. */
  watch<T = any>(topic = "", options: WatchOptions = {}): Stream<Event<T> | Lost> {
    return streamOf(this.source, watchOf("watch", topic, options), options);
  }

  /** Yields the changes of the keys with a prefix. */
  watchKeys<T = any>(prefix = "", options: WatchOptions = {}): Stream<Change<T> | Lost> {
    return streamOf(this.source, watchOf("watch_keys", prefix, options), options);
  }

  /** Ends all calls and streams. Later calls are refused. */
  close(): Promise<void> {
    this.closed.abort();
    return this.dispatcher.close();
  }

  /** @internal Node prints hidden properties too, if it is asked to. */
  [Symbol.for("nodejs.util.inspect.custom")](): object {
    return Object.assign(new (class Client {})(), this);
  }
}

function readingOf({ read, maxStale, atLeast }: QueryOptions): Reading | undefined {
  if (read === undefined && maxStale === undefined && !atLeast) return undefined;
  if (read !== undefined && !READ_LEVELS.includes(read)) {
    throw new TypeError(`read must be one of ${READ_LEVELS.join(", ")}, got "${read}"`);
  }
  const reading: Reading = {};
  if (read !== undefined) reading.read = read;
  if (maxStale !== undefined) {
    reading.max_stale = duration(checkedSeconds("maxStale", Number(maxStale))); // may be text
  }
  if (atLeast) reading.at_least = atLeast;
  return reading;
}

function watchOf(kind: "watch" | "watch_keys", name: string, options: WatchOptions): Subscription {
  checkOptions(kind === "watch" ? kind : "watchKeys", options, WATCH_OPTIONS);
  const after = options.after ?? undefined;
  if (after !== undefined && (typeof after !== "string" || !/^[\w.]+$/.test(after))) {
    throw new TypeError(`after must be the id of an event, got ${JSON.stringify(after)}`);
  }
  // To a node, a bare index is the position before the events of that entry.
  const from = after && /^\d+$/.test(after) ? String(BigInt(after) + BigInt(1)) : after;
  return new Subscription(kind, name, undefined, undefined, from);
}
