"""Calls and streams stay with their user, and a token is never printed."""

import asyncio
import base64
import concurrent.futures
import contextlib
import contextvars
import functools
import json
import signal
import socket
import threading
import traceback
from typing import Any, Callable, List, Optional

import tidelock
from support import PATIENCE, TOKENS, URL, Case, eventually, response
from tidelock import _hub

SECRET = "tl.ann.s3cret"


def jwt(**claims: object) -> str:
    return "e30.%s.c2ln" % base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().strip("=")


def fail() -> str:
    raise LookupError("no login")


class Calls(Case):
    def changing(self, before: Any, after: Any, status: int) -> tidelock.Client:
        """Its token changes when a proxy answers, once, a request with the name."""
        def meddle(data: bytes, sock: socket.socket) -> bool:
            is_due = len(tokens) == 1 and self.name.encode() in data
            if is_due:
                tokens.append(after)
                sock.sendall(response(status))
            return is_due

        tokens = [before]
        self.between = self.proxy(meddle)
        return self.connect(self.between.url, token=lambda: tokens[-1])

    def test_are_not_sent_as_another_user(self) -> None:
        pairs = [("tl.ann.1", "tl.bo.1"), ("tl.ann.1", None), ("x", "y"), (None, "tl.bo.1"),
                 (jwt(sub="ann"), jwt(sub="bo"))]
        for before, after in pairs:
            for key in None, self.name:
                with self.assertRaisesRegex(tidelock.Unknown, "user_changed"):
                    self.changing(before, after, 502).call("add", [self.name], key=key)
                self.assertEqual(self.between.seen(self.name.encode()), 1)
            with self.assertRaisesRegex(tidelock.Refused, "user_changed"):
                self.changing(before, after, 502).query("count", [self.name])

    def test_keep_their_user_while_they_wait(self) -> None:
        for is_watching in False, True:
            tokens = iter([TOKENS["ann"]])
            client = self.connect(URL, token=TOKENS["ann"])
            events = client.watch(self.name) if is_watching else None
            client.token = lambda: next(tokens, TOKENS["bo"])
            with self.assertRaisesRegex(tidelock.Refused, "user_changed"):
                client.call("add" if events else "take", [self.name], wait=PATIENCE)

    def test_go_on_with_a_renewed_token(self) -> None:
        self.assertEqual(self.changing("tl.a.1", "tl.a.2", 502).call("add", [self.name]), 1)

    def test_go_on_after_401_unless_the_user_is_known_to_differ(self) -> None:
        def add(*tokens: Optional[str]) -> object:
            given = iter(tokens)
            client = self.connect(URL, token=lambda: next(given))
            return client.call("add", [self.name], key=f"{self.name}{tokens[0]}")

        self.assertEqual([add("expired", TOKENS["ann"]), add(None, TOKENS["ann"])], [1, 2])
        with self.assertRaisesRegex(tidelock.Refused, "user_changed"):
            add("tl.ann.expired", TOKENS["bo"])

    def test_go_on_after_401_unless_they_could_be_applied_twice(self) -> None:
        self.assertEqual(self.changing("x", "y", 401).query("count", [self.name]), 0)
        with self.assertRaisesRegex(tidelock.Unknown, "user_changed"):
            self.changing("x", "y", 401).call("add", [self.name], key=self.name)
        self.assertEqual(self.changing("x", "y", 401).call("add", [self.name]), 1)


