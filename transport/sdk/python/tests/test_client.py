"""What only Python has."""

import asyncio
import collections
import concurrent.futures
import contextlib
import contextvars
import datetime
import gc
import http.server
import json
import math
import multiprocessing
import pickle
import threading
import time
import unittest
import uuid
from typing import Any, Dict, List

import tidelock
from support import PATIENCE, TOKENS, URL, eventually


def connect() -> tidelock.Client:
    return tidelock.Client(URL, token=TOKENS["ann"], attempt=PATIENCE)


def nested(depth: int) -> object:
    return [nested(depth - 1)] if depth else 1


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.client, self.name = connect(), uuid.uuid4().hex
        self.addCleanup(self.client.close)


class Values(Case):
    def test_come_back_as_they_were_sent(self) -> None:
        values: List[object] = [
            None, True, 0.1, 1e300, -(2**53 - 1), math.inf, -math.inf, "", 'é\u2028\n"@😀\0',
            b"\xff\0", [1, None, "a"], {17: 3, -1: b"\x80"}, {b"\xfe": 1, "@a": 2, "@@b": 3},
            {"@type": "Product", "@@id": {"@": 1}}, {"@bytes": "/w=="}, {"@map": [[1, 2]]},
            {"@number": "inf"}, nested(32), "x" * (2 << 20),
        ]
        for value in values:
            with self.subTest(repr(value)[:60]):
                self.assertEqual(self.client.call("echo", [value]), value)
                self.assertEqual(self.client.call("echo", {"value": value}), value)
        self.assertTrue(math.isnan(self.client.call("echo", [math.nan])))

    def test_reach_the_script_as_its_own(self) -> None:
        for value, seen in [(b"\xff\0", "string 2"), (bytearray(b"abc"), "string 3"),
                            ({7: 1, "7": 1}, "number 7, string 7"), ({"@a": 1}, "string @a"),
                            ((5,), "number 1"), (collections.UserDict(a=1), "string a")]:
            self.assertEqual(self.client.query("describe", [value]), seen)

    def test_that_would_change_are_not_sent(self) -> None:
        cycle: List[object] = []
        cycle.append(cycle)
        nowhere = tidelock.Client("http://127.0.0.1:1", timeout=0)
        for value in [2**53, {1, 2}, datetime.datetime.min, object(), "\ud800", {"\ud800": 1},
                      cycle, {1.5: 1}, {True: 1}, {None: 1}, {"a": 1, b"a": 2}, nested(33)]:
            with self.subTest(ascii(value)), self.assertRaises((TypeError, ValueError)):
                nowhere.call("echo", [value])
        self.assertRaises(TypeError, nowhere.call, "echo", "text")
        self.assertRaisesRegex(tidelock.Refused, "too_large", nowhere.call, "echo", ["x" * 2**24])


class Mistakes(Case):
    def test_options_of_a_wrong_type(self) -> None:
        self.assertRaisesRegex(TypeError, "after must be", self.client.watch, "a", after=12)
        self.assertRaisesRegex(TypeError, "SSLContext", tidelock.Client, URL, tls="ca.pem")
        self.assertRaisesRegex(TypeError, "needs a URL", tidelock.Client, None)

    def test_urls_are_checked_and_no_password_is_printed(self) -> None:
        for url, want in [("http://a:1,http://b:2", "as a list"), ("u:secret@a", "the form"),
                          ("http://u:secret@a", "no user"), ("http://u:secret/@a", "the form")]:
            with self.subTest(url), self.assertRaisesRegex(ValueError, want) as raised:
                tidelock.Client(url)
            self.assertNotIn("secret", f"{raised.exception} {raised.exception.__context__}")


def add_twenty(client: tidelock.Client, name: str) -> List[int]:
    return [client.call("add", [name]) for _ in range(20)]


class Sharing(Case):
    def test_child_of_a_fork_has_its_own_session_and_connections(self) -> None:
        counts = self.client.follow("count", [self.name])
        self.assertEqual((next(counts), self.client.call("add", [self.name])), (0, 1))

        def child() -> None:
            add_twenty(self.client, self.name)
            self.assertRaises(RuntimeError, next, counts)
            counts.close()
            self.client.close()
            gc.collect()

        children = [multiprocessing.get_context("fork").Process(target=child) for _ in range(3)]
        for process in children:
            process.start()
        add_twenty(self.client, self.name)
        for process in children:
            process.join(PATIENCE)
            self.assertEqual(process.exitcode, 0)
        self.assertEqual(self.client.call("add", [self.name]), 82)
        self.assertIn(82, counts)

    def test_client_and_errors_can_be_pickled(self) -> None:
        self.client.call("add", [self.name])
        with pickle.loads(pickle.dumps(self.client)) as copy:
            self.assertEqual(copy.call("add", [self.name]), 2)
        error = pickle.loads(pickle.dumps(tidelock.Unknown("timeout", "late", "k")))
        self.assertEqual((type(error), error.code, error.key), (tidelock.Unknown, "timeout", "k"))

    def test_each_thread_sends_its_own_token(self) -> None:
        local = threading.local()
        self.client.token = lambda: TOKENS[local.user]

        def ask(user: str) -> object:
            local.user = user
            return self.client.query("user")

        users = ["ann", "bo"] * 50
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(pool.map(ask, users)), users)

    def test_forgotten_client_leaves_no_threads_for_streams(self) -> None:
        before = set(threading.enumerate())
        for _ in connect().follow("count", [self.name]):
            break
        eventually(lambda: set(threading.enumerate()) <= before)


