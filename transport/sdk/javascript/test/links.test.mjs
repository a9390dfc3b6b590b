// Slow links, and nodes that cannot serve, on a mock clock.

import assert from "node:assert/strict";
import test from "node:test";
import { Client } from "tidelock";
import { onMockClock, seconds, sleep } from "./mock-clock.mjs";
import { Cluster } from "./mock-nodes.mjs";

const RATE = 125000; // bytes a second: 1 Mbit/s
const TICK = 0.1;
const NDJSON = { "Content-Type": "application/x-ndjson" };
const OF_NODE = { "X-Request-Id": "1", "Cache-Control": "no-store", "WWW-Authenticate": "tidelock" };

const range = (n) => Array.from({ length: n }, (_, i) => i);
const text = (length) => "x".repeat(length);
const refuse = (status, error, headers) =>
  new Response(JSON.stringify({ error }), { status, headers: { ...OF_NODE, ...headers } });
const never = () => new Promise(() => undefined);

/**
 * Returns an uplink that the requests of link.fetch share evenly. link.serve may answer a request
 * that has arrived in place of the cluster.
 */
function slowLink(rate = RATE) {
  const link = { cluster: new Cluster(), carried: 0, uploads: 0, serve: () => undefined };
  const carry = async ({ body = "", signal }) => {
    link.uploads++;
    for (let left = body.length; left > 0 && !signal.aborted; ) {
      await sleep(TICK);
      const bytes = Math.min(left, (rate * TICK) / link.uploads);
      [left, link.carried] = [left - bytes, link.carried + bytes];
    }
    link.uploads--;
  };
  link.fetch = (url, init) => new Promise((resolve, reject) => {
    init.signal.addEventListener("abort", () => reject(init.signal.reason));
    carry(init).then(() => link.serve(url, init)).then((got) => got || link.cluster.fetch(url, init))
      .then(resolve, reject);
  });
  return link;
}

const clientOf = (link, options) => new Client(link.cluster.urls[0], { fetch: link.fetch, ...options });

test("an upload that outlasts several attempts is sent once", onMockClock(async () => {
  const link = slowLink();
  await clientOf(link, { timeout: 60 }).call("put", [text(4e6)]);
  assert.ok(link.carried < 4.1e6, `${link.carried} bytes`);
}));

test("a node that answers sooner does not end an upload to another", onMockClock(async () => {
  const link = slowLink();
  const client = new Client(link.cluster.urls, { fetch: link.fetch, timeout: 60 });
  await client.call("put");
  link.serve = (url) => sleep(url.includes("node0") ? 1.2 : 0.4);
  await client.call("put", [text(2e6)]);
  assert.ok(link.carried < 2.1e6, `${link.carried} bytes`);
}));

test("a small call may wait behind an upload", onMockClock(async () => {
  const link = slowLink();
  const client = clientOf(link, { timeout: 60 });
  const upload = client.call("put", [text(2e6)]);
  let copies = 0;
  link.serve = (_, { body }) => body.includes('"query"') && ++copies && upload.then(() => undefined);
  await sleep(1);
  await client.query("get");
  assert.equal(copies, 1);
}));

test("a node that dies during an upload is left after an attempt", onMockClock(async () => {
  const link = slowLink();
  link.serve = () => seconds() > 10 && never();
  await assert.rejects(clientOf(link, { timeout: 0, attempt: 5 }).query("get", [text(2e6)]));
  const times = [];
  link.serve = (_, { body }) => (body && times.push(seconds()), never());
  await assert.rejects(clientOf(link, { timeout: 12 }).query("get", [text(1e5)]), { code: "no_answer" });
  assert.ok(times.length === 2 && times[1] - times[0] < 7, `${times}`);
}));

test("a lost request is sent again, although its node answers others", onMockClock(async () => {
  const link = slowLink();
  let copies = 0;
  link.serve = (_, { body }) => body && ++copies === 1 && never();
  await clientOf(link).query("get", [text(1e4)]);
  assert.equal(copies, 2);
}));

test("a slow download is not ended", onMockClock(async () => {
  const link = slowLink();
  const parts = ['{"call":0,"value":"', ...range(8).map(() => "x"), '"}\n'];
  const pull = async (controller) => {
    await sleep(4);
    if (parts.length === 0) controller.close();
    else controller.enqueue(new TextEncoder().encode(parts.shift()));
  };
  link.serve = () => sleep(4).then(() => new Response(new ReadableStream({ pull }), { headers: NDJSON }));
  assert.equal(await clientOf(link, { timeout: 60 }).query("get"), text(8));
}));

const LOADS = {
  commands: (client, value) => client.call("put", [value]),
  queries: (client, value) => client.query("get", [value]),
  "calls of many machines": (client, value, i) => client.on(`m${i}`).call("put", [value]),
};

