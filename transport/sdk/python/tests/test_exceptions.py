"""An exception at any point of a call reaches the caller, and harms no later call."""

import asyncio
import collections
import contextlib
import errno
import gc
import itertools
import json
import os
import socket
import sys
import warnings
from types import FrameType
from typing import Any, Callable, Dict, Iterator, List, Optional, Set, Tuple
from unittest import mock

import tidelock
from support import PATIENCE, Case, eventually

PACKAGE = os.path.dirname(tidelock.__file__)
# Python drops the exception of a generator that it collects, and asyncio the task that it wakes.
UNSAFE = "<genexpr>", "call_soon"
POINTS_PER_COLLECTION = 50


class Late(TimeoutError, ConnectionResetError, ValueError, KeyError, RuntimeError):
    """Has the types that the client handles if one of its own operations raises them."""


ERRORS: List[Callable[[], BaseException]] = [lambda: Late(errno.ETIMEDOUT, "x"), KeyboardInterrupt]


class Alarm:
    """Raises an error at the at-th point of the package at which Python may run a signal handler.

    These are the start of a function, and the return from a call. A point that is passed again
    from the same caller counts once.
    """

    def __init__(self, at: int, error: BaseException) -> None:
        self.error, self._at = error, at
        self._passed: Set[object] = set()
        self.place: Optional[str] = None  # where it has rung

    @contextlib.contextmanager
    def set(self) -> Iterator[None]:
        sys.setprofile(self._handle)
        try:
            yield
        finally:
            sys.setprofile(None)

    def _handle(self, frame: FrameType, event: str, _: Any) -> None:
        code, caller = frame.f_code, frame.f_back
        if event not in ("call", "c_return") or not caller or code.co_name in UNSAFE:
            return
        callee_of_package = event == "call" and caller.f_code.co_filename.startswith(PACKAGE)
        if code.co_filename.startswith(PACKAGE) or callee_of_package:
            self._passed.add((code, frame.f_lasti, caller.f_code, caller.f_lasti))
            if len(self._passed) > self._at:
                self.place = f"{self.error!r} at {code.co_filename}:{frame.f_lineno}, {event}"
                raise self.error


