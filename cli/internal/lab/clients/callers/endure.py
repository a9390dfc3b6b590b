"""Makes as many calls as each line of the input says, and then prints the tally of errors.

usage: endure.py threads|asyncio URL CALLERS
"""

import asyncio
import collections
import json
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Counter, List, Optional

import tidelock

KIND, URL, CALLERS = sys.argv[1], sys.argv[2], int(sys.argv[3])
MAX_FAILURES = 5  # of one call

lock = threading.Lock()
refused: Counter[str] = collections.Counter()
repeated = 0


class Caller:
    """Knows the result that its next call must have."""

    def __init__(self, number: int) -> None:
        self.name = f"{KIND}-{number}"
        self.count = 0
        self.failures = 0
        self.key: Optional[str] = None  # repeats a call whose outcome is unknown

    def succeed(self, result: object) -> None:
        self.count, self.failures, self.key = self.count + 1, 0, None
        if result != f"{self.name} {self.count} ".ljust(1000, "."):
            raise AssertionError(f"call {self.count} of {self.name} has returned {result!r:.40}")

    def fail(self, error: tidelock.Error) -> None:
        global repeated
        self.failures += 1
        if self.failures == MAX_FAILURES:
            raise error
        with lock:
            if isinstance(error, tidelock.Refused):
                refused[error.code] += 1
                self.key = None
            else:
                repeated += 1
                self.key = error.key


callers = [Caller(number) for number in range(CALLERS)]


def goals(calls: int) -> List[int]:
    """Returns the count that each caller has after a round."""
    return [c.count + (calls + i) // CALLERS for i, c in enumerate(callers)]


def report() -> None:
    print(json.dumps({"repeated": repeated, "refused": refused}), flush=True)


def with_threads() -> None:
    def work(caller: Caller, goal: int) -> None:
        while caller.count < goal:
            try:
                caller.succeed(client.call("step", [caller.name], key=caller.key))
            except tidelock.Error as error:
                caller.fail(error)

    with tidelock.Client(URL) as client, ThreadPoolExecutor(CALLERS) as pool:
        for line in sys.stdin:
            list(pool.map(work, callers, goals(int(line))))
            report()


async def with_asyncio() -> None:
    async def work(caller: Caller, goal: int) -> None:
        while caller.count < goal:
            try:
                caller.succeed(await client.call("step", [caller.name], key=caller.key))
            except tidelock.Error as error:
                caller.fail(error)

    async with tidelock.AsyncClient(URL) as client:
        while line := await asyncio.get_running_loop().run_in_executor(None, sys.stdin.readline):
            await asyncio.gather(*map(work, callers, goals(int(line))))
            report()


if KIND == "asyncio":
    asyncio.run(with_asyncio())
else:
    with_threads()
