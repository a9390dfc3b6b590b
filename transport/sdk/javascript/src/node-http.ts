// Requests by node:http and node:https, which take a third of the processor time of Node's fetch.

import type { Address } from "./hosts.js";
import type { Incoming, Outgoing, Transfer } from "./http.js";
import { ageOf, loadModule, moment, now } from "./platform.js";
import { type Agents, type Env, globalEnvOf, proxyEnvFor } from "./proxy.js";

const IDLE_SECONDS = 110; // for which a connection is kept; a node keeps it for 120
const SAFE_IDLE_SECONDS = 4; // few proxies close a connection sooner
const WATCH_SECONDS = 1; // between two checks that the process runs
const MAX_IDLE_SOCKETS = 64; // to one host
const MAX_TARGETS = 1024;
const HEADERS = { "Content-Type": "text/plain;charset=UTF-8", "User-Agent": "tidelock" };

// The parts of Node that this file uses. The package compiles without the types of Node.
interface Module extends Agents {
  Agent: new (options: object) => Agent;
  request(options: object, respond: (response: Response) => void): Request;
}

interface Agent {
  readonly freeSockets: Record<string, { destroy(): void }[]>;
}

interface Request {
  readonly socket: { readonly connecting?: boolean } | null;
  readonly writableFinished: boolean;
  on(event: "error", listener: (error: Error) => void): void;
  end(body?: string): void;
  destroy(): void;
}

interface Response {
  readonly statusCode: number;
  readonly headers: Record<string, string | undefined>;
  readonly complete: boolean;
  setEncoding(encoding: "utf8"): void;
  on(event: "data" | "end", listener: (text: string) => void): void;
  on(event: "error", listener: (error: Error) => void): void;
}

/**
 * The kept connections of one protocol, to one address of a name or to the URLs that have no name.
 * All clients share them, and they keep no process alive.
 */
class Pool {
  private readonly ofAddresses = new WeakMap<Address, Pool>();
  private readonly agent: Agent;
  private lastUsed = 0;
  private lastAwake = moment();
  private watch: ReturnType<typeof setInterval> | undefined;

  constructor(
    private readonly module: Module,
    private readonly protocol: string,
    private readonly globalEnv: Env | undefined = globalEnvOf(module),
  ) {
    this.agent = new module.Agent({
      keepAlive: true,
      keepAliveMsecs: 1000 * SAFE_IDLE_SECONDS,
      maxFreeSockets: MAX_IDLE_SOCKETS,
      timeout: 1000 * IDLE_SECONDS, // closes only idle sockets
      proxyEnv: proxyEnvFor(protocol, globalEnv),
    });
  }

  /** An agent keeps its proxy, so it serves only until the program sets another. */
  get isCurrent(): boolean {
    return this.globalEnv === globalEnvOf(this.module);
  }

  /** An agent keeps connections by name, so each address needs its own. */
  at(address: Address | undefined): Pool {
    if (!address) return this;
    const pool = this.ofAddresses.get(address) ?? new Pool(this.module, this.protocol);
    this.ofAddresses.set(address, pool);
    return pool;
  }

  request(to: URL, outgoing: Outgoing, respond: (response: Response) => void): Request {
    const { agent } = this;
    this.lastUsed = now();
    this.check();
    if (outgoing.wantsNewConnection) this.closeIdle();
    if (!this.watch) {
      this.watch = setInterval(() => this.check(), 1000 * WATCH_SECONDS);
      (this.watch as { unref?(): void }).unref?.();
    }
    return this.module.request({
      agent,
      host: to.hostname.replace(/^\[|\]$/g, ""),
      port: to.port,
      lookup: outgoing.address?.lookupIf(outgoing.mayConnect),
      method: outgoing.method,
      path: to.pathname + outgoing.path,
      headers: { ...HEADERS, ...outgoing.headers },
    }, respond);
  }

  closeIdle(): void {
    for (const socket of Object.values(this.agent.freeSockets).flat()) socket.destroy();
  }

  /** A process that was blocked or frozen may have missed the end of its connections. */
  private check(): void {
    if (ageOf(this.lastAwake) > SAFE_IDLE_SECONDS) this.closeIdle();
    this.lastAwake = moment();
    if (now() - this.lastUsed < IDLE_SECONDS) return;
    clearInterval(this.watch);
    this.watch = undefined;
  }
}

