// Each address of a name is a node, and only the first lookup is waited for.
//
// The node at TIDELOCK_URL also has the machine shop. The one at TIDELOCK_REMOVED_URL was removed
// from its cluster, and the one at TIDELOCK_CUT_OFF_URL hears no other node. The certificate at
// TIDELOCK_TLS_URL is for localhost and 127.0.0.1. The nodes at TIDELOCK_CUT_OFF_URL and
// TIDELOCK_BARE_URL state no history. TIDELOCK_OTHER_URL and TIDELOCK_LOCKED_URL are separate
// clusters, the second with access control, and TIDELOCK_RESTORED_URL was restored from a backup of
// the first node. TIDELOCK_FILTERED_URL, TIDELOCK_FILTERED_OTHER_URL and
// TIDELOCK_FILTERED_RESTORED_URL lead to the first, the other and the restored cluster, through
// proxies that drop unknown response headers.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import dns from "node:dns";
import { once } from "node:events";
import http from "node:http";
import { connect, createServer } from "node:net";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "tidelock";

const { env } = process;
const PATIENCE = 60;

/** Returns a host that passes its connections on to a node. */
const passTo = (url) => (socket) => {
  const far = connect(new URL(url).port, "127.0.0.1");
  for (const [from, to] of [[socket, far], [far, socket]]) {
    from.on("error", () => to.destroy()).on("close", () => to.destroy()).pipe(to);
  }
};

const good = passTo(env.TIDELOCK_URL);
const refusing = undefined;
const hanging = () => undefined;
const cutOff = passTo(env.TIDELOCK_CUT_OFF_URL);
const removed = passTo(env.TIDELOCK_REMOVED_URL);
const badHosts = { refusing, hanging, "cut off": cutOff, removed };
const [other, locked, restored, bare] =
  ["OTHER", "LOCKED", "RESTORED", "BARE"].map((kind) => passTo(env[`TIDELOCK_${kind}_URL`]));
const [filtered, filteredOther, filteredRestored] =
  ["", "_OTHER", "_RESTORED"].map((kind) => passTo(env[`TIDELOCK_FILTERED${kind}_URL`]));

/**
 * Starts hosts at 127.0.0.2 and so on, with one port, and makes them the addresses of a new name.
 * A lookup waits for the promise mayAnswer, and fails if there are no addresses.
 */
async function nameOf(t, hosts, name = `${randomUUID()}.test`) {
  const addresses = hosts.map((_, i) => `127.0.0.${i + 2}`);
  const site = { name, addresses, lookups: 0, mayAnswer: undefined, sent: hosts.map(() => "") };
  const reserved = createServer();
  await once(reserved.listen(0, "127.0.0.1"), "listening");
  t.after(() => reserved.close());
  const { port } = reserved.address();
  site.url = `http://${name}:${port}`;
  site.stops = await Promise.all(hosts.map(async (host, i) => {
    const sockets = [];
    const server = createServer((socket) => {
      sockets.push(socket);
      socket.on("error", () => undefined).on("data", (data) => (site.sent[i] += data));
      host(socket);
    });
    if (host) await once(server.listen(port, addresses[i]), "listening");
    const stop = () => {
      server.close();
      sockets.forEach((socket) => socket.destroy());
    };
    t.after(stop);
    return stop;
  }));
  t.mock.method(dns, "lookup", async (_, { all }, callback) => {
    site.lookups++;
    await site.mayAnswer;
    await sleep(0);
    const found = site.addresses.map((address) => ({ address, family: 4 }));
    const failure = { code: "EAI_AGAIN", syscall: "getaddrinfo" };
    if (found.length === 0) callback(Object.assign(new Error("no name server answers"), failure));
    else callback(null, all ? found : found[0].address, 4);
  });
  return site;
}

function clientOf(t, url, options) {
  const client = new Client(url, { timeout: PATIENCE, ...options });
  t.after(() => client.close());
  return client;
}