class Streams(Case):
    def test_slow_follower_gets_the_newest_result(self) -> None:
        slow, marker = (self.client.follow("count", [self.name]) for _ in range(2))
        self.assertEqual((next(slow), next(marker)), (0, 0))
        for count in range(1, 11):
            self.client.call("add", [self.name])
            self.assertIn(count, marker)
        self.assertGreaterEqual(next(slow), 9)

    def test_slow_watcher_pauses_and_misses_nothing(self) -> None:
        self.client.call("announce", [self.name, 1, 0])
        events = self.client.watch(self.name, after=str(self.client.index))
        self.client.call("announce", [self.name, 1, 1])
        self.assertEqual(getattr(next(events), "value")["text"], "x")  # not the event of that index
        for _ in range(9):
            self.client.call("announce", [self.name, 10, 50_000])
        eventually(lambda: not events.online)
        numbers = [getattr(next(events), "value")["number"] for _ in range(90)]
        self.assertEqual(numbers, list(range(1, 11)) * 9)

    def test_close_ends_what_other_threads_wait_for(self) -> None:
        counts = self.client.follow("count", [self.name])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            seen = pool.submit(lambda: list(counts))
            job = pool.submit(self.client.call, "take", [self.name], wait=PATIENCE)
            eventually(lambda: counts.online)
            self.client.close()
            self.assertIn(seen.result(PATIENCE), ([], [0]))
            self.assertEqual(getattr(job.exception(PATIENCE), "code"), "cancelled")
        self.assertRaisesRegex(tidelock.Refused, "cancelled", self.client.call, "add", [self.name])


class LateNode(http.server.BaseHTTPRequestHandler):
    """Answers each followed query after the seconds of its argument, but none below /quiet."""

    def do_POST(self) -> None:
        lines = self.rfile.read(int(self.headers["Content-Length"])).splitlines()
        delays = sorted((json.loads(line)["args"][0], i) for i, line in enumerate(lines))
        with contextlib.suppress(OSError):
            self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: text/event-stream\r\n\r\n")
            for delay, stream in [] if self.path.startswith("/quiet") else delays:
                time.sleep(delay)
                self.wfile.write(b'data: {"stream":%d,"id":"1.1","value":1}\n\n' % stream)
            self.rfile.read()


class StreamsThatComeAndGo(unittest.TestCase):
    def check(self, paths: List[str], delay: float, pause: float) -> None:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), LateNode)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        urls = [f"http://127.0.0.1:{server.server_port}{path}" for path in paths]
        pool = concurrent.futures.ThreadPoolExecutor()
        with pool, tidelock.Client(urls, silence=2) as client:
            quick = client.follow("after", [0])
            pool.submit(quick.__next__)
            kept = pool.submit(client.follow("after", [delay]).__next__)
            for _ in range(100):
                with client.follow("after", [0]) as other:
                    pool.submit(other.__next__)
                    if concurrent.futures.wait([kept], pause).done:
                        break
            self.assertEqual(kept.result(0), 1)

    def test_starve_no_slow_one(self) -> None:
        self.check([""], 0.5, 0.02)

    def test_keep_no_other_at_a_quiet_node(self) -> None:
        self.check(["/quiet", ""], 0, 0.2)


class Asyncio(unittest.IsolatedAsyncioTestCase):
    async def test_each_task_sends_its_own_token(self) -> None:
        user: "contextvars.ContextVar[str]" = contextvars.ContextVar("user")

        async def token() -> str:
            await asyncio.sleep(0)
            return TOKENS[user.get()]

        async def ask(name: str) -> object:
            user.set(name)
            return await client.query("user")

        users = ["ann", "bo"] * 50
        async with tidelock.AsyncClient(URL, token=token) as client:
            self.assertEqual(await asyncio.gather(*map(ask, users)), users)

    async def test_cancelled_tasks_leave_the_client_usable(self) -> None:
        name = uuid.uuid4().hex
        async with tidelock.AsyncClient(URL, token=TOKENS["ann"]) as client:
            tasks = [asyncio.ensure_future(client.call("add", [name])) for _ in range(200)]
            await tasks[0]
            for task in tasks[::2]:
                task.cancel()
            kept = await asyncio.gather(*tasks[1::2])
            self.assertEqual(len(set(kept)), 100)

            async with client.follow("count", [name + "2"]) as counts:
                self.assertEqual(await counts.__anext__(), 0)
                with self.assertRaises(asyncio.TimeoutError):
                    await asyncio.wait_for(counts.__anext__(), 0.05)
                await client.call("add", [name + "2"])
                self.assertEqual(await counts.__anext__(), 1)

    async def test_more_calls_than_a_session_has_room_for(self) -> None:
        args: Dict[str, Any] = {"name": uuid.uuid4().hex}
        async with tidelock.AsyncClient(URL, token=TOKENS["ann"], attempt=PATIENCE,
                                        timeout=2 * PATIENCE) as client:
            asyncio.get_running_loop().set_debug(False)
            counts = await asyncio.gather(*(client.call("add", args) for _ in range(5000)))
        self.assertEqual(sorted(counts), list(range(1, 5001)))


if __name__ == "__main__":
    unittest.main()
