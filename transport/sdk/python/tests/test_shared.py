"""The calls of different users share a request, and each stays the call of its own user."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import json
import socket
import threading
from typing import Any, Awaitable, Callable, Iterator, List, Optional

import tidelock
from support import PATIENCE, TOKENS, URL, Case, eventually, open_url, response
from tidelock import _lanes

SHARED = b"/batches HTTP"
USERS = [f"tl.user{i}.1" for i in range(20)]

user: "contextvars.ContextVar[Optional[str]]" = contextvars.ContextVar("user")


class Shared(Case):
    def start(self, node: str, tokens: List[str]) -> None:
        """Makes a client with a session for each token."""
        self.patch("tidelock._lanes.MIXED_SECONDS", PATIENCE)
        self.relay = self.proxy(node=node)
        self.client = tidelock.AsyncClient(self.relay.url, token=user.get, attempt=PATIENCE,
                                           timeout=PATIENCE)
        self.loop = asyncio.new_event_loop()
        self.addCleanup(self.loop.close)
        self.addCleanup(lambda: self.loop.run_until_complete(self.client.close()))
        self.together(tokens, lambda i: self.client.call("echo", [i]))
        self.relay.sent.clear()

    @contextlib.contextmanager
    def held(self, client: Any) -> Iterator[None]:
        """Stops the background thread of a client, so that the calls made meanwhile are due."""
        engine, has_stopped, may_go = client._engine(), threading.Event(), threading.Event()
        eventually(lambda: not engine.dispatcher._lanes.flights())
        engine.dispatcher._lanes._is_crowded = True
        engine.loop.start()
        engine.loop.after(0, has_stopped.set)
        engine.loop.after(0, lambda: may_go.wait(PATIENCE))
        has_stopped.wait(PATIENCE)
        try:
            yield
        finally:
            may_go.set()

    def launch(self, tokens: List[Any], call: Callable[[int], Awaitable[Any]]) -> List[Any]:
        """Starts a task for each token, whose calls are due at once."""
        async def run(i: int) -> Any:
            user.set(tokens[i])
            return await call(i)

        with self.held(self.client):
            tasks = [self.loop.create_task(run(i)) for i in range(len(tokens))]
            self.loop.run_until_complete(asyncio.sleep(0))
        return tasks

    def finish(self, tasks: List[Any]) -> List[Any]:
        return list(self.loop.run_until_complete(asyncio.gather(*tasks, return_exceptions=True)))

    def together(self, tokens: List[Any], call: Callable[[int], Awaitable[Any]]) -> List[Any]:
        return self.finish(self.launch(tokens, call))

    def add(self, i: int, **options: Any) -> Awaitable[Any]:
        return self.client.call("add", [f"{self.name}-{i}", i + 1], **options)

    def test_each_user_gets_its_own_answer_or_error(self) -> None:
        self.start(URL, [TOKENS["ann"], TOKENS["bo"]])
        tokens = [TOKENS["ann"], "tl.eve.1", TOKENS["bo"], 'tl.a"b.1', None, TOKENS["ann"]]
        ends = self.together(tokens, lambda i: self.client.query("user"))
        errors = [end for end in ends if isinstance(end, tidelock.Refused)]
        self.assertEqual([ends[0], ends[2], ends[5]], ["ann", "bo", "ann"])
        self.assertEqual([error.code for error in set(errors)], ["unauthenticated"] * 3)
        [request] = [data for data in self.relay.sent if SHARED in data]
        head, _, body = request.partition(b"\r\n\r\n")
        self.assertNotIn(b"Authorization", head)
        self.assertEqual([json.loads(line).get("token") for line in body.splitlines()],
                         [TOKENS["ann"], None, None, "tl.eve.1", None, TOKENS["bo"], None,
                          'tl.a"b.1', None])

    def test_commands_are_applied_once_although_the_answer_is_lost(self) -> None:
        def lose(data: bytes, sock: socket.socket) -> bool:
            if SHARED in data:
                sock.shutdown(socket.SHUT_WR)
            return False

        self.start(open_url(), USERS)
        self.relay.meddle = lose
        self.assertEqual(self.together(USERS, self.add), list(range(1, 21)))
        self.assertEqual(self.relay.seen(SHARED), 1)

    def test_a_new_user_opens_its_session_alone(self) -> None:
        self.start(open_url(), USERS[:-1])
        self.relay.meddle = lambda data, sock: b"POST /v1/sessions" in data
        *tasks, new = self.launch(USERS, self.add)
        self.assertEqual(self.finish(tasks), list(range(1, 20)))
        self.assertFalse(new.done())
        new.cancel()
        self.finish([new])

    def test_a_caller_that_leaves_ends_no_other_call(self) -> None:
        may_pass = threading.Event()
        self.start(open_url(), USERS)
        self.relay.meddle = lambda data, sock: not may_pass.wait(PATIENCE)
        tasks = self.launch(USERS, lambda i: self.add(i, timeout=3 if i == 1 else PATIENCE))
        eventually(lambda: self.relay.seen(SHARED) == 1)
        tasks[0].cancel()
        self.assertEqual([type(end) for end in self.finish(tasks[:2])],
                         [asyncio.CancelledError, tidelock.Unknown])
        may_pass.set()
        self.assertEqual(self.finish(tasks[2:]), list(range(3, 21)))
        self.assertEqual(self.relay.seen(b"/batch"), 1)

    def test_a_refusal_of_the_request_reaches_no_caller(self) -> None:
        def refuse(data: bytes, sock: socket.socket) -> bool:
            if SHARED in data:
                sock.sendall(response(status))
            return SHARED in data

        for status in 302, 400, 401, 403, 404, 405, 413, 429, 501:
            self.name += "."
            self.start(open_url(), USERS)
            self.relay.meddle = refuse
            for n in 1, 2:
                self.assertEqual(self.together(USERS, lambda i: self.add(i, timeout=0)),
                                 [n * i for i in range(1, 21)])
            self.assertEqual(self.relay.seen(SHARED), 2 if status == 429 else 1, status)
            self.doCleanups()

    def test_some_calls_travel_alone(self) -> None:
        self.start(open_url(), USERS[:1])
        self.together(USERS[:1] * 20, self.add)  # of a single token
        self.together(USERS, lambda i: self.client.query("describe", ["x" * (20 << 10)]))
        self.together([f"for-a-proxy-{i}" for i in range(20)], lambda i: self.client.query("user"))
        connections = self.client._engine().nodes.current.connections
        connections.takes_batches = False  # as behind a proxy that drops the header
        self.together(USERS, lambda i: self.client.query("user"))
        self.assertEqual(self.relay.seen(SHARED), 0)

    def test_a_body_is_small_and_no_user_fills_it(self) -> None:
        tokens = USERS[:1] * 50 + [f"tl.user{i}.{'x' * 1000}" for i in range(200)]
        self.start(open_url(), USERS[:2])
        ends = self.together(tokens, lambda i: self.client.call("echo", [i], key=f"{self.name}{i}"))
        self.assertEqual(ends, list(range(250)))
        sizes = [int(data.split(b"Content-Length: ")[1].split()[0])
                 for data in self.relay.sent if SHARED in data]
        self.assertTrue(3 < len(sizes) < 8 and max(sizes) <= _lanes.MAX_SHARED_BYTES, sizes)
        self.assertEqual(self.relay.seen(b"Bearer " + USERS[0].encode()), 1)

    def test_threads_share_too(self) -> None:
        def ask(name: str) -> Any:
            user.set(TOKENS[name])
            return client.query("user")

        self.patch("tidelock._lanes.MIXED_SECONDS", PATIENCE)
        relay, names = self.proxy(node=URL), ["ann", "bo"] * 4
        client = self.connect(relay.url, token=user.get, attempt=PATIENCE)
        dispatcher = client._engine().dispatcher

        def count_queued() -> int:
            with dispatcher._lock:
                return len(list(dispatcher._lanes.open_attempts()))

        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            pool.submit(ask, "ann").result()
            with self.held(client):
                answers = pool.map(ask, names)
                eventually(lambda: count_queued() == len(names))
            self.assertEqual((list(answers), relay.seen(SHARED)), (names, 1))
