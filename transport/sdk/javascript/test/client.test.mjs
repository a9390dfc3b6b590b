// What only JavaScript has. The node at TIDELOCK_URL runs testdata/app.lua, and has TIDELOCK_TOKENS.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import test from "node:test";
import { setTimeout } from "node:timers/promises";
import { Client, Refused, TidelockError, Unknown } from "tidelock";

const url = process.env.TIDELOCK_URL;
const tokens = Object.fromEntries(process.env.TIDELOCK_TOKENS.split(" ").map((p) => p.split("=")));
const connect = (options) =>
  new Client(url, { token: tokens.ann, attempt: 60, timeout: 120, ...options });
const client = connect();
const nested = (depth) => (depth ? [nested(depth - 1)] : 1);
const next = async (stream) => (await stream.next()).value;

test("values come back as they were sent", async () => {
  for (const value of [
    null, true, 0.1, 1e300, Number.MIN_SAFE_INTEGER, Infinity, -Infinity, NaN, "", 'é\u2028\n"@😀\0',
    new Uint8Array([255, 0]), new Uint8Array(1 << 20).fill(200), [1, null, "a"], nested(32),
    new Map([[17, 3], [-1, new Uint8Array([128])]]),
    new Map([[new Uint8Array([254]), 1], ["@a", 2], ["@@b", 3]]),
    { "@type": "Product", "@@id": { "@": 1 } }, { "@bytes": "/w==" }, { "@map": [[1, 2]] },
    JSON.parse('{"__proto__":{"@a":1}}'),
  ]) {
    assert.deepEqual(await client.call("echo", [value]), value);
    assert.deepEqual(await client.call("echo", { value }), value);
  }
});

test("values reach the script as its own", async () => {
  for (const [value, seen] of [
    [Buffer.from([255, 0]), "string 2"], [new ArrayBuffer(3), "string 3"], [BigInt(5), "number 5"],
    [new Map([[7, 1], ["7", 1]]), "number 7, string 7"], [new Map([["@a", 1]]), "string @a"],
    [{ a: undefined, b: 1 }, "string b"], [new Date(0), "string 24"],
  ]) {
    assert.equal(await client.query("describe", [value]), seen);
  }
});

test("values that would change are not sent", async () => {
  const nowhere = connect({ fetch: () => assert.fail("sent"), timeout: 0 });
  const cycle = [];
  cycle.push(cycle);
  for (const value of [
    2 ** 53, BigInt(2 ** 60), new Set([1]), /a/, new Error(), () => 1, Symbol(), new Date(NaN), cycle,
    new Float32Array(1), Promise.resolve(), "\ud800", { "\ud800": 1 }, new Map([[1.5, 1]]), nested(33),
  ]) {
    await assert.rejects(nowhere.call("echo", [value]), TypeError);
  }
  for (const args of ["text", new Uint8Array(1), new Map([[1, 1]])]) {
    await assert.rejects(nowhere.call("echo", args), TypeError);
  }
  await assert.rejects(nowhere.call("echo", [1], "key"), TypeError);
  await assert.rejects(nowhere.call("echo", ["é".repeat(2 ** 23)]), { code: "too_large" });
});

test("require gives a client too", async () => {
  const tidelock = createRequire(`${process.cwd()}/`)("tidelock");
  const other = new tidelock.Client(url, { token: tokens.bo });
  assert.equal(await other.query("user"), "bo");
  await assert.rejects(other.call("refuse", ["no"]), tidelock.Refused);
});

test("errors are the same by require and by import", async () => {
  const tidelock = createRequire(`${process.cwd()}/`)("tidelock");
  class Own extends Refused {}
  const types = [TidelockError, Refused, tidelock.Refused, Unknown, tidelock.Unknown, Own];
  const kinds = (error) => types.map((type) => Number(error instanceof type)).join("");
  const errors = [Refused, tidelock.Refused, tidelock.Unknown, Own, Error].map((E) => new E({}));
  assert.deepEqual(errors.map(kinds), ["111000", "111000", "100110", "111001", "000000"]);
  assert.equal(kinds(null), "000000");
});

