// Long queues and slow token functions, on a mock clock and mock nodes.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import test from "node:test";
import { Client } from "tidelock";
import { onMockClock, seconds, sleep } from "./mock-clock.mjs";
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
const token = () => user.getStore();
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
