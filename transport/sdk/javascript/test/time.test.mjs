// Long queues and slow token functions, on a mock clock and mock nodes.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import test from "node:test";
import { compileFunction } from "node:vm";
import { Client } from "tidelock";
import { block, onMockClock, seconds, sleep } from "./mock-clock.mjs";
import { Cluster } from "./mock-nodes.mjs";

const range = (n) => Array.from({ length: n }, (_, i) => i);

/**
 * Returns a client of one node. That answers a request after node.delay(url, init) seconds, and
 * records the first argument of each command in node.applied.
 */
function connect(options, delay = () => 0) {
  const [cluster, node] = [new Cluster(), { delay, applied: [] }];
  const fetch = async (url, init) => {
    await new Promise((resolve, reject) => {
      sleep(node.delay(url, init)).then(resolve);
      init.signal.addEventListener("abort", () => reject(init.signal.reason));
    });
    const lines = (init.body || "{}").split("\n").map((line) => JSON.parse(line));
    node.applied.push(...lines.filter((line) => line.command).map((line) => line.args[0]));
    return cluster.fetch(url, init);
  };
  return { node, client: new Client(cluster.urls[0], { fetch, ...options }) };
}

/** Resolves to how a call has ended, "ok" or the code of its error, and when. */
const endOf = (call) =>
  call.then(() => "ok", (error) => error.code).then((code) => ({ code, time: seconds() }));

/** Resolves to the different ways in which calls have ended, and the time of the last end. */
async function endsOf(calls) {
  const ends = await Promise.all(calls.map(endOf));
  const codes = [...new Set(ends.map((end) => end.code))].sort();
  return { codes, time: Math.max(...ends.map((end) => end.time)) };
}

const user = new AsyncLocalStorage();
const token = () => (typeof user.getStore() === "function" ? user.getStore()() : user.getStore());
const LARGE = "x".repeat(200 << 10); // so that each call needs a request

const LOADS = {
  commands: (client) => range(200).map((i) => client.call("put", [i, LARGE])),
  "commands with keys": (client) => range(20).map((i) => client.call("put", [i, LARGE], { key: i })),
  queries: (client) => range(200).map((i) => client.query("get", [i, LARGE])),
  "calls of many users": (client) => range(800).map((i) =>
    user.run(`user${i}`, () => (i < 700 ? client.call("put", [i]) : client.query("get")))),
  "calls of many users of a view": (client) => range(200).map((i) =>
    user.run(`user${i}`, () => client.on("tenant").query("get"))),
  "calls of many machines": (client) => range(1000).map((i) => client.on(`m${i}`).query("get")),
  creations: (client) => range(200).map((i) => client.createMachine(`m${i}`, { like: "template" })),
};

for (const [name, load] of Object.entries(LOADS)) {
  test(`the default deadline lets queued ${name} wait while answers arrive`, onMockClock(async () => {
    const { codes, time } = await endsOf(load(connect({ token }, () => 4).client));
    assert.deepEqual(codes, ["ok"]);
    assert.ok(time > 30, `${time} s`);
  }));

  test(`the default deadline ends queued ${name} when answers stop`, onMockClock(async () => {
    const { client } = connect({ token }, () => (seconds() < 10 ? 4 : 1000));
    const { codes, time } = await endsOf(load(client));
    assert.deepEqual(codes, ["no_answer", "ok"]);
    assert.ok(time > 25 && time < 35, `${time} s`);
  }));
}

test("queued commands keep their order through a short outage", onMockClock(async () => {
  const { client, node } = connect({}, () => (seconds() > 25 && seconds() < 30 ? 1000 : 4));
  assert.deepEqual((await endsOf(LOADS["commands with keys"](client))).codes, ["ok"]);
  assert.deepEqual(node.applied, range(20));
}));

test("a request that overtakes another costs a bulk load one more round trip", onMockClock(async () => {
  const [cluster, applied] = [new Cluster(), []];
  let [batches, early] = [0, 0];
  const fetch = async (url, init) => {
    if (!url.endsWith("/batch") || init.body.includes('"query"')) return cluster.fetch(url, init);
    await sleep(++batches === 2 ? 0.5 : 0.4);
    const [{ after }, ...calls] = init.body.split("\n").map((line) => JSON.parse(line));
    const isEarly = after > applied.length;
    if (isEarly) early++;
    else applied.push(...calls.map((call) => call.args[0]));
    const answer = isEarly ? { error: "session_window", status: 409, outcome: "declined" } : { value: 1 };
    const lines = calls.map((_, call) => `${JSON.stringify({ call, ...answer })}\n`);
    return new Response(lines.join(""), { headers: { "Content-Type": "application/x-ndjson" } });
  };
  const client = new Client(cluster.urls[0], { fetch, token: () => sleep(12).then(() => "tl.ann.1") });
  await Promise.all(range(48).map(() => client.query("get", [LARGE]))); // opens the send window
  const began = seconds();
  const { codes, time } = await endsOf(range(12).map((i) => client.call("put", [i, LARGE])));
  assert.deepEqual([codes, applied], [["ok"], range(12)]);
  assert.ok(early > 0);
  assert.ok(time - began < 12 + 2, `${time - began} s`); // and no further token
}));

