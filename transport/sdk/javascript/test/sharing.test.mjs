// Calls of different users share a request. The node here follows docs/clients/batches.md.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import test from "node:test";
import { Client } from "tidelock";
import { onMockClock, seconds, sleep } from "./mock-clock.mjs";

const OF_NODE = { "X-Request-Id": "1", "Cache-Control": "no-store", "WWW-Authenticate": "tidelock" };
const range = (n) => Array.from({ length: n }, (_, i) => i);
const refuse = (status, error) => new Response(JSON.stringify({ error }), { status, headers: OF_NODE });
const nameOf = (token) => token.split(".")[1];
const user = new AsyncLocalStorage();

/** Each result is [user, first argument]. The argument "slow" takes 3 s. */
class Node {
  constructor(hasRoute = true) {
    this.hasRoute = hasRoute;
    this.requests = []; // those for calls
    this.applied = [];
    this.results = new Map(); // by session and seq
    this.isValid = (token) => !token.endsWith("bad");
    this.intercept = (_, pass) => pass(); // gets each shared request
    this.client = new Client("http://node.invalid", { token: () => user.getStore(), fetch: this.fetch.bind(this) });
  }

  get shared() {
    return this.requests.filter((request) => request.isShared);
  }

  async fetch(url, init) {
    const token = (init.headers.Authorization || "").slice("Bearer ".length);
    const isShared = url.endsWith("/batches");
    if (!url.endsWith("/sessions")) this.requests.push({ isShared, ...init });
    await sleep(0.01);
    const lines = init.body.split("\n").map((line) => JSON.parse(line));
    if (isShared) return token ? refuse(400, "malformed") : this.intercept(init, () => this.run(lines, init));
    if (!this.isValid(token, false)) return refuse(401, "unauthenticated");
    if (!url.endsWith("/sessions")) return this.run(lines, init, token);
    return Response.json({ session: nameOf(token), idle_ms: 1e7, window: 4096, ordered: true });
  }

  run(lines, { signal }, token) {
    let head = {};
    const answers = [];
    for (const line of lines) {
      if (!line.args) head = line;
      else answers.push({ call: answers.length, ...this.answer(line, head, token || head.token, !token) });
    }
    const isSlow = ({ value }) => Boolean(value) && value[1] === "slow";
    const start = async (controller) => {
      const put = (line) => controller.enqueue(new TextEncoder().encode(`${JSON.stringify(line)}\n`));
      answers.filter((line) => !isSlow(line)).reverse().forEach(put);
      if (answers.some(isSlow)) await sleep(3);
      if (signal.aborted) return;
      answers.filter(isSlow).forEach(put);
      controller.close();
    };
    const headers = { "Content-Type": "application/x-ndjson", ...(this.hasRoute && { "Raft-Batches": "1" }) };
    return new Response(new ReadableStream({ start }), { headers });
  }

  answer({ args, seq }, { session }, token, isShared) {
    if (!this.isValid(token, isShared)) return { error: "unauthenticated", status: 401, outcome: "declined" };
    const value = [nameOf(token), args[0]];
    if (!seq) return { value };
    assert.equal(session, nameOf(token));
    const ticket = `${session} ${seq}`;
    if (!this.results.has(ticket)) this.applied.push(value);
    if (!this.results.has(ticket)) this.results.set(ticket, value);
    return { value: this.results.get(ticket) };
  }

  as(i, method, argument, options) {
    return user.run(`tl.u${i}.1`, () => this.client[method]("f", [argument], options));
  }

  /** Lets some users call at once, and checks that each gets the own result. */
  async round(users, method, argument) {
    const got = await Promise.all(range(users).map((i) => this.as(i, method, argument)));
    assert.deepEqual(got, range(users).map((i) => [`u${i}`, argument]));
  }
}

/** Returns a test with a node at which some users have their sessions. */
const withUsers = (users, body, hasRoute = true) => onMockClock(async () => {
  const node = new Node(hasRoute);
  await node.round(users, "call", "first");
  [node.requests, node.applied] = [[], []];
  await body(node);
});

for (const method of ["call", "query"]) {
  test(`each ${method} of many users gets its own result from few requests`, withUsers(500, async (node) => {
    await node.round(500, method, "é".repeat(300));
    assert.ok(node.requests.length < 16 && node.shared.length > 1, `${node.requests.length} requests`);
    for (const { body, headers } of node.shared) {
      assert.ok(Buffer.byteLength(body) <= 64 << 10 && !headers.Authorization);
    }
  }));
}

test("nothing is shared with an address that has not announced the route", withUsers(8, async (node) => {
  await node.round(8, "call", 1);
  assert.equal(node.shared.length, 0);
}, false));

test("one token, no token, tokens for a proxy and large calls travel alone", withUsers(8, async (node) => {
  await Promise.all([node.as(0, "query", 1), node.as(0, "query", 2), node.as(0, "call", 3)]);
  await Promise.all([node.as(0, "query", 1), node.client.query("f", [1])]).catch(() => undefined);
  await Promise.all(["a.ann", "a.bo"].map((token) => user.run(token, () => node.client.query("f", [1]))));
  await node.round(8, "call", "x".repeat(20000));
  assert.equal(node.shared.length, 0);
}));

test("a bad token refuses only its own calls", withUsers(8, async (node) => {
  const bad = user.run("tl.u9.bad", () => node.client.query("f", [1]));
  await Promise.all([assert.rejects(bad, { name: "Refused", code: "unauthenticated" }), node.round(8, "query", 1)]);
  assert.equal(node.shared.length, 1);
  assert.ok(node.requests.every(({ isShared, headers }) => isShared || headers.Authorization.endsWith("bad")));
}));

