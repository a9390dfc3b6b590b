// Views on real nodes. TIDELOCK_URLS serve the machines of TIDELOCK_MACHINES, which run app.lua.
// With the argument "changes" it creates and drops machines instead.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import test from "node:test";
import { Client } from "tidelock";

const [urls, machines] = ["URLS", "MACHINES"].map((n) => process.env[`TIDELOCK_${n}`].split(" "));
const tokens = Object.fromEntries(process.env.TIDELOCK_TOKENS.split(" ").map((p) => p.split("=")));
const next = async (stream) => (await stream.next({ timeout: 60 })).value;

function connect(t, user) {
  const client = new Client(urls, { token: tokens[user], timeout: 60 });
  t.after(() => client.close());
  return client;
}

function testViews() {
  test("each machine has its own calls, order and streams", async (t) => {
    const [client, name] = [connect(t, "ann"), randomUUID()];
    await Promise.all(machines.map(async (machine, i) => {
      const counts = client.on(machine).follow("count", [name]);
      assert.equal(await next(counts), 0);
      const events = client.on(machine).watch(name);
      assert.equal(await client.on(machine).call("add", [name, 100 * i + 1]), 100 * i + 1);
      assert.equal(await next(counts), 100 * i + 1);
      assert.equal((await next(events)).value, 100 * i + 1);
      const sums = await Promise.all([1, 2, 3].map(() => client.on(machine).call("add", [name])));
      assert.deepEqual(sums, [2, 3, 4].map((n) => 100 * i + n));
    }));
    assert.equal(await client.query("count", [name]), 0);
  });

  test("a missing or forbidden machine ends only its stream", async (t) => {
    const [client, name] = [connect(t, "bo"), randomUUID()]; // who may use only the first
    const [counts, other, none] =
      [machines[0], machines[1], "none"].map((m) => client.on(m).follow("count", [name]));
    const [first] = await Promise.all([
      next(counts),
      assert.rejects(next(other), { code: "forbidden" }),
      assert.rejects(next(none), { code: "no_machine" }),
    ]);
    await client.on(machines[0]).call("add", [name]);
    assert.deepEqual([first, await next(counts)], [0, 1]);
  });
}

function testChanges() {
  test("a machine is created and dropped again and again", async (t) => {
    const [client, name, like] = [connect(t, "root"), `m${randomUUID()}`, machines[0]];
    const view = client.on(name);
    for (let round = 0; round < 2; round++) {
      assert.equal(await client.createMachine(name, { like }), true);
      assert.equal(await view.call("add", ["n"]), 1);
      assert.equal(await client.createMachine(name, { like }), false);
      assert.equal(await view.call("add", ["n"]), 2);
      const counts = view.follow("count", ["n"]);
      assert.equal(await next(counts), 2);
      assert.equal(await client.dropMachine(name), true);
      await assert.rejects(next(counts), { code: "no_machine" });
    }
    assert.equal(await client.dropMachine(name), false);
    await assert.rejects(client.createMachine(name, { like: "none" }), { code: "no_machine" });
  });
}

if (process.argv[2] === "changes") testChanges();
else testViews();