/** Returns a client of a node that answers one call a second, and times out after four of a batch. */
function connectToBusyNode() {
  const cluster = new Cluster();
  const fetch = async (url, init) => {
    if (!url.endsWith("/batch")) return cluster.fetch(url, init);
    const calls = init.body.split("\n").map((line) => JSON.parse(line)).filter((line) => line.args);
    const timeout = { error: "timeout", status: 504, outcome: "unknown" };
    const start = async (controller) => {
      for (const [call, { args }] of calls.entries()) {
        const isDone = call < 4 && args[0] !== "stuck";
        if (isDone) await sleep(1);
        const line = JSON.stringify({ call, ...(isDone ? { value: 1 } : timeout) });
        controller.enqueue(new TextEncoder().encode(`${line}\n`));
      }
      controller.close();
    };
    return new Response(new ReadableStream({ start }), { headers: { "Content-Type": "application/x-ndjson" } });
  };
  return new Client(cluster.urls[0], { fetch });
}

test("the default deadline lets calls wait at the node while earlier ones get answers", onMockClock(async () => {
  const client = connectToBusyNode();
  const { codes, time } = await endsOf(range(200).map((i) => client.call("put", [i])));
  assert.deepEqual([codes, time > 30], [["ok"], true]);
}));

test("the default deadline ends a call that always fails beside others", onMockClock(async () => {
  const client = connectToBusyNode();
  let end;
  endOf(client.query("get", ["stuck"])).then((got) => (end = got));
  while (!end && seconds() < 300) await client.query("get", [0]);
  assert.equal(end && end.code, "timeout");
}));

test("the only attempt of timeout 0 waits in the queue too", onMockClock(async () => {
  assert.deepEqual((await endsOf(LOADS.queries(connect({ timeout: 0 }, () => 4).client))).codes, ["ok"]);
}));

test("a deadline that the caller gives is exact", onMockClock(async () => {
  const slow = (options) => connect(options, () => 3).client;
  const ways = [
    [slow({ timeout: 20 })], [slow({ timeout: 20 }).on("tenant")],
    [Object.assign(slow(), { timeout: 20 })], [slow(), { timeout: 20 }],
    [Object.defineProperty(slow(), "timeout", { value: 19.9 })], // as a field of a subclass does
  ];
  const { codes, time } = await endsOf(ways.flatMap(([client, options]) =>
    range(20).map((i) => client.call("put", [i, LARGE], { key: i, ...options }))));
  assert.deepEqual([codes, time], [["no_answer", "ok"], 20]);
}));

test("answers to other calls keep no call of a silent machine waiting", onMockClock(async () => {
  const isStuck = (url, { body }) => url.includes("stuck") || body.includes('"command"');
  const { client } = connect({ token }, (url, init) => (isStuck(url, init) ? 1000 : 1));
  const ends = endsOf([
    ...range(200).map((i) => user.run(`user${i}`, () => client.on("stuck").query("get"))),
    ...LOADS["commands with keys"](client),
  ]);
  while (seconds() < 60) await client.query("get");
  assert.deepEqual(await ends, { codes: ["no_answer"], time: 20 });
}));

const [ann, bo] = ["tl.ann.1", "tl.bo.1"];
const after = (time, value) => () => sleep(time).then(() => value);
const never = () => new Promise(() => undefined);
const raise = () => Promise.reject(new Error("no login"));

/** Starts a command whose token is, or comes from, source. */
const put = (client, source, name, options) =>
  user.run(source, () => endOf(client.call("put", [name], options)));
const codesOf = async (ends) => (await Promise.all(ends)).map((end) => end.code);

