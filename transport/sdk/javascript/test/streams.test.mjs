// The beginning, the deadlines and the users of streams. The node is that of client.test.mjs.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import test from "node:test";
import { format, inspect, promisify } from "node:util";
import { Client } from "tidelock";

const url = process.env.TIDELOCK_URL;
const tokens = Object.fromEntries(process.env.TIDELOCK_TOKENS.split(" ").map((p) => p.split("=")));
const next = async (stream) => (await stream.next({ timeout: 60 })).value;
const changed = { name: "Refused", code: "user_changed" };
const isOfStream = (to) => /\/streams$|\/watch|\?follow$/.test(to);

function connect(t, options) {
  const client = new Client(url, { token: tokens.ann, attempt: 60, timeout: 120, ...options });
  t.after(() => client.close());
  return client;
}

/** Runs a module that has the constant client, and resolves to its output when it has ended. */
async function run(source, urls = url) {
  const program = `import { Client } from "tidelock";
    const client = new Client("${urls}", { token: "${tokens.ann}", attempt: 60, timeout: 120 });
    ${source}`;
  const words = ["--expose-gc", "--no-warnings", "--input-type=module", "--eval", program];
  return (await promisify(execFile)(process.execPath, words, { timeout: 60000 })).stdout.trim();
}

/** Returns a fetch for a node that answers each followed query with the token of its request. */
function echoingNode() {
  const node = {
    cut: () => undefined,
    async fetch(_, { headers }) {
      const value = (headers.Authorization || "Bearer ").slice("Bearer ".length);
      const start = (controller) => {
        const event = JSON.stringify({ stream: 0, id: "1.1", value });
        controller.enqueue(new TextEncoder().encode(`data: ${event}\n\n`));
        node.cut = () => controller.error(new Error("cut"));
      };
      const type = { "Content-Type": "text/event-stream" };
      return new Response(new ReadableStream({ start }), { headers: type });
    },
  };
  return node;
}

const jwt = (claims) => `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.c2ln`;

test("a watch has the events of the commands after it, and no earlier ones", async (t) => {
  const [client, name] = [connect(t), randomUUID()];
  await client.call("add", [name]);
  const [events, changes] = [client.watch(name), client.watchKeys(name)];
  await Promise.all([client.call("add", [name]), client.call("add", [name])]);
  for (const stream of [events, changes]) {
    assert.deepEqual([(await next(stream)).value, (await next(stream)).value], [2, 3]);
  }
});

test("a watch that is read at once has them too", async (t) => {
  const [client, name] = [connect(t), randomUUID()];
  for (let count = 1; count <= 20; count++) {
    const events = client.watch(name);
    const [event] = await Promise.all([next(events), client.call("add", [name])]);
    assert.equal(event.value, count);
    events.close();
  }
});

test("a watch that is read late has them too", async (t) => {
  const [client, name] = [connect(t), randomUUID()];
  const [events, changes, clock] = [client.watch(name), client.watchKeys(name), client.watch("-")];
  await client.call("add", [name]);
  while (events.online || changes.online) await clock.next({ timeout: 0.05 }).catch(() => 0);
  await client.call("add", [name]);
  for (const stream of [events, changes]) {
    assert.deepEqual([(await next(stream)).value, (await next(stream)).value], [1, 2]);
  }
});

test("a watch has them if its first attempts fail", async (t) => {
  let failures = 3;
  const flaky = (to, init) =>
    (isOfStream(to) && failures-- > 0 ? Promise.reject(new TypeError("down")) : fetch(to, init));
  const [client, name] = [connect(t, { fetch: flaky }), randomUUID()];
  const events = client.watch(name);
  await client.call("add", [name]);
  assert.equal((await next(events)).value, 1);
});

test("a silent first host neither delays a watch nor takes it offline", async (t) => {
  const silent = (to, init) => (to.startsWith(url) ? fetch(to, init) : new Promise((_, reject) => {
    init.signal.addEventListener("abort", () => reject(init.signal.reason));
  }));
  const options = { token: tokens.ann, fetch: silent, attempt: 60, timeout: 60, silence: 120 };
  const [client, name, statuses] = [new Client(["http://silent", url], options), randomUUID(), []];
  t.after(() => client.close());
  const events = client.watch(name, { onStatus: (online) => statuses.push(online) });
  const [event] = await Promise.all([next(events), client.call("add", [name])]);
  assert.deepEqual([event.value, statuses], [1, [true]]);
});

