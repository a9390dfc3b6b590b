// What a client makes of the leaders, histories, sessions and claims that nodes state.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import test from "node:test";
import { Client } from "tidelock";
import { onMockClock, seconds, sleep } from "./mock-clock.mjs";

const [FIRST, SECOND] = ["1", "2"].map((digit) => digit.repeat(16));
const jwt = (text) => `h.${Buffer.from(`{"sub":"a",${text}}`).toString("base64url")}.s`;
const hang = (signal) => new Promise((_, reject) => signal.addEventListener("abort", reject));

/** Three nodes. A call returns the number of its URL. */
class Cluster {
  constructor(options) {
    Object.assign(this, { leader: 3, history: FIRST, index: 100, sessions: 0, expired: 0 });
    Object.assign(this, { unapplied: 5000, applied: [], requests: [], isBare: false, error: null });
    this.headersAt = this.before = this.after = () => undefined;
    const fetch = async (to, init) => {
      const [, at, route] = /node(\d).*\/(.*)/.exec(to);
      const request = { ...init, at: Number(at), route };
      this.requests.push(request);
      await this.before(request);
      const response = this.serve(request);
      await this.after(request);
      return response;
    };
    const urls = [1, 2, 3].map((n) => `http://node${n}.invalid`);
    this.client = new Client(urls, { fetch, machine: "shop", ...options });
  }

  serve({ at, route, body }) {
    const hints = { "Raft-Node": at, "Raft-History": FIRST, "Raft-Machine-History": this.history };
    Object.assign(hints, this.headersAt(at));
    if (hints["Raft-Node"] !== this.leader && !/stale|bounded/.test(body)) {
      hints["Raft-Leader"] = this.leader;
    }
    const headers = {
      "Content-Type": "application/x-ndjson", "X-Request-Id": "1", "Cache-Control": "no-store",
      "WWW-Authenticate": "Bearer realm=tidelock", ...(this.isBare ? {} : hints),
    };
    const [status, ...lines] = this.error || this.answer(at, route, body);
    return new Response(lines.map((l) => `${JSON.stringify(l)}\n`).join(""), { status, headers });
  }

  answer(value, route, body) {
    if (route === "livez") return [200];
    if (route === "identity") return [200, { claims: ["tenant", "bür"] }];
    if (!body) return [400, { error: "malformed" }];
    if (route === "sessions") {
      const session = `${++this.sessions}.${this.history}`;
      return [200, { session, idle_ms: 10000, keep_ms: 3500000, window: 4096, ordered: true }];
    }
    const lines = body.split("\n").map((line) => JSON.parse(line));
    const isGone = lines[0].session && parseInt(lines.shift().session) <= this.expired;
    const gone = { error: "session_expired", status: 410, unapplied_ms: this.unapplied };
    if (!isGone) this.applied.push(...lines.map((line) => line.command));
    return [200, ...lines.map((_, call) => ({ call, ...(isGone ? gone : { value, index: this.index }) }))];
  }

  /** Makes a command each second, and resolves to the results. */
  async run(count) {
    const results = [];
    for (; results.length < count; await sleep(1)) results.push(await this.client.call("add"));
    return results;
  }

  count(route) {
    return this.requests.filter((request) => request.route === route).length;
  }

  loseNextBatch(then = () => undefined) {
    this.after = async ({ route }) => {
      if (route !== "batch") return;
      this.after = () => undefined;
      await then();
      throw new Error("the answer is lost");
    };
  }
}

const check = (title, body, options) =>
  test(title, onMockClock(() => ((c) => body(c, c.client))(new Cluster(options))));

check("calls follow the leader in one session, and local reads stay", async (c, client) => {
  assert.deepEqual(await c.run(3), [1, 3, 3]);
  const levels = ["stale", "lease", "bounded", undefined];
  assert.deepEqual(await Promise.all(levels.map((read) => client.query("a", [], { read }))), [1, 3, 1, 3]);
  c.leader = 2;
  assert.deepEqual([await c.run(2), c.sessions, c.count("livez")], [[3, 2], 1, 2]);
});

check("the local reads of views stay with the first URL that serves them", async (c, client) => {
  const read = (name) => client.on(name).query("a", [], { read: "stale" });
  const readAll = async () => (await Promise.all([..."abcdef"].map(read))).join("");
  assert.equal(await readAll(), "111111");
  c.before = ({ at }) => at === 1 && Promise.reject(new Error("dead"));
  assert.equal(await readAll(), "222222");
  c.before = () => undefined;
  while ((await readAll()) !== "111111") await sleep(1);
  c.before = ({ at }) => void (c.error = at === 1 && [503, { error: "unavailable" }]);
  await read("a");
  c.before = () => undefined;
  assert.equal(await readAll(), "211111");
});

check("a node of another cluster is not followed", async (c) => {
  c.headersAt = (at) => at === 3 && { "Raft-History": SECOND };
  assert.deepEqual([new Set(await c.run(20)), c.count("livez")], [new Set([1]), 2]);
});

