// How requests travel. Each test has a server of its own, which stands for a node.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import http, { createServer } from "node:http";
import { Socket, createServer as createRawServer } from "node:net";
import test from "node:test";
import { promisify } from "node:util";
import { Client } from "tidelock";

const ways = { "node:http": undefined, fetch: (to, init) => fetch(to, init) };
const TYPE = { "Content-Type": "application/x-ndjson" };
const answer = (response, value) =>
  response.writeHead(200, TYPE).end(`${JSON.stringify({ call: 0, value, index: 1 })}\n`);
const tellAgent = (request, response) => answer(response, request.headers["user-agent"]);

async function serve(t, handle) {
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    request.resume().on("end", () => {
      if (!request.url.endsWith("/sessions")) return handle(request, response);
      return response.end('{"session":"s","idle_ms":10000,"window":4096,"ordered":true}');
    });
  });
  server.sockets = [];
  server.on("connection", (socket) => server.sockets.push(socket));
  server.stop = () => {
    server.close();
    server.sockets.forEach((socket) => socket.destroy());
  };
  t.after(server.stop);
  await once(server.listen(0, "127.0.0.1"), "listening");
  server.url = `http://127.0.0.1:${server.address().port}`;
  return server;
}

/** Runs a module that imports the package after some statements. Resolves to what it prints. */
async function run(before, after, variables = {}, flags = []) {
  const program = `${before}; const { Client } = await import("tidelock"); ${after}`;
  const words = [...flags, "--no-warnings", "--input-type=module", "--eval", program];
  const inherited = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
  const options = { timeout: 60000, env: { ...Object.fromEntries(inherited), ...variables } };
  return (await promisify(execFile)(process.execPath, words, options)).stdout.trim();
}

test("clients share a kept connection", async (t) => {
  const server = await serve(t, tellAgent);
  for (let i = 0; i < 20; i++) assert.equal(await new Client(server.url).query("a"), "tidelock");
  assert.equal(server.sockets.length, 1);
});

/** Returns a function that moves the clock of the package ahead by some seconds. */
function mockTime(t) {
  const now = performance.now.bind(performance);
  let ms = 0;
  t.mock.method(performance, "now", () => now() + ms);
  return (seconds) => (ms += 1000 * seconds);
}

test("a connection outlasts a pause, and its loss then costs no attempt", async (t) => {
  let breaks = 0;
  const server = await serve(t, (_, r) => (breaks-- > 0 ? r.destroy() : answer(r, 1)));
  const [other, skip] = [await serve(t, tellAgent), mockTime(t)];
  const client = new Client(server.url, { timeout: 0, attempt: 30 });
  await client.call("a");
  for (const lost of [0, 1]) {
    for (let i = 0; i < 10; i++) {
      skip(0.5);
      await new Client(other.url).query("a"); // shows that the process runs
    }
    breaks = lost;
    assert.deepEqual([await client.call("a"), server.sockets.length], [1, 1 + lost]);
  }
});

test("a process that was frozen closes its connections", async (t) => {
  const server = await serve(t, tellAgent);
  await new Client(server.url).query("a");
  mockTime(t)(60);
  await once(server.sockets[0], "close");
});

test("an idle connection is closed before a node would close it", async (t) => {
  const { url } = await serve(t, tellAgent);
  const { mock } = t.mock.method(Socket.prototype, "setTimeout");
  await new Client(url).query("a");
  assert.ok(mock.calls.some(({ arguments: [ms] }) => ms > 60000 && ms < 120000));
});

test("a kept connection does not keep the process alive", async (t) => {
  const { url } = await serve(t, tellAgent);
  const output = await run("", `await new Client("${url}").query("a");
    setImmediate(() => console.log(process.getActiveResourcesInfo().join()))`);
  assert.doesNotMatch(output, /TCP|Timeout/);
});