async function first(stream) {
  for await (const value of stream) return value;
  throw new Error("the stream has ended");
}

async function eventually(holds) {
  for (const end = Date.now() + 1000 * PATIENCE; !(await holds()); await sleep(10)) {
    assert.ok(Date.now() < end, "the condition does not come true");
  }
}

/** Returns a function that moves the clock of the package ahead, beyond the life of an answer. */
function mockAging(t) {
  const now = performance.now.bind(performance);
  let ms = 0;
  t.mock.method(performance, "now", () => now() + ms);
  return () => (ms += 11000);
}

for (const [kind, bad] of Object.entries(badHosts)) {
  test(`a host that is ${kind} stops no call, and changes no order`, async (t) => {
    const { url, name } = await nameOf(t, [bad, good]);
    const client = clientOf(t, url, { attempt: 1 });
    const counts = await Promise.all([1, 2, 3].map(() => client.call("add", [name])));
    assert.deepEqual(counts, [1, 2, 3]);
  });

  for (const hosts of [[bad, good], [good, bad]]) {
    test(`a host that is ${kind} stops no query or stream of a named machine`, async (t) => {
      const { url, name } = await nameOf(t, hosts);
      const shop = clientOf(t, url, { attempt: 1 }).on("shop");
      const signal = AbortSignal.timeout(1000 * PATIENCE);
      assert.equal(await first(shop.follow("count", [name], { signal })), 0);
      assert.equal(await shop.query("count", [name]), 0);
      assert.deepEqual(shop.urls, [`${url}/v1/machines/shop`]);
    });
  }
}

test("a host that is cut off gets only a part of a short timeout", async (t) => {
  const { url, name } = await nameOf(t, [cutOff, good]);
  assert.equal(await clientOf(t, url, { timeout: 8, attempt: 60 }).call("add", [name]), 1);
});

test("calls whose timeout is too short to be divided leave a host that is cut off", async (t) => {
  const { url, name } = await nameOf(t, [cutOff, good]);
  const client = clientOf(t, url, { timeout: 0.9, attempt: 60 });
  await eventually(() => client.query("count", [name]).then(() => true, () => false));
});

test("an address that refuses costs no attempt", async (t) => {
  const { url, name } = await nameOf(t, [refusing, refusing, good]);
  assert.equal(await clientOf(t, url, { timeout: 0 }).call("add", [name]), 1);
  const reports = [];
  const onStatus = (online) => reports.push(online);
  assert.equal(await first(clientOf(t, url).follow("count", [name], { onStatus })), 1);
  assert.deepEqual(reports, [true]);
});

test("an error has the name and the address", async (t) => {
  const { url } = await nameOf(t, [refusing, refusing]);
  const message = /\.test:\d+\/v1 at 127\.0\.0\.3: .*ECONNREFUSED/;
  const call = clientOf(t, url, { timeout: 0 }).call("add", ["a"], { key: "k" });
  await assert.rejects(call, { name: "Refused", message });
});

const countAt = (t, url, name) => clientOf(t, url).query("count", [name]);

/** Returns a host whose node can be replaced. */
function movable(node) {
  const sockets = [];
  const host = (socket) => (sockets.push(socket), node(socket));
  host.move = (next) => {
    node = next;
    sockets.forEach((socket) => socket.destroy());
  };
  return host;
}

for (const [kind, stranger] of Object.entries({ other, locked, restored })) {
  for (const own of [good, bare]) {
    test(`a new client takes the cluster of most addresses, not the ${kind} one`, async (t) => {
      const { url, name } = await nameOf(t, [stranger, own, own]);
      const client = clientOf(t, url, { timeout: 0 });
      const counts = await Promise.all([1, 2, 3].map(() => client.call("add", [name])));
      assert.deepEqual([counts, await countAt(t, env.TIDELOCK_URL, name)], [[1, 2, 3], 3]);
    });
  }
}

