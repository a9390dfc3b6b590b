// Runs the mocks, the worker and the customers of the shop. Each line of the input names a function
// of `commands`, and each line of the output is the JSON of its result. It ends with its input.
//
// usage: node --expose-gc load.js SETTINGS

import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { Session } from "node:inspector";
import { createInterface } from "node:readline";
import { isDeepStrictEqual, promisify } from "node:util";
import { Client } from "tidelock";
import { type Order, ShopClient } from "./build/shop.js";
import { Crowd, type Customer, type Settings, until } from "./customers.js";
import { Fault, PRODUCTS, STOCK } from "./ledger.js";
import { charge, serve } from "./mocks.js";

const MAX_PRINTED = 20; // faults
const FOLLOWERS = 2; // customers who have the page open
const SPARED = 300; // orders that the mistake deletes

const settings: Settings = JSON.parse(process.argv[2] ?? "");
const crowd = new Crowd(settings, fail);
const { ledger, customers, latency } = crowd;
const lists: { shown?: unknown; read: () => Promise<unknown> }[] = [];
const inspector = new Session();
const inspect = promisify(inspector.post.bind(inspector));
let workerPid = 0;
let faults = 0;
let firstFault: unknown;
let shipments = 0; // since the last figures

function fail(error: unknown): void {
  firstFault ??= error;
  if (faults++ < MAX_PRINTED) console.error(`${new Date().toISOString()} fault: ${error}`);
}

/** After a fault the ledger is unsure of an order, and would report it as lost. */
function requireNoFault(): void {
  if (faults > 0) throw new Error(`there were ${faults} faults; the first: ${firstFault}`);
}

function check(f: () => void): void {
  try {
    f();
  } catch (error) {
    fail(error);
  }
}

function tokenOf(user: string): string {
  return readFileSync(`${user}.token`, "utf8").trim();
}

async function runWorker(): Promise<never> {
  const worker = spawn("python3", ["worker.py", settings.proxy], {
    env: { ...process.env, PYTHONPATH: "build", RAFT_TOKEN: tokenOf("worker") },
    stdio: ["ignore", "pipe", "pipe"],
  });
  workerPid = worker.pid;
  process.on("exit", () => worker.kill());
  createInterface({ input: worker.stderr }).on("line", (line: string) => fail(`worker: ${line}`));
  for await (const line of createInterface({ input: worker.stdout })) {
    const [, , id, , parcel] = line.split(" ");
    check(() => ledger.shipped(Number(id), parcel));
    shipments++;
  }
  throw new Error("the worker has ended");
}

async function follow<T>(results: AsyncIterable<T>, read: () => Promise<T>): Promise<never> {
  const list: (typeof lists)[number] = { read };
  lists.push(list);
  for await (const result of results) list.shown = result;
  throw new Error("a live list has ended");
}

async function* allOrders(): AsyncIterable<Order> {
  for (const { shop } of customers) {
    for await (const page of shop.client.pages<{ rows: [number, Order][] }>("mine")) {
      for (const [, order] of page.rows) yield order;
    }
  }
}

function shippedOrders(): Order[] {
  return [...ledger.entries.values()].map((e) => e.order).filter((o) => o.status === "shipped");
}

const commands: Record<string, () => Promise<object>> = {
  /** Answers once the mocks listen. */
  async ready() {
    await until("the mocks", () => fetch(`${settings.site}/keys`).then((r) => r.ok, () => false));
    return {};
  },

  /** Returns the id of the worker's process. */
  async start() {
    const root = new ShopClient(new Client(settings.proxy, { token: tokenOf("root") }));
    for (const product of PRODUCTS) await root.stock({ ...product, count: STOCK });
    await root.client.close();
    runWorker().catch(fail);
    for (const { shop } of customers.slice(0, FOLLOWERS)) {
      follow(shop.followMine({}), () => shop.mine({})).catch(fail);
      follow(shop.followProducts(), () => shop.products()).catch(fail);
    }
    crowd.start();
    return { worker: workerPid };
  },

  /** Returns those since the last time. The worker's calls count, but their latencies do not. */
  async figures() {
    requireNoFault();
    const [median, p99, longest] = [50, 99, 100].map((p) => 1000 * latency.percentile(p));
    const calls = latency.count + shipments;
    latency.reset();
    shipments = 0;
    globalThis.gc();
    const heap = process.memoryUsage().heapUsed;
    return { calls, median, p99, longest, orders: ledger.entries.size, heap };
  },

  async beginProfile() {
    inspector.connect();
    await inspect("Profiler.enable");
    await inspect("Profiler.start");
    return {};
  },

  /** Writes the CPU profile of this process to load.cpuprofile. */
  async endProfile() {
    const { profile } = await inspect("Profiler.stop");
    inspector.disconnect();
    writeFileSync("load.cpuprofile", JSON.stringify(profile));
    return {};
  },

  async converted() {
    ledger.convertedAt = Date.now();
    return {};
  },

  /** Leaves the oldest shipped orders alone. Returns their number and their range of ids. */
  async spare() {
    await until("enough shipped orders", () => shippedOrders().length >= SPARED);
    const last = shippedOrders().map((order) => order.id).sort((a, b) => a - b)[SPARED - 1] ?? 0;
    crowd.spared = last;
    const begun = [...crowd.active].filter(({ id }) => !id); // their answers may be under way
    await until("the placed orders", () => begun.every((life) => life.id));
    await until("the older orders", () => [...crowd.active].every(({ id }) => !id || id > last));
    const ids = shippedOrders().map((order) => order.id).filter((id) => id <= last);
    return { orders: ids.length, first: Math.min(...ids), last };
  },

  /** Counts the spared orders that the ledger finds lost. */
  async lost() {
    let orders = 0;
    await Promise.all(shippedOrders().filter(({ id }) => id <= crowd.spared).map(async (order) => {
      const owner = customers.find(({ name }) => order.customer === `app:${name}`) as Customer;
      const began = Date.now();
      const got = await owner.find(order.id);
      try {
        ledger.compare(order, got, began);
      } catch (error) {
        if (!(error instanceof Fault && error.message.startsWith("lost: order"))) throw error;
        orders++;
      }
    }));
    return { orders };
  },

  async release() {
    crowd.spared = 0;
    return {};
  },

  /** Ends the load, and fails if there ever was a fault. */
  async audit() {
    await crowd.end();
    requireNoFault();
    const products = await (customers[0] as Customer).shop.products();
    const orders = await ledger.audit(allOrders(), products);
    for (const list of lists) {
      await until("a live list", async () => isDeepStrictEqual(await list.read(), list.shown));
    }
    requireNoFault();
    return { orders, expired: crowd.expiredCount };
  },
};

serve(settings.site, (body, key) => {
  const answer = charge(body, key);
  const { order, cents } = JSON.parse(body);
  const id = answer[0] === 200 ? JSON.parse(answer[2]).id : undefined;
  check(() => ledger.charged(order, cents, key, id));
  return answer;
});

createInterface({ input: process.stdin })
  .on("line", async (name: string) => {
    const result = await commands[name]?.().catch((error) => ({ error: String(error) }));
    console.log(JSON.stringify({ name, ...(result ?? { error: "there is no such command" }) }));
  })
  .on("close", () => process.exit());
