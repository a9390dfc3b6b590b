// Tests of tidelock/testing. They need tidelock in PATH, and testdata/testing as testing.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Client, Refused } from "tidelock";
import { StartError, startMachine, withMachine } from "tidelock/testing";

const NOTES = "testing/notes.lua";
const TMP = tmpdir();

/** Runs the node in the place of tidelock, and tells its process id and its end through a FIFO. */
const WRAPPER = '#!/bin/sh\nexec 9>"$0.fifo"\necho $$ >&9\nexec tidelock "$@"\n';

const data = () => fs.readdirSync(tmpdir()).filter((name) => name.startsWith("tidelock-"));

/** Declares a test with a temporary directory, in which no node may leave its data. */
function tidy(name, run) {
  test(name, async () => {
    process.env.TMPDIR = fs.mkdtempSync(join(TMP, "testing-"));
    try {
      await run();
      assert.deepEqual(data(), []);
    } finally {
      fs.rmSync(tmpdir(), { recursive: true });
    }
  });
}

function programOf(text) {
  const path = join(tmpdir(), "program");
  fs.writeFileSync(path, text, { mode: 0o700 });
  return path;
}

/** Returns a program, and promises of its process id and of its end. */
function watched() {
  const program = programOf(WRAPPER);
  execFileSync("mkfifo", [`${program}.fifo`]);
  const fifo = fs.createReadStream(`${program}.fifo`, "utf8");
  return { program, pid: once(fifo, "data").then(Number), ended: once(fifo, "end") };
}

/** Runs a process that starts a machine by require, never closes it, and then runs some code. */
function holder(program, code) {
  const start = `require("tidelock/testing").startMachine("${NOTES}", { program: "${program}" })`;
  return spawn(process.execPath, ["-e", `${start}.then((machine) => { ${code} })`],
    { detached: true, stdio: ["pipe", "pipe", "inherit"] });
}

tidy("machines are empty and apart", async () => {
  const [one, other] = await Promise.all([NOTES, pathToFileURL(NOTES)].map((s) => startMachine(s)));
  assert.equal(data().length, 2);
  assert.equal(await one.client.call("add", ["tea"]), 1);
  assert.equal(await other.client.query("count"), 0);
  assert.equal(await new Client(one.url).query("note", [1]), "TEA");
  assert.deepEqual(await (await fetch(`${one.routesUrl}/count`)).json(), { count: 1 });
  await assert.rejects(one.client.call("refuse"), Refused);
  await Promise.all([one.close(), one.close(), other.close()]);
  assert.match(one.log, /adding tea/);
  await assert.rejects(one.client.query("count"), Refused);
});

tidy("calls have their user", () => withMachine(NOTES, async (machine) => {
  const signed = await machine.asUser("app:zoë", { tenant: "a?>~" }).call("sign");
  assert.deepEqual(signed, { user: "app:zoë", claims: { tenant: "a?>~" } });
  assert.equal(await machine.asUser("bo").query("reader"), "bo");
  assert.equal(await machine.client.query("reader"), null);
  assert.throws(() => machine.token(""), TypeError);
}));

tidy("withMachine closes the machine after a failure", () =>
  assert.rejects(withMachine(NOTES, (machine) => machine.client.call("refuse")), Refused));

tidy("errors say why", async () => {
  const slow = programOf("#!/bin/sh\necho slow >&2\ncat\n");
  for (const [script, options, kind, message] of [
    ["testing/broken.lua", {}, StartError, /broken\.lua:\d/],
    ["-none.lua", {}, StartError, /-none\.lua: no such file/],
    [NOTES, { flags: ["--colour", "red"] }, StartError, /--colour/],
    [NOTES, { program: "no-such-program" }, StartError, /cannot run no-such-program: .* in PATH/],
    [NOTES, { program: slow, timeout: 0.01 }, StartError, /not ready after 0.01 s:\nslow/],
    [NOTES, { flags: "--seed 1" }, TypeError, /flags must be an array/],
    [NOTES, { flag: [] }, TypeError, /no option flag;/],
    [NOTES, { timeout: Infinity }, TypeError, /timeout must be/],
  ]) {
    const error = await startMachine(script, options).catch((thrown) => thrown);
    assert.ok(error instanceof kind, String(error));
    assert.match(error.message, message);
  }
});

tidy("a killed test leaves nothing", async () => {
  const { program, ended } = watched();
  const child = holder(program, "console.log(machine.url); process.stdin.resume()");
  await once(child.stdout, "data");
  assert.equal(data().length, 1);
  process.kill(-child.pid, "SIGKILL");
  await ended;
});

tidy("a test without close ends, and leaves nothing", async () => {
  const { program, ended } = watched();
  const code = 'process.exitCode = machine.client instanceof require("tidelock").Client ? 7 : 1';
  assert.deepEqual(await once(holder(program, code), "exit"), [7, null]);
  await ended;
});

tidy("a killed node leaves nothing", async () => {
  const { program, pid } = watched();
  await withMachine(NOTES, async () => process.kill(await pid, "SIGKILL"), { program });
});
