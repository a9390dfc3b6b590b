// Identities, leaders and replaced machines on the three nodes at TIDELOCK_URLS, which pass on the
// claim tenant. The claim org opens the machine org-ORG. TIDELOCK_ISSUER signs any claims.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import test from "node:test";
import { promisify } from "node:util";
import { Client } from "tidelock";

const { env } = process;
const urls = env.TIDELOCK_URLS.split(" ");
const changed = { code: "user_changed" };
const next = async (stream) => (await stream.next({ timeout: 60 })).value;
const admin = (line) => promisify(execFile)(env.TIDELOCK_CLIENT, line.split(" "));

/** Resolves to a token of ann. Any two differ in a claim that is not passed on. */
async function login(tenant, more) {
  const claims = { iss: env.TIDELOCK_ISSUER, aud: "shop", sub: "ann", tenant, nonce: randomUUID() };
  const body = JSON.stringify({ ...claims, exp: Math.floor(Date.now() / 1000) + 3600, ...more });
  return (await fetch(`${claims.iss}/sign`, { method: "POST", body })).text();
}

/** Returns a client whose requests first go to its member before, which may answer or throw. */
function connect(t, token, { isHidden, ...options } = {}) {
  const hooked = async (to, init) => {
    if (isHidden && to.endsWith("/identity")) return new Response("", { status: 404 });
    return (await client.before(to, init)) || fetch(to, init);
  };
  const client = new Client(urls, { token, fetch: hooked, attempt: 30, timeout: 60, ...options });
  t.after(() => client.close());
  return Object.assign(client, { before: () => undefined });
}

/** Fails the next batch of a client, and sets its token at that moment. */
function switchInOutage(client, token) {
  client.before = (_, { body = "" }) => {
    if (!body.includes("args")) return;
    Object.assign(client, { token, before: () => undefined });
    throw new Error("offline");
  };
}

for (const isHidden of [false, true]) {
  const nodes = isHidden ? "nodes without /v1/identity" : "nodes";

  test(`${nodes}: a repeated call stays with its tenant, and outlasts a renewal`, async (t) => {
    for (const hasKey of [false, true]) {
      const [a, b] = [randomUUID(), randomUUID()];
      const client = connect(t, await login(a), { isHidden });
      const add = () => client.call("add", [], { key: hasKey ? randomUUID() : undefined });
      switchInOutage(client, await login(a));
      assert.equal(await add(), 1);
      switchInOutage(client, await login(b));
      assert.equal(await add().catch(({ code }) => code), isHidden ? 2 : "user_changed");
      assert.equal(await client.query("read"), `${b} 0`);
    }
  });

  test(`${nodes}: a renewal keeps the order`, async (t) => {
    const a = randomUUID();
    const client = connect(t, await login(a), { isHidden });
    switchInOutage(client, await login(a));
    assert.deepEqual(await Promise.all([1, 2, 3].map(() => client.call("add"))), [1, 2, 3]);
  });

  test(`${nodes}: an expired token is not replaced by that of another tenant`, async (t) => {
    const all = [await login("a", { exp: 1 }), await login("b")];
    const client = connect(t, () => all.shift(), { isHidden });
    await assert.rejects(client.call("add"), { name: "Refused", ...changed });
    client.token = await login("a", { exp: 1 });
    switchInOutage(client, await login("b"));
    await assert.rejects(client.query("read"), changed);
  });

  test(`${nodes}: pages stay with their tenant`, async (t) => {
    const client = connect(t, await login("a"), { isHidden });
    const pages = client.pages("page");
    for (const tenant of ["a", "b"]) {
      assert.equal((await next(pages)).tenant, "a");
      client.token = await login(tenant);
    }
    if (isHidden) assert.equal((await next(pages)).tenant, "a");
    else await assert.rejects(next(pages), changed);
  });

  for (const [way, wrap] of Object.entries({ string: (s) => s, function: (s) => async () => s })) {
    test(`${nodes}: setting a ${way} acts on open streams`, async (t) => {
      const [a, b] = [randomUUID(), randomUUID()];
      const client = connect(t, wrap(await login(a)), { isHidden });
      const [counts, events] = [client.follow("read"), client.watch(a)];
      assert.equal(await next(counts), `${a} 0`);
      for (const count of [1, 2]) {
        await client.call("add");
        client.token = wrap(await login(a));
        assert.deepEqual([await next(counts), (await next(events)).value], [`${a} ${count}`, count]);
      }
      await client.call("add"); // its items stay unread
      client.token = wrap(await login(b));
      if (isHidden) assert.equal(await next(counts), `${b} 0`);
      else for (const stream of [counts, events]) await assert.rejects(next(stream), changed);
    });
  }

  test(`${nodes}: a stream ends if the new token does not open its machine`, async (t) => {
    const client = connect(t, await login("a", { org: "x" }), { isHidden });
    const counts = client.on("org-x").follow("read");
    await next(counts);
    client.token = await login("a", { org: "y" });
    await assert.rejects(next(counts), { code: "forbidden" });
  });
}

