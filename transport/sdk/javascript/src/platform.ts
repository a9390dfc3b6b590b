// What differs between browsers, Node and other runtimes.

import { type Signal, onAbort } from "./signals.js";
import { isOfPlainText } from "./texts.js";

const host = globalThis as {
  navigator?: { userAgent?: string };
  process?: {
    versions?: { node?: string };
    platform?: string;
    type?: string;
    getBuiltinModule?: (name: string) => unknown;
  };
};

/** The code of the error for a proxy that node:http cannot use. Node has the same. */
export const BAD_PROXY = "ERR_PROXY_INVALID_CONFIG";

/** It is Node, or a runtime that imitates Node. */
export const isNode = Boolean(host.process?.versions?.node);

/**
 * Deno, Bun and edge runtimes name themselves as the user agent. Node 18 and 20 have none, and
 * jsdom sets that of a browser. A page in Electron has the network of its browser.
 */
export const isNodeItself = isNode && host.process?.type !== "renderer" &&
  /^(Node\.js|Mozilla)/.test(host.navigator?.userAgent ?? "Node.js");

/**
 * A page has one user and six connections to a node. A server may have many of both, and one that
 * renders pages may have a document too.
 */
export const isBrowser = !isNode && "location" in globalThis &&
  ("document" in globalThis || "importScripts" in globalThis);

export const isWindows = (): boolean => host.process?.platform === "win32";

/** Loads a module of Node in ways that bundlers ignore. Rejects if a sandbox objects. */
export function loadModule<T>(name: string): T | Promise<T> {
  const module = host.process?.getBuiltinModule?.(name) as T | undefined; // from Node 20.16 on
  return module ?? import(/* webpackIgnore: true */ /* @vite-ignore */ name)
    .then((loaded: { default: T }) => loaded.default);
}

/** Returns seconds on a clock that nobody sets. */
export const now = (): number => performance.now() / 1000;

/** A time on both clocks, because the clock of now may stop while the host sleeps. */
export interface Moment {
  readonly time: number;
  readonly date: number;
}

export const moment = (): Moment => ({ time: now(), date: Date.now() });

/** Returns the seconds since a moment, by the clock that has advanced more. */
export const ageOf = ({ time, date }: Moment): number =>
  Math.max(now() - time, (Date.now() - date) / 1000);

const MAX_TIMER_MS = 2 ** 31 - 1; // a longer timer would fire at once

/** Returns the delay for setTimeout of some seconds, which may be Infinity. */
export const delayOf = (seconds: number): number =>
  Math.min(Math.ceil(1000 * seconds), MAX_TIMER_MS);

/** Calls a function after the promise callbacks that are due, where a runtime can without delay. */
export const afterCallbacks: (run: () => void) => void =
  (globalThis as { setImmediate?: (run: () => void) => void }).setImmediate?.bind(globalThis) ??
  ((run) => void Promise.resolve().then(run));

/** Returns 128 random bits as text. */
export function randomId(): string {
  const words = new Uint32Array(4);
  if (typeof crypto !== "undefined") return crypto.getRandomValues(words).join("-");
  return `${words.map(() => Math.random() * 2 ** 32).join("-")}-${Date.now()}`; // Node 18
}

let requestPrefix: string | undefined;
let requests = 0;

/** Returns an id by which a node's log names a request. It is cheaper than randomId. */
export const requestId = (): string => `${(requestPrefix ??= randomId())}-${++requests}`;

/** Reports whether an error says that an address has taken no connection. */
export const isUnreached = (error: unknown): boolean =>
  (error as { cause?: { syscall?: unknown } } | undefined)?.cause?.syscall === "connect";

/** Reports whether a request has failed on a connection that had been idle for long. */
export const wasIdle = (error: unknown): boolean =>
  (error as { wasIdle?: unknown } | undefined)?.wasIdle === true;

/** Reports whether an error proves that no request has left. Browsers do not tell. */
export function isUnsent(error: unknown): boolean {
  type Cause = { code?: unknown; syscall?: unknown } | undefined;
  const cause = (error as { cause?: Cause } | undefined)?.cause;
  const codes = /^(ECONNREFUSED|UND_ERR_CONNECT_TIMEOUT|UNABLE_TO_VERIFY_LEAF_SIGNATURE)$|CERT/;
  const isConnecting =
    isUnreached(error) || cause?.syscall === "getaddrinfo" || cause?.code === "ERR_PROXY_TUNNEL";
  return isConnecting || codes.test(String(cause?.code));
}

/** Resolves after some seconds, or as soon as a signal is aborted. */
export function sleep(seconds: number, signals: (Signal | undefined)[]): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      for (const stop of stops) stop();
      resolve();
    };
    const timer = setTimeout(end, signals.some((signal) => signal?.aborted) ? 0 : delayOf(seconds));
    const stops = signals.map((signal) => onAbort(signal, end));
  });
}

/** Returns the next step after an error of TLS, as the end of a message. */
export function remedyFor(cause: unknown): string {
  const code = String((cause as { code?: unknown } | undefined)?.code);
  if (/^UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)|SELF_SIGNED_CERT|^CERT_SIGNATURE_FAILURE$/.test(code)) {
    return "; set NODE_EXTRA_CA_CERTS to the node's CA certificate, ca.pem";
  }
  const isWanted = code === "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED";
  return isWanted ? "; give the client an option fetch that presents a certificate" : "";
}

/**
 * Reports whether an error says that no connection can be set up: one side does not accept the
 * other's certificate, the port is not for TLS, or the proxy is unusable. Browsers do not tell.
 */
export function isSetupFault(error: unknown): boolean {
  type Fault = { code?: unknown; message?: unknown; cause?: Fault } | undefined;
  const fault = (error as Fault)?.cause ?? (error as Fault);
  const codes = /CERT|^UNABLE_TO_VERIFY_LEAF_SIGNATURE$|^INVALID_(CA|PURPOSE)$|ALERT_UNKNOWN_CA$/;
  // The message alone may also come after the request. With this code, its writing has failed.
  const isPlain = fault?.code === "EPROTO" && isOfPlainText(String(fault.message));
  return isPlain || fault?.code === BAD_PROXY || codes.test(String(fault?.code));
}