test("Node sends by node:http, and other runtimes by fetch", async (t) => {
  const { url } = await serve(t, tellAgent);
  const ask = `console.log(await new Client("${url}").query("a") === "tidelock");`;
  const as = (userAgent) => `Object.defineProperty(globalThis, "navigator", { value: { userAgent: "${userAgent}" } })`;
  for (const [before, want] of [
    ["globalThis.fetch = () => process.exit(1)", "true"],
    ["delete process.getBuiltinModule", "true"], // as in Node 18
    [as("Mozilla/5.0 (linux) jsdom/26.0.0"), "true"],
    [as("Deno/2.1.0"), "false"],
    [as("Bun/1.2.0"), "false"],
    [as("Cloudflare-Workers"), "false"],
    ["process.type = 'renderer'", "false"], // a page in Electron
  ]) {
    assert.equal(await run(before, ask), want, before);
  }
});

test("a relative URL needs fetch", async () => {
  const make = `new Client("/db", { fetch });
    try { new Client("/db"); } catch (error) { console.log(error.message); }`;
  assert.match(await run("globalThis.location = {}", make), /has the form http:/);
});

test("a node that wants a certificate is named with the next step", async () => {
  const cause = Object.assign(new Error("alert"), { code: "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED" });
  const fetch = () => Promise.reject(new TypeError("fetch failed", { cause }));
  await assert.rejects(new Client("https://127.0.0.1", { fetch }).query("a"), { message: /option fetch/ });
});

/** Starts a node, and a proxy that answers in its place and refuses tunnels. */
async function serveWithProxy(t) {
  const [node, proxy] = [await serve(t, (_, r) => answer(r, "node")), await serve(t, (_, r) => answer(r, "proxy"))];
  proxy.on("connect", (_, socket) => socket.end("HTTP/1.1 403 Forbidden\r\n\r\n"));
  const ask = (url = node.url) => `console.log(await new Client("${url}", { timeout: 0, attempt: 30 })
    .call("a", [], { key: "k" }).catch(String));`;
  return { node, proxy, ask };
}

const ON = { NODE_USE_ENV_PROXY: "1" };
const takesProxy = process.allowedNodeEnvironmentFlags.has("--use-env-proxy"); // from 22.21 and 24.5 on

test("the proxy of the environment is used if Node uses it", async (t) => {
  const { proxy, ask } = await serveWithProxy(t);
  const HTTP_PROXY = proxy.url;
  const replace = "const { default: http } = await import('node:http'); http.globalAgent = new http.Agent()";
  const used = takesProxy ? "proxy" : "node";
  const ofFlag = [
    ["", { HTTP_PROXY }, "proxy", ["--use-env-proxy"]],
    ["", { ...ON, HTTP_PROXY }, "node", ["--no-use-env-proxy"]],
    [replace, { NODE_OPTIONS: "--use-env-proxy", HTTP_PROXY }, "proxy"],
  ];
  for (const [before, variables, want, flags] of [
    ["", { HTTP_PROXY }, "node"],
    ["", { ...ON, HTTPS_PROXY: HTTP_PROXY }, "node"],
    ["", { ...ON, HTTP_PROXY, NO_PROXY: "127.0.0.1" }, "node"],
    ["", { ...ON, HTTP_PROXY }, used],
    [replace, { ...ON, http_proxy: HTTP_PROXY }, used],
    ...(takesProxy ? ofFlag : []),
  ]) {
    assert.equal(await run(before, ask(), variables, flags), want, JSON.stringify([before, variables, flags]));
  }
});

test("https takes either proxy, and a refused tunnel leaves nothing unknown", async (t) => {
  const { node, proxy, ask } = await serveWithProxy(t);
  for (const name of ["HTTPS_PROXY", "HTTP_PROXY"]) {
    const output = await run("", ask(node.url.replace("http:", "https:")), { ...ON, [name]: proxy.url });
    assert.match(output, takesProxy ? /^Refused.*tunnel.*403/ : /^Refused.*wrong version/);
  }
  assert.equal(node.sockets.length, takesProxy ? 0 : 2);
});

