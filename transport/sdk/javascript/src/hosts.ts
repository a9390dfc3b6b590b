// The addresses of names, on Node. All clients share them, as they share connections.

import { trim } from "./machines.js";
import { afterCallbacks, isWindows, loadModule, now } from "./platform.js";

const MAX_ADDRESSES = 64; // of one name; further ones are ignored
const MAX_HOSTS = 1024; // that are remembered for later clients
const FRESH_SECONDS = 10; // after a lookup, until a request begins the next one
const MIN_FRESH_SECONDS = 1; // likewise, if a request to the host has failed

// The parts of node:dns that this file uses.
interface Found {
  readonly address: string;
  readonly family: number;
}

type Callback = (error: unknown, found?: string | Found[], family?: number) => void;

interface Dns {
  readonly ADDRCONFIG: number;
  lookup(name: string, options: object, callback: Callback): void;
}

/** One address of a name. */
export class Address {
  /** found is undefined until the first lookup of the name has succeeded. */
  constructor(readonly host: Host, public found: Found | undefined) {}

  /**
   * Is the option lookup of a socket. So a request keeps its name for TLS, for the header Host, and
   * for a program that has given node:http a proxy, which may ask for another name or for none.
   */
  readonly lookup = (name: string, options: { all?: boolean }, callback: Callback): void => {
    if (name !== this.host.name) return void dns().then((d) => d.lookup(name, options, callback));
    const answer = (error?: unknown): void => afterCallbacks(() => {
      const { found } = this;
      if (!found) callback(error);
      else if (options.all) callback(null, [found]);
      else callback(null, found.address, found.family);
    });
    if (this.found) answer();
    else this.host.resolve().then(answer, answer);
  };

  /** Returns a lookup that fails unless a condition holds at its end. */
  lookupIf(holds: (() => boolean) | undefined): Address["lookup"] {
    if (!holds) return this.lookup;
    return (name, options, callback) => this.lookup(name, options, (error, found, family) => {
      if (error || holds()) return callback(error, found, family);
      const syscall = "getaddrinfo"; // see isUnsent
      callback(Object.assign(new Error(`${name} has several addresses`), { syscall }));
    });
  }
}

/** A name. Only its first lookup is waited for, and it keeps its addresses while lookups fail. */
export class Host {
  /** In the order in which they have appeared. The array is replaced, never changed. */
  addresses: readonly Address[] = [new Address(this, undefined)];
  /** It belongs to no request, so it goes on after those that wait for it have ended. */
  private lookup: Promise<void> | undefined;
  // Both are infinite until the name has addresses.
  private endedAt = Infinity;
  private refreshAt = Infinity;

  constructor(readonly name: string) {}

  /** Whether a lookup runs, or the first one is yet to come. */
  get mayChange(): boolean {
    return this.lookup !== undefined || this.endedAt === Infinity;
  }

  /** Brings the next lookup forward, as the name may have moved. */
  doubt(): void {
    this.refreshAt = this.endedAt + MIN_FRESH_SECONDS;
  }

  /** Begins a lookup in the background, if one is due. */
  refresh(): void {
    if (!this.lookup && now() >= this.refreshAt) this.resolve().catch(() => undefined);
  }

  /** Returns the lookup that runs, or begins one. */
  resolve(): Promise<void> {
    return (this.lookup ??= this.run());
  }

  private async run(): Promise<void> {
    try {
      this.keep(await addressesOf(this.name));
    } finally {
      this.lookup = undefined;
      if (this.addresses[0]?.found) {
        this.endedAt = now();
        this.refreshAt = this.endedAt + FRESH_SECONDS;
      }
    }
  }

  /** Name servers rotate their answers, which must not move a client. */
  private keep(answer: readonly Found[]): void {
    const [first] = this.addresses;
    if (first) first.found ??= answer[0];
    const added = new Map(answer.map((found) => [found.address, found]));
    const kept = this.addresses.filter(({ found }) => found && added.delete(found.address));
    if (added.size === 0 && kept.length === this.addresses.length) return;
    const others = [...added.values()].map((found) => new Address(this, found));
    this.addresses = [...kept, ...others].slice(0, MAX_ADDRESSES);
  }
}

const hosts = new Map<string, Host>();

/** Returns the host of a URL, unless that has an IP address. */
export function hostOf(url: string): Host | undefined {
  const { hostname } = new URL(url);
  if (/^\[|^[\d.]+$/.test(hostname)) return undefined;
  const host = hosts.get(hostname) ?? new Host(hostname);
  hosts.set(hostname, host);
  trim(hosts, MAX_HOSTS);
  return host;
}

const dns = async (): Promise<Dns> => loadModule<Dns>("node:dns");

/** Asks as a socket of Node does, so it obeys /etc/hosts and a replaced dns.lookup. */
async function addressesOf(name: string): Promise<Found[]> {
  const module = await dns();
  const options = { all: true, hints: isWindows() ? 0 : module.ADDRCONFIG };
  return new Promise((resolve, reject) => {
    module.lookup(name, options, (error, found, family = 4) => {
      const all = typeof found === "string" ? [{ address: found, family }] : found ?? [];
      if (!error && all.length > 0) return resolve(all);
      const syscall = "getaddrinfo"; // see isUnsent
      reject(error ?? Object.assign(new Error(`${name} has no address`), { syscall }));
    });
  });
}
