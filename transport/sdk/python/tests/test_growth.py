"""Threads, sockets and memory do not grow with calls, users or streams. It reads Linux's /proc."""

import asyncio
import contextlib
import contextvars
import gc
import multiprocessing
import os
import resource
import signal
import socket
import threading
import time
import tracemalloc
from typing import Any, Awaitable, Callable, List, NamedTuple, Set

import tidelock
from support import PATIENCE, Case, eventually, open_url
from tidelock import _lanes

MANY = 1000
BASE_KIB = 1024
USER_KIB = 2  # for a session and a parsed token
MAX_SOCKETS = _lanes.MAX_FLIGHTS + _lanes.MAX_HELD + 2  # the last wake the thread

user: "contextvars.ContextVar[str]" = contextvars.ContextVar("user")

Work = Callable[[tidelock.AsyncClient, str], Awaitable[object]]


class Use(NamedTuple):
    threads: int  # the most at a time
    sockets: int
    kept_kib: int  # afterwards, by the client that is still open


def sockets() -> Set[str]:
    files = set()
    for fd in os.listdir("/proc/self/fd"):
        with contextlib.suppress(OSError):
            files.add(os.readlink(f"/proc/self/fd/{fd}"))
    return {file for file in files if file.startswith("socket:")}


def most_kib(users: int) -> int:
    return BASE_KIB + USER_KIB * users


async def settled_kib(limit: int) -> int:
    """Returns the traced memory once it is below limit, or after PATIENCE.

    The timers of the client hold the requests of closed streams for a short time.
    """
    end = time.monotonic() + PATIENCE
    while True:
        await asyncio.sleep(0.1)
        gc.collect()
        kept = tracemalloc.get_traced_memory()[0] >> 10
        if kept < limit or time.monotonic() > end:
            return kept


async def measure(work: Work, name: str, count: int, users: int) -> Use:
    """Runs work in count tasks at once, which are of so many users."""
    async def run(i: int) -> None:
        user.set(f"tl.user{i % users}.1")
        await work(client, f"{name}-{i}")

    threads, before = set(threading.enumerate()), sockets()
    tracemalloc.start()
    async with tidelock.AsyncClient(open_url(), token=user.get, attempt=PATIENCE, silence=PATIENCE,
                                    timeout=PATIENCE * 2) as client:
        tasks: Any = asyncio.gather(*map(run, range(count)))
        most_threads = most_sockets = 0
        while not tasks.done():
            await asyncio.wait([tasks], timeout=0.1)
            most_threads = max(most_threads, len(set(threading.enumerate()) - threads))
            most_sockets = max(most_sockets, len(sockets() - before))
        await tasks
        del tasks
        eventually(lambda: len(sockets() - before) <= MAX_SOCKETS)
        kept = await settled_kib(most_kib(users))
        tracemalloc.stop()
    return Use(most_threads, most_sockets, kept)


class Meeting:
    """Lets tasks go on once all have come."""

    def __init__(self) -> None:
        self._waiting: List["asyncio.Future[None]"] = []

    async def join(self, count: int) -> bool:
        """Reports whether this task was the last."""
        own = asyncio.get_running_loop().create_future()
        self._waiting.append(own)
        is_last = len(self._waiting) == count
        while is_last and self._waiting:
            self._waiting.pop().set_result(None)
        await own
        return is_last


class Growth(Case):
    def setUp(self) -> None:
        super().setUp()
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, 2 * MANY), hard))

    def check(self, work: Work, most_sockets: int, of_users: int = MAX_SOCKETS) -> None:
        for self.count, users in (10, 1), (MANY, 1), (10, 10), (MANY, MANY):
            name = f"{self.name}-{self.count}-{users}"
            use = asyncio.run(measure(work, name, self.count, users))
            print(f"{self.id().split('.')[-1]}: {self.count} tasks of {users} users: {use}")
            self.assertLessEqual(use.threads, 1)
            self.assertLessEqual(use.sockets, most_sockets if users == 1 else of_users)
            self.assertLess(use.kept_kib, most_kib(users))

    def test_calls(self) -> None:
        async def work(client: tidelock.AsyncClient, name: str) -> None:
            self.assertEqual(await client.call("add", [name]), await client.query("count", [name]))

        self.check(work, MAX_SOCKETS)

    def test_waiting_commands(self) -> None:
        async def work(client: tidelock.AsyncClient, name: str) -> None:
            await asyncio.sleep(int(name.rpartition("-")[2]) / MANY)  # they come one by one
            job = asyncio.ensure_future(client.call("take", [name], wait=PATIENCE * 2))
            if await meeting.join(self.count):
                waiting = client._engine().calls._waiting
                while len(waiting) < self.count:
                    await asyncio.sleep(0.01)
            await second.join(self.count)
            await client.call("offer", [name, name])
            self.assertEqual(await job, name)

        meeting, second = Meeting(), Meeting()
        self.check(work, MAX_SOCKETS)

    def test_streams(self) -> None:
        async def work(client: tidelock.AsyncClient, name: str) -> None:
            async with client.follow("count", [name]) as counts:
                self.assertEqual(await counts.next(PATIENCE), 0)
                await meeting.join(self.count)

        meeting = Meeting()
        self.check(work, 20, 20)

    def test_watches_that_are_never_read(self) -> None:
        async def work(client: tidelock.AsyncClient, name: str) -> None:
            with contextlib.closing(client.watch(name)):
                client.watch(name)
                await client.call("add", [name])
                await meeting.join(self.count)

        meeting = Meeting()
        self.check(work, MAX_SOCKETS)

    def test_a_command_takes_little_memory(self) -> None:
        client = self.connect()
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        client.call("add", [self.name])
        self.assertLess(tracemalloc.get_traced_memory()[1], 1 << 20)

    def test_a_fork_keeps_no_closed_stream_open(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as listener:
            counts = self.connect(f"http://127.0.0.1:{listener.getsockname()[1]}").follow("count")
            self.assertRaises(TimeoutError, counts.next, 0)
            with listener.accept()[0] as served:
                served.settimeout(PATIENCE / 6)  # below the stream's silence
                self.assertIn(b"/streams", served.recv(1 << 16))
                child = multiprocessing.get_context("fork").Process(target=signal.pause)
                child.start()
                self.addCleanup(child.join)
                self.addCleanup(child.kill)
                counts.close()
                self.assertEqual(served.recv(1), b"")

    def test_closed_and_forgotten_clients_leave_nothing(self) -> None:
        gc.collect()
        threads, before = set(threading.enumerate()), sockets()
        for i in range(20):
            client = tidelock.Client(open_url(), timeout=PATIENCE)
            counts = client.follow("count", [self.name])
            self.assertEqual((next(counts), client.call("add", [self.name])), (i, i + 1))
            if i % 2:
                client.close()
        del client, counts
        eventually(lambda: set(threading.enumerate()) <= threads and sockets() <= before)
