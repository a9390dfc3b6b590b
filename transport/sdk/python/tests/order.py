"""order.py URL,... MACHINE,... TOKEN: threads and tasks make commands side by side.

A line of the input starts them. The next line makes them pause, and the outcomes are printed.
cli/internal/lab/e2e/sdk_order_test.go runs the program, and checks the outcomes.
"""

import asyncio
import concurrent.futures
import contextlib
import itertools
import json
import random
import sys
import threading
from typing import Any, Dict, Iterator, List, Optional

import tidelock

CALLERS = 4
URLS, MACHINES, TOKEN = sys.argv[1].split(","), sys.argv[2].split(","), sys.argv[3]

is_paused = threading.Event()
numbers = itertools.count(1)
outcomes: List[Dict[str, object]] = []


class Command:
    def __init__(self, writer: str) -> None:
        self.writer, self.number, self.machine = writer, next(numbers), random.choice(MACHINES)
        self.args = [writer, self.number]
        self.key: Optional[str] = f"k{self.number}" if self.number % 5 == 0 else None
        self.is_read_back = self.number % 7 == 0
        self.place = 0

    @contextlib.contextmanager
    def recorded(self) -> Iterator[None]:
        failure = ""
        try:
            yield
        except tidelock.Error as error:
            failure = f"{type(error).__name__} {error.code}"
        outcomes.append({"Machine": self.machine, "Writer": self.writer, "Number": self.number,
                         "Place": self.place, "Error": failure})


def in_thread(client: tidelock.Client, writer: str) -> None:
    while not is_paused.is_set():
        command = Command(writer)
        view = client.on(command.machine)
        with command.recorded():
            command.place = view.call("append", command.args, key=command.key)
        if command.is_read_back:
            assert view.query("length", [writer]) >= command.place


async def in_task(client: tidelock.AsyncClient, writer: str) -> None:
    while not is_paused.is_set():
        command = Command(writer)
        view = client.on(command.machine)
        with command.recorded():
            command.place = await view.call("append", command.args, key=command.key)
        if command.is_read_back:
            assert await view.query("length", [writer]) >= command.place


async def main() -> None:
    options: Dict[str, Any] = {"token": TOKEN, "attempt": 2, "timeout": 120}
    shared, lone = tidelock.Client(URLS, **options), tidelock.Client(URLS, **options)
    of_tasks = tidelock.AsyncClient(URLS, **options)
    run = asyncio.get_running_loop().run_in_executor
    with concurrent.futures.ThreadPoolExecutor(CALLERS + 2) as pool:
        while await run(pool, sys.stdin.readline):
            is_paused.clear()
            writers = asyncio.gather(
                run(pool, in_thread, lone, "lone"),
                *(run(pool, in_thread, shared, f"thread{i}") for i in range(CALLERS)),
                *(in_task(of_tasks, f"task{i}") for i in range(CALLERS)))
            print("writing")
            await run(pool, sys.stdin.readline)
            is_paused.set()
            await writers
            print(json.dumps(outcomes))
            outcomes.clear()
    shared.close()
    lone.close()
    await of_tasks.close()
    print("closed")


asyncio.run(main())
