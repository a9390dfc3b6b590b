// Views of many machines, and creating and dropping machines, on nodes that a fetch stands in for.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execFile } from "node:child_process";
import test from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { inspect, promisify } from "node:util";
import { Client } from "tidelock";
import { onMockClock, sleep } from "./mock-clock.mjs";
import { Cluster } from "./mock-nodes.mjs";

const names = Array.from({ length: 1000 }, (_, i) => `tenant-${i}`);
const next = async (stream) => (await stream.next({ timeout: 60 })).value;
const like = "template";

function connect(t, options) {
  const cluster = new Cluster();
  const client = new Client(cluster.urls, { fetch: cluster.fetch, silence: 600, ...options });
  t.after(() => client.close());
  return { cluster, client };
}

async function eventually(holds) {
  for (const end = Date.now() + 60000; !(await holds()); await pause(2)) {
    assert.ok(Date.now() < end, "the condition does not come true");
  }
}

async function followAll(client, some) {
  assert.deepEqual(await Promise.all(some.map((name) => next(client.on(name).follow("f")))), some);
}

/** Resolves to the output of a module, which may run something before it loads the package. */
async function run(before, source) {
  const program = `import { Cluster } from "./mock-nodes.mjs";
    const cluster = new Cluster();
    ${before};
    const { Client } = await import("tidelock");
    const client = new Client(cluster.urls, { fetch: cluster.fetch });
    ${source};
    process.exit();`;
  const words = ["--expose-gc", "--no-warnings", "--input-type=module", "--eval", program];
  return (await promisify(execFile)(process.execPath, words, { timeout: 60000 })).stdout.trim();
}

/** Connects a stream that has no item. */
const readNothing = (stream) => assert.rejects(stream.next({ timeout: 3 }), { name: "TimeoutError" });

test("watches of keys stay at their nodes, on few connections", onMockClock(async (t) => {
  const [{ client, cluster }, streams] = [connect(t), []];
  for (const name of names.slice(0, 40)) {
    streams.push(client.on(name).watchKeys(""));
    await client.on(name).call("f");
  }
  await sleep(5); // a watch without a reader keeps only its position
  for (const stream of streams) await readNothing(stream);
  assert.deepEqual([...cluster.watched.values()].map(({ size }) => size), streams.map(() => 1));
  assert.ok(cluster.open < 12, `${cluster.open} connections`);
  await client.close();
}));

test("a watch of keys stays when calls move, and leaves a node that fails", onMockClock(async (t) => {
  const { client, cluster } = connect(t);
  const changes = client.watchKeys("");
  await client.call("f");
  await sleep(5);
  const { nodes } = client.dispatcher;
  nodes.leave(nodes.of(client.machine), client.machine, { error: "busy" });
  await readNothing(changes);
  assert.equal(cluster.watched.get("default").size, 1);
  const later = client.watchKeys("");
  await sleep(5);
  cluster.nodes[1].isDead = true;
  await readNothing(later);
  assert.ok(later.online);
  await client.close();
}));

test("a bad name is refused at once", async (t) => {
  const { client, cluster } = connect(t);
  for (const name of ["", "..", "a/b", "a?b", "a%2fb", "A", "7", "a\n", "a".repeat(64), null, 7]) {
    assert.throws(() => client.on(name), TypeError);
    await assert.rejects(client.dropMachine(name), TypeError);
    await assert.rejects(client.createMachine(name, { like }), TypeError);
    await assert.rejects(client.createMachine("a", { like: name }), TypeError);
  }
  assert.equal(cluster.mostOpen, 0);
});

test("a view has its own machine and index, and the options of its client", async (t) => {
  const { client } = connect(t, { machine: "shop" });
  const view = client.on("a");
  assert.deepEqual([await view.call("f"), await view.on("b").query("f")], ["a", "b"]);
  assert.deepEqual([client.on("a").index, client.on("c").index, client.index], [7, 0, 0]);
  assert.equal(await client.query("f"), "shop");
  assert.equal(await view.on("default").query("f"), "default");
  client.token = "hush";
  assert.equal(view.token, "hush");
  assert.throws(() => (view.token = "other"), TypeError);
  assert.doesNotMatch(JSON.stringify(view) + inspect(view, { showHidden: true }), /hush/);
});