test("a client never takes a history over its descendant", async (t) => {
  const hosts = [movable(restored), movable(restored)];
  const { url, name } = await nameOf(t, [good, good, ...hosts]);
  const client = clientOf(t, url);
  assert.equal(await client.call("add", [name]), 1);
  for (const host of hosts) host.move(good);
  await assert.rejects(client.call("add", [name], { key: name, timeout: 0.5 }));
  assert.equal(await countAt(t, env.TIDELOCK_URL, name), 0);
  assert.equal(await countAt(t, env.TIDELOCK_RESTORED_URL, name), 1);
});

test("a new client with a list of URLs takes the cluster of most", async (t) => {
  const { url, name } = await nameOf(t, [good]);
  await clientOf(t, [env.TIDELOCK_OTHER_URL, env.TIDELOCK_URL, url]).call("add", [name]);
  assert.equal(await countAt(t, env.TIDELOCK_URL, name), 1);
});

for (const at of [0, 1, 2]) {
  test("so do named machines and streams", async (t) => {
    const { url, name } = await nameOf(t, [0, 1, 2].map((i) => (i === at ? other : good)));
    await clientOf(t, url).on("shop").call("add", [name], { key: name });
    assert.equal(await first(clientOf(t, url).on("shop").follow("count", [name])), 1);
    assert.equal(await clientOf(t, env.TIDELOCK_URL).on("shop").query("count", [name]), 1);
  });
}

test("a large first request arrives", async (t) => {
  const [{ url, name }, text] = [await nameOf(t, [other, good, good]), "x".repeat(600000)];
  assert.equal(await clientOf(t, url, { timeout: 0 }).call("echo", [text], { key: name }), text);
});

for (const hosts of [
  [other, good], [other, filtered], [filtered, other], [filtered, filteredOther],
  [filtered, refusing, other],
]) {
  test("a tie of clusters is refused", async (t) => {
    const { url, name } = await nameOf(t, hosts);
    const call = clientOf(t, url, { timeout: 0 }).call("add", [name]);
    await assert.rejects(call, { name: "Refused", code: "other_history", message: /at 127/ });
  });
}

test("a running client stays in its cluster", async (t) => {
  const { url, name, stops } = await nameOf(t, [good, other, good, good]);
  const client = clientOf(t, url);
  assert.equal(await client.call("add", [name]), 1);
  stops[0]();
  assert.equal(await client.call("add", [name], { key: name }), 2);
  for (const stop of stops.slice(2)) stop();
  for (let i = 0; i < 2; i++) {
    await assert.rejects(client.call("add", [name], { key: `${name}2`, timeout: 0.5 }));
  }
  assert.equal(await countAt(t, env.TIDELOCK_OTHER_URL, name), 0);
});

test("a client keeps the cluster of its first address", async (t) => {
  const [site, age] = [await nameOf(t, [good, other]), mockAging(t)];
  site.addresses = ["127.0.0.2"];
  const client = clientOf(t, site.url);
  await client.call("add", [site.name]);
  assert.doesNotMatch(site.sent[0], /Raft-History/);
  site.addresses = ["127.0.0.2", "127.0.0.3"];
  age();
  await eventually(async () =>
    (await client.query("count", [site.name])) && site.sent[0].includes("Raft-History"));
  site.stops[0]();
  await assert.rejects(client.query("count", [site.name], { timeout: 0.5 }), { name: "Refused" });
});

for (const [kind, next, kept] of [["RESTORED", restored, 1], ["OTHER", other, 2]]) {
  test("a running client follows a restore or a replacement", async (t) => {
    const hosts = [good, good, good].map(movable);
    const { url, name, stops } = await nameOf(t, hosts);
    const client = clientOf(t, url);
    await client.call("add", [name]);
    for (const stop of stops.slice(kept)) stop();
    for (const host of hosts) host.move(next);
    assert.equal(await client.call("add", [name], { key: name }), 1);
    assert.equal(await countAt(t, env[`TIDELOCK_${kind}_URL`], name), 1);
  });
}

