import { Caller } from "./caller.js";
import { Calls } from "./calls.js";
import { Dispatcher } from "./dispatch.js";
import { Refused } from "./errors.js";
import { Hub, Subscription } from "./hub.js";
import { Identities } from "./identities.js";
import { type Machine, Machines, checkedMachine } from "./machines.js";
import { Nodes, type Reading, baseUrl, checkedName, duration, segment } from "./nodes.js";
import type { Args, CallOptions, ClientOptions, FollowOptions, PageOptions } from "./options.js";
import { type QueryOptions, type Token, type WatchOptions, checkOptions } from "./options.js";
import { type CreateOptions, type DropOptions, type StreamOptions } from "./options.js";
import { checkedSeconds, shown } from "./options.js";
import { Starts } from "./starts.js";
import type { Change, Event, Lost, Stream } from "./streams.js";
import { streamOf } from "./streams.js";
import { WaitClaim } from "./tabs.js";
import { Tokens } from "./tokens.js";
import { encodeArgs } from "./values.js";

const DEFAULT_TIMEOUT_SECONDS = 20;

const READ_LEVELS = ["linearizable", "lease", "bounded", "stale"];
const CLIENT_OPTIONS = ["token", "machine", "attempt", "timeout", "silence", "fetch"];
const QUERY_OPTIONS = ["read", "maxStale", "atLeast", "timeout", "signal"];
const PAGE_OPTIONS = ["cursor", "after", ...QUERY_OPTIONS];
const FOLLOW_OPTIONS = ["read", "signal", "onStatus"];
const WATCH_OPTIONS = ["after", "signal", "onStatus"];
const DROP_OPTIONS = ["key", "timeout", "signal"];
const CREATE_OPTIONS = ["like", "maxSize", "replicas", ...DROP_OPTIONS];

// The option by which pages gives all its queries one identity. A subclass may override query.
const CALLER = Symbol("caller");
type OfPage = QueryOptions & { [CALLER]?: Caller };

// A view inherits from its client. Setting one of these there would do nothing, or affect all.
const SHARED: PropertyDescriptorMap = {};
for (const name of ["token", "attempt", "timeout", "silence"] as const) {
  SHARED[name] = {
    get(this: Client) {
      return (Object.getPrototypeOf(this) as Client)[name];
    },
    set() {
      throw new TypeError(`a view shares ${name} with its client; set it there`);
    },
  };
}

/** Calls a machine at any of its nodes or gateways. */
export class Client {
  /** The URLs below which the machine is served. */
  readonly urls: readonly string[];
  attempt: number;
  declare timeout: number;
  silence: number;
  /** @internal */
  declare readonly hasDefaultTimeout: boolean;
  /** @internal */
  readonly tokens: Tokens;
  private readonly closed = new AbortController();
  private readonly dispatcher: Dispatcher;
  private readonly calls: Calls;
  private readonly hub: Hub;
  private readonly machines: Machines;
  private readonly starts = new Map<string, Starts>();
  /** The URLs of the nodes, with /v1. */
  private readonly roots: readonly string[];
  private readonly machine: Machine;
  /** Is aborted when a view is closed. Only a view has it. */
  declare private readonly viewClosed?: AbortController;

  /** Connects to nothing yet. */
  constructor(urls: string | URL | readonly (string | URL)[], options: ClientOptions = {}) {
    checkOptions("Client", options, CLIENT_OPTIONS);
    const list: unknown[] = Array.isArray(urls) ? urls : [urls];
    const path = options.machine === undefined ? "" : `/machines/${segment(options.machine)}`;
    this.roots = list.map((url) => baseUrl(url, options.fetch));
    this.urls = this.roots.map((root) => root + path);
    this.machines = new Machines(options.machine, path);
    this.machine = this.machines.own;
    this.attempt = options.attempt ?? 5;
    if (!(this.attempt > 0 && this.attempt <= 60)) {
      throw new TypeError(`attempt must be above 0 and at most 60 seconds, got ${this.attempt}`);
    }
    defineTimeout(this, options.timeout);
    this.silence = checkedSeconds("silence", options.silence ?? 15);
    const nodes = new Nodes(this.roots, options.fetch, this.closed.signal);
    const identities = new Identities(this, nodes, this.machine, this.closed.signal);
    const tokens = (this.tokens = new Tokens(this, identities, options.token));
    this.dispatcher = new Dispatcher(this, nodes);
    const claim = new WaitClaim();
    this.calls = new Calls(this, this.dispatcher, tokens, this.closed.signal, this.starts, claim);
    this.hub = new Hub(this, nodes, this.dispatcher.senders);
    // The parts hold tokens, so loggers, which walk over the properties, must not find them.
    for (const [name, part] of Object.entries(this)) {
      if (name !== "urls" && typeof part === "object") {
        Object.defineProperty(this, name, { enumerable: false });
      }
    }
  }

  /** A new one ends the streams, unless it has the same identity. */
  get token(): Token | undefined {
    return this.tokens.source;
  }

  set token(token: Token | undefined) {
    this.tokens.source = token;
  }

  /** The highest log index of a result of `call` or `query`, for `atLeast`. */
  get index(): number {
    return this.machine.index;
  }

  /**
   * Returns a view: a client of another machine that shares everything with this one. It is cheap,
   * sends nothing, and need not be closed. Its options are those of the client.
   */
  on(machine: string): this {
    const value = this.machines.get(machine);
    return Object.create(this.viewClosed ? Object.getPrototypeOf(this) : this, {
      ...SHARED,
      urls: { value: this.roots.map((root) => root + value.path), enumerable: true },
      machine: { value },
      viewClosed: { value: new AbortController() },
    }) as this;
  }