test("renewals keep the session and the order, and an expired one is refused", async (t) => {
  const [a, changes] = [randomUUID(), [{ jti: "1" }, { exp: 1 }, { jti: "2" }, { jti: "3" }]];
  const tokens = await Promise.all(changes.map((change) => login(a, { nonce: null, ...change })));
  const [current, sessions] = [new AsyncLocalStorage(), new Set()];
  const client = connect(t, () => current.getStore());
  client.before = (_, { body = "" }) => {
    if (body.includes("args")) sessions.add(JSON.parse(body.split("\n")[0]).session);
  };
  const add = (token) => current.run(token, () => client.call("add")).catch(({ name }) => name);
  assert.deepEqual([await Promise.all(tokens.map(add)), sessions.size], [[1, "Refused", 2, 3], 1]);
});

test("an Unknown is repeated only in its tenant", async (t) => {
  for (const own of [undefined, randomUUID()]) {
    const a = randomUUID();
    const client = connect(t, await login(a));
    switchInOutage(client, await login("b"));
    const { key } = await client.call("add", [], { key: own }).catch((error) => error);
    await assert.rejects(client.call("add", [], { key }), { name: "Unknown", ...changed });
    client.token = await login(a);
    assert.equal(await client.call("add", [], { key }), 1);
  }
});

test("a stream has no item while the nodes do not say who its new token is", async (t) => {
  const a = randomUUID();
  const client = connect(t, await login(a));
  const counts = client.follow("read");
  await next(counts);
  await client.call("add");
  client.before = (to) => to.endsWith("/identity") && new Response("", { status: 503 });
  client.token = await login(a);
  await assert.rejects(counts.next({ timeout: 0.3 }), { name: "TimeoutError" });
  client.before = () => undefined;
  assert.equal(await next(counts), `${a} 1`);
});

test("a page gets its items although each token has a new claim", async (t) => {
  const tokens = await Promise.all(Array.from({ length: 100 }, () => login("a")));
  const client = connect(t, () => tokens.pop());
  client.tokens.isOfPage = true;
  assert.equal(await next(client.follow("read")), "a 0");
});

test("a server has two tenants of a user open, also when its function is set again", async (t) => {
  const [current, tenants] = [new AsyncLocalStorage(), [randomUUID(), randomUUID()]];
  const client = connect(t, () => login(current.getStore()));
  const streams = tenants.map((tenant) => current.run(tenant, () => client.follow("read")));
  await Promise.all(streams.map(next));
  client.token = () => login(current.getStore());
  await Promise.all(tenants.map((tenant) => current.run(tenant, () => client.call("add"))));
  assert.deepEqual(await Promise.all(streams.map(next)), tenants.map((tenant) => `${tenant} 1`));
});

test("commands follow the leader in their order", async (t) => {
  const client = connect(t, await login(randomUUID(), { org: "x" }));
  let [last, count, isMoving] = ["", 0, false];
  client.before = (to, { body = "" }) => void (body.includes("args") && (last = to));
  for (const id of [2, 3, 1]) {
    isMoving = true;
    const moved = admin(`cluster transfer ${id} --on-machine org-x`).finally(() => (isMoving = false));
    while (isMoving || !last.startsWith(`${urls[id - 1]}/`)) {
      const want = [++count, ++count, ++count];
      assert.deepEqual(await Promise.all(want.map(() => client.on("org-x").call("add"))), want);
    }
    await moved;
  }
});

test("commands move to a new session when another program has replaced the machine", async (t) => {
  const root = connect(t, env.RAFT_TOKEN);
  await root.createMachine("org-z", { like: "org-x" });
  const token = await login("a", { org: "z" });
  const [writer, reader] = [0, 1].map(() => connect(t, token, { fetch: undefined }).on("org-z"));
  await Promise.all(Array.from({ length: 200 }, () => writer.call("add")));
  await reader.query("read");
  const { index } = reader;
  await root.dropMachine("org-z");
  await root.createMachine("org-z", { like: "org-x" });
  for (const url of urls) {
    const probe = new Client(url, { token, machine: "org-z" });
    while ((await probe.query("read").catch(() => undefined)) !== "a 0");
  }
  assert.equal(await reader.query("read", [], { read: "stale", atLeast: index }), "a 0");
  assert.deepEqual(await Promise.all([1, 2, 3].map(() => writer.call("add"))), [1, 2, 3]);
  assert.ok(Math.max(reader.index, writer.index) < index);
});
