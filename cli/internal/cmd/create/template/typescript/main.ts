// Restocks and sells items. TIDELOCK_URLS lists the nodes, with commas.

import { argv, env, exit } from "node:process";
import { Client } from "tidelock";
import { sell } from "./app.js";
import { CLASS } from "./client.js";

const LOCAL = "http://127.0.0.1:8101,http://127.0.0.1:8102,http://127.0.0.1:8103";

const [action, item, digits] = argv.slice(2);
const count = Number(digits);
if (!["restock", "sell"].includes(action) || !Number.isInteger(count)) {
  console.error("usage: node build/main.js restock|sell ITEM COUNT");
  exit(2);
}

async function main(client: Client): Promise<void> {
  const shop = new CLASS(client);
  if (action === "restock") console.log(`${await shop.restock({ item, count })} ${item} in stock`);
  else console.log(await sell(shop, item, count));
}

const client = new Client((env.TIDELOCK_URLS ?? LOCAL).split(","));
main(client).finally(() => client.close());
