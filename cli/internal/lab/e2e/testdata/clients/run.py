"""Carries out the task of clients_test.go in its argument, and prints a line for each result."""

import json
import sys
import time

sys.path.insert(0, "../../../../examples/clients")
import tidelock

task = json.loads(sys.argv[1])
name, args = task["Name"], task["Args"]
try:
    client = tidelock.Client(task["URLs"], **task["Options"])
    if task["Verb"] == "query":
        print(client.query(name, args))
    elif task["Verb"] == "call":
        print(client.call(name, args, key=task["Key"]))
    elif task["Verb"] == "follow":
        for value in client.follow(name, args):
            print(value)
    else:
        for _ in range(10_000):
            print(client.call(name, args))
            time.sleep(0.02)
except ValueError as error:
    print("invalid", error)
except tidelock.Error as error:
    print(type(error).__name__, error.code, error.key)
