// Shares out the connections to a host among the tabs of a site.
//
// Over HTTP/1.1 a browser has six, for all tabs together, and a stream or a wait holds one. So the
// tabs tell each other which connections they want. The first few claims, those of the tabs that
// the user has seen last, keep theirs. The others fetch their news in short requests. No token or
// data passes between tabs, and none depends on another, which may be frozen or gone. Web Locks
// would need TLS.

import { isBrowser, now, randomId } from "./platform.js";

/** The time between the requests of a claim that may not keep its connection. */
export const REST_SECONDS = 1;
/** The longest that a request keeps a connection to which it has lost its claim. */
export const TURN_SECONDS = 2;

const MAX_KEPT = 3; // connections to a host; the others are for calls and short requests
const RENEW_SECONDS = 5; // a served stream has a message every 10 s, which renews its claim
const EXPIRY_SECONDS = 25; // of the claim of a tab that has crashed
const MAX_CLAIMS = 4096; // of other tabs
const VISIBLE = 2 ** 45; // ranks above every date
const CHANNEL = "tidelock.claims.1";
const PAGE_EVENTS = ["visibilitychange", "focus", "freeze", "resume", "pagehide", "pageshow"];

/** What a tab says about a claim. Without a host, the claim has ended. */
interface Notice {
  id: string;
  host: string;
  rank: number;
}

/** The claims of this tab, and what it knows of the others. It exists while the tab has claims. */
class Board {
  readonly own = new Map<Claim, () => void>();
  isAsleep = false;
  private usedAt = Date.now();
  private readonly others = new Map<string, Notice & { heard: number }>();
  private readonly observer = "PerformanceObserver" in globalThis &&
    new PerformanceObserver((list) => learnProtocols(list.getEntries()));
  private readonly channel = "BroadcastChannel" in globalThis && new BroadcastChannel(CHANNEL);

  constructor() {
    if (this.channel) this.channel.onmessage = ({ data }) => this.hear(data as Notice);
    if (this.observer) this.observer.observe({ type: "resource", buffered: true });
    for (const name of PAGE_EVENTS) addEventListener(name, this, true);
  }

  close(): void {
    if (this.channel) this.channel.close();
    if (this.observer) this.observer.disconnect();
    for (const name of PAGE_EVENTS) removeEventListener(name, this, true);
  }

  handleEvent({ type, target }: Event): void {
    if (type === "focus" && target !== self) return; // that of an element
    if (type !== "visibilitychange") this.isAsleep = type === "freeze" || type === "pagehide";
    if (!this.isAsleep) this.usedAt = Date.now();
    for (const claim of this.own.keys()) this.tell(claim);
    this.reconsider();
  }

  tell({ id, host }: Claim): void {
    const notice: Notice = { id, host: this.isAsleep ? "" : host, rank: this.rank };
    if (this.channel) this.channel.postMessage(notice);
  }

  /** Returns the number of claims to the same host that come before one of this tab. */
  placeOf(claim: Claim): number {
    const { rank } = this;
    let place = 0;
    for (const own of this.own.keys()) {
      if (own === claim) break;
      if (own.host === claim.host) place++;
    }
    for (const other of this.others.values()) {
      const isBefore = other.rank > rank || (other.rank === rank && other.id < claim.id);
      if (now() > other.heard + EXPIRY_SECONDS) this.others.delete(other.id);
      else if (other.host === claim.host && isBefore) place++;
    }
    return place;
  }

  reconsider(): void {
    for (const onChange of this.own.values()) onChange();
  }

  private get rank(): number {
    return this.usedAt + (typeof document !== "undefined" && document.hidden ? 0 : VISIBLE);
  }

  private hear({ id, host, rank }: Notice): void {
    const isNew = !this.others.delete(id);
    if (!host || this.others.size >= MAX_CLAIMS) return;
    this.others.set(id, { id, host, rank, heard: now() });
    if (isNew) for (const claim of this.own.keys()) this.tell(claim);
    this.reconsider();
  }
}

let board: Board | undefined;

/** For each host of a claim, whether its last response has come over HTTP/2 or HTTP/3. */
const multiplexed = new Map<string, boolean>();

/** Another origin's protocol is known only with its header Timing-Allow-Origin. */
function learnProtocols(entries: PerformanceEntry[]): void {
  for (const { name, nextHopProtocol } of entries as PerformanceResourceTiming[]) {
    const host = name.split("/", 3).join("/");
    if (!nextHopProtocol || !multiplexed.has(host)) continue;
    multiplexed.set(host, /^h[23]/.test(nextHopProtocol));
  }
}

/** The wish of some streams or waiting commands to keep a connection. */
export class Claim {
  readonly id = randomId();
  host = "";
  private url = "";
  private renewed = 0;
  private readonly board = (board ??= new Board());

  /** onChange is called when mayStay may have become false. */
  constructor(onChange: () => void) {
    this.board.own.set(this, onChange);
  }

  /** Whether the page is about to be frozen, and could not close a connection later. */
  get isAsleep(): boolean {
    return this.board.isAsleep;
  }

  get mayStay(): boolean {
    return multiplexed.get(this.host) || (!this.isAsleep && this.board.placeOf(this) < MAX_KEPT);
  }

  /** Records that the claim is for the host of a URL. */
  renew(url: string): void {
    const hasMoved = url !== this.url;
    if (!hasMoved && now() < this.renewed + RENEW_SECONDS) return;
    this.url = url;
    this.host = new URL(url, location.href).origin;
    if (!multiplexed.has(this.host)) multiplexed.set(this.host, false);
    this.renewed = now();
    this.board.tell(this);
    if (hasMoved) this.board.reconsider();
  }

  release(): void {
    this.host = "";
    this.board.tell(this);
    this.board.own.delete(this);
    if (this.board.own.size > 0) return;
    this.board.close();
    board = undefined;
  }
}

/** The claim that the waiting commands of a client share on a page. */
export class WaitClaim {
  private claim: Claim | undefined;
  private commands = 0;

  enter(): void {
    if (isBrowser && this.commands++ === 0) this.claim = new Claim(() => undefined);
  }

  leave(): void {
    if (!this.claim || --this.commands > 0) return;
    this.claim.release();
    this.claim = undefined;
  }

  /** Returns for how many seconds the next request to a URL may wait. With 0 it only asks. */
  seconds(url: string): number {
    if (!this.claim) return Infinity;
    this.claim.renew(url);
    return this.claim.mayStay ? TURN_SECONDS : 0;
  }
}