/** When each socket has last completed a response. */
const idleSince = new WeakMap<object, number>();
const pools = new Map<string, Pool | Promise<Pool | undefined>>();
const targets = new Map<string, URL>();

/** Resolves to undefined if the module cannot be loaded. */
function poolOf(protocol: string): Pool | Promise<Pool | undefined> {
  const known = pools.get(protocol);
  if (known instanceof Promise || known?.isCurrent) return known;
  const keep = (module: Module): Pool => {
    const pool = new Pool(module, protocol);
    pools.set(protocol, pool);
    return pool;
  };
  const module = loadModule<Module>(`node:${protocol.slice(0, -1)}`);
  if (!(module instanceof Promise)) return keep(module);
  const loading = module.then(keep, () => undefined);
  pools.set(protocol, loading);
  return loading;
}

function targetOf(url: string): URL {
  const target = targets.get(url) ?? new URL(url);
  if (targets.size >= MAX_TARGETS) targets.clear();
  targets.set(url, target);
  return target;
}

/**
 * Begins a request, by byFetch if Node's modules cannot be loaded, as in Jest before Node 20.16.
 *
 * A kept connection may break because the server has just closed it, or after the server has acted.
 * The two look alike, so the error is that of a request that was sent, and nothing is repeated
 * here. After SAFE_IDLE_SECONDS the first is likely, so the error then has wasIdle.
 */
export function startOnNode(url: string, outgoing: Outgoing, byFetch: () => Transfer): Transfer {
  let transfer: Transfer | undefined;
  let isAborted = false;
  const begin = async (): Promise<Incoming> => {
    const to = targetOf(url);
    const found = poolOf(to.protocol);
    const pool = found instanceof Pool ? found : await found;
    if (isAborted) throw aborted();
    transfer = pool ? send(pool.at(outgoing.address), to, outgoing) : byFetch();
    return transfer.response;
  };
  const abort = (): void => {
    isAborted = true;
    transfer?.abort();
  };
  return { response: begin(), abort };
}

function send(pool: Pool, to: URL, outgoing: Outgoing): Transfer {
  let reject: (error: unknown) => void; // the response, and then its body
  let respond: (incoming: Incoming) => void;
  let failure: unknown;
  let isComplete = (): boolean => false;
  let isOver = false;
  const began = now();
  const response = new Promise<Incoming>((...settle) => ([respond, reject] = settle));
  const fail = (error: unknown): void => {
    isOver = true;
    reject((failure ??= error));
    request.destroy();
  };
  const onError = (cause: Error): void => {
    // A proxy that refuses a large request answers in full, and breaks the rest of the upload.
    if (isComplete() || isOver) return;
    const since = request.socket && idleSince.get(request.socket);
    const wasIdle = began - (since ?? began) > SAFE_IDLE_SECONDS;
    if (wasIdle) pool.closeIdle();
    fail(Object.assign(new TypeError("the request has failed"), { cause, wasIdle }));
  };
  const request = pool.request(to, outgoing, (message) => {
    const socket = request.socket ?? {};
    idleSince.delete(socket);
    isComplete = () => message.complete;
    message.on("error", onError);
    const read = (take: (text: string) => void): Promise<void> => new Promise((resolve, stop) => {
      reject = stop;
      if (failure) return stop(failure);
      message.setEncoding("utf8");
      message.on("end", () => {
        isOver = true;
        idleSince.set(socket, now());
        if (!request.writableFinished) request.destroy(); // the rest of the body is not wanted
        resolve();
      });
      message.on("data", (text) => {
        try {
          if (!isOver) take(text);
        } catch (error) {
          fail(error);
        }
      });
    });
    const get = (name: string): string | null => message.headers[name.toLowerCase()] ?? null;
    respond({ status: message.statusCode, headers: { get, has: (n) => get(n) !== null }, read });
  });
  request.on("error", onError);
  request.end(outgoing.body);
  const abort = (): void => {
    if (!isOver) fail(request.socket?.connecting ? unconnected() : aborted());
  };
  return { response, abort };
}

/** Is the error of a request that was ended before it had a connection, so none of it has left. */
function unconnected(): Error {
  const cause = new Error("no connection until the request has timed out, or was cancelled");
  return Object.assign(aborted(), { cause: Object.assign(cause, { syscall: "connect" }) });
}

const aborted = (): Error => new Error("the request has timed out, or was cancelled");
