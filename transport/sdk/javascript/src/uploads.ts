// Tells a slow upload from a dead node.
//
// A client cannot see its upload arrive: fetch reports nothing, and the kernel or a proxy takes a
// megabyte long before the node has it. But a node ends a request whose body has stalled, and
// answers in time once it has the body. So while the node answers anything, the bytes are moving.

import { now, sleep } from "./platform.js";

export const LARGE_LENGTH = 8 << 10; // a shorter body takes no time worth mentioning

// The slowest link, in characters a second. It limits the wait for a request whose own connection
// is lost, or which a balancer has passed to a dead node.
const MIN_RATE = 2 << 10;
const MAX_ASK_SECONDS = 2; // between an answer of the node and the next question

/** A request that has no response yet. */
interface Upload {
  /** It is 0 for a small request. */
  readonly length: number;
  readonly began: number;
  readonly goOn: () => void;
}

/** The large requests to a node, and the small ones that share the link with them. */
export class Uploads {
  private readonly all = new Set<Upload>();
  /** The sum over the large requests. */
  private length = 0;
  private asking: AbortController | undefined;

  /** ask sends a small request, and resolves to whether the node has answered. */
  constructor(private readonly ask: (signal: AbortSignal, seconds: number) => Promise<boolean>) {}

  get areUnderWay(): boolean {
    return this.length > 0;
  }

  /**
   * Watches a request that may be slow, and whose node may be quiet for some seconds, until it is
   * removed. goOn is called whenever the request is most likely still on its way.
   */
  add(length: number, isLarge: boolean, seconds: number, goOn: () => void): Upload | undefined {
    const isBehindOthers = length > 0 && this.areUnderWay;
    if (!isLarge && !isBehindOthers) return undefined;
    const upload = { length: isLarge ? length : 0, began: now(), goOn };
    this.all.add(upload);
    this.length += upload.length;
    if (!this.asking) void this.keepAsking((this.asking = new AbortController()).signal, seconds);
    return upload;
  }

  remove(upload: Upload, isAnswered: boolean): void {
    if (!this.all.delete(upload) || upload.length === 0) return;
    if (isAnswered) this.hear();
    this.length -= upload.length;
    if (this.areUnderWay) return;
    this.asking?.abort();
    this.asking = undefined;
  }

  private hear(): void {
    this.dropOverdue();
    for (const upload of this.all) upload.goOn();
  }

  /** Stops watching the requests that even the slowest link would have carried by now. */
  private dropOverdue(): void {
    const earliest = now() - this.length / MIN_RATE;
    for (const upload of this.all) if (upload.began < earliest) this.remove(upload, false);
  }

  private async keepAsking(signal: AbortSignal, seconds: number): Promise<void> {
    while (!signal.aborted) {
      await sleep(Math.min(seconds / 3, MAX_ASK_SECONDS), [signal]);
      if (await this.ask(signal, seconds)) this.hear();
    }
  }
}
