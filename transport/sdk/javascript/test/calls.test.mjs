// The time, the order and the sockets of calls. The node at TIDELOCK_URL runs testdata/app.lua,
// and has TIDELOCK_TOKENS.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { EventEmitter, once } from "node:events";
import http from "node:http";
import test from "node:test";
import { setTimeout } from "node:timers/promises";
import { Client } from "tidelock";

const url = process.env.TIDELOCK_URL;
const tokens = Object.fromEntries(process.env.TIDELOCK_TOKENS.split(" ").map((p) => p.split("=")));
const direct = new Client(url, { token: tokens.ann });
const never = new Promise(() => undefined);
const range = (n) => Array.from({ length: n }, (_, i) => i + 1);
const failure = (call) => call.then(() => assert.fail("no error"), (error) => error);

/** Returns a client for which a call that is held up fails the test. */
function connect(t, urls, options) {
  const client = new Client(urls, { token: tokens.ann, attempt: 60, timeout: 30, ...options });
  t.after(() => client.close());
  return client;
}

/**
 * Starts a proxy. It awaits before(body, path) for each request, and answers [status, text] if
 * that is the result. It emits "request" and "response", and counts the requests that are open.
 */
async function proxy(t, before = () => undefined) {
  const p = Object.assign(new EventEmitter(), { seen: [], open: 0, most: 0 });
  const server = http.createServer(async (request, response) => {
    p.most = Math.max(p.most, ++p.open);
    response.on("close", () => p.open--);
    let body = "";
    request.setEncoding("utf8").on("data", (text) => (body += text));
    await new Promise((resolve) => request.on("end", resolve));
    p.seen.push(`${request.url} ${body}`);
    p.emit("request");
    const own = await before(body, request.url);
    if (own) return response.writeHead(own[0]).end(own[1]);
    const headers = { ...request.headers, authorization: `Bearer ${tokens.ann}` };
    if (request.headers.authorization?.includes(" tl.")) headers.authorization = request.headers.authorization;
    const onward = http.request(url + request.url, { method: request.method, headers }, (answer) => {
      answer.on("end", () => p.emit("response")).pipe(response.writeHead(answer.statusCode, answer.headers));
    });
    onward.on("error", () => response.destroy()).end(body);
    return response.on("close", () => onward.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return Object.assign(p, { url: `http://127.0.0.1:${server.address().port}` });
}

/** Returns a promise, and the function that resolves it. */
function latch() {
  let open;
  return [new Promise((resolve) => (open = resolve)), () => open()];
}

test("timeout ends a call in each of its steps", { timeout: 20000 }, async (t) => {
  const silent = await proxy(t, () => never);
  const swallowing = await proxy(t, (_, path) => (path.endsWith("/batch") ? never : undefined));
  const ends = async (call) => {
    const { name, code } = await failure(call);
    return `${name} ${code}`;
  };
  const add = (client, timeout) => ends(client.call("add", [randomUUID()], { timeout }));
  assert.equal(await add(connect(t, url, { token: () => never, attempt: 1, timeout: 1 }), 0.1), "Refused no_token");
  assert.equal(await add(connect(t, silent.url, { timeout: 0.1 })), "Refused no_answer");
  assert.equal(await ends(connect(t, silent.url).query("user", [], { timeout: 0.1 })), "Refused no_answer");

  const client = connect(t, swallowing.url);
  const sent = ends(client.call("add", ["a"], { key: randomUUID(), timeout: 2 }));
  await once(swallowing, "request");
  assert.equal(await add(client, 0.1), "Refused no_answer"); // in the queue
  assert.equal(await sent, "Unknown no_answer");
});

test("wait adds to timeout", async (t) => {
  const began = Date.now();
  const client = connect(t, (await proxy(t, () => never)).url, { timeout: 0.1 });
  assert.equal((await failure(client.call("take", ["none"], { wait: 0.4 }))).code, "no_answer");
  assert.ok(Date.now() - began >= 490);
});

test("the default timeout ends before the 30 s of a web server", () => {
  assert.equal(direct.timeout, 20);
});

test("times are checked, and milliseconds get one warning", async (t) => {
  const warn = t.mock.method(console, "warn", () => undefined);
  for (const timeout of [0, 2.5, 600, 3600, Infinity]) await direct.query("user", [], { timeout });
  assert.equal(warn.mock.callCount(), 0);
  await connect(t, url, { timeout: 5000 }).call("echo", [1], { wait: 2000 });
  assert.deepEqual(warn.mock.calls.map((call) => /\w+ is in seconds/.exec(call.arguments[0])[0]),
    ["timeout is in seconds", "wait is in seconds"]);
  for (const timeout of [-1, NaN, "", "5s"]) {
    assert.throws(() => new Client(url, { timeout }), TypeError);
    await assert.rejects(direct.call("echo", [1], { timeout }), TypeError);
  }
  assert.throws(() => new Client(url, { timeout: "5s" }), /got the text "5s"/);
  await assert.rejects(connect(t, url).follow("user").next({ timeout: "5" }), /got the text "5"/);
});

test("a wrong authority names its remedy, also beside a silent host", async (t) => {
  const cause = { code: "UNABLE_TO_VERIFY_LEAF_SIGNATURE" };
  const fetch = (to, { signal }) => new Promise((_, reject) => {
    if (to.includes("wrong")) reject(Object.assign(new TypeError(), { cause }));
    signal.addEventListener("abort", () => reject(signal.reason));
  });
  for (const hosts of [["wrong"], ["silent", "wrong"], ["wrong", "silent"]]) {
    const client = connect(t, hosts.map((host) => `https://${host}`), { fetch, timeout: 2 });
    await assert.rejects(client.query("user"), /wrong.*NODE_EXTRA_CA_CERTS/);
  }
});

test("maxStale may be text", async () => {
  assert.equal(await direct.query("user", [], { read: "bounded", maxStale: "60" }), "ann");
  await assert.rejects(direct.query("user", [], { read: "bounded", maxStale: "long" }), TypeError);
});

test("a new client does not wait for silent hosts", async (t) => {
  const answers = [never, [403, '{"error":"forbidden"}'], never];
  const urls = [...await Promise.all(answers.map(async (a) => (await proxy(t, () => a)).url)), url];
  const name = randomUUID();
  assert.equal(await connect(t, urls).call("add", [name]), 1);
  assert.equal(await connect(t, urls).call("add", [name], { key: name, timeout: 0 }), 2);
  assert.equal(await connect(t, urls).query("count", [name]), 2);
  const statuses = [];
  const onStatus = (online) => statuses.push(online);
  const counts = connect(t, urls, { silence: 60 }).follow("count", [name], { onStatus });
  assert.deepEqual([(await counts.next()).value, statuses], [2, [true]]);
});

test("a client leaves a host that has fallen silent, although its calls end first", async (t) => {
  let isDown = false;
  const p = await proxy(t, () => (isDown ? never : undefined));
  const client = connect(t, [p.url, url]);
  await client.query("user");
  isDown = true;
  const { message } = await failure(client.query("user", [], { timeout: 0.5 }));
  assert.ok(message.includes(`${p.url}/v1: the call has timed out`), message);
  assert.equal(await client.query("user"), "ann");
});

test("calls and new streams leave a host that has fallen silent", async (t) => {
  let isDown = false;
  const [name, p] = [randomUUID(), await proxy(t, () => (isDown ? never : undefined))];
  const clients = range(3).map(() => connect(t, [p.url, url], { silence: 60 }));
  await Promise.all(clients.map((client) => client.call("echo", [1])));
  isDown = true;
  const [events, users] = [clients[0].watch(name), clients[1].follow("user")];
  const [event, user, ...results] = await Promise.all([
    events.next({ timeout: 30 }), users.next({ timeout: 30 }),
    clients[0].call("add", [name]), clients[2].call("echo", [2]),
  ]);
  assert.deepEqual([event.value.value, user.value, results], [1, "ann", [1, 2]]);
});

test("a stream that connects waits for attempt, not for silence", async (t) => {
  const p = await proxy(t, () => (p.seen.length === 1 ? never : undefined));
  const users = connect(t, p.url, { attempt: 1, silence: 60 }).follow("user");
  assert.equal((await users.next({ timeout: 30 })).value, "ann");
});

test("a client asks no other node while its own answers", async (t) => {
  const asked = [];
  const fetch = async (to) => {
    if (asked.push(new URL(to).host) > 1) await setTimeout(400);
    return new Response('{"call":0,"value":1}\n', { headers: { "Content-Type": "application/x-ndjson" } });
  };
  const client = connect(t, ["http://first", "http://second"], { fetch });
  await client.query("quick");
  await client.query("slow");
  assert.deepEqual(asked, ["first", "first"]);
});

test("a node that is not set up for the client fails a call only if all are so", async (t) => {
  const strict = async () => (await proxy(t, () => [403, '{"error":"host"}'])).url;
  assert.equal(await connect(t, [await strict(), url]).call("add", [randomUUID()]), 1);
  const client = connect(t, [await strict(), await strict()], { timeout: Infinity });
  assert.equal((await failure(client.call("add", ["a"]))).code, "host");
});

for (const status of [403, 404, 405]) {
  test(`a request is repeated after a proxy's ${status}`, async (t) => {
    const p = await proxy(t, () => ([1, 3].includes(p.seen.length) ? [status, "<h1>No</h1>"] : undefined));
    assert.equal(await connect(t, p.url).call("add", [randomUUID()]), 1);
    assert.deepEqual(p.seen.map((line) => line.split(" ")[0]),
      ["/v1/sessions", "/v1/sessions", "/v1/batch", "/v1/batch"]);
  });
}

test("a command that a firewall blocks fails alone", async (t) => {
  const p = await proxy(t, (body) => (body.includes("<script>") ? [403, "No"] : undefined));
  const [name, client] = [randomUUID(), connect(t, p.url, { timeout: Infinity })];
  const add = () => client.call("add", [name]);
  const blocked = (key) => failure(client.call("echo", ["<script>"], { key })).then((e) => e.name);
  assert.deepEqual(await Promise.all([add(), blocked(), add(), blocked(name), add()]),
    [1, "Refused", 2, "Unknown", 3]);
});

test("a command that overtakes a late one is applied after it", async (t) => {
  const [name, [released, release]] = [randomUUID(), latch()];
  const p = await proxy(t, (body) => (body.includes('"seq":2') ? released : undefined));
  const client = connect(t, p.url);
  await client.call("add", [name]);
  const second = client.call("add", [name]);
  await once(p, "request");
  const third = client.call("add", [name]);
  await once(p, "response");
  release();
  assert.deepEqual([await second, await third], [2, 3]);
});

for (const [title, keys] of [["with a key", [true, false]], ["after one without", [false, true]]]) {
  test(`a command ${title} keeps its place among separate requests`, async (t) => {
    const [name, [released, release], [held, hold]] = [randomUUID(), latch(), latch()];
    const p = await proxy(t, (body) => (body.includes(`"${name}",1]`) ? (hold(), released) : undefined));
    const client = connect(t, p.url);
    const add = (i) => client.call("add", [name, i + 1], { key: keys[i] ? randomUUID() : undefined });
    const first = add(0);
    await held;
    const second = add(1);
    await client.query("user"); // which began later
    await client.query("user");
    assert.ok(!p.seen.some((line) => line.includes(`"${name}",2`)));
    release();
    assert.deepEqual([await first, await second], [1, 3]);
  });
}

test("commands keep their order when their tokens come in reverse", async (t) => {
  const [name, answers] = [randomUUID(), []];
  const client = connect(t, url, { token: () => new Promise((resolve) => answers.push(resolve)) });
  const counts = range(5).map(() => client.call("add", [name]));
  while (answers.length > 0) await setTimeout(0, answers.pop()(tokens.ann));
  assert.deepEqual(await Promise.all(counts), range(5));
});

test("the renewed token of an end user keeps the order", async (t) => {
  const jwt = (sub, exp) => `h.${Buffer.from(JSON.stringify({ iss: "a", sub, exp })).toString("base64url")}.s`;
  const [name, [released, release], [held, hold]] = [randomUUID(), latch(), latch()];
  const p = await proxy(t, (body) => (body.includes(`"${name}",1]`) ? (hold(), released) : undefined));
  const all = [jwt("é", 1), jwt("é", 2), jwt("other", 1)];
  const client = connect(t, p.url, { token: () => all.shift() });
  const first = client.call("add", [name, 1]);
  await held;
  const second = client.call("add", [name, 2]);
  assert.equal(await client.call("add", [name, 10]), 10);
  release();
  assert.deepEqual([await first, await second], [11, 13]);
});

/** Returns a client whose token changes when a proxy answers, once, a request with a name. */
async function changing(t, name, [before, after], status) {
  const all = [before];
  const p = await proxy(t, (body) => all.length === 1 && body.includes(name) && all.push(after) && [status, ""]);
  return Object.assign(connect(t, p.url, { token: () => all.at(-1) }), { seen: p.seen });
}

test("a call is not sent as another user", async (t) => {
  for (const pair of [[tokens.ann, tokens.bo], [tokens.ann, null], ["x", "y"]]) {
    for (const key of [undefined, randomUUID()]) {
      const name = randomUUID();
      const client = await changing(t, name, pair, 502);
      await assert.rejects(client.call("add", [name], { key }), { name: "Unknown", code: "user_changed" });
      assert.equal(client.seen.filter((line) => line.includes(name)).length, 1);
    }
    const client = await changing(t, "count", pair, 502);
    await assert.rejects(client.query("count", ["a"]), { name: "Refused", code: "user_changed" });
  }
  const all = [tokens.ann];
  const waiting = connect(t, url, { token: () => all.pop() || tokens.bo }).call("take", ["none"], { wait: 60 });
  await assert.rejects(waiting, { name: "Refused", code: "user_changed" });
});

test("a call goes on after 401, unless the user differs or it could be applied twice", async (t) => {
  const name = randomUUID();
  const add = (...all) => connect(t, url, { token: () => all.shift() }).call("add", [name], { key: randomUUID() });
  assert.deepEqual([await add("expired", tokens.ann), await add(null, tokens.ann)], [1, 2]);
  assert.equal(await add("tl.ann.expired", tokens.ann), 3);
  await assert.rejects(add("tl.ann.expired", tokens.bo), { name: "Refused", code: "user_changed" });
  const client = () => changing(t, name, ["x", "y"], 401);
  assert.equal(await (await client()).query("count", [name]), 3);
  await assert.rejects((await client()).call("add", [name], { key: name }), { name: "Unknown", code: "user_changed" });
  assert.equal(await (await client()).call("add", [name]), 4);
});

test("a missing token fails no other command, and passes no command of its user", async (t) => {
  const [name, source, [released, release]] = [randomUUID(), new AsyncLocalStorage(), latch()];
  const client = connect(t, url, { token: () => source.getStore()() });
  const add = (token, options) => source.run(token, () => client.call("add", [name], options));
  const late = (user) => add(() => released.then(() => tokens[user]));
  const [anns, bos] = [failure(late("ann")), late("bo")];
  const failing = failure(add(() => Promise.reject(new Error("logged out"))));
  await source.run(() => tokens.bo, () => client.query("user"));
  assert.equal(await add(() => tokens.ann, { signal: new AbortController().signal }), 1);
  release();
  assert.deepEqual([(await anns).name, (await anns).code, await bos], ["Refused", "no_token", 2]);
  await client.close();
  assert.equal((await failing).name, "Refused");
});

test("commands keep their order through an outage of the token function", async (t) => {
  const name = randomUUID();
  let failures = 0;
  const token = async () => (++failures <= 20 ? Promise.reject(new Error("offline")) : tokens.ann);
  const client = connect(t, url, { token, timeout: "30" });
  assert.deepEqual(await Promise.all(range(6).map(() => client.call("add", [name]))), range(6));
});

test("a command that waits, or is refused or unknown, holds up no later one", async (t) => {
  const name = randomUUID();
  const p = await proxy(t, (body) => (body.includes(`"${name}",100`) ? never : undefined));
  const client = connect(t, p.url);
  const taken = client.call("take", [name], { wait: 60 });
  const refused = failure(client.call("refuse", ["no"]));
  assert.equal(await client.call("add", [name]), 1);
  const limit = new AbortController();
  const lost = failure(client.call("add", [name, 100], { signal: limit.signal }));
  while (!p.seen.some((line) => line.includes(`"${name}",100`))) await once(p, "request");
  const later = client.call("add", [name]);
  await once(p, "response");
  limit.abort();
  assert.deepEqual([(await refused).name, (await lost).name, await later], ["Refused", "Unknown", 2]);
  await client.call("offer", [name, 7]);
  assert.equal(await taken, 7);
  assert.equal(await direct.call("add", [name, 100], { key: (await lost).key }), 102);
});

test("a command that has waited does not pass one that waits for a watch", async (t) => {
  const [name, [released, release]] = [randomUUID(), latch()];
  const p = await proxy(t, (_, path) => (path.endsWith("/streams") ? released : undefined));
  const client = connect(t, p.url);
  const taken = client.call("take", [name], { wait: 60 });
  while (!p.seen.some((line) => line.includes('"await"'))) await once(p, "request");
  const events = client.watch(`${name} count`);
  const added = client.call("add", [`${name} count`]);
  await direct.call("offer", [name, 7]);
  await Promise.race([taken, setTimeout(2000)]); // longer than a command waits for a token
  release();
  assert.deepEqual([await added, await taken, (await events.next()).value.value], [1, 7, 1]);
});

test("waiting commands share a few requests", async (t) => {
  const p = await proxy(t);
  const [client, names, jobs] = [connect(t, p.url), range(100).map(() => randomUUID()), []];
  for (const name of names) {
    jobs.push(client.call("take", [name], { wait: 60 }));
    await client.call("echo", [1]);
  }
  await Promise.all(names.map((name, i) => direct.call("offer", [name, i + 1])));
  assert.deepEqual(await Promise.all(jobs), range(100));
  assert.ok(p.most <= 10, `${p.most} requests at once`);
});

test("many users share a limited number of requests, and leave little behind", async (t) => {
  const [user, p] = [new AsyncLocalStorage(), await proxy(t)];
  const client = new Client(p.url, { token: () => user.getStore(), attempt: 60, timeout: 120 });
  const use = (n) => Promise.all([client.call("echo", [n]), client.query("describe", [n])]);
  await Promise.all(range(400).map((n) => user.run(`user${n}`, use, n)));
  assert.ok(p.most <= 2 * 64, `${p.most} requests at once`); // the proxy sees an end late
  const { lanes, slots, owners, entrances } = client.dispatcher;
  const entrance = entrances.get("default");
  while (lanes.size > 0) await setTimeout(1);
  const kept = [slots.starved, slots.blocked, slots.behind, slots.counts, entrance.starts, owners];
  assert.deepEqual(kept.map(({ size }) => size), [0, 0, 0, 0, 0, 400]);
  assert.deepEqual([client.calls.limits.first, entrance.unlisted], [undefined, undefined]);
});
