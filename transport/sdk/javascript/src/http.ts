// One request and its response, by fetch or by the faster modules of Node.

import type { Address } from "./hosts.js";
import { startOnNode } from "./node-http.js";
import type { ClientOptions } from "./options.js";
import { isNodeItself } from "./platform.js";

export interface Outgoing {
  method: string;
  path: string;
  body?: string;
  headers: Record<string, string>;
  /** Where node:http connects, if the URL has a name. */
  address?: Address;
  /** Is asked after the lookup of that address. If it says no, the request fails unsent. */
  mayConnect?: () => boolean;
  /** The kept connections may lead to a node that cannot serve, and a balancer may know another. */
  wantsNewConnection?: boolean;
}

export class RedirectError extends Error {}

export interface Incoming {
  readonly status: number;
  readonly headers: Pick<Headers, "get" | "has">;
  /** Passes on the text of the body as it arrives, and rejects if the body is cut off. */
  read(take: (text: string) => void): Promise<void>;
}

/** A request that has begun. An error of the network has its `code` in its `cause`. */
export interface Transfer {
  readonly response: Promise<Incoming>;
  /** Rejects what is pending, and closes the connection unless the body has been read. */
  abort(): void;
}

/** The response to a request. */
export interface Reply extends Omit<Incoming, "read"> {
  readonly url: string;
  /** Passes on the complete lines that have arrived together, and resolves to the rest. */
  lines(take: (lines: string[]) => void): Promise<string>;
  text(): Promise<string>;
}

/** Begins a request for a path below a URL. It is sent once, and no redirect is followed. */
export function start(url: string, request: Outgoing, fetcher: ClientOptions["fetch"]): Transfer {
  const byFetch = (): Transfer => startByFetch(url, request, fetcher);
  return isOnNode(fetcher) ? startOnNode(url, request, byFetch) : byFetch();
}

/** Reports whether requests go by the modules of Node. */
export const isOnNode = (fetcher: ClientOptions["fetch"]): boolean => !fetcher && isNodeItself;

/** Reads a response by lines, and calls hear for each part of its body. */
export function replyOf(url: string, { status, headers, read }: Incoming, hear: () => void): Reply {
  // A redirect would turn a POST into a GET without its arguments. Browsers hide it as status 0.
  if (status === 0 || (status >= 300 && status < 400)) {
    throw new RedirectError("the answer is a redirect, which the client does not follow");
  }
  const lines = async (take: (lines: string[]) => void): Promise<string> => {
    let rest = "";
    await read((text) => {
      hear();
      const parts = text.split("\n");
      parts[0] = rest + parts[0];
      rest = parts.pop() ?? "";
      if (parts.length > 0) take(parts);
    });
    return rest;
  };
  const text = async (): Promise<string> => {
    let all = "";
    const rest = await lines((some) => (all += `${some.join("\n")}\n`));
    return all + rest;
  };
  return { url, status, headers, lines, text };
}

function startByFetch(url: string, request: Outgoing, fetcher: ClientOptions["fetch"]): Transfer {
  const { method, path, body } = request;
  const limit = new AbortController();
  let reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
  let isRead = false;
  const send = async (): Promise<Incoming> => {
    const headers = { ...request.headers };
    // fetch cannot choose a connection, but that of Node closes the one that it takes.
    if (request.wantsNewConnection && isNodeItself) headers.Connection = "close";
    // Cloudflare Workers refuse redirect: "error", and options such as cache and credentials.
    const init: RequestInit = { method, body, headers, redirect: "manual", signal: limit.signal };
    const response = await (fetcher ?? fetch)(url + path, init);
    const read = async (take: (text: string) => void): Promise<void> => {
      reader = response.body?.getReader();
      for (const decoder = new TextDecoder(); !isRead; ) {
        const chunk = await reader?.read();
        if (limit.signal.aborted) throw new Error("the request has timed out, or was cancelled");
        if (chunk?.value) take(decoder.decode(chunk.value, { stream: true }));
        else isRead = true;
      }
    };
    return { status: response.status, headers: response.headers, read };
  };
  const abort = (): void => {
    if (isRead) return;
    limit.abort();
    // Node can forget the signal of a fetch once it has resolved.
    void reader?.cancel().catch(() => undefined);
  };
  return { response: send(), abort };
}