class Streams(Case):
    def assert_changed(self, read: Callable[[float], object]) -> None:
        with self.assertRaises(tidelock.Refused) as raised:
            read(PATIENCE)
        self.assertEqual(raised.exception.code, "user_changed")

    def test_end_when_the_user_changes_or_logs_out(self) -> None:
        ann = jwt(iss="a", sub="ann")
        pairs = [("tl.ann.1", "tl.bo.1"), ("tl.a.b.1", "tl.a.c.1"), ("tl.ann.1", None), ("x", "y"),
                 (ann, jwt(iss="a", sub="bo")), (ann, jwt(iss="b", sub="ann"))]
        for before, after in pairs:
            token: List[Any] = [before]
            client = self.connect(token=lambda: token[0])
            counts, unread = client.follow("count", [self.name]), client.watch(self.name)
            next(counts)
            token[0] = after
            client.call("add", [self.name])
            self.assert_changed(counts.next)
            self.assert_changed(unread.next)
            self.assertEqual((counts.online, list(counts)), (False, []))

    def test_go_on_as_their_user_while_the_token_function_raises(self) -> None:
        user: "contextvars.ContextVar[str]" = contextvars.ContextVar("user")
        proxy, ann = self.proxy(node=URL), contextvars.copy_context()
        client = self.connect(proxy.url, token=user.get)
        ann.run(user.set, TOKENS["ann"])
        counts = ann.run(client.follow, "count", [self.name])
        unread = ann.run(client.follow, "user")
        ann.run(counts.next, PATIENCE)
        for count in 1, 2:
            ann.run(client.call, "add", [self.name])
            self.assertEqual(counts.next(PATIENCE), count)
            proxy.cut()
        with tidelock.StreamSet({"user": unread}) as streams:
            self.assertEqual(streams.next(PATIENCE), ("user", "ann"))
        ann.run(user.set, TOKENS["bo"])
        self.assert_changed(functools.partial(ann.run, counts.next))

    def test_without_a_token_belong_to_their_first_reader(self) -> None:
        client = self.connect()
        read, unread = client.follow("count", [self.name]), client.follow("count", [self.name])
        next(read)
        client.token = "tl.ann.1"
        self.assertEqual(next(unread), 0)
        self.assert_changed(read.next)

    def test_go_on_with_a_renewed_token(self) -> None:
        for before, after in ("tl.a.b.1", "tl.a.b.2"), (jwt(sub="a", exp=1), jwt(sub="a", exp=2)):
            proxy = self.proxy()
            client = self.connect(proxy.url, token=before)
            counts = client.follow("count", [self.name])
            next(counts)
            client.token = after
            proxy.cut()
            self.assertEqual(self.connect().call("add", [self.name]), counts.next(PATIENCE))
            self.assertGreater(proxy.seen(after.encode()), 0)

    def test_end_at_once_when_the_token_is_set(self) -> None:
        client = self.connect(URL, token=TOKENS["ann"], silence=PATIENCE)
        users, idle = client.follow("user"), client.follow("user")
        self.assertEqual((next(users), next(idle)), ("ann", "ann"))
        with concurrent.futures.ThreadPoolExecutor() as pool, self.takes(0, 8):
            waiting = pool.submit(users.next, PATIENCE)
            client.token = None
            self.assert_changed(waiting.result)
            self.assert_changed(idle.next)

    def test_of_a_shared_client_stay_with_their_threads(self) -> None:
        def first_user() -> object:
            return next(client.follow("user"))

        local, proxy = threading.local(), self.proxy(node=URL)
        client = self.connect(proxy.url, token=lambda: TOKENS[local.user])
        with concurrent.futures.ThreadPoolExecutor(1, initializer=setattr,
                                                   initargs=(local, "user", "bo")) as bo:
            local.user = "ann"
            counts, passed = client.follow("count", [self.name]), client.follow("user")
            self.assertEqual(next(counts), 0)
            self.assertEqual(bo.submit(first_user).result(), "bo")
            self.assert_changed(bo.submit(passed.next).result)
            proxy.cut()
            bo.submit(client.call, "add", [self.name]).result()
            self.assertEqual(counts.next(PATIENCE), 1)

    def test_of_a_shared_client_do_not_get_the_refusal_of_another_token(self) -> None:
        def hold(data: bytes, sock: socket.socket) -> bool:
            return b"tl.bad" in data and not may_pass.wait(PATIENCE)

        token, may_pass, streams = [""], threading.Event(), []
        errors: List[object] = []
        proxy = self.proxy(hold, URL)
        client = self.connect(proxy.url, token=lambda: token[0], silence=PATIENCE)
        for token[0] in (f"tl.bad{i}.1" for i in range(_hub.UNMIXED_GROUPS)):
            streams.append(client.follow("user"))
            self.assertRaises(TimeoutError, streams[-1].next, 0)
            eventually(lambda: proxy.seen(token[0].encode()) > 0)
        token[0] = TOKENS["ann"]
        users = client.follow("user", on_status=lambda _, error: errors.append(error))
        self.assertRaises(TimeoutError, users.next, 0)
        may_pass.set()
        self.assertEqual((users.next(PATIENCE), errors), ("ann", [None]))

    def test_of_a_shared_client_stay_with_their_tasks(self) -> None:
        user: "contextvars.ContextVar[str]" = contextvars.ContextVar("user")

        async def token() -> str:
            await asyncio.sleep(0)
            return TOKENS[user.get()]

        async def main() -> None:
            async with tidelock.AsyncClient(URL, token=token) as client:
                user.set("ann")
                passed = client.follow("user")
                user.set("bo")
                self.assertEqual(await client.follow("user").next(PATIENCE), "bo")
                with self.assertRaisesRegex(tidelock.Refused, "user_changed"):
                    await passed.next(PATIENCE)

        asyncio.run(main())