test("unknown options are refused before anything is sent", async () => {
  const nowhere = connect({ fetch: () => assert.fail("sent"), timeout: 0 });
  for (const [use, message] of [
    [() => nowhere.call("add", ["a"], { idempotencyKey: "k" }), /idempotencyKey.* key, wait, signal$/],
    [() => nowhere.query("count", ["a"], { at_least: 1 }), /at_least.* atLeast/],
    [() => nowhere.pages("list", {}, { limit: 1 }).next(), /limit.* cursor/],
    [() => nowhere.follow("count", ["a"], { on_status: 1 }), /on_status.* onStatus/],
    [() => nowhere.watch("a", { from: "1.1" }), /from.* after/],
    [() => nowhere.watchKeys("a", "1.1"), /watchKeys must be an object/],
    [() => connect({ machin: "a" }), /machin;.* machine/],
  ]) {
    await assert.rejects(async () => use(), { name: "TypeError", message });
  }
});

test("URLs are checked, and no password is printed", async () => {
  assert.equal(await new Client(new URL(url), { token: tokens.bo }).query("user"), "bo");
  for (const [urls, want] of [
    [undefined, /needs a URL/], ["http://a:1,http://b:2", /as an array/], ["http://a:b", /the form/],
    ["http://u:secret@a", /no user or password/], [[new URL("http://u:secret@a")], /no user/],
    ["u:secret@a", /the form/], ["http://u:secret/@a", /the form/],
  ]) {
    assert.throws(() => new Client(urls), ({ message }) => want.test(message) && !/secret/.test(message));
  }
});

test("each caller sends its own token", async () => {
  const user = new AsyncLocalStorage();
  const shared = connect({ token: async () => tokens[user.getStore()] });
  const users = Array.from({ length: 100 }, (_, i) => (i % 2 ? "ann" : "bo"));
  const seen = await Promise.all(users.map((name) => user.run(name, () => shared.query("user"))));
  assert.deepEqual(seen, users);
});

test("users stay apart on a server that imitates a page", async () => {
  const require = createRequire(`${process.cwd()}/`);
  delete require.cache[require.resolve("tidelock")];
  Object.assign(globalThis, { document: {}, location: {} });
  const tidelock = require("tidelock");
  delete globalThis.document;
  delete globalThis.location;
  const user = new AsyncLocalStorage();
  const shared = new tidelock.Client(url, { token: async () => tokens[user.getStore()] });
  const users = ["ann", "bo"];
  for (const ask of [() => shared.query("user"), () => next(shared.follow("user"))]) {
    assert.deepEqual(await Promise.all(users.map((name) => user.run(name, ask))), users);
  }
  await shared.close();
});

test("more calls than a session has room for", async () => {
  const name = randomUUID();
  const counts = await Promise.all(Array.from({ length: 5000 }, () => client.call("add", [name])));
  assert.equal(new Set(counts).size, 5000);
  assert.equal(await client.query("count", [name]), 5000);
});

test("a command that is cancelled on its way is unknown, and can be repeated", async () => {
  const [name, limit] = [randomUUID(), new AbortController()];
  const cancelling = connect({
    async fetch(to, init) {
      const response = await fetch(to, init);
      if (response.ok && !to.endsWith("/sessions")) limit.abort();
      return response;
    },
  });
  const error = await cancelling.call("add", [name], { signal: limit.signal }).catch((e) => e);
  assert.ok(error instanceof Unknown, String(error));
  assert.equal(await client.call("add", [name], { key: error.key }), 1);
  await assert.rejects(client.call("add", [name], { signal: limit.signal }), { name: "AbortError" });
  assert.equal(await client.query("count", [name]), 1);
});

