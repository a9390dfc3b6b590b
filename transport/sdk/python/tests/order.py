"""order.py URL TOKEN: threads and tasks make commands side by side, until the input ends.

The command add returns a count, so the n-th command of each must return n.
cli/internal/lab/e2e/sdk_order_test.go runs it.
"""

import asyncio
import concurrent.futures
import sys
import threading
from typing import List, Tuple

import tidelock

CALLERS = 4
URL, TOKEN = sys.argv[1:]

is_over = threading.Event()


def in_thread(client: tidelock.Client, name: str) -> Tuple[str, int]:
    count = 0
    while not is_over.is_set():
        count += 1
        got = client.call("add", [name], key=f"{name}-{count}" if count % 5 == 0 else None)
        assert got == count, f"{name}: got {got}, want {count}"
    return name, count


async def in_task(client: tidelock.AsyncClient, name: str) -> Tuple[str, int]:
    count = 0
    while not is_over.is_set():
        count += 1
        got = await client.call("add", [name], key=f"{name}-{count}" if count % 5 == 0 else None)
        assert got == count, f"{name}: got {got}, want {count}"
    return name, count


async def tasks() -> List[Tuple[str, int]]:
    client = tidelock.AsyncClient(URL, token=TOKEN, attempt=2, timeout=120)
    return await asyncio.gather(*(in_task(client, f"task{i}") for i in range(CALLERS)))


def main() -> None:
    client = tidelock.Client(URL, token=TOKEN, attempt=2, timeout=120)
    with concurrent.futures.ThreadPoolExecutor(CALLERS + 1) as pool:
        threads = [pool.submit(in_thread, client, f"thread{i}") for i in range(CALLERS)]
        loop = pool.submit(lambda: asyncio.run(tasks()))
        sys.stdin.read()
        is_over.set()
        for name, count in [thread.result() for thread in threads] + loop.result():
            print(name, count)


main()