for (const [name, start] of Object.entries(LOADS)) {
  test(`a bulk load of ${name} finishes with the default deadline`, onMockClock(async () => {
    const link = slowLink();
    const client = clientOf(link);
    await Promise.all(range(60).map((i) => start(client, text(1e5), i)));
    assert.ok(link.carried < 6.1e6, `${link.carried} bytes`);
  }));

  test(`a bulk load of ${name} outlasts many tokens`, onMockClock(async () => {
    const link = slowLink();
    const token = () => `tl.ann.${Math.floor(seconds() / 10)}`;
    const isExpired = (given) => seconds() > 10 * Number(given.split(".")[2]) + 14;
    link.serve = (_, { headers }) => isExpired(headers.Authorization || "") && refuse(401, "unauthenticated");
    const client = clientOf(link, { token });
    await Promise.all(range(200).map((i) => start(client, text(1e5), i)));
    assert.ok(seconds() > 160);
  }));
}

test("an upload that outlasts every token ends after two", onMockClock(async () => {
  const link = slowLink();
  const isExpired = (given) => seconds() > Number(given.split(".")[2]) + 6;
  link.serve = (_, { headers }) => isExpired(headers.Authorization || "") && refuse(401, "unauthenticated");
  const client = clientOf(link, { token: () => `tl.ann.${Math.floor(seconds())}`, timeout: 90 });
  await assert.rejects(client.call("put", [text(1e6)]), { code: "unauthenticated" });
  assert.ok(link.carried < 2.1e6, `${link.carried} bytes`);
}));

/** Answers the commands of each batch, or says busy to those that passes rejects. */
function ration(link, passes) {
  link.serve = (url, { body }) => {
    if (!url.endsWith("/batch") || !body) return undefined;
    const calls = body.split("\n").map((line) => JSON.parse(line)).filter((line) => line.command);
    const busy = { error: "busy", status: 429, outcome: "declined", retry_after_ms: 1000 };
    const lines = calls.map(({ command }, call) =>
      `${JSON.stringify({ call, ...(passes(command) ? { value: 1, index: 7 } : busy) })}\n`);
    return new Response(lines.join(""), { headers: NDJSON });
  };
}

test("commands outlast the default timeout while a quota lets earlier ones pass", onMockClock(async () => {
  const link = slowLink(Infinity);
  let passed = 0;
  ration(link, () => passed < 3 * seconds() && ++passed);
  const client = clientOf(link);
  await Promise.all(range(90).map(() => client.call("put")));
  assert.ok(seconds() > 25);
}));

test("answers to later commands do not keep a declined one waiting", onMockClock(async () => {
  const link = slowLink(Infinity);
  ration(link, (command) => command === "put");
  const client = clientOf(link);
  const ended = assert.rejects(client.call("stuck", [], { key: "k" }), { code: "busy" }).then(seconds);
  const later = range(60).map((i) => sleep(i + 1).then(() => client.call("put", [], { key: `k${i}` })));
  await Promise.all(later);
  assert.ok(await ended < 30);
}));

test("a bulk load finishes on a link that is too slow for a full batch", onMockClock(async () => {
  const client = clientOf(slowLink(8000));
  await Promise.all(range(400).map(() => client.call("put", [text(1000)])));
}));

test("a bulk load fills a link whose every request takes 2 s", onMockClock(async () => {
  const link = slowLink(1000 * RATE);
  link.serve = () => sleep(2);
  const [client, began] = [clientOf(link), seconds()];
  await Promise.all(range(20000).map((i) => client.query("get", [`doc/${i}`])));
  assert.ok(seconds() - began < 16, `${seconds() - began} s`);
}));

test("a token function whose tokens are all rejected ends the call", onMockClock(async () => {
  const link = slowLink();
  let count = 0;
  for (const [delay, token] of [[0, () => `tl.ann.${++count}`], [2, () => (++count, "tl.ann.1")]]) {
    count = 0;
    link.serve = () => sleep(delay).then(() => refuse(401, "unauthenticated"));
    await assert.rejects(clientOf(link, { token }).query("get"), { code: "unauthenticated" });
    assert.equal(count, 2);
  }
}));

test("a call goes on soon after unavailable, and slowly if all nodes say so", onMockClock(async () => {
  const link = slowLink();
  const unavailable = () => refuse(503, "unavailable", { "Retry-After": "1" });
  link.serve = (url) => !url.includes("node2") && unavailable();
  await new Client(link.cluster.urls, { fetch: link.fetch, timeout: 0.9 }).query("get");
  for (const urls of [link.cluster.urls, link.cluster.urls[0]]) {
    let requests = 0;
    link.serve = () => (requests++, unavailable());
    await assert.rejects(new Client(urls, { fetch: link.fetch }).query("get"), { code: "unavailable" });
    assert.ok(requests < 23, `${requests} requests`);
  }
}));