for (const kinds of ["fff", "ffd", "dff", "fd", "fdd"]) {
  test(`proxies that drop headers stop no call or stream: ${kinds}`, async (t) => {
    const { url, name, stops } = await nameOf(t, [...kinds].map((k) => (k === "f" ? filtered : good)));
    const once = clientOf(t, url, { timeout: 0 });
    assert.deepEqual(await Promise.all([1, 2, 3].map(() => once.call("add", [name]))), [1, 2, 3]);
    const shop = clientOf(t, url).on("shop");
    const events = shop.watch(name);
    for (const [i, stop] of stops.entries()) { // each address serves, until it is stopped
      assert.equal(await shop.call("add", [name]), i + 1);
      assert.equal((await events.next({ timeout: PATIENCE })).value.value, i + 1);
      stop();
    }
  });
}

test("such a proxy lets no call into another cluster", async (t) => {
  const { url, name, stops } = await nameOf(t, [filteredOther, good, good]);
  const client = clientOf(t, url);
  assert.equal(await client.call("add", [name]), 1);
  for (const stop of stops.slice(1)) stop();
  await assert.rejects(client.call("add", [name], { key: name, timeout: 0.5 }));
  assert.equal(await countAt(t, env.TIDELOCK_OTHER_URL, name), 0);
});

test("addresses behind such proxies count in the choice of a cluster", async (t) => {
  const { url, name } = await nameOf(t, [other, filtered, filtered]);
  await clientOf(t, url).call("add", [name]);
  assert.equal(await countAt(t, env.TIDELOCK_URL, name), 1);
});

for (const nodes of [[restored, filteredRestored], [filteredRestored, restored]]) {
  test("such a proxy leads no client back from a restore", async (t) => {
    const hosts = nodes.map(movable);
    const { url, name } = await nameOf(t, hosts);
    const client = clientOf(t, url);
    await client.call("add", [name]);
    for (const host of hosts) host.move(good);
    await assert.rejects(client.call("add", [name], { key: name, timeout: 0.5 }));
    assert.equal(await countAt(t, env.TIDELOCK_URL, name), 0);
  });
}

test("such a proxy prevents no replacement", async (t) => {
  const hosts = [filtered, good].map(movable);
  const { url, name } = await nameOf(t, hosts);
  const client = clientOf(t, url);
  await client.call("add", [name]);
  hosts[0].move(filteredOther);
  hosts[1].move(other);
  assert.equal(await client.call("add", [name], { key: name }), 1);
});

test("an address that has never answered prevents no replacement", async (t) => {
  const host = movable(good);
  const { url, name } = await nameOf(t, [refusing, host]);
  const client = clientOf(t, url);
  await client.call("add", [name]);
  host.move(other);
  assert.equal(await client.call("add", [name], { key: name }), 1);
});

test("the header Host and TLS have the name", async (t) => {
  const site = await nameOf(t, [refusing, passTo(env.TIDELOCK_TLS_URL)], "localhost");
  const url = site.url.replace("http", "https");
  assert.equal(await clientOf(t, url).query("count", ["a"]), 0);
  assert.match(site.sent[1], /localhost/); // SNI
  const began = Date.now();
  const query = clientOf(t, url.replace("localhost", "db.test")).query("count", ["a"]);
  await assert.rejects(query, { name: "Refused", message: /db\.test\. is not in the cert/ });
  assert.ok(Date.now() - began < 10000, "no retry can mend a certificate");
});

test("a lookup outlives the calls that wait for it", async (t) => {
  const site = await nameOf(t, [good]);
  let answer;
  site.mayAnswer = new Promise((resolve) => (answer = resolve));
  const client = clientOf(t, site.url);
  for (let i = 0; i < 2; i++) {
    await assert.rejects(client.call("add", [site.name], { timeout: 0.2 }), { name: "Refused" });
  }
  answer();
  assert.equal(await client.call("add", [site.name]), 1);
  assert.equal(site.lookups, 1);
  assert.ok(site.sent[0].includes(`Host: ${new URL(site.url).host}\r\n`));
});

