// crowd.mjs URL FILE: each token in a file follows the query mine, all with one client.
// cli/internal/lab/e2e/sdk_crowd_test.go runs it, and describes its output.

import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, readdirSync } from "node:fs";
import { Client } from "tidelock";

const [url, file] = process.argv.slice(2);
const [run, token] = [randomUUID(), new AsyncLocalStorage()];
const patience = { attempt: 60, timeout: 60, silence: 60 };
const client = new Client(url, { token: () => token.getStore(), ...patience });
const files = () => readdirSync("/proc/self/fd").length;

function userOf(secret) {
  const user = { secret, name: secret.split(".")[1], outages: [] };
  const onStatus = (_, error) => {
    if (error && user.outages.push(error.code) === 1) user.onOutage?.(error.code);
  };
  user.stream = token.run(secret, () => client.follow("mine", [run], { onStatus }));
  return user;
}

async function expect(user, count) {
  if (count) await token.run(user.secret, () => client.call("add", [run]));
  const { value } = await user.stream.next({ timeout: patience.timeout });
  assert.deepEqual([value, user.outages], [`${user.name} ${count}`, []]);
}

async function main() {
  const before = files();
  const users = readFileSync(file, "utf8").split("\n").map(userOf);
  const [others, revoked] = [users.slice(0, -1), users[users.length - 1]];
  await Promise.all(users.map((user) => expect(user, 0)));
  console.log(String(files() - before));
  const reading = revoked.stream.next();
  console.log(await new Promise((resolve) => (revoked.onOutage = resolve)));
  await once(process.stdin, "data");
  process.stdin.destroy();
  await Promise.all(others.map((user) => expect(user, 1)));
  client.close();
  assert.ok((await reading).done, "the revoked user has got an item");
  console.log(`${others.length} served`);
}

main();