test("closing a view ends only its streams", async (t) => {
  const { client } = connect(t);
  const view = client.on("a");
  const [ended, kept] = [view.follow("f"), client.on("a").follow("f")];
  assert.deepEqual(await Promise.all([next(ended), next(kept)]), ["a", "a"]);
  await view.close();
  assert.deepEqual([(await ended.next()).done, kept.online], [true, true]);
  await assert.rejects(view.call("f"), { name: "Refused", code: "cancelled" });
  assert.equal(await client.on("a").call("f"), "a");
  await client.close();
  assert.equal((await kept.next()).done, true);
});

test("idle machines are forgotten", async () => {
  const output = await run("", `
    const use = async (from, to) => {
      for (let i = from; i < to; i++) {
        const view = client.on("m" + i);
        if (i < 4200 || i % 100 === 0) await view.call("f");
      }
      for (const node of cluster.nodes) node.called.clear();
      await new Promise(setImmediate);
      gc();
      return process.memoryUsage().heapUsed;
    };
    const before = await use(0, 10000);
    const { owners, entrances, lanes } = client.dispatcher;
    console.log(await use(10000, 110000) - before, owners.size, entrances.size, lanes.size)`);
  const [grown, ...sizes] = output.split(" ").map(Number);
  assert.ok(grown < 1 << 20, output);
  assert.deepEqual(sizes, [4096, 0, 0]);
});

test("calls to all machines are spread over the nodes, in few requests at a time", async (t) => {
  const { client, cluster } = connect(t, { attempt: 60, timeout: 60 });
  assert.deepEqual(await Promise.all(names.map((name) => client.on(name).call("f"))), names);
  assert.ok(cluster.mostOpen <= 96 + cluster.nodes.length, `${cluster.mostOpen}`);
  assert.ok(cluster.nodes.every((node) => node.called.size > 100));
});

test("a dead node is found once, and used again", async (t) => {
  const { client, cluster } = connect(t);
  const node = cluster.nodes[1];
  node.isDead = true;
  for (const name of names.slice(0, 100)) assert.equal(await client.on(name).call("f"), name);
  assert.equal(node.unanswered, 1);
  node.isDead = false;
  await eventually(async () => {
    await Promise.all(names.slice(0, 9).map((name) => client.on(name).query("f")));
    return node.called.size > 0;
  });
});

test("stuck machines hold up no other", async (t) => {
  const user = new AsyncLocalStorage();
  const { client, cluster } = connect(t, { token: () => user.getStore(), attempt: 60 });
  const call = (name, i) => user.run(`tl.u${i}.1`, () => client.on(name).call("f"));
  const callAll = (some, length) =>
    Promise.all(some.flatMap((name) => Array.from({ length }, (_, i) => call(name, i))));
  cluster.stuck = new Set(["default", "a", "b"]);
  const stuck = callAll([...cluster.stuck], 100);
  await eventually(() => cluster.waiting >= 64);
  await callAll(names.slice(0, 50), 3);
  cluster.release();
  assert.deepEqual(new Set(await stuck), cluster.stuck);
});

test("a watch that cannot begin holds up only the commands of its machine", async (t) => {
  const { client, cluster } = connect(t, { timeout: 120 });
  cluster.leaderless.add("a");
  client.on("a").watch();
  const held = client.on("a").call("f");
  assert.equal(await client.on("b").call("f", [], { timeout: 30 }), "b");
  assert.ok(!cluster.nodes.some((node) => node.called.has("a")));
  cluster.leaderless.clear();
  assert.equal(await held, "a");
});

test("the streams of all machines share a few connections, at several nodes", async (t) => {
  const { client, cluster } = connect(t);
  await followAll(client, names);
  assert.deepEqual([cluster.open, cluster.runs.length], [4, names.length]);
  assert.ok(cluster.nodes.every((node) => node.streams > 0));
});

