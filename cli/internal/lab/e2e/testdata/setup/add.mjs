// Adds the number of the first argument to the ledger of the recommended set-up.
const { Client } = await import(process.env.SDK + "/javascript/tidelock.mjs");

const shop = new Client(["https://db.example.org:8101"], { machine: "shop", token: process.env.TOKEN });
console.log(await shop.call("add", [Number(process.argv[2])]));