test("a command that is cancelled while it waits is not applied", async () => {
  const [name, limit] = [randomUUID(), new AbortController()];
  const cancelling = connect({
    fetch(to, init) {
      if (String(init.body).includes('"await"')) limit.abort();
      return fetch(to, init);
    },
  });
  const error = await cancelling.call("take", [name], { wait: 60, signal: limit.signal }).catch((e) => e);
  assert.equal(error.name, "AbortError");
  await client.call("offer", [name, 7]);
  assert.equal(await client.call("take", [name]), 7);
});

test("a fetch that repeats a request does not apply a command twice", async () => {
  const name = randomUUID();
  let hasFailed = false;
  const repeating = connect({
    async fetch(to, init) {
      const response = await fetch(to, init);
      if (!response.ok || to.endsWith("/sessions") || hasFailed) return response;
      hasFailed = true;
      throw Object.assign(new TypeError("fetch failed"), { cause: { code: "ECONNREFUSED" } });
    },
  });
  assert.equal(await repeating.call("add", [name]), 1);
  assert.ok(hasFailed);
});

test("a signal ends a stream with its reason, and close ends all", async () => {
  const [name, limit, own] = [randomUUID(), new AbortController(), connect()];
  const cancelled = own.follow("count", [name], { signal: limit.signal });
  const other = own.follow("count", [name]);
  assert.deepEqual([await next(cancelled), await next(other), other.online], [0, 0, true]);
  const [first, second] = [cancelled.next(), other.next()];
  limit.abort("enough");
  await assert.rejects(first, (reason) => reason === "enough");
  const job = assert.rejects(own.call("take", [name], { wait: 60 }), { code: "cancelled" });
  await own.close();
  assert.deepEqual([(await second).done, other.online], [true, false]);
  await job;
  await assert.rejects(own.call("add", [name]), Refused);
});

test("a slow follower gets the newest result", async () => {
  const name = randomUUID();
  const [slow, marker] = [client.follow("count", [name]), client.follow("count", [name])];
  assert.deepEqual([await next(slow), await next(marker)], [0, 0]);
  for (let count = 1; count <= 10; count++) {
    await client.call("add", [name]);
    assert.equal(await next(marker), count);
  }
  assert.ok((await next(slow)) >= 9);
  slow.close();
  marker.close();
});

test("a slow watcher pauses, and misses nothing", { timeout: 60000 }, async () => {
  const name = randomUUID();
  await client.call("announce", [name, 1, 0]);
  const events = client.watch(name, { after: String(client.index) });
  await client.call("announce", [name, 1, 1]);
  assert.equal((await next(events)).value.text, "x"); // not the event of that index
  for (let i = 0; i < 9; i++) await client.call("announce", [name, 10, 50000]);
  while (events.online) await setTimeout(10);
  for (let i = 0; i < 90; i++) assert.equal((await next(events)).value.number, (i % 10) + 1);
  events.close();
});

/** Is the fetch for nodes that answer each followed query after the milliseconds of its argument. */
async function answerLate(to, { body }) {
  const events = new ReadableStream({
    start(controller) {
      if (to.includes("quiet")) return;
      body.split("\n").forEach(async (line, stream) => {
        await setTimeout(JSON.parse(line).args[0]);
        const event = `data: {"stream":${stream},"id":"1.1","value":1}\n\n`;
        if (controller.desiredSize) controller.enqueue(new TextEncoder().encode(event));
      });
    },
  }, { highWaterMark: 1000 });
  return new Response(events, { headers: { "Content-Type": "text/event-stream" } });
}

for (const [title, urls, delay, pause] of [
  ["starve no slow one", ["http://node"], 500, 20],
  ["keep no other at a quiet node", ["http://quiet", "http://node"], 0, 200],
]) {
  test(`streams that come and go ${title}`, async () => {
    const own = new Client(urls, { fetch: answerLate, silence: 2 });
    void own.follow("after", [0]).next();
    const kept = own.follow("after", [delay]);
    void kept.next();
    for (let i = 0; i < 100 && !kept.online; i++) {
      const other = own.follow("after", [0]);
      void other.next();
      await setTimeout(pause);
      other.close();
    }
    const { online } = kept;
    await own.close();
    assert.ok(online);
  });
}
