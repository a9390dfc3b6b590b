"""many_users.py threads|asyncio URL,... MACHINE: calls for many users with one client.

A line of the input lists the callers and starts them. The next line makes them pause, and the
outcomes are printed. cli/internal/lab/e2e/sdk_users_test.go runs the program, and checks them.
"""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import itertools
import json
import random
import sys
import threading
from typing import Any, Dict, Iterator, List, Union

import tidelock

COMMANDS, QUERIES = 5 * ["sign"] + ["object"], ["greet", "doubt"]
MAX_THREADS = 100
STYLE, URLS, MACHINE = sys.argv[1], sys.argv[2].split(","), sys.argv[3]

Caller = Dict[str, str]

is_paused = threading.Event()
numbers = itertools.count(1)
outcomes: List[Dict[str, object]] = []
tokens: "contextvars.ContextVar[Iterator[str]]" = contextvars.ContextVar("tokens")  # of a call


class Call:
    def __init__(self, writer: int, caller: Caller) -> None:
        self.function, self.number = random.choice(COMMANDS + QUERIES), next(numbers)
        self.is_cancelled = random.randrange(40) == 0
        self.seconds = random.uniform(0.001, 0.02)  # until it is cancelled
        self.outcome: Dict[str, object] = {
            "User": caller["User"], "Tenant": caller["Tenant"], "Writer": f"caller {writer}",
            "Function": self.function, "Number": self.number, "IsCancelled": self.is_cancelled}
        first = caller["Brief" if random.randrange(4) == 0 else "Lasting"]
        tokens.set(itertools.chain([first], itertools.repeat(caller["Lasting"])))

    def make(self, client: Union[tidelock.Client, tidelock.AsyncClient], **options: Any) -> Any:
        if self.function in QUERIES:
            return client.query(self.function, [self.number], **options)
        key = f"k{self.number}" if self.number % 8 == 0 else None
        return client.call(self.function, [self.number], key=key, **options)

    def note(self, result: Dict[str, object]) -> None:
        self.outcome.update(Answer=result["signature"], Place=result.get("place"))

    @contextlib.contextmanager
    def recorded(self) -> Iterator[None]:
        try:
            yield
        except tidelock.Error as error:
            self.outcome.update(Answer=error.message, Error=f"{type(error).__name__} {error.code}")
        except asyncio.CancelledError:
            self.outcome.update(Error="Unknown cancelled")
        outcomes.append(self.outcome)


def in_thread(client: tidelock.Client, writer: int, caller: Caller) -> None:
    """A thread cannot be cancelled, so it gives up by a timeout."""
    while not is_paused.is_set():
        call = Call(writer, caller)
        with call.recorded():
            call.note(call.make(client, timeout=call.seconds if call.is_cancelled else None))


async def in_task(client: tidelock.AsyncClient, writer: int, caller: Caller) -> None:
    while not is_paused.is_set():
        call = Call(writer, caller)
        task = asyncio.ensure_future(call.make(client))
        if call.is_cancelled:
            asyncio.get_running_loop().call_later(call.seconds, task.cancel)
        with call.recorded():
            call.note(await task)


async def main() -> None:
    options: Dict[str, Any] = {
        "token": lambda: next(tokens.get()), "machine": MACHINE, "attempt": 2, "timeout": 120}
    of_threads, of_tasks = tidelock.Client(URLS, **options), tidelock.AsyncClient(URLS, **options)
    run = asyncio.get_running_loop().run_in_executor
    with concurrent.futures.ThreadPoolExecutor(MAX_THREADS) as pool:
        while line := await run(None, sys.stdin.readline):
            is_paused.clear()
            callers = asyncio.gather(*(
                run(pool, in_thread, of_threads, *each) if STYLE == "threads"
                else in_task(of_tasks, *each) for each in enumerate(json.loads(line))))
            print("calling")
            await run(None, sys.stdin.readline)
            is_paused.set()
            await callers
            print(json.dumps(outcomes))
            outcomes.clear()
    of_threads.close()
    await of_tasks.close()
    print("closed")


asyncio.run(main())
