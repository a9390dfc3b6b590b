// Carries out the tasks of the common cases, one for each line of its input. It prints a line for
// each result, and "." after each task. cli/internal/lab/e2e/sdk_driver_test.go describes the tasks.

import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Client, TidelockError } from "tidelock";

const print = (...words) => console.log(words.join(" "));
const camel = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());

function show(item) {
  const kind = item && item.kind;
  if (kind === "event") print(item.topic, JSON.stringify(item.value), item.id);
  else if (kind === "change") print(item.op, item.key, JSON.stringify(item.value), item.id);
  else if (kind === "lost") print("lost", item.id);
  else print(JSON.stringify(item));
}

function clientFor({ URLs, Options }) {
  const { token_file: file, ...options } = Options;
  if (file) options.token = async () => readFileSync(file, "utf8");
  delete options.ca; // it is in NODE_EXTRA_CA_CERTS
  return new Client(URLs, options);
}

async function crowd(client, { Name, Args, Callers, Count }) {
  const results = new Set();
  const caller = async () => {
    for (let i = 0; i < Count; i++) results.add(await client.call(Name, Args));
  };
  await Promise.all(Array.from({ length: Callers }, caller));
  show(results.size);
}

async function followMany(client, { Name, Args }) {
  const follower = async (name) => {
    const counts = client.follow(Name, [name]);
    for await (const count of counts) {
      print(name, count);
      if (count) counts.close();
    }
  };
  await Promise.all(Args.map(follower));
}

async function stream(client, { Verb, Name, Args, Count }, { status, ...options }) {
  if (status) options.onStatus = (online) => print(online ? "online" : "offline");
  const args = Verb === "follow" || Verb === "pages" ? [Args] : [];
  let count = 0;
  for await (const item of client[camel(Verb)](Name, ...args, options)) {
    show(item);
    if (++count === Count) break;
  }
}

async function carryOut(root, task) {
  const { On, Verb, Name, Args, With } = task;
  const client = On ? root.on(On) : root;
  const options = Object.fromEntries(Object.entries(With).map(([name, v]) => [camel(name), v]));
  if (Verb === "index") show(client.index);
  else if (Verb === "call" || Verb === "query") show(await client[Verb](Name, Args, options));
  else await ({ crowd, follow_many: followMany }[Verb] || stream)(client, task, options);
}

async function main() {
  const clients = new Map();
  for await (const line of createInterface(process.stdin)) {
    const task = JSON.parse(line);
    try {
      const name = JSON.stringify([task.URLs, task.Options]);
      clients.set(name, clients.get(name) || clientFor(task));
      await carryOut(clients.get(name), task);
    } catch (error) {
      if (error instanceof TypeError) print("invalid", error.message);
      else if (error instanceof TidelockError) print(error.name, error.code, error.key);
      else throw error;
    }
    print(".");
  }
}

main();