test("a token that expires is renewed", withUsers(8, async (node) => {
  node.isValid = (token) => token !== "tl.u0.1";
  const tokens = ["tl.u0.1", "tl.u0.2"];
  node.client.token = () => (user.getStore() === "tl.u0.1" ? tokens.shift() : user.getStore());
  await node.round(8, "call", 1);
  assert.equal(node.applied.length, 8);
}));

test("tokens that are valid only in the header still work", withUsers(8, async (node) => {
  node.isValid = (_, isShared) => !isShared;
  await node.round(8, "call", 1);
}));

test("a caller who leaves ends no call of another", withUsers(8, async (node) => {
  const signal = new AbortController();
  const ends = [
    assert.rejects(node.as(0, "call", "slow", { signal: signal.signal }), { name: "Unknown" }),
    assert.rejects(node.as(1, "call", "slow", { timeout: 2 }), { name: "Unknown", code: "no_answer" }),
    node.as(2, "call", "slow"),
  ];
  await sleep(1);
  signal.abort();
  assert.deepEqual((await Promise.all(ends))[2], ["u2", "slow"]);
  assert.equal(node.requests.length, 1);
}));

test("a request ends when only callers who have left are in it", withUsers(8, async (node) => {
  const left = assert.rejects(node.as(0, "query", "slow", { timeout: 1 }));
  await Promise.all([left, node.as(1, "query", 1)]);
  assert.ok(node.shared[0].signal.aborted);
}));

test("a slow call holds up no other user", withUsers(8, async (node) => {
  const [began, slow] = [seconds(), []];
  for (let i = 0; i < 30; i++) {
    slow.push(node.as(2 + i, "query", "slow"));
    await node.as(1, "query", i);
  }
  assert.ok(seconds() - began < 0.5);
  await Promise.all(slow);
}));

test("commands keep their order, and are applied once, if answers get lost", withUsers(8, async (node) => {
  node.intercept = (_, pass) => (node.shared.length % 2 ? (pass(), Promise.reject(new Error("lost"))) : pass());
  for (const round of range(4)) {
    await Promise.all(range(3).map((i) => node.round(8, "call", 3 * round + i)));
  }
  for (const i of range(8)) {
    assert.deepEqual(node.applied.filter(([name]) => name === `u${i}`).map(([, n]) => n), range(12));
  }
}));

const page = (status, headers) => () => new Response("<html>", { status, headers });
const REFUSALS = {
  "a proxy's 401": page(401),
  "a proxy's 403": page(403),
  "a proxy's 404": page(404),
  "a proxy's 413": page(413),
  "a login page": page(200),
  "a redirect": page(302, { Location: "/login" }),
  "a node's 401": () => refuse(401, "unauthenticated"),
  "a node's 404": () => refuse(404, "no_route"),
  "the 400 for a header that fetch has added": () => refuse(400, "malformed"),
};

for (const [name, response] of Object.entries(REFUSALS)) {
  test(`${name} reaches no caller, and stops sharing for a while`, withUsers(8, async (node) => {
    node.client.timeout = 0;
    node.intercept = (_, pass) => (pass(), response());
    for (const round of range(3)) await node.round(8, "call", round);
    assert.deepEqual([node.shared.length, node.applied.length], [1, 24]);
    await sleep(601);
    await node.round(8, "query", 1);
    assert.equal(node.shared.length, 2);
  }));
}

for (const [name, response] of Object.entries({ 429: page(429), busy: () => refuse(503, "busy") })) {
  test(`after ${name}, only those calls travel alone`, withUsers(8, async (node) => {
    node.client.timeout = 0;
    node.intercept = response;
    for (const round of range(2)) await node.round(8, "call", round);
    assert.deepEqual([node.shared.length, node.requests.length], [2, 18]);
  }));
}

test("the refusal of a shared request does not prove that a command is unapplied", withUsers(8, async (node) => {
  node.intercept = (_, pass) => (pass(), (node.isValid = () => false), page(403)());
  await Promise.all(range(2).map((i) => assert.rejects(node.as(i, "call", 1, { key: "k" }), { name: "Unknown" })));
}));

test("a proxy's 500 does not stop sharing", withUsers(8, async (node) => {
  node.intercept = page(500);
  for (const round of range(2)) await node.round(8, "call", round);
  assert.equal(node.shared.length, 2);
}));

test("a lost request of many users is repeated after an attempt", withUsers(60, async (node) => {
  const { fetch } = node;
  const answersProbes = (url, init) => (init.body ? fetch.call(node, url, init) : refuse(400, "malformed"));
  node.client = new Client("http://node.invalid", { token: () => user.getStore(), fetch: answersProbes });
  await node.round(60, "query", 1);
  node.intercept = ({ signal }) => new Promise((_, reject) => signal.addEventListener("abort", reject));
  const began = seconds();
  await node.round(60, "query", "x".repeat(250));
  assert.ok(node.shared.length > 0 && seconds() - began < 7);
}));

test("a key with other claims is Unknown only after an attempt that may be applied", withUsers(8, async (node) => {
  node.answer = () => ({ error: "key_reused", status: 422, outcome: "declined" });
  node.intercept = () => Promise.reject(new Error("lost"));
  const fails = (i, key, name) => assert.rejects(node.as(i, "call", 1, { key }), { name, code: "key_reused" });
  await fails(0, "new", "Refused");
  await Promise.all(range(2).map((i) => fails(i, "lost", "Unknown")));
}));