class Exceptions(Case):
    def setUp(self) -> None:
        super().setUp()
        catcher = warnings.catch_warnings()
        catcher.__enter__()
        self.addCleanup(catcher.__exit__, None, None, None)
        warnings.filterwarnings("ignore", "coroutine .* was never awaited")
        warnings.simplefilter("ignore", ResourceWarning)
        # Python drops an alarm in a finalizer. And a collection within the constructor of a named
        # tuple prints a traceback in place of the warning that a coroutine was never awaited.
        gc.disable()
        self.addCleanup(gc.enable)
        self.addCleanup(gc.collect)
        self.relay = self.proxy()
        self.numbers = itertools.count()

    def each_point(self, check: Callable[[Alarm], None]) -> None:
        for make in ERRORS:
            for at in itertools.count():
                alarm = Alarm(at, make())
                try:
                    check(alarm)
                except Exception as error:
                    raise AssertionError(alarm.place) from error
                if at % POINTS_PER_COLLECTION == 0:
                    gc.collect()
                if alarm.place is None:
                    self.assertGreater(at, 50)
                    break
        self.check_numbers()

    def check_numbers(self) -> None:
        """No seq of a session stands for two commands."""
        commands: Dict[Tuple[str, int], Set[str]] = collections.defaultdict(set)
        for data in self.relay.sent:
            lines = [json.loads(line) for line in data.partition(b"\r\n\r\n")[2].splitlines()]
            for line in lines:
                if "seq" in line:
                    commands[lines[0]["session"], line["seq"]].add(str(line["args"]))
        self.assertEqual({len(args) for args in commands.values()}, {1})

    def check_blocking(self, client: tidelock.Client, alarm: Alarm) -> None:
        raised = None
        try:
            with alarm.set():
                client.call("echo", [next(self.numbers)])
        except BaseException as error:
            raised = error
        self.assertIs(raised, alarm.error if alarm.place else None)
        number = next(self.numbers)
        self.assertEqual(client.call("echo", [number], timeout=PATIENCE / 6), number)
        eventually(lambda: not client._engine().dispatcher._lanes.flights())

    def test_of_a_lone_call(self) -> None:
        self.patch("tidelock._lone.LONE_SECONDS", PATIENCE)
        client = self.connect(self.relay.url, token=lambda: "tl.ann.1")
        client.call("echo", [-1])
        self.each_point(lambda alarm: self.check_blocking(client, alarm))

    def test_of_a_first_call(self) -> None:
        def check(alarm: Alarm) -> None:
            with tidelock.Client(self.relay.url) as client:
                self.check_blocking(client, alarm)
            self.relay.cut()

        self.each_point(check)

    def test_of_a_call_that_is_handed_over(self) -> None:
        self.patch("tidelock._runtime.is_ready", lambda *_: False)
        client = self.connect(self.relay.url)
        client.call("echo", [-1])
        self.each_point(lambda alarm: self.check_blocking(client, alarm))

    def test_of_a_queued_call(self) -> None:
        def check(alarm: Alarm) -> None:
            client._engine().dispatcher._lanes._is_crowded = True
            self.check_blocking(client, alarm)

        client = self.connect(self.relay.url)
        self.each_point(check)

    def check_tasks(self, is_queued: bool) -> None:
        async def check(alarm: Alarm) -> None:
            client._engine().dispatcher._lanes._is_crowded = is_queued
            try:
                with alarm.set():
                    await client.call("echo", [next(self.numbers)])
            except BaseException as error:
                raised.append(error)
            number = next(self.numbers)
            self.assertEqual(await client.call("echo", [number], timeout=PATIENCE / 6), number)

        def run(alarm: Alarm) -> None:
            raised.clear()
            task = loop.create_task(asyncio.wait_for(check(alarm), PATIENCE))
            while not task.done():
                try:
                    loop.run_until_complete(task)
                except KeyboardInterrupt as error:  # in a callback of the loop
                    raised.append(error)
            self.assertEqual(raised, [alarm.error] if alarm.place else [])
            eventually(lambda: not client._engine().dispatcher._lanes.flights())

        self.patch("tidelock._lone.LONE_SECONDS", PATIENCE)
        raised: List[BaseException] = []
        client, loop = tidelock.AsyncClient(self.relay.url), asyncio.new_event_loop()
        loop.set_exception_handler(lambda _, context: raised.append(context["exception"]))
        with contextlib.closing(loop):
            loop.run_until_complete(client.call("echo", [-1]))
            self.each_point(run)
            loop.run_until_complete(client.close())

    def test_of_a_lone_task(self) -> None:
        self.check_tasks(False)

    def test_of_a_queued_task(self) -> None:
        self.check_tasks(True)

    def test_in_the_codec_of_a_host(self) -> None:
        def ring(frame: FrameType, event: str, _: Any) -> None:
            if event == "call" and frame.f_globals["__name__"] == "encodings.idna":
                raise error

        "imported".encode("idna")
        tls_url = self.relay.url.replace("http://127.0.0.1", "https://localhost")
        for url, error in itertools.product((self.relay.url, tls_url),
                                            (KeyboardInterrupt(), ValueError("mine"))):
            with self.assertRaises(type(error)) as caught:
                client = self.connect(url, timeout=PATIENCE / 6)
                sys.setprofile(ring)
                try:
                    client.query("get")
                finally:
                    sys.setprofile(None)
            self.assertIs(caught.exception, error)

    def test_at_the_start_of_a_thread(self) -> None:
        def start(thread: object) -> None:
            try:
                raise error
            except ValueError:
                raise KeyError(thread)  # as Thread.start does if the thread has begun

        error = ValueError("mine")
        client = self.connect(self.relay.url.replace("127.0.0.1", "localhost"))
        with mock.patch("threading.Thread.start", start), self.assertRaises(ValueError) as caught:
            client._engine().dispatcher._loop.start()
        self.assertIs(caught.exception, error)
        self.assertEqual(client.call("echo", [1]), 1)

    def test_informational_answers_are_skipped(self) -> None:
        def inform(data: bytes, sock: socket.socket) -> bool:
            sock.sendall(b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 102 X\r\n\r\n")
            return False

        self.relay.meddle = inform
        client = self.connect(self.relay.url, timeout=0, attempt=PATIENCE)
        self.assertEqual([client.call("echo", [n]) for n in range(5)], list(range(5)))
