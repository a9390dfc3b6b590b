// The customers, and the life of an order.

import { createHistogram } from "node:perf_hooks";
import { Client, Refused } from "tidelock";
import { type Order, ShopClient } from "./build/shop.js";
import { type Entry, Fault, Ledger, isDeclined } from "./ledger.js";
import { login } from "./mocks.js";
import { below, drawDetails, drawLines } from "./orders.js";

const CUSTOMERS = 16;
const ORDERS_PER_SECOND = 220; // an order takes about 5.3 calls
const TICK = 20; // ms; each is the turn of one customer, whose calls then share a request
const THINK = 1000; // the most ms between two steps
const PATIENCE = 60_000; // ms for a payment or a shipment
const TIMER_GRACE = 20_000; // ms by which a timer may be late
const MAX_ACTIVE = 20_000; // lives that are not at rest; the rate falls beyond that

/** Times are in milliseconds. */
export interface Settings {
  site: string;
  proxy: string;
  /** The time for which the shop keeps an open order. */
  hold: number;
  /** The period of the lengths of orders. Shipped ones are kept for up to 0.8 of it. */
  period: number;
}

export class Customer {
  readonly shop: ShopClient;
  readonly waiting: (() => void)[] = [];

  constructor(readonly name: string, { site, proxy, period }: Settings) {
    // The first token ends within the run, under the streams that were opened with it.
    const renew = () => login(site, name, (4 * period) / 1000);
    let token = renew();
    setInterval(() => (token = renew()), 3 * period);
    this.shop = new ShopClient(new Client(proxy, { token: () => token }));
  }

  /** Resolves to undefined if the order does not exist. */
  async find(id: number): Promise<Order | undefined> {
    try {
      return await this.shop.order({ id });
    } catch (error) {
      if (error instanceof Refused && error.code === "not_found") return undefined;
      throw error;
    }
  }
}

export class Crowd {
  readonly ledger: Ledger;
  readonly customers: Customer[];
  /** Of the acknowledged calls, in microseconds. */
  readonly latency = createHistogram();
  /** The orders whose lives have a step before them, other than the last. */
  readonly active = new Set<{ id?: number }>();
  /** Shipped orders up to this id are not deleted for now. */
  spared = 0;
  expiredCount = 0;
  private isEnding = false;

  constructor(private readonly settings: Settings, private readonly fail: (e: unknown) => void) {
    this.ledger = new Ledger(settings.hold);
    this.customers = Array.from({ length: CUSTOMERS }, (_, i) => new Customer(`c${i}`, settings));
  }

  /** Begins orders at a fixed rate, however slow the answers are. */
  start(): void {
    const began = Date.now();
    let turns = 0;
    let orders = 0;
    setInterval(() => {
      for (; orders < ((Date.now() - began) / 1000) * ORDERS_PER_SECOND; orders++) {
        if (!this.isEnding && this.active.size < MAX_ACTIVE) void this.live();
      }
      for (const wake of this.customers[turns++ % CUSTOMERS]?.waiting.splice(0) ?? []) wake();
    }, TICK);
  }

  /** Resolves when no call is under way, and none will be made. */
  async end(): Promise<void> {
    this.isEnding = true;
    await until("the last orders", () => this.active.size === 0, 3 * PATIENCE);
  }

  private async live(): Promise<void> {
    const c = this.customers[below(CUSTOMERS)] as Customer;
    const life: { id?: number } = {};
    this.active.add(life);
    try {
      const entry = await this.place(c);
      life.id = entry.order.id;
      for (let n = below(4); n > 0; n--) await this.change(c, entry);
      await this.read(c, entry);
      if (below(100) < 40) await this.pay(c, entry);
      this.active.delete(life);
      const isShipped = entry.order.status === "shipped";
      const isAbandoned = !isShipped && below(100) === 0;
      if (isAbandoned) await this.abandon(c, entry);
      if (isShipped) await sleep(below(0.8 * this.settings.period));
      while (isShipped && life.id <= this.spared) await sleep(THINK);
      if (this.isEnding) return;
      this.active.add(life);
      await (isAbandoned ? this.miss(c, entry) : this.remove(c, entry));
    } catch (error) {
      this.fail(error);
    } finally {
      this.active.delete(life);
    }
  }

  /** Makes a call in a turn of the customer. Resolves to its result, and the time it began. */
  private async step<T>(c: Customer, call: () => Promise<T>): Promise<[T, number]> {
    await sleep(below(THINK));
    await new Promise<void>((wake) => c.waiting.push(wake));
    const [began, precise] = [Date.now(), performance.now()];
    const got = await call();
    this.latency.record(Math.ceil(1000 * (performance.now() - precise)));
    return [got, began];
  }

  private async place(c: Customer): Promise<Entry> {
    const args = { lines: drawLines(), details: drawDetails(this.settings.period) };
    const answer = await this.step(c, () => c.shop.place(args));
    return this.ledger.placed({ ...args, customer: `app:${c.name}` }, ...answer);
  }

  private async change(c: Customer, entry: Entry): Promise<void> {
    const args = { id: entry.order.id, details: drawDetails(this.settings.period) };
    this.ledger.changed(entry, args.details, ...(await this.step(c, () => c.shop.change(args))));
  }

  private async read(c: Customer, { order }: Entry): Promise<void> {
    this.ledger.compare(order, ...(await this.step(c, () => c.find(order.id))));
  }

  /** Resolves when the order is shipped, or open again. */
  private async pay(c: Customer, entry: Entry): Promise<void> {
    const { id } = entry.order;
    const want = this.ledger.paying(entry);
    this.ledger.compare(want, ...(await this.step(c, () => c.shop.pay({ id }))));
    if (!isDeclined(entry)) {
      return until(`the shipment of order ${id}`, () => entry.order.status === "shipped");
    }
    await until(`the payment of order ${id}`, async () => {
      const [got, began] = await this.step(c, () => c.find(id));
      if (got?.status === "paying") return false;
      this.ledger.compare(entry.order, got, began);
      return true;
    });
  }

  /** Resolves when the shop must have deleted an open order. Until shortly before, it must not. */
  private async abandon(c: Customer, entry: Entry): Promise<void> {
    const late = Date.now() + this.settings.hold + TIMER_GRACE;
    await sleep(entry.keptUntil - TIMER_GRACE - Date.now());
    if (!this.isEnding) await this.read(c, entry);
    await sleep(late - Date.now());
  }

  private async remove(c: Customer, entry: Entry): Promise<void> {
    const { id } = entry.order;
    this.ledger.removed(entry, ...(await this.step(c, () => c.shop.remove({ id }))));
  }

  private async miss(c: Customer, entry: Entry): Promise<void> {
    const [got] = await this.step(c, () => c.find(entry.order.id));
    this.ledger.expired(entry, got);
    this.expiredCount++;
  }
}

export async function until(
  what: string,
  holds: () => boolean | Promise<boolean>,
  patience = PATIENCE,
): Promise<void> {
  for (const deadline = Date.now() + patience; !(await holds()); await sleep(250)) {
    if (Date.now() > deadline) throw new Fault(`stuck: ${what}, for ${patience / 1000} s`);
  }
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
