"""Runs jobs of queue.lua, one at a time. usage: [RAFT_TOKEN=…] python3 worker.py URL…"""

import os
import sys
import threading
import time
from typing import Any

import tidelock

queue = tidelock.Client(sys.argv[1:], token=os.environ.get("RAFT_TOKEN"))
LEASE_MS = int(os.environ.get("LEASE_MS", 30000))
MISTAKES = "unauthenticated forbidden no_machine unknown_command bad_arguments bad_lease".split()


def work(payload: Any) -> None:
    """Your job. It can run twice, so make it safe to repeat. An exception has it retried."""
    print("working on", payload, flush=True)


def call(command: str, *args: Any, wait: float = 0) -> Any:
    """Repeats a call through an outage. Returns None if the lease has ended."""
    while True:
        try:
            return queue.call(command, list(args), wait=wait)
        except tidelock.Error as error:
            if error.code == "not_yours":
                return None
            if error.code in MISTAKES:
                raise
            print(f"{command}: {error}", file=sys.stderr)
            time.sleep(1)


def renew(job: Any, ended: threading.Event) -> None:
    while not ended.wait(LEASE_MS / 3000):
        call("heartbeat", job["id"], job["token"])


while True:
    job, ended = call("take", LEASE_MS, wait=60), threading.Event()
    if job:
        threading.Thread(target=renew, args=(job, ended), daemon=True).start()
        try:
            work(job["payload"])
        except Exception as error:
            call("failed", job["id"], job["token"], repr(error))
        else:
            call("done", job["id"], job["token"])
        ended.set()