test("a stream that joins runs few others again", async (t) => {
  const { client, cluster } = connect(t);
  for (const name of names) await followAll(client, [name]);
  assert.ok(cluster.runs.length < 12 * names.length, `${cluster.runs.length}`);
  assert.ok(cluster.mostOpen <= 8, `${cluster.mostOpen}`);
});

test("a failing stream runs no other again", async (t) => {
  const { client, cluster } = connect(t);
  cluster.leaderless.add("a");
  const failing = next(client.on("a").follow("f"));
  await followAll(client, ["b", "c"]);
  await eventually(() => cluster.runs.filter((name) => name === "a").length >= 4);
  cluster.leaderless.clear();
  assert.equal(await failing, "a");
  assert.deepEqual(cluster.runs.filter((name) => name !== "a"), ["b", "c"]);
});

test("proxies may demand a request for each machine, unless a node has no such proxy", async (t) => {
  for (const [proxies, requests] of [[3, 20], [2, 1]]) {
    const { client, cluster } = connect(t);
    for (const node of cluster.nodes.slice(0, proxies)) node.hidden = "/v1/streams";
    await followAll(client, names.slice(0, 20));
    assert.equal(cluster.open, requests);
  }
});

test("a page has one connection for all machines, or for each if a proxy demands that", async () => {
  for (const [isRefused, requests] of [[false, 1], [true, 3]]) {
    const output = await run(`
      const pass = cluster.fetch;
      cluster.fetch = async (url, init) => (${isRefused} && init.body.includes('"machine"')
        ? new Response("", { status: 403 }) : pass(url, init));
      new Response("");
      Object.defineProperty(process, "versions", { value: {} });
      const location = { href: "http://page/" };
      Object.assign(globalThis, { location, document: {}, addEventListener() {} });
      globalThis.removeEventListener = () => undefined`, `
      const got = [];
      for (const view of [client, client.on("a"), client.on("b")]) {
        const stream = view.follow("f");
        got.push((await stream.next()).value);
        void stream.next();
      }
      while (cluster.open !== ${requests}) await new Promise((resolve) => setTimeout(resolve, 2));
      console.log(...got, cluster.open)`);
    assert.equal(output, `default a b ${requests}`);
  }
});

test("creating and dropping say whether they have", async (t) => {
  const { client, cluster } = connect(t);
  assert.equal(await client.createMachine("a", { like, maxSize: 9, replicas: 1 }), true);
  assert.deepEqual(cluster.bodies[0], { like, max_size: 9, replicas: 1 });
  assert.equal(await client.createMachine("a", { like }), false);
  for (const [name, code] of [["a", "exists"], ["b", "no_machine"]]) {
    await assert.rejects(client.createMachine(name, { like: "other" }), { name: "Refused", code });
  }
  assert.deepEqual([await client.dropMachine("a"), await client.dropMachine("a")], [true, false]);
  await assert.rejects(client.dropMachine("a", { key: "own" }), TypeError);
});

test("a lost answer is asked for again, by the client or with the key of Unknown", async (t) => {
  const { client, cluster } = connect(t);
  cluster.lose.push("PUT", "GET", "DELETE", "PUT", "DELETE");
  assert.equal(await client.createMachine("a", { like }), true);
  assert.equal(await client.dropMachine("a"), true);
  const created = await client.createMachine("a", { like, timeout: 0 }).catch((error) => error);
  assert.equal(await client.createMachine("a", { like, key: created.key }), true);
  const dropped = await client.dropMachine("a", { timeout: 0 }).catch((error) => error);
  assert.deepEqual([created.name, dropped.name], ["Unknown", "Unknown"]);
  assert.equal(await client.createMachine("a", { like }), true);
  assert.equal(await client.dropMachine("a", { key: dropped.key }), true);
  assert.ok(cluster.created.has("a"));
});

