// Leads the requests of a program's own fetch to one address of a name, on Node.
//
// fetch has no option for that, and a dispatcher in its options would displace the program's. So
// the URL has the address. undici, on which Node's fetch is built, announces each request before it
// connects, and the request then gets its name back, for TLS and for the header Host.

import { type Address, hostOf } from "./hosts.js";
import { trim } from "./machines.js";
import { isNode, loadModule, randomId } from "./platform.js";

const MAX_URLS = 1024;
const NAME_HEADER = "Tidelock-Name";

// The parts of undici and of node:diagnostics_channel that this file uses.
interface Announced {
  readonly origin: unknown;
  /** Names and values in turn, or in Node 18 their text. */
  readonly headers: unknown;
  host: string | null;
  servername: string | null;
}

interface Channel {
  subscribe(listener: (message: { request: Announced }) => void): void;
}

interface Channels {
  channel(name: string): Channel;
}

/** Whether undici has requested each origin that fetch has been given. */
const fetched = new Map<string, boolean>();
const origins = new Map<string, string>();
/** Node 18 drops a channel to which nothing refers. */
let channel: Channel | undefined;
let subscribing: Promise<void> | undefined;
/** Begins NAME_HEADER, so that no request which the program passes on for others is renamed. */
let secret = "";

/** Watches for the requests of undici to a URL. A promise must be awaited before the next one. */
export function watch(url: string): Promise<void> | undefined {
  if (!isNode || origins.has(url) || !/^https?:/i.test(url)) return subscribing;
  const { origin } = new URL(url);
  origins.set(url, origin);
  if (!fetched.has(origin)) fetched.set(origin, false);
  trim(origins, MAX_URLS);
  trim(fetched, MAX_URLS);
  if (secret) return subscribing;
  secret = randomId();
  const module = loadModule<Channels>("node:diagnostics_channel");
  if (!(module instanceof Promise)) return void subscribe(module);
  const end = (): void => (subscribing = undefined);
  return (subscribing = module.then(subscribe).then(end, end));
}

/** Reports whether undici has requested a URL. A mock, or a fetch that rewrites it, never does. */
export const isFetched = (url: string): boolean => fetched.get(origins.get(url) ?? "") === true;

/** Returns the URL and the further headers of a request to one address. */
export function steer(url: string, { found }: Address): [string, Record<string, string>] {
  if (!found) return [url, {}];
  const to = new URL(url);
  const headers = { [NAME_HEADER]: `${secret}/${to.host}` };
  to.hostname = found.family === 6 ? `[${found.address}]` : found.address;
  return [to.href, headers];
}

function subscribe(module: Channels): void {
  channel = module.channel("undici:request:create");
  channel.subscribe(({ request }) => {
    noteOrigin(String(request.origin));
    restoreName(request);
  });
}

/** Looks a name up at its first request, so that the first failure finds the addresses. */
function noteOrigin(origin: string): void {
  if (fetched.get(origin) !== false) return;
  fetched.set(origin, true);
  hostOf(origin)?.recheck();
}

function restoreName(request: Announced): void {
  const [, marked] = String(request.headers).split(`${secret}/`);
  const [host, name] = /^([^\s,:]+)(?::\d+)?/.exec(marked ?? "") ?? [];
  if (host && name) [request.host, request.servername] = [host, name];
}
