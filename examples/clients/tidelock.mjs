// A client of Tidelock's HTTP API, for browsers and for Node 18 and later. docs/clients.md
// describes it.

const crypto = globalThis.crypto ?? (await import("node:crypto")).webcrypto; // for Node 18

// A request has no result. code is the error of the API, or the one passed to fail.
export class TidelockError extends Error {
  constructor({ error, message }, key) {
    super(`${error}: ${message ?? ""}`);
    Object.assign(this, { name: new.target.name, code: error, key });
  }
}

// The request has changed nothing.
export class Refused extends TidelockError {}

// The command may have been applied. It is safe to repeat it with this.key.
export class Unknown extends TidelockError {}

// Client calls a machine at any of its nodes or gateways.
//
// token is a string, or a function that returns one or a promise of one. The times are in seconds:
// a node has attempt to answer, no attempt begins after timeout, and a stream may be quiet for
// silence.
export class Client {
  #node = 0; // the one to try first

  /**
   * @param {string[]} urls
   * @param {{ token?: string | (() => string | Promise<string>), machine?: string,
   *   attempt?: number, timeout?: number, silence?: number }} [options]
   */
  constructor(urls, { token, machine, attempt = 5, timeout = 30, silence = 15 } = {}) {
    const path = machine === undefined ? "/v1" : `/v1/machines/${segment(machine)}`;
    this.urls = urls.map((url) => url.replace(/\/$/, "") + path);
    Object.assign(this, { token, attempt, timeout, silence });
  }

  // call runs a command at most once, and returns its result. args is an object or an array.
  /** @param {string} name @param {object} [args] @param {{ key?: string | number }} [options] */
  async call(name, args = {}, { key } = {}) {
    key = String(key ?? newKey());
    if (!/^[!-~]{1,255}$/.test(key)) {
      throw new TypeError(`a key is 1 to 255 ASCII characters without spaces, got "${key}"`);
    }
    const headers = { "Idempotency-Key": key };
    return this.#send(`/commands/${segment(name)}`, { body: encode(args), headers, key });
  }

  // query returns the result of a query.
  async query(name, args = {}) {
    return this.#send(`/queries/${segment(name)}`, { body: encode(args) });
  }

  // follow yields the result of a query, and then each new one. args is an object. Aborting signal
  // makes it throw signal.reason.
  /** @param {string} name @param {object} [args] @param {{ signal?: AbortSignal }} [options] */
  async *follow(name, args = {}, { signal } = {}) {
    const pairs = Object.entries(args).map(([k, v]) => [`${k}:`, encode(v ?? null)]);
    const path = `/queries/${segment(name)}?${new URLSearchParams([["follow", ""], ...pairs])}`;
    const headers = {};
    for (;;) {
      const stream = await this.#send(path, { headers, signal, isStream: true });
      for await (const { id, event, data } of events(stream, this.silence, signal)) {
        if (!id) continue; // such as the last one for a token that has expired
        headers["Last-Event-ID"] = id;
        if (event === "refused") throw new Refused(JSON.parse(data));
        if (!event) yield JSON.parse(data).value;
      }
      signal?.throwIfAborted();
      this.#node = (this.#node + 1) % this.urls.length;
      await sleep(0.1 + 0.4 * Math.random());
    }
  }

