// Carries out the task of clients_test.go in its argument, and prints a line for each result.

import { setTimeout } from "node:timers/promises";
import { Client, TidelockError } from "../../../../../../examples/clients/tidelock.mjs";

const { URLs, Options, Verb, Name, Args, Key } = JSON.parse(process.argv[2]);
try {
  const client = new Client(URLs, Options);
  if (Verb === "query") {
    console.log(await client.query(Name, Args));
  } else if (Verb === "call") {
    console.log(await client.call(Name, Args, { key: Key ?? undefined }));
  } else if (Verb === "follow") {
    for await (const value of client.follow(Name, Args)) console.log(value);
  } else {
    for (let i = 0; i < 10_000; i++) {
      console.log(await client.call(Name, Args));
      await setTimeout(20);
    }
  }
} catch (error) {
  if (error instanceof TypeError) console.log("invalid", error.message);
  else if (error instanceof TidelockError) console.log(error.name, error.code, error.key);
  else throw error;
}