check("a URL that several nodes share is left", async (c) => {
  let turn = 0;
  c.headersAt = (at) => at === 3 && { "Raft-Node": 3 - (turn++ % 3) };
  assert.equal((await c.run(50)).filter((at) => at !== 1).length, 1);
});

check("an unreachable leader delays no call, and is followed once it answers", async (c) => {
  c.before = ({ at, signal }) => at === 3 && hang(signal);
  await c.run(30);
  assert.equal(seconds(), 30);
  c.before = () => undefined;
  assert.equal((await c.run(7)).pop(), 3);
});

check("the question to a silent node ends soon after the leader is found", async (c, client) => {
  c.before = ({ at, signal }) => at === 2 && hang(signal);
  await client.call("a");
  await sleep(0.3);
  assert.ok(c.requests.find(({ at }) => at === 2).signal.aborted);
});

check("a leader that answers only probes stalls ever fewer calls", async (c) => {
  c.before = ({ at, route, signal }) => at === 3 && route === "batch" && hang(signal);
  await c.run(80);
  assert.ok(seconds() <= 80 + 3 * 1.5, `${seconds()} s`);
});

check("the loss of the leader does not use up the only attempt", async (c, client) => {
  await c.run(2);
  c.before = ({ at }) => at === 3 && Promise.reject(new Error("dead"));
  assert.deepEqual(await Promise.all([client.query("a"), client.call("b")]), [1, 1]);
}, { timeout: 0 });

check("a new history replaces index and session, despite late answers", async (c, client) => {
  await c.run(2);
  c.after = ({ body }) => body.includes("late") && sleep(1);
  const late = client.query("late");
  await sleep(0.1);
  Object.assign(c, { history: SECOND, index: 5 });
  await Promise.all([client.query("a"), late]);
  assert.equal(client.index, 5);
  await c.run(1);
  Object.assign(c, { history: FIRST, index: 100 }); // at a node that is behind
  await client.query("a", [], { read: "stale" });
  assert.deepEqual([client.index, c.sessions], [5, 2]);
});

check("atLeast keeps its history through retries", async (c, client) => {
  await c.run(1);
  Object.assign(c, { history: SECOND, index: 5, requests: [] });
  c.loseNextBatch(() => client.query("a"));
  for (const atLeast of [100, 100, 5]) await client.query("a", [], { read: "stale", atLeast });
  assert.deepEqual(c.requests.map(({ headers }) => headers["Raft-Machine-History"]),
    [FIRST, undefined, FIRST, FIRST, SECOND]);
});

check("behind a proxy that drops the hints, a new session shows the history", async (c, client) => {
  c.isBare = true;
  await c.run(1);
  await client.query("a", [], { atLeast: 100 });
  assert.equal(c.requests.pop().headers["Raft-Machine-History"], undefined);
  Object.assign(c, { history: SECOND, index: 5 });
  await sleep(10);
  await c.run(1);
  assert.deepEqual([client.index, c.sessions], [5, 2]);
});

check("a session outlasts a pause, and its commands outlast the session", async (c, client) => {
  await client.call("a");
  await sleep(3000);
  await client.call("b");
  assert.equal(c.sessions, 1);
  c.expired = 1;
  c.after = ({ body }) => body.includes('"c"') && sleep(0.5); // d learns it first
  await Promise.all([client.call("c"), sleep(0.1).then(() => client.call("d"))]);
  assert.deepEqual([c.applied.join(""), c.sessions], ["abcd", 2]);
  c.expired = Infinity;
  await assert.rejects(client.call("e"), { name: "Refused", code: "session_expired" });
}, { timeout: 0 });

for (const unapplied of [undefined, 100]) {
  check(`a command that may be applied keeps its session (${unapplied} ms)`, async (c, client) => {
    c.loseNextBatch(() => sleep(0.1).then(() => Object.assign(c, { expired: 1, unapplied })));
    const { name, key } = await client.call("a").catch((error) => error);
    c.unapplied = 1e9;
    await assert.rejects(client.call("a", [], { key }), { name: "Unknown", code: "session_expired" });
    assert.deepEqual([name, c.applied], ["Unknown", ["a"]]);
  });
}

for (const [status, code] of [[401, "unauthenticated"], [403, "forbidden"], [404, "no_machine"]]) {
  check(`${code} after a pause is a refusal`, async (c, client) => {
    await client.call("a");
    await sleep(11);
    const line = { call: 0, error: code, status, outcome: "declined" };
    c.error = status === 403 ? [200, line] : [status, { error: code }];
    await assert.rejects(client.call("a"), { name: "Refused", code });
    assert.equal(client.index, status === 404 ? 0 : 100);
  });
}

check("a session serves the renewals of its token, and no other tenant", async (c, client) => {
  for (const [claims, sessions] of [['"exp":1', 1], ['"exp":2', 1], ['"tenant":1', 2]]) {
    client.token = jwt(claims);
    await client.call("a");
    assert.equal(c.sessions, sessions);
    await sleep(600);
  }
});

