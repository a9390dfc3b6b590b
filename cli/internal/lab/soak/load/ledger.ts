// The ledger knows from the acknowledged calls what the shop must hold, and compares every answer
// with that. It keeps only the orders that exist.

import { isDeepStrictEqual } from "node:util";
import type { Order, Product } from "./build/shop.js";
import { MAX_CENTS } from "./mocks.js";

export const STOCK = 1e12; // of each product
export const PRODUCTS = Array.from({ length: 20 }, (_, i) => ({
  name: `product-${i}`,
  cents: 50 + 45 * i,
}));

const MAX_KEYS = 20_000; // about those of the last four minutes

export interface Entry {
  /** Without the timer and the currency. */
  order: Order;
  /** The number of idempotency keys that the payment provider has seen. */
  charges: number;
  payments: number;
  /** The shop must not delete the order before this time. */
  keptUntil: number;
}

/** The message begins with lost, doubled, wrong or stuck. */
export class Fault extends Error {}

export class Ledger {
  readonly entries = new Map<number, Entry>();
  /** Calls that begin after this time must see a currency. */
  convertedAt = Infinity;
  private readonly shippedCounts = new Map<string, number>();
  /** The latest idempotency keys, which may come again after their order is deleted. */
  private readonly keys = new Set<string>();
  private placedCount = 0;
  private highestId = 0;

  /** hold is the milliseconds for which the shop keeps an open order. */
  constructor(private readonly hold: number) {}

  placed(sent: Pick<Order, "customer" | "lines" | "details">, got: Order, began: number): Entry {
    if (this.entries.has(got.id)) throw new Fault(`lost: order ${got.id}, whose id is used again`);
    const cents = sent.lines.reduce((sum, line) => sum + line.count * priceOf(line.product), 0);
    const order: Order = {
      ...sent, id: got.id, placed: got.placed, status: "open", cents, revision: 0, declined: 0,
    };
    const entry = { order, charges: 0, payments: 0, keptUntil: began + this.hold };
    this.entries.set(got.id, entry);
    this.placedCount++;
    this.highestId = Math.max(this.highestId, got.id);
    this.compare(order, got, began);
    return entry;
  }

  changed({ order }: Entry, details: Order["details"], got: Order, began: number): void {
    order.details = details;
    order.revision++;
    this.compare(order, got, began);
  }

  /** Is called before pay is sent, as the provider may be faster than the reply. Returns that. */
  paying(entry: Entry): Order {
    entry.payments++;
    entry.keptUntil = isDeclined(entry) ? Date.now() + this.hold : Infinity;
    entry.order.status = "paying";
    return { ...entry.order };
  }

  /** Records a request to the provider, and the id of the charge unless it was declined. */
  charged(id: number, cents: number, key: string, charge: string | undefined): void {
    if (this.keys.has(key)) return;
    if (this.keys.add(key).size > MAX_KEYS) this.keys.delete(this.keys.values().next().value ?? "");
    const entry = this.entries.get(id);
    if (!entry || ++entry.charges > entry.payments) throw new Fault(`doubled: the charge of ${id}`);
    if (cents !== entry.order.cents) throw new Fault(`wrong: ${cents} cents for order ${id}`);
    if (charge) Object.assign(entry.order, { status: "paid", charge });
    else Object.assign(entry.order, { status: "open", declined: entry.order.declined + 1 });
  }

  shipped(id: number, parcel: string): void {
    const order = this.entries.get(id)?.order;
    if (order?.status !== "paid") throw new Fault(`doubled: order ${id} is shipped, but not paid`);
    Object.assign(order, { status: "shipped", parcel });
    for (const { product, count } of order.lines) {
      this.shippedCounts.set(product, (this.shippedCounts.get(product) ?? 0) + count);
    }
  }

  removed({ order }: Entry, got: Order, began: number): void {
    this.entries.delete(order.id);
    this.compare(order, got, began);
  }

  expired({ order }: Entry, got: Order | undefined): void {
    this.entries.delete(order.id);
    if (got) throw new Fault(`lost: the timer of order ${order.id}`);
  }

  compare(want: Order, got: Order | undefined, began: number): void {
    if (!got) {
      const isDue = (this.entries.get(want.id)?.keptUntil ?? Infinity) <= Date.now();
      throw new Fault(isDue ? `stuck: order ${want.id}, until its end` : `lost: order ${want.id}`);
    }
    if (got.revision < want.revision) throw new Fault(`lost: a change of order ${want.id}`);
    if (got.revision > want.revision) throw new Fault(`doubled: a change of order ${want.id}`);
    const { timer, currency, ...rest } = got as Order & { currency?: string };
    const isRight = isDeepStrictEqual(rest, want) && Boolean(timer) === (want.status === "open") &&
      (currency === "EUR" || began <= this.convertedAt);
    if (!isRight) {
      throw new Fault(`wrong: got ${JSON.stringify(got)}, want ${JSON.stringify(want)}`);
    }
  }

  /** Compares all that the shop holds, while no call is under way. Returns the number of orders. */
  async audit(orders: AsyncIterable<Order>, products: Product[]): Promise<number> {
    const began = Date.now();
    const unseen = new Map(this.entries);
    for await (const got of orders) {
      const entry = unseen.get(got.id);
      if (!entry) throw new Fault(`doubled: order ${got.id} is deleted, or was never acknowledged`);
      this.compare(entry.order, got, began);
      unseen.delete(got.id);
    }
    for (const { order, keptUntil } of unseen.values()) {
      if (keptUntil > Date.now()) throw new Fault(`lost: order ${order.id}`);
    }
    if (this.highestId !== this.placedCount) {
      throw new Fault(`doubled: ${this.placedCount} orders have taken ${this.highestId} ids`);
    }
    for (const { name } of PRODUCTS) {
      const got = products.find((product) => product.name === name);
      const want = STOCK - (this.shippedCounts.get(name) ?? 0);
      if (!got || got.free + got.reserved !== want) {
        throw new Fault(`wrong: got ${JSON.stringify(got)}, want ${want} of ${name} in stock`);
      }
    }
    return this.entries.size - unseen.size;
  }
}

export function isDeclined({ order }: Entry): boolean {
  return order.cents > MAX_CENTS;
}

function priceOf(name: string): number {
  return PRODUCTS.find((product) => product.name === name)?.cents ?? NaN;
}