test("an attempt that ends before it has a connection leaves nothing unknown", async (t) => {
  const site = await nameOf(t, [good]);
  site.mayAnswer = sleep(4500); // the first attempt has 4 s
  const call = clientOf(t, site.url, { attempt: 3, machine: "none" }).call("add", [], { key: "k" });
  await assert.rejects(call, { name: "Refused", code: "no_machine" });
});

test("a slow lookup does not keep a call at a silent address", async (t) => {
  const site = await nameOf(t, [hanging, good]);
  site.mayAnswer = sleep(1000);
  const client = clientOf(t, site.url, { timeout: 0, attempt: 60 });
  assert.equal(await client.call("add", [site.name]), 1);
});

test("clients share the lookup and the connection", async (t) => {
  let connections = 0;
  const site = await nameOf(t, [(socket) => (connections++, good(socket))]);
  for (let i = 0; i < 5; i++) await clientOf(t, site.url).query("count", [site.name]);
  assert.deepEqual([site.lookups, connections], [1, 1]);
});

test("lookups that fail or hang leave the last answer", async (t) => {
  const [site, age] = [await nameOf(t, [good]), mockAging(t)];
  const client = clientOf(t, site.url, { timeout: 0 });
  await client.call("add", [site.name]);
  site.addresses = [];
  await eventually(async () => {
    age(); // which also ends the kept connection
    return (await client.query("count", [site.name])) === 1 && site.lookups > 3;
  });
  site.mayAnswer = new Promise(() => undefined);
  for (const count of [2, 3]) {
    age();
    assert.equal(await client.call("add", [site.name]), count);
  }
});

test("a client follows a name whose address fails", async (t) => {
  const site = await nameOf(t, [good, good]);
  site.addresses = ["127.0.0.2"];
  const client = clientOf(t, site.url);
  const events = client.watch(site.name);
  await client.call("add", [site.name]);
  site.addresses = ["127.0.0.3"];
  site.stops[0]();
  assert.equal(await client.call("add", [site.name]), 2);
  const values = [];
  for await (const { value } of events) if (values.push(value) === 2) break;
  assert.deepEqual(values, [1, 2]);
});

test("calls move from an address that is gone", async (t) => {
  const [site, age] = [await nameOf(t, [good, good]), mockAging(t)];
  site.addresses = ["127.0.0.2"];
  const client = clientOf(t, site.url);
  await client.call("add", [site.name]);
  site.addresses = ["127.0.0.3"];
  age();
  await eventually(async () => (await client.query("count", [site.name])) && site.sent[1] !== "");
});

test("a program's own fetch or agent gets the name, which nobody looks up", async (t) => {
  const site = await nameOf(t, []);
  const fetch = (to, init) => globalThis.fetch(to.replace(site.url, env.TIDELOCK_URL), init);
  assert.equal(await clientOf(t, site.url, { fetch }).query("count", [site.name]), 0);
  const [{ request }, agent, names] = [http, new http.Agent(), []];
  agent.createConnection = ({ host }) => {
    names.push(host);
    return connect(new URL(env.TIDELOCK_URL).port, "127.0.0.1");
  };
  t.mock.method(http, "request", (options, respond) => request({ ...options, agent }, respond));
  assert.equal(await clientOf(t, site.url).query("count", [site.name]), 0);
  assert.deepEqual([names, site.lookups], [[site.name], 0]);
});

test("the option fetch gets only the name, also after a failure", async (t) => {
  const [site, urls] = [await nameOf(t, [good, good]), []];
  const fetch = async (to, init) => {
    if (urls.push(to) < 4) return new Response("", { status: 503 });
    return globalThis.fetch(to.replace(site.url, env.TIDELOCK_URL), init);
  };
  assert.equal(await clientOf(t, site.url, { fetch }).query("count", [site.name]), 0);
  assert.deepEqual([[...new Set(urls)], site.lookups], [[`${site.url}/v1/batch`], 0]);
});