for (const [name, time, ofClient, ofCall] of [
  ["the default deadline", 19], ["a timeout of the client", 50, { timeout: 60 }],
  ["a timeout of the call", 7, {}, { timeout: 10 }], ["timeout 0", 4, { timeout: 0 }],
  ["keys", 19, {}, { key: "k" }],
]) {
  test(`a slow token of the only user keeps the order, with ${name}`, onMockClock(async () => {
    for (const viewOf of [(client) => client, (client) => client.on("tenant")]) {
      const { client, node } = connect({ token, ...ofClient });
      const ends = [after(time, ann), ann, "tl.ann.2", after(1, ann)].map((source, i) =>
        put(viewOf(client), source, i, ofCall));
      assert.deepEqual(await codesOf(ends), ["ok", "ok", "ok", "ok"]);
      assert.deepEqual(node.applied, [0, 1, 2, 3]);
    }
  }));
}

test("a signal shortens no wait for a token while the client has one user", onMockClock(async () => {
  const [{ client, node }, { signal }] = [connect({ token }), new AbortController()];
  await user.run(null, () => client.query("get")); // before the login
  const ends = [put(client, after(9, ann), 0, { signal }), put(client, ann, 1, { signal })];
  assert.deepEqual([await codesOf(ends), node.applied], [["ok", "ok"], [0, 1]]);
}));

/** Returns a client that has had two users. */
async function connectBoth() {
  const both = connect({ token });
  for (const each of [ann, bo]) await user.run(each, () => both.client.query("get"));
  return both;
}

test("with several users, a slow token holds later commands for one second in all", onMockClock(async () => {
  for (const options of [undefined, { timeout: 60 }, { timeout: 0 }, { key: "k" }, { wait: 9 }]) {
    for (const viewOf of [(client) => client, (client) => client.on("tenant")]) {
      const [view, began] = [viewOf((await connectBoth()).client), seconds()];
      const slow = put(view, after(10, ann), 0);
      for (let i = 0; i < 20; i++) await put(view, `tl.user${i % 10}.1`, 1, options);
      assert.ok(seconds() - began > 1 && seconds() - began < 1.3, `${seconds() - began} s`);
      assert.equal((await slow).code, "ok");
    }
  }
}));

test("with several users, only a command of its own user refuses a slow one", onMockClock(async () => {
  const { client, node } = await connectBoth();
  const ends = [after(9, ann), after(9, bo), ann].map((source, i) => put(client, source, i));
  assert.deepEqual([await codesOf(ends), node.applied], [["no_token", "ok", "ok"], [2, 1]]);
}));

test("with several users, slow tokens that come within a second keep their order", onMockClock(async () => {
  const { client, node } = await connectBoth();
  const ends = [after(5.5, ann), after(5, ann), bo].map((source, i) => put(client, source, i));
  assert.deepEqual([await codesOf(ends), node.applied], [["ok", "ok", "ok"], [2, 0, 1]]);
}));

test("so do they if the last command has the earlier token", onMockClock(async () => {
  const { client, node } = await connectBoth();
  const ends = [after(2.2, ann), bo, after(2, ann)].map((source, i) => put(client, source, i));
  assert.deepEqual([await codesOf(ends), node.applied], [["ok", "ok", "ok"], [1, 0, 2]]);
}));

test("each opaque token counts as a user", onMockClock(async () => {
  const { client, node } = connect({ token });
  await user.run("first", () => client.query("get"));
  const ends = [after(2, "second"), "third"].map((source, i) => put(client, source, i));
  assert.deepEqual([await codesOf(ends), node.applied], [["ok", "ok"], [1, 0]]);
}));

test("the user of a stream counts as a user of the client", onMockClock(async () => {
  const { client } = connect({ token });
  await user.run(ann, () => client.follow("get").next());
  const ends = [put(client, after(9, ann), 0), put(client, bo, 1)];
  assert.ok((await ends[1]).time < 1.3);
  assert.deepEqual(await codesOf(ends), ["ok", "ok"]);
}));

test("with several users, a watch with a slow token has the events of its command", onMockClock(async () => {
  const { client } = await connectBoth();
  const events = user.run(after(3, ann), () => client.watch("sold"));
  await put(client, after(3, ann), 0);
  await assert.rejects(events.next({ timeout: 5 }), { name: "TimeoutError" }); // and is not lost
}));

test("a token that never comes fails no command of another user", onMockClock(async () => {
  for (const hanging of [undefined, { timeout: 600 }]) {
    for (const options of [undefined, { timeout: 0.6 }, { timeout: 0 }, { timeout: 20 }, { wait: 9 }]) {
      const { client } = connect({ token }, () => (options ? 0 : 2));
      const ends = [put(client, never, 0, hanging), put(client, bo, 1, options)];
      assert.deepEqual(await codesOf(ends), ["no_token", "ok"]);
    }
  }
}));