check("the order of a list does not make a token another tenant's", async (c, client) => {
  for (const [tenants, sessions] of [["1,2", 1], ["2,1", 1], ["2,3", 2]]) {
    client.token = jwt(`"tenant":[${tenants}]`);
    await client.call("a");
    assert.equal(c.sessions, sessions);
    await sleep(600);
  }
});

check("an invalid renewal is refused, and costs the valid token nothing", async (c, client) => {
  const [valid, invalid] = [jwt('"exp":1'), jwt('"exp":2')];
  const isInvalid = ({ headers }) => headers.Authorization === `Bearer ${invalid}`;
  const user = new AsyncLocalStorage();
  const call = (token) => user.run(token, () => client.call("a")).then(() => "ok", ({ name }) => name);
  client.token = () => user.getStore();
  c.before = async (request) => {
    await sleep(0.1);
    c.error = isInvalid(request) && [401, { error: "unauthenticated" }];
  };
  c.leader = 1;
  for (const pause of [0, 0, 11]) {
    await sleep(pause);
    assert.deepEqual(await Promise.all([invalid, valid, invalid].map(call)), ["Refused", "ok", "Refused"]);
  }
  await client.close();
  const last = c.requests.pop();
  assert.deepEqual([c.sessions, c.applied.length, last.method, isInvalid(last)], [1, 3, "DELETE", false]);
});

for (const [first, second, isSame, questions] of [
  ['"tenant":1,"exp":1,"jti":"a"', '"exp":2,"tenant":1', true, 0],
  ['"tenant":{"a":1,"b":"é"},"sid":1', '"tenant":{"b":"\\u00e9","a":1}', true, 1],
  ['"tenant":null', '"sid":1', true, 1],
  ['"tenant":9007199254740992', '"tenant":9007199254740993', false, 1],
  ['"tenant":1', '"tenant":"n1"', false, 1],
  ['"bür":"\\"1"', '"bür":"\\"2"', false, 1],
]) {
  check(`the identities of ${first} and ${second}`, async (c, client) => {
    for (const pause of [0, 0, 10]) {
      await sleep(pause);
      client.token = jwt(first);
      c.loseNextBatch(() => (client.token = jwt(second)));
      assert.equal(await client.query("a").then(() => true, ({ code }) => code), isSame || "user_changed");
    }
    assert.equal(c.count("identity"), 2 * questions);
  });
}

check("the calls of a page share a run of its token function, until that is set", async (c, client) => {
  let [tenant, runs] = [1, 0];
  const token = async () => {
    const result = jwt(`"tenant":${tenant},"jti":${++runs}`);
    await sleep(1);
    return result;
  };
  client.tokens.isOfPage = true;
  client.token = token;
  const early = [client.call("a"), client.call("b")];
  [tenant, client.token] = [2, token];
  await Promise.all([...early, client.call("c")]);
  assert.deepEqual(c.requests.filter(({ route }) => route === "batch").map((r) => r.headers.Authorization),
    [1, 1, 2].map((n) => `Bearer ${jwt(`"tenant":${n},"jti":${n}`)}`));
});

for (const [next, outcome] of [[1, "ok"], [2, "user_changed"], [undefined, "ok"]]) {
  check(`a page's token function reads tenant 1 before a call, and ${next} after it`, async (c, client) => {
    let [tenant, runs, running] = [1, 0, 0];
    client.tokens.isOfPage = true;
    client.token = async () => {
      const result = tenant && jwt(`"tenant":${tenant},"jti":${runs}`);
      runs += ++running; // counts an overlap twice
      await sleep(1);
      running--;
      return result;
    };
    const call = (name) => client.call(name).then(() => "ok", ({ code }) => code);
    const first = call("a");
    tenant = next;
    assert.deepEqual(await Promise.all([first, call("b"), call("c")]), ["ok", outcome, outcome]);
    assert.deepEqual([runs, c.applied.join("")], [2, outcome === "ok" ? "abc" : "a"]);
  });
}

for (const status of [200, 400]) {
  check(`a proxy's ${status} for the identity keeps a call with its first token`, async (c, client) => {
    const [first, serve] = [jwt('"tenant":1'), c.serve.bind(c)];
    c.serve = (request) => (request.route === "identity" ? new Response("<p>", { status }) : serve(request));
    client.token = first;
    c.loseNextBatch(() => (client.token = jwt('"tenant":2')));
    await client.query("a");
    assert.equal(c.requests.filter(({ route }) => route === "batch").pop().headers.Authorization, `Bearer ${first}`);
  });
}

check("a proxy may lead the default path to a named machine", async (c) => {
  c.history = SECOND;
  await c.run(3);
  assert.equal(c.sessions, 1);
}, { machine: undefined });

check("a slow answer of a young machine is asked for again, in order", async (c, client) => {
  await client.call("a");
  const born = seconds() - 0.5;
  c.expired = 1;
  c.before = () => (c.unapplied = 1000 * (seconds() - born));
  c.after = ({ body }) => /"b"/.test(body) && seconds() - born < 1 && sleep(1);
  const slow = client.call("b");
  await sleep(0.2);
  await Promise.all([slow, client.call("c")]);
  assert.deepEqual(c.applied, ["a", "b", "c"]);
});