test("a proxy that the program sets later is used until it is taken back", async (t) => {
  const { node, proxy } = await serveWithProxy(t);
  const [client, given, { Agent, globalAgent }] = [new Client(node.url), [], http];
  const proxyEnv = { HTTP_PROXY: proxy.url };
  t.after(() => Object.assign(http, { Agent, globalAgent }));
  assert.equal(await client.query("a"), "node");
  http.Agent = class extends Agent {
    constructor(options) {
      super(options);
      given.push(options.proxyEnv?.http_proxy);
    }
  };
  http.globalAgent = new Agent({ proxyEnv }); // as http.setGlobalProxyFromEnv does
  assert.equal(await client.query("a"), takesProxy ? "proxy" : "node");
  http.globalAgent = globalAgent;
  assert.equal(await client.query("a"), "node");
  assert.deepEqual(given, [proxy.url, undefined]);
});

test("a proxy that node:http would ignore is refused", async (t) => {
  const { node, proxy, ask } = await serveWithProxy(t);
  const socks = `(await import("node:http")).globalAgent.options.proxyEnv = { http_proxy: "socks5://a:secret@127.0.0.1" }`;
  const old = `Object.defineProperty(process.versions, "node", { value: "24.4.1" })`;
  for (const [before, variables] of [[socks, {}], [old, { ...ON, http_proxy: proxy.url }]]) {
    const output = await run(before, ask().replace("timeout: 0", "timeout: 600"), variables);
    assert.match(output, /^Refused.*cannot use the proxy in http_proxy; give the client the option \{ fetch \}$/);
    assert.doesNotMatch(output, /secret/);
  }
  assert.equal(node.sockets.length, 0);
});

test("a response that ends before its request closes the connection", async (t) => {
  const server = createRawServer((socket) => {
    t.after(() => socket.destroy());
    socket.on("error", () => undefined).once("data", () => {
      socket.pause().write("HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n");
    });
  });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const [client, connected] = [new Client(`http://127.0.0.1:${server.address().port}`), once(server, "connection")];
  await assert.rejects(client.query("a", ["x".repeat(14 << 20)]), { code: "too_large" });
  const [socket] = await connected;
  await new Promise((resolve) => socket.resume().on("close", resolve));
  assert.ok(socket.bytesRead < 14 << 20);
});

test("text in place of TLS does not prove that a command is unsent", async (t) => {
  const { url } = await serve(t, tellAgent);
  const call = (to) => new Client(to, { timeout: 0, attempt: 30 }).call("a", [], { key: "k" });
  await assert.rejects(call(url.replace("http:", "https:")), { name: "Refused", message: /wrong version/ });
  // Node's error if a proxy writes its answer into a connection that has carried the request.
  const cause = Object.assign(new Error("wrong version number"), { code: "ERR_SSL_WRONG_VERSION_NUMBER" });
  const { request } = http;
  t.mock.method(http, "request", (...all) => {
    const begun = request(...all);
    return begun.on("finish", () => begun.destroy(cause));
  });
  await assert.rejects(call(url), { name: "Unknown", message: /wrong version/ });
});

test("fetch gets only what Cloudflare Workers take", async (t) => {
  const { url } = await serve(t, tellAgent);
  let got;
  await new Client(url, { fetch: (to, init) => fetch(to, (got = init)) }).query("a");
  assert.deepEqual(Object.keys(got).sort(), ["body", "headers", "method", "redirect", "signal"]);
  assert.equal(got.redirect, "manual");
});