  // #send tries the nodes in turn until one gives a final answer, or the time is up.
  async #send(path, request) {
    const deadline = performance.now() + 1000 * this.timeout;
    let isUnknown = false; // an attempt may have been applied
    const repeated = [0, 503, 504];
    if (typeof this.token === "function" && request.headers?.["Last-Event-ID"]) {
      repeated.push(401); // the stream has outlived its token, and the next may be late
    }
    for (let failures = 0, node = this.#node; ; failures++) {
      request.signal?.throwIfAborted();
      let { status, answer, wait } = await this.#attempt(this.urls[node] + path, request);
      if (status === 200) {
        this.#node = node;
        return answer;
      }
      if (status === 422 && answer.error !== "key_reused") {
        throw new Refused(answer, request.key); // the script's failure is kept with the key
      }
      isUnknown ||= status === 500 || answer.outcome === "unknown";
      wait ||= Math.min(2, 0.05 * 2 ** failures) * (0.5 + 0.5 * Math.random());
      if (!repeated.includes(status) || performance.now() + 1000 * wait > deadline) {
        throw new (request.key && isUnknown ? Unknown : Refused)(answer, request.key);
      }
      this.#node = node = (node + 1) % this.urls.length;
      await sleep(wait);
    }
  }

  // #attempt returns the status or 0, the result or an error of the API, and the seconds to wait.
  async #attempt(url, { body, headers, isStream }) {
    const noToken = (status, message) => ({ status, answer: { error: "no_token", message } });
    let token;
    try {
      token = ((typeof this.token === "function" ? await this.token() : this.token) ?? "").trim();
    } catch (error) {
      return noToken(0, String(error));
    }
    if (!/^[!-~]*$/.test(token)) return noToken(400, "the token has spaces or is not ASCII");
    const limit = new AbortController();
    const timer = setTimeout(() => limit.abort(), 1000 * (isStream ? this.silence : this.attempt + 1));
    try {
      headers = { ...headers, "Raft-Timeout": `${this.attempt}s` };
      if (token) headers.Authorization = `Bearer ${token}`;
      const method = isStream ? "GET" : "POST";
      const response = await fetch(url, { method, body, headers, signal: limit.signal });
      const { status } = response;
      if (status === 200 && isStream) return { status, answer: response.body };
      const answer = await response.json();
      if (status === 200 && "value" in answer) return { status, answer: answer.value };
      if (status === 200 || typeof answer.error !== "string") {
        throw new Error(`a proxy has answered ${status}`);
      }
      return { status, answer, wait: Number(response.headers.get("Retry-After")) };
    } catch (error) {
      const outcome = error.cause?.code === "ECONNREFUSED" ? undefined : "unknown";
      const message = `${url}: ${error.cause ?? error}`;
      return { status: 0, answer: { error: "no_answer", message, outcome } };
    } finally {
      clearTimeout(timer);
    }
  }
}

// events yields the fields of each server-sent event, until the stream ends, breaks or is quiet.
async function* events(stream, silence, signal) {
  const reader = stream.getReader(), decoder = new TextDecoder();
  const close = () => reader.cancel().catch(() => {});
  signal?.addEventListener("abort", close);
  try {
    for (let rest = ""; !signal?.aborted; ) {
      const timer = setTimeout(close, 1000 * silence);
      const { value } = await reader.read().catch(() => ({}));
      clearTimeout(timer);
      if (!value) return;
      const blocks = (rest + decoder.decode(value, { stream: true })).split("\n\n");
      rest = blocks.pop();
      for (const block of blocks) {
        yield Object.fromEntries(block.split("\n").map((line) => line.split(/: (.*)/s)));
      }
    }
  } finally {
    signal?.removeEventListener("abort", close);
    close();
  }
}

// segment returns the name of a function or a machine as a part of a path.
function segment(name) {
  if (["", ".", ".."].includes(name ?? "")) throw new TypeError(`"${name}" is not a name`);
  return encodeURIComponent(name);
}

// encode is JSON.stringify, but refuses the numbers that it would turn into null.
const encode = (value) => JSON.stringify(value, (_, v) => {
  if (typeof v === "number" && !Number.isFinite(v)) throw new TypeError(`JSON has no ${v}`);
  return v;
});

// newKey does without crypto.randomUUID, which a page that came by plain HTTP lacks.
const newKey = () => crypto.getRandomValues(new Uint32Array(4)).join("-");

const sleep = (seconds) => new Promise((resolve) => setTimeout(resolve, 1000 * seconds));