test("a wrong authority ends a new stream, and the wait of a command for it", async (t) => {
  const cause = { code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE" };
  const client = connect(t, { fetch: () => Promise.reject(Object.assign(new TypeError(), { cause })) });
  const events = client.watch("a");
  const signal = AbortSignal.timeout(30000);
  await assert.rejects(client.call("add", ["a"], { signal }), { code: "no_answer" });
  await assert.rejects(next(events), { name: "Refused", code: "no_answer" });
});

test("a watch that cannot begin stops no command, and reports what it has lost", async (t) => {
  let isDown = true;
  const flaky = (to, init) =>
    (isOfStream(to) && isDown ? Promise.reject(new TypeError("down")) : fetch(to, init));
  const [client, name] = [connect(t, { fetch: flaky, timeout: 0, attempt: 6 }), randomUUID()];
  const events = client.watch(name);
  assert.equal(await client.call("add", [name]), 1);
  const { index } = client;
  isDown = false;
  const { kind, first, last } = await next(events);
  assert.deepEqual([kind, first <= index, index <= last], ["lost", true, true]);
  await client.call("add", [name]);
  assert.equal((await next(events)).value, 2);
});

test("times without end do not end at once", async (t) => {
  const later = () => new Promise((resolve) => setTimeout(resolve, 20));
  const slow = (to, init) => later().then(() => fetch(to, init));
  const token = () => later().then(() => tokens.ann);
  for (const options of [{ timeout: Infinity }, { timeout: Infinity, token }, { silence: Infinity }]) {
    const [client, name] = [connect(t, { fetch: slow, ...options }), randomUUID()];
    const [events, signal] = [client.watch(name), AbortSignal.timeout(20000)];
    assert.equal(await client.call("add", [name], { signal }), 1);
    assert.equal((await next(events)).value, 1);
  }
});

test("a watch that is refused or closed stops no command", async (t) => {
  const user = new AsyncLocalStorage();
  const [client, name] = [connect(t, { token: () => user.getStore() || tokens.ann }), randomUUID()];
  const [refused, closed] = [user.run("tl.ann.x", () => client.watch(name)), client.watch(name)];
  const count = client.call("add", [name], { signal: AbortSignal.timeout(30000) });
  closed.close();
  assert.equal(await count, 1);
  await assert.rejects(next(refused), { code: "unauthenticated" });
});

test("streams that are never read are collected, and let the process end", async () => {
  const output = await run(`
    const signal = AbortSignal.timeout(1e6);
    const marks = ["watch", "watchKeys", "follow"].map((verb) => {
      const onStatus = () => undefined;
      client[verb]("count", ...(verb === "follow" ? [[1]] : []), { signal, onStatus });
      return new WeakRef(onStatus);
    });
    await client.call("add", ["unread"]);
    process.once("beforeExit", () => {
      gc();
      console.log(marks.map((mark) => typeof mark.deref()).join(), typeof client, signal.aborted);
    });`);
  assert.equal(output, "undefined,undefined,undefined object false");
  assert.equal(await run(`client.watch("a"); console.log("made")`, "http://127.0.0.1:0"), "made");
});

test("a deadline for the next item loses no item", async (t) => {
  const [client, name] = [connect(t), randomUUID()];
  const events = client.watch(name);
  for (const timeout of [0, 0.05]) {
    await assert.rejects(events.next({ timeout }), { name: "TimeoutError" });
  }
  for (const options of [5, { timeout: -1 }, { timeout: "1" }, { timout: 1 }]) {
    await assert.rejects(events.next(options), TypeError);
  }
  const [first, impatient, second] = [next(events), events.next({ timeout: 0 }), events.next()];
  await assert.rejects(impatient, { name: "TimeoutError" });
  await client.call("announce", [name, 2, 0]);
  assert.deepEqual([(await first).value.number, (await second).value.value.number], [1, 2]);
});

test("a stream goes on with a new token of its user, and ends with another's", async (t) => {
  const ann = { iss: "a", sub: "änn?>" };
  for (const [first, renewed, ...others] of [
    ["tl.ann.1", "tl.ann.2", "tl.ann.x.1", "tl.bo.1", "", null],
    [jwt({ ...ann, exp: 1 }), jwt({ exp: 2, ...ann }), jwt({ ...ann, sub: "bo" }), jwt({ ...ann, iss: "b" })],
    ["opaque", "opaque", "other", "a.b.c"],
    ["", "", "tl.ann.1"],
  ]) {
    for (const other of others) {
      let token = first;
      const node = echoingNode();
      const stream = connect(t, { token: async () => token, fetch: node.fetch }).follow("user");
      assert.equal(await next(stream), first);
      token = renewed;
      node.cut();
      assert.equal(await next(stream), renewed);
      token = other;
      node.cut();
      await assert.rejects(next(stream), changed);
      assert.equal((await stream.next()).done, true);
    }
  }
});

test("another user's token on the client ends its streams at once", async (t) => {
  const [client, name] = [connect(t), randomUUID()];
  const [events, user, unread] = [client.watch(name), client.follow("user"), client.follow("user")];
  await client.call("announce", [name, 2, 0]);
  assert.deepEqual([(await next(events)).value.number, await next(user)], [1, "ann"]);
  const waiting = next(user);
  client.token = tokens.bo;
  await Promise.all([waiting, next(events), next(unread)].map((p) => assert.rejects(p, changed)));
  assert.equal(await next(client.follow("user")), "bo");
});

test("a stream from before the login is that of its first reader", async (t) => {
  const [client, name] = [connect(t, { token: undefined }), randomUUID()];
  const [user, events] = [client.follow("user"), client.watch(name)];
  await assert.rejects(client.query("user"), { code: "unauthenticated" });
  client.token = tokens.bo;
  await client.call("add", [name]);
  assert.deepEqual([await next(user), (await next(events)).value], ["bo", 1]);
});

test("on a server, a stream keeps the user who has made it, whoever reads", async (t) => {
  const [user, node] = [new AsyncLocalStorage(), echoingNode()];
  const client = connect(t, { token: () => user.getStore(), fetch: node.fetch });
  const stream = user.run("tl.ann.1", () => client.follow("user"));
  for (const reader of ["tl.bo.1", undefined]) {
    assert.equal(await user.run(reader, () => next(stream)), "tl.ann.1");
    node.cut();
  }
});

test("on a server, a stream does not get the refusal of another token", async (t) => {
  const [user, errors, bad] = [new AsyncLocalStorage(), [], 8]; // so many have a connection each
  let [held, pass, allHeld] = [0];
  const mayPass = new Promise((resolve) => (pass = resolve));
  const areHeld = new Promise((resolve) => (allHeld = resolve));
  async function holding(to, request) {
    if (++held === bad) allHeld();
    await mayPass;
    return fetch(to, request);
  }
  const client = connect(t, { token: () => user.getStore(), fetch: holding });
  const follow = (token, options) => user.run(token, () => client.follow("user", [], options));
  const refusals = Array.from({ length: bad }, (_, i) =>
    assert.rejects(next(follow(`tl.bad${i}.1`)), { code: "unauthenticated" }));
  await areHeld;
  const stream = follow(tokens.ann, { onStatus: (_, error) => errors.push(error) });
  const first = next(stream);
  await new Promise(setImmediate); // it joins one of those requests
  pass();
  assert.deepEqual([await first, errors], ["ann", [undefined]]);
  await Promise.all(refusals);
});

test("printing shows no token", async (t) => {
  const secret = tokens.ann.slice(-16);
  for (const token of [tokens.ann, () => tokens.ann]) {
    const client = connect(t, { token });
    const stream = client.follow("user");
    await Promise.all([next(stream), client.call("echo", [1])]);
    const all = { client, stream, error: await client.call("refuse", ["no"]).catch((e) => e) };
    for (const text of [
      JSON.stringify(all), format("%o %O %s", all, all, client), inspect({ ...client }, { depth: null }),
      inspect(all, { depth: null, showHidden: true, getters: true }),
      inspect(all, { depth: null, customInspect: false }),
    ]) {
      assert.ok(text.includes(url) && !text.includes(secret), text);
    }
    assert.equal(client.token, token);
  }
});