class FailingTokens(Case):
    """Each has a client whose token comes from self.login, and that waits 1 s for a token."""

    def setUp(self) -> None:
        super().setUp()
        self.login: Callable[[], Any] = lambda: TOKENS["ann"]
        self.options: Any = {"token": lambda: self.login(), "timeout": 1, "attempt": 1}
        self.client = self.connect(URL, **self.options)

    def test_end_a_stream_that_has_no_valid_token(self) -> None:
        self.login = lambda: "tl.ann.expired"
        expired = self.client.follow("user")
        self.login = fail
        with self.takes(1, PATIENCE), self.assertRaisesRegex(tidelock.Refused, "no_token.*login"):
            expired.next(PATIENCE)
        with tidelock.StreamSet({0: self.client.on("default").follow("user")}) as streams:
            self.assertRegex(str(streams.next(PATIENCE)[1]), "no_token")

    def test_end_a_stream_whose_token_is_never_renewed(self) -> None:
        proxy = self.proxy(node=URL)
        users = self.connect(proxy.url, **self.options).follow("user")
        self.assertEqual(users.next(PATIENCE), "ann")
        self.login = lambda: "tl.ann.expired"
        proxy.cut()
        self.assertRaisesRegex(tidelock.Refused, "unauthenticated", users.next, PATIENCE)

    def test_of_a_new_function_get_no_item(self) -> None:
        streams = [self.client.follow("count", [self.name]), self.client.follow("user")]
        self.assertEqual([stream.next(PATIENCE) for stream in streams], [0, "ann"])
        self.client.call("add", [self.name], timeout=PATIENCE)
        self.client.token = fail
        for stream in streams:  # only the first has an item
            self.assertRaisesRegex(tidelock.Refused, "no_token", stream.next, 10)

    def test_are_reported_to_on_status_and_the_stream_goes_on(self) -> None:
        def note(_: bool, error: Optional[tidelock.Error]) -> None:
            if error and error.code == "no_token":
                self.login = lambda: TOKENS["ann"]

        self.login = lambda: "tl.ann.expired"
        users = self.client.follow("user", on_status=note)
        self.login = fail
        self.assertEqual(users.next(PATIENCE), "ann")

    def test_that_are_too_slow_give_an_error_and_no_item(self) -> None:
        async def poll(stream: Any) -> object:
            for _ in range(10 * PATIENCE):
                with contextlib.suppress(TimeoutError):
                    return await stream.next(0.1)
            return "nothing"

        async def main() -> None:
            async with tidelock.AsyncClient(URL, **self.options) as client:
                reads: List[Any] = [lambda stream: stream.next(PATIENCE), poll]
                streams = [client.follow("user") for _ in reads]
                self.login = asyncio.Future  # the reader may be anyone
                for read, stream in zip(reads, streams):
                    for one in stream, client.follow("user"):
                        with self.assertRaisesRegex(tidelock.Refused, "no_token"):
                            await read(one)

        asyncio.run(main())

    def test_that_are_slow_give_another_user_no_item(self) -> None:
        async def main() -> None:
            async with tidelock.AsyncClient(URL, token=self.options["token"]) as client:
                counts = client.follow("count", [self.name])
                await counts.next(PATIENCE)
                await client.call("add", [self.name])
                self.login = lambda: asyncio.sleep(0.5, TOKENS["bo"])
                with self.assertRaises(TimeoutError):
                    await counts.next(0)
                with self.assertRaisesRegex(tidelock.Refused, "user_changed"):
                    await counts.next(PATIENCE)

        asyncio.run(main())

    def test_of_a_stopped_event_loop_hold_up_no_reader(self) -> None:
        async def follow() -> Any:
            return client.follow("user")

        client, loop = tidelock.AsyncClient(URL, **self.options), asyncio.new_event_loop()
        self.addCleanup(loop.close)
        self.addCleanup(lambda: asyncio.run(client.close()))
        login, token = self.login, loop.create_future()
        self.login = lambda: token
        users = loop.run_until_complete(follow())
        self.login = login
        self.assertEqual(asyncio.run(users.next(PATIENCE)), "ann")
        token.set_result(TOKENS["ann"])
        loop.run_until_complete(asyncio.wait(asyncio.all_tasks(loop)))


class Printing(Case):
    def assert_hidden(self, fail: Callable[[], object]) -> None:
        try:
            fail()
        except BaseException as error:
            printed = traceback.TracebackException.from_exception(error, capture_locals=True)
            self.assertNotIn(SECRET, "".join(printed.format()))
        else:
            self.fail("nothing was raised")

    def test_a_client_shows_no_token(self) -> None:
        tokens: List[Any] = [SECRET, functools.partial(str, SECRET)]
        for token in tokens:
            for client in tidelock.Client(URL, token=token), tidelock.AsyncClient(URL, token=token):
                text = f"{client} {client!r} {vars(client)} {client.__getstate__()}"
                self.assertNotIn(SECRET, text)
                self.assertIn(URL, repr(client))
                self.assertIs(client.token, token)

    def test_a_traceback_shows_no_token(self) -> None:
        client = self.connect(URL, token=SECRET)
        self.assert_hidden(lambda: client.call("add"))
        self.assert_hidden(lambda: next(client.follow("user")))
        self.assert_hidden(lambda: tidelock.Client("nowhere", token=SECRET))

    def test_nor_does_that_of_an_interruption(self) -> None:
        def interrupt(data: bytes, sock: socket.socket) -> bool:
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)
            return True

        self.addCleanup(signal.signal, signal.SIGINT,
                        signal.signal(signal.SIGINT, signal.default_int_handler))
        client = self.connect(self.proxy(interrupt).url, token=SECRET, attempt=PATIENCE)
        self.assert_hidden(lambda: client.query("user"))