test("a command that was held for a token has its whole default deadline left", onMockClock(async () => {
  const { client } = connect({ token }, () => (seconds() < 35 ? 1000 : 0));
  const ends = [put(client, never, 0), put(client, bo, 1)];
  assert.deepEqual(await codesOf(ends), ["no_token", "ok"]);
}));

test("the wait of a command does not lengthen its hold", onMockClock(async () => {
  const { client } = connect({ token });
  const hanging = put(client, never, 0, { wait: 600 });
  const { code, time } = await put(client, bo, 1, { wait: 300 });
  assert.deepEqual([code, time < 21, (await hanging).code], ["ok", true, "no_token"]);
}));

test("a command that goes ahead takes along only the earlier ones of its user", onMockClock(async () => {
  const { client, node } = connect({ token });
  const ends = [put(client, after(0.9, ann), 0), put(client, bo, 1), put(client, ann, 2),
    put(client, bo, 3, { timeout: 0.7 })];
  assert.ok((await ends[3]).time < 0.6);
  assert.ok((await put(client, bo, 4)).time < 0.7);
  assert.deepEqual([await codesOf(ends), node.applied], [["ok", "ok", "ok", "ok"], [1, 3, 4, 0, 2]]);
  const { starts, late, newest, timer } = client.dispatcher.entrances.get("default");
  assert.deepEqual([starts.size, late.size, newest.size, timer], [0, 0, 0, undefined]);
}));

test("a command with a tiny timeout refuses no earlier one", onMockClock(async () => {
  const { client } = connect({ token });
  const ends = [put(client, after(0.4, ann), 0), put(client, ann, 1, { timeout: 0.01 })];
  assert.deepEqual(await codesOf(ends), ["ok", "no_answer"]);
}));

test("a command is never applied after a later one of its user", onMockClock(async () => {
  const { client, node } = connect({ token });
  const ends = [put(client, after(9, ann), 0), put(client, ann, 1, { timeout: 2 })];
  assert.deepEqual([await codesOf(ends), node.applied], [["no_token", "ok"], [1]]);
}));

test("a token function that fails holds later commands for a second", onMockClock(async () => {
  const { client, node } = connect({ token });
  const ends = [put(client, () => (seconds() < 0.9 ? raise() : ann), 0), put(client, ann, 1)];
  assert.deepEqual([await codesOf(ends), node.applied], [["ok", "ok"], [0, 1]]);
  const [began, failing] = [seconds(), put(client, raise, 2)];
  const { code, time } = await put(client, bo, 3);
  assert.deepEqual([code, time - began < 1.2, (await failing).code], ["ok", true, "no_token"]);
}));

test("a token function that throws once, however late, refuses no command", onMockClock(async () => {
  const { client, node } = connect({ token });
  const ends = [put(client, () => (seconds() < 1 ? sleep(3).then(raise) : ann), 0), put(client, ann, 1)];
  assert.deepEqual([await codesOf(ends), node.applied], [["ok", "ok"], [0, 1]]);
}));

test("a command that has failed to get a token passes no held one of its user", onMockClock(async () => {
  const { client, node } = connect({ token });
  const ends = [after(9, ann), ann, () => (seconds() < 3 ? raise() : ann), ann].map((source, i) =>
    put(client, source, i));
  assert.deepEqual(await codesOf(ends), ["ok", "ok", "ok", "ok"]);
  assert.deepEqual(node.applied, [0, 1, 2, 3]);
}));

test("a token function that is asked again after its time keeps the command's place", onMockClock(async () => {
  const [{ client, node }, timeout] = [connect({ token }), 60];
  const ends = [() => (seconds() < 1 ? never() : ann), ann].map((source, i) =>
    put(client, source, i, { timeout }));
  assert.deepEqual([await codesOf(ends), node.applied], [["ok", "ok"], [0, 1]]);
}));

test("a watch whose token never comes fails no command of another user", onMockClock(async () => {
  const { client } = connect({ token });
  await codesOf([put(client, ann, 0), put(client, bo, 1)]);
  for (const [options, most] of [[{ signal: new AbortController().signal }, 1.2], [{ timeout: 4 }, 3]]) {
    const [began, events] = [seconds(), user.run(never, () => client.watch("sold"))];
    const { code, time } = await put(client, bo, 2, options);
    assert.deepEqual([code, time - began < most], ["ok", true]);
    events.close();
  }
}));