  /** Runs a command at most once, and resolves to its result, or throws `Refused` or `Unknown`. */
  call<T = any>(name: string, args: Args = [], options?: CallOptions): Promise<T> {
    if (this.viewClosed?.signal.aborted) return Promise.reject(closedView());
    return this.calls.command(this.machine, name, args, options) as Promise<T>;
  }

  /** Resolves to the result of a query, or throws `Refused`. */
  async query<T = any>(name: string, args: Args = [], options?: QueryOptions): Promise<T> {
    if (options) checkOptions("query", options, QUERY_OPTIONS);
    const reading = options ? readingOf(options) : undefined;
    this.checkOpen();
    const caller = (options as OfPage | undefined)?.[CALLER];
    return (await this.calls.query(this.machine, name, args, options, reading, caller)) as T;
  }

  /** Yields the results of a query, and passes the field `cursor` of each as the next `after`. */
  async *pages<T = any>(
    name: string,
    args: object = {},
    options: PageOptions = {},
  ): AsyncGenerator<T, void, undefined> {
    checkOptions("pages", options, PAGE_OPTIONS);
    const { cursor = "cursor", after = "after", ...rest } = options;
    const ofQuery: OfPage = { ...rest, [CALLER]: new Caller(true) };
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
    const [query, text] = [checkedName(name), encodeArgs(args)];
    const s = new Subscription(this.machine, "follow", query, text, reading, undefined);
    return this.stream(s, options);
  }

  /** Yields the events of a topic, or of all, with those of each later command of this client. */
  watch<T = any>(topic = "", options: WatchOptions = {}): Stream<Event<T> | Lost> {
    return this.stream(watchOf(this.machine, "watch", topic, options), options);
  }

  /** Yields the changes of the keys with a prefix. */
  watchKeys<T = any>(prefix = "", options: WatchOptions = {}): Stream<Change<T> | Lost> {
    return this.stream(watchOf(this.machine, "watch_keys", prefix, options), options);
  }

  /**
   * Creates a machine with the script of the machine `like`, and resolves when it takes writes: to
   * false if that machine existed. It throws `Refused` or `Unknown`.
   */
  async createMachine(name: string, options: CreateOptions): Promise<boolean> {
    if (!options?.like) throw new TypeError("createMachine needs the option like, a machine");
    checkOptions("createMachine", options, CREATE_OPTIONS);
    checkedMachine(options.like);
    for (const option of ["maxSize", "replicas"] as const) {
      const n = options[option];
      if (n === undefined || Number.isSafeInteger(n)) continue;
      throw new TypeError(`${option} must be an integer, got ${shown(n)}`);
    }
    this.checkOpen();
    return this.calls.create(this.machines.get(name), options);
  }

  /** Deletes a machine with its data, and resolves to whether there was one. */
  async dropMachine(name: string, options: DropOptions = {}): Promise<boolean> {
    checkOptions("dropMachine", options, DROP_OPTIONS);
    this.checkOpen();
    return this.calls.drop(this.machines.get(name), options);
  }

  /** Ends all calls and streams, or only the streams of a view. Later calls are refused. */
  close(): Promise<void> {
    (this.viewClosed ?? this.closed).abort();
    return this.viewClosed ? Promise.resolve() : this.dispatcher.close();
  }

  private checkOpen(): void {
    if (this.viewClosed?.signal.aborted) throw closedView();
  }

  private stream<T>(s: Subscription, options: StreamOptions): Stream<T> {
    const { name } = this.machine;
    const starts = this.starts.get(name) ?? new Starts(this.starts, name);
    const closed = [this.closed.signal, ...(this.viewClosed ? [this.viewClosed.signal] : [])];
    return streamOf({ hub: this.hub, tokens: this.tokens, starts, closed }, s, options);
  }

  /** @internal Node prints hidden properties too, if it is asked to. */
  [Symbol.for("nodejs.util.inspect.custom")](): object {
    return Object.assign(new (class Client {})(), this);
  }
}

/** Defines the property timeout, and records whether the user sets it, even to its default. */
function defineTimeout(client: Client, option: number | undefined): void {
  let isGiven = option !== undefined && option !== null;
  let seconds = checkedSeconds("timeout", option ?? DEFAULT_TIMEOUT_SECONDS);
  const set = (value: number): void => {
    [seconds, isGiven] = [value, true];
  };
  Object.defineProperties(client, {
    timeout: { get: () => seconds, set, enumerable: true, configurable: true },
    // A field of a subclass replaces timeout without calling set.
    hasDefaultTimeout: { get: () => !isGiven && client.timeout === seconds },
  });
}

const closedView = (): Refused =>
  new Refused({ error: "cancelled", message: "the view is closed" });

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

function watchOf(
  machine: Machine,
  kind: "watch" | "watch_keys",
  name: string,
  options: WatchOptions,
): Subscription {
  checkOptions(kind === "watch" ? kind : "watchKeys", options, WATCH_OPTIONS);
  const after = options.after ?? undefined;
  if (after !== undefined && (typeof after !== "string" || !/^[\w.]+$/.test(after))) {
    throw new TypeError(`after must be the id of an event, got ${JSON.stringify(after)}`);
  }
  // To a node, a bare index is the position before the events of that entry.
  const from = after && /^\d+$/.test(after) ? String(BigInt(after) + BigInt(1)) : after;
  return new Subscription(machine, kind, name, undefined, undefined, from);
}