/** Connects a client for which Date or performance jumps during its first attempt. */
function jumping(t, clock, seconds) {
  const [cluster, real] = [new Cluster(), clock.now];
  const fetch = async (url, init) => {
    const hasJumped = clock.now !== real || url.endsWith("/sessions");
    if (!hasJumped) clock.now = () => real.call(clock) + 1000 * seconds;
    return cluster.fetch(url, init);
  };
  const client = new Client(cluster.urls[0], { fetch, timeout: 20000 });
  t.after(() => {
    clock.now = real;
    return client.close();
  });
  return { cluster, client };
}

for (const [name, clock] of Object.entries({ Date, performance })) {
  test(`a command is not repeated when its key is old by ${name}`, async (t) => {
    const { client, cluster } = jumping(t, clock, 3450);
    cluster.plan = ["lose", "answer"];
    const error = { name: "Unknown", code: "key_forgotten", key: "k" };
    await assert.rejects(client.call("f", [], { key: "k" }), error);
    assert.deepEqual(cluster.plan, ["answer"]);
  });
}

test("a creation is not repeated when its key is old", async (t) => {
  const { client, cluster } = jumping(t, Date, 3450);
  cluster.lose.push("PUT");
  const error = { name: "Unknown", code: "key_forgotten" };
  await assert.rejects(client.createMachine("a", { like }), error);
  assert.equal(cluster.bodies.length, 1);
});

for (const [what, seconds, plan, options] of [
  ["with a younger key", 3300, ["lose", "answer"], { key: "k" }],
  ["in a session", 9999, ["lose", "answer"], {}],
  ["that has only waited", 3500, ["wait", "answer", "lose", "answer"], { key: "k", wait: 3600 }],
]) {
  test(`a command ${what} is repeated`, async (t) => {
    const { client, cluster } = jumping(t, Date, seconds);
    cluster.plan = plan;
    assert.deepEqual([await client.call("f", [], options), cluster.plan], ["default", []]);
  });
}

test("a drop is repeated at any age", async (t) => {
  const { client, cluster } = jumping(t, Date, 9999);
  cluster.lose.push("DELETE");
  assert.equal(await client.dropMachine("a", { key: "tidelock:drop:1" }), true);
});

for (const [kind, code, message] of [
  ["lacks", "no_route", /0\.9 or later/], ["hidden", "no_answer", /must pass all routes/],
]) {
  for (const [path, use] of Object.entries({
    "/v1/sessions": (client) => client.call("add"),
    "/v1/batch": (client) => client.query("count"),
    "/v1/streams": (client) => client.follow("count").next(),
    "/v1/machines/a": (client) => client.dropMachine("a"),
  })) {
    test(`a 404 with ${code} for ${path} names the remedy`, async (t) => {
      const { client, cluster } = connect(t, { attempt: 0.2, timeout: 0 });
      for (const node of cluster.nodes) node[kind] = path;
      await assert.rejects(use(client), { name: "Refused", code, message });
      assert.ok(cluster.nodes.every((node) => node.called.size === 0));
    });
  }
}

test("a stream with onStatus keeps trying a route that a proxy hides", async (t) => {
  const { client, cluster } = connect(t, { attempt: 0.01, timeout: 0 });
  for (const node of cluster.nodes) node.hidden = "/v1/streams";
  const errors = [];
  const first = client.follow("count", [], { onStatus: (_, error) => errors.push(error) }).next();
  await eventually(() => cluster.hiddenRequests >= 3);
  for (const node of cluster.nodes) node.hidden = "";
  assert.equal((await first).value, "default");
  assert.match(errors[0].message, /must pass all routes/);
});

test("a repeated creation leaves no session open", async (t) => {
  const { client, cluster } = connect(t);
  for (let i = 0; i < 3; i++) {
    await client.createMachine("a", { like });
    await client.on("a").call("f");
  }
  assert.deepEqual([cluster.sessions, cluster.replaced], [3, 2]);
});

test("a new machine gets a new session and index", async (t) => {
  const { client, cluster } = connect(t);
  const view = client.on("a");
  for (const sessions of [1, 2]) {
    await client.createMachine("a", { like });
    assert.deepEqual([view.index, await view.call("f"), cluster.sessions], [0, "a", sessions]);
    await client.dropMachine("a");
  }
});