/**
 * Returns a stream whose token comes from node.login(). Each connection yields its token, unless
 * that is node.expired or the node is down. node.cut() ends the connection.
 */
function follow(login, options) {
  const node = { login };
  const fetch = async (_, { headers }) => {
    if (node.isDown) throw new Error("the node is down");
    const value = (headers.Authorization || "").slice("Bearer ".length);
    const event = value === node.expired
      ? { stream: 0, event: "end", error: "unauthenticated", status: 401 }
      : { stream: 0, id: "1.1", value };
    const start = (controller) => {
      controller.enqueue(new TextEncoder().encode(`data: ${JSON.stringify(event)}\n\n`));
      node.cut = () => controller.error(new Error("cut"));
    };
    return new Response(new ReadableStream({ start }), { headers: { "Content-Type": "text/event-stream" } });
  };
  const client = new Client("http://node.invalid", { fetch, token: () => node.login(), silence: 3600 });
  const stream = client.follow("user", [], options);
  return { node, client, next: () => stream.next().then(({ value }) => value, (error) => error.code) };
}

for (const [name, fail] of [["throws", raise], ["never returns", never]]) {
  test(`a stream connects with its last token while the function ${name}`, onMockClock(async () => {
    const { node, next } = follow(() => ann);
    await next();
    Object.assign(node, { login: fail, isDown: true }).cut();
    sleep(300).then(() => (node.isDown = false));
    assert.equal(await next(), ann);
  }));

  test(`a stream without a valid token ends if the function ${name}`, onMockClock(async () => {
    assert.equal(await follow(fail).next(), "no_token");
    assert.ok(seconds() >= 20 && seconds() < 23, `${seconds()} s`);
    const { node, next } = follow(() => ann);
    await next();
    Object.assign(node, { login: fail, expired: ann }).cut();
    assert.equal(await next(), "no_token");
  }));

  test(`a stream does not use the token of a replaced function if the new one ${name}`, onMockClock(async () => {
    const { node, client, next } = follow(() => ann);
    await next();
    client.token = fail;
    node.cut();
    assert.equal(await next(), "no_token");
  }));

  test(`a stream with onStatus reports that the function ${name}, and goes on`, onMockClock(async () => {
    const codes = [];
    const { node, next } = follow(() => ann, { onStatus: (_, error) => codes.push(error && error.code) });
    await next();
    Object.assign(node, { login: fail, expired: ann }).cut();
    sleep(300).then(() => (node.login = () => "tl.ann.2"));
    assert.deepEqual([await next(), codes], ["tl.ann.2", [undefined, "no_answer", "no_token", undefined]]);
  }));
}

test("a stream waits for the renewal of its token, but not for ever", onMockClock(async () => {
  const { node, next } = follow(() => (seconds() < 15 ? ann : "tl.ann.2"));
  await next();
  for (const [expired, want] of [[ann, "tl.ann.2"], ["tl.ann.2", "unauthenticated"]]) {
    Object.assign(node, { expired }).cut();
    assert.equal(await next(), want);
  }
}));

/** Mounts useFollow on a stand-in for React, and returns the function that reads its state. */
function mount(client) {
  const useSyncExternalStore = (subscribe, snapshot) => (subscribe(() => undefined), snapshot);
  const [react, module] = [{ useMemo: (make) => make(), useSyncExternalStore }, {}];
  const source = readFileSync(createRequire(import.meta.url).resolve("tidelock/react"), "utf8");
  compileFunction(source, ["require", "module"])(() => react, module);
  return module.exports.useFollow(client, "user");
}

for (const [name, fail] of [["throws", raise], ["never returns", never]]) {
  test(`useFollow shows an error while the token function ${name}`, onMockClock(async () => {
    const { node, client } = follow(fail);
    const state = mount(client);
    await sleep(45);
    assert.equal(state().error.code, "no_token");
    node.login = () => ann;
    await sleep(45);
    assert.deepEqual([state().value, state().error], [ann, undefined]);
  }));
}

test("a blocked process does not make a quick token too late", onMockClock(async () => {
  const { client, node } = connect({ token });
  const put = (given, value) => user.run(given, () => client.call("put", [value]));
  await put("tl.bo.1", 0);
  const calls = [put(() => sleep(0.15).then(() => "tl.ann.1"), 1), put("tl.ann.1", 2)];
  await sleep(0.01);
  block(2);
  await Promise.all(calls);
  assert.deepEqual(node.applied, [0, 1, 2]);
}));
