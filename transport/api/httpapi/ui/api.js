// Asks the HTTP API of the node or gateway that has served the page.

const TIMEOUT_MS = 15_000;
const RETRY_MS = 1000;
const SILENCE_MS = 30_000; // a stream has an event every 10 s

// session is maintained by account.js and machines.js.
export const session = {
  authorization: null, // the header of all requests
  onRefused() {}, // called when the API answers 401
  machine: null, // the name of the chosen one; null: default
};

// own returns a path of the default machine for the chosen one.
export function own(path) {
  if (!session.machine) return path;
  return `/v1/machines/${encodeURIComponent(session.machine)}${path.replace(/^\/v1/, "")}`;
}

// ApiError is an error of the API, or has the status 0 if there was no answer.
export class ApiError extends Error {
  constructor(status, { error, message, outcome }) {
    super(message ?? error);
    this.status = status;
    this.code = error;
    this.isUnknown = outcome === "unknown";
  }
}

/**
 * @typedef {object} Options
 * @property {string} [body] makes the request a POST
 * @property {Record<string, string>} [headers]
 * @property {AbortSignal} [signal]
 * @property {boolean} [writes] the request changes something
 */

/**
 * request returns a successful response, or throws an ApiError.
 * @param {string} path
 * @param {Options} options
 */
export async function request(path, { body, headers, signal, writes } = {}) {
  const { authorization } = session;
  const noAnswer = (message) => ({ error: "no_answer", message, outcome: writes && "unknown" });
  const response = await fetch(path, {
    method: body === undefined ? "GET" : "POST",
    headers: { ...(authorization && { authorization }), ...headers },
    signal: signal ?? AbortSignal.timeout(TIMEOUT_MS),
    cache: "no-store",
    body,
  }).catch(() => {
    throw new ApiError(0, noAnswer(`${location.host} does not answer`));
  });
  if (response.ok) return response;
  if (response.status === 401 && authorization === session.authorization) session.onRefused();
  const problem = await response.json().catch(() => null);
  throw new ApiError(response.status,
    problem?.error ? problem : noAnswer(`a proxy has answered with status ${response.status}`));
}

/**
 * ask is request for an answer in JSON.
 * @param {string} path
 * @param {Options} [options]
 */
export const ask = async (path, options) => (await request(path, options)).json();

// askOwn is ask for a path of the chosen machine. If another is chosen meanwhile, it asks that one,
// so it is only for reading.
export async function askOwn(path, options) {
  for (;;) {
    const asked = own(path);
    const answer = ask(asked, options);
    await answer.catch(() => {});
    if (asked === own(path)) return answer;
  }
}

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// stream reads server-sent events until signal aborts or the API refuses. After other errors it
// connects again and continues at the last id. EventSource cannot send credentials in a header.
export async function stream(path, { from, signal, onEvent, onError }) {
  while (!signal.aborted) {
    try {
      for await (const event of readEvents(path, from, signal)) {
        if (signal.aborted) return;
        from = event.id ?? from;
        onEvent(event);
      }
      throw new ApiError(0, { error: "no_answer", message: "the stream has ended; connecting again" });
    } catch (error) {
      if (signal.aborted) return;
      onError(error);
      if (error.status >= 400 && error.status < 500) return;
    }
    await sleep(RETRY_MS);
  }
}

// readEvents yields the events of one connection as {event, id, data}.
async function* readEvents(path, from, signal) {
  const silence = new AbortController();
  const within = (promise) => {
    const timer = setTimeout(() => silence.abort(), SILENCE_MS);
    return promise.finally(() => clearTimeout(timer));
  };
  const response = await within(request(path, {
    headers: from && { "Last-Event-ID": from },
    signal: AbortSignal.any([signal, silence.signal]),
  }));
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ; ) {
    const { done, value } = await within(reader.read());
    if (done) return;
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop();
    for (const block of blocks) {
      const fields = Object.fromEntries(block.split("\n").map((line) => line.split(/: (.*)/s)));
      if (fields.data) yield { ...fields, data: JSON.parse(fields.data) };
    }
  }
}
