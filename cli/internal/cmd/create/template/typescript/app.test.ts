import { strictEqual } from "node:assert";
import { test } from "node:test";
import { withMachine } from "tidelock/testing";
import { sell } from "./app.js";
import { CLASS } from "./client.js";

// withMachine gives each test an empty machine.

test("a sale reduces the stock", () =>
  withMachine("NAME.lua", async (machine) => {
    const shop = new CLASS(machine.client);
    await shop.restock({ item: "tea", count: 5 });
    strictEqual(await sell(shop, "tea", 2), "sold 2 tea, 3 left");
  }));

test("too few are not sold", () =>
  withMachine("NAME.lua", async (machine) => {
    const shop = new CLASS(machine.client);
    await shop.restock({ item: "tea", count: 1 });
    strictEqual(await sell(shop, "tea", 2), "sorry, only 1 tea left");
  }));