for (const [way, fetch] of Object.entries(ways)) {
  const connect = (url, options) => new Client(url, { fetch, timeout: 0, attempt: 30, ...options });

  test(`${way} follows no redirect`, async (t) => {
    const target = await serve(t, tellAgent);
    for (const status of [301, 302, 303, 307, 308]) {
      const { url } = await serve(t, (_, r) => r.writeHead(status, { Location: target.url }).end());
      await assert.rejects(connect(url).call("a"), { name: "Unknown", message: /redirect/ });
    }
    assert.equal(target.sockets.length, 0);
  });

  test(`${way} skips informational responses`, async (t) => {
    let count = 0;
    const { url } = await serve(t, ({ socket }, response) => {
      socket.write("HTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n");
      answer(response, ++count);
    });
    for (const want of [1, 2, 3]) assert.equal(await connect(url).query("a"), want);
  });

  test(`${way} gives no call the late answer of a cancelled one`, async (t) => {
    const limit = new AbortController();
    let late;
    const server = await serve(t, (_, response) => {
      if (late) return [answer(late, "late"), answer(response, "own")];
      late = response;
      return limit.abort();
    });
    const client = connect(server.url);
    await assert.rejects(client.query("a", [], { signal: limit.signal }), { name: "AbortError" });
    assert.equal(await client.query("b"), "own");
  });

  test(`${way} gets a new connection from a balancer after unavailable`, async (t) => {
    const line = { call: 0, error: "unavailable", status: 503, outcome: "declined" };
    const server = await serve(t, ({ socket }, response) => {
      if (server.sockets.indexOf(socket) > 1) answer(response, 1);
      else response.writeHead(200, TYPE).end(`${JSON.stringify(line)}\n`);
    });
    assert.equal(await connect(server.url, { timeout: 30 }).query("a"), 1);
  });

  test(`${way} joins characters and lines that arrive in parts`, async (t) => {
    const value = "é😀".repeat(50000);
    const { url } = await serve(t, (_, response) => answer(response, value));
    assert.equal(await connect(url).query("a"), value);
  });

  test(`${way} reports a refused connection`, async (t) => {
    const server = await serve(t, tellAgent);
    server.stop();
    const name = fetch ? "Unknown" : "Refused"; // the caller's own fetch may have tried twice
    await assert.rejects(connect(server.url).call("a", [], { key: "k" }), { name, message: /ECONNREFUSED/ });
  });

  test(`${way} leaves a command unknown if a kept connection breaks`, async (t) => {
    for (const mayAnswer of [false, true]) {
      let requests = 0;
      const server = await serve(t, (_, response) => {
        if (++requests === 1) answer(response, 1);
        else if (mayAnswer) response.writeHead(200, TYPE).write('{"call":0,', server.stop);
        else server.stop(); // it may have applied the command, and refuses every repetition
      });
      const client = connect(server.url, { timeout: 2 });
      await client.query("a");
      await assert.rejects(client.call("a", [], { key: "k" }), { name: "Unknown" });
    }
  });

  test(`${way} goes on after the server has just closed a kept connection`, async (t) => {
    const server = await serve(t, (_, response) => answer(response, 1));
    const client = connect(server.url, { timeout: 60 });
    for (let i = 0; i < 5; i++) {
      assert.equal(await client.call("a", [], { key: `k${i}` }), 1);
      server.sockets.forEach((socket) => socket.destroy());
    }
  });

  test(`${way} closes a connection on which only a cancelled call is left`, { timeout: 20000 }, async (t) => {
    const limit = new AbortController();
    let closed;
    const { url } = await serve(t, ({ socket }, response) => {
      closed = new Promise((resolve) => socket.on("close", resolve));
      limit.abort();
      response.writeHead(200, TYPE).write('{"call":0,"value":1}\n');
    });
    const client = connect(url);
    const [kept, cancelled] = [client.query("a"), client.query("b", [], { signal: limit.signal })];
    await assert.rejects(cancelled, { name: "AbortError" });
    assert.equal(await kept, 1);
    await closed;
  });

  test(`${way} closes the connection of a cancelled call`, async (t) => {
    const limit = new AbortController();
    let closed;
    const { url } = await serve(t, ({ socket }, response) => {
      closed = new Promise((resolve) => socket.on("close", resolve));
      response.writeHead(200, TYPE).write("\n", () => limit.abort());
    });
    await assert.rejects(connect(url).query("a", [], { signal: limit.signal }), { name: "AbortError" });
    await closed;
  });
}
