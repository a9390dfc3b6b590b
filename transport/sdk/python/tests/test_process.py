"""What a process does to a client: it interrupts a call, or it ends."""

import itertools
import os
import sys
import threading
import warnings
from types import FrameType
from typing import Any, Callable
from unittest import mock

from support import PATIENCE, Case, eventually, run_program

# Its finalizer runs after the interpreter has stopped all other threads.
AT_EXIT = """
import codecs, sys, tidelock
codecs.lookup("idna")  # as any earlier connection does; nothing can be imported at exit

class Shop:
    def __init__(self):
        self.client, self.name = tidelock.Client(sys.argv[1]), sys.argv[2]

    def __del__(self):
        print(self.client.call("add", [self.name]))
        self.client.close()

shop = Shop()
"""

AFTER_A_BATCH = """
shop.client._engine().loop.start()
shop.client._engine().dispatcher._lanes._is_crowded = True
"""


class Exit(Case):
    def test_a_finalizer_resolves_a_name(self) -> None:
        self.assertEqual(run_program(AT_EXIT, self.name), "1\n")

    def test_a_finalizer_calls_after_a_batch(self) -> None:
        self.assertEqual(run_program(AT_EXIT + AFTER_A_BATCH, self.name), "1\n")


def is_interrupted(action: Callable[[], object], at: int) -> bool:
    """Raises KeyboardInterrupt as a signal would, when the at-th function of dispatching begins."""
    count = itertools.count()

    def profile(frame: FrameType, event: str, _: Any) -> None:
        file = os.path.basename(frame.f_code.co_filename)
        if event == "call" and file in ("_dispatch.py", "_lanes.py") and next(count) == at:
            raise KeyboardInterrupt

    sys.setprofile(profile)
    try:
        action()
    except KeyboardInterrupt:
        return True
    finally:
        sys.setprofile(None)
    return False


class Interrupts(Case):
    def check_each_step(self, is_queued: bool) -> None:
        for at in itertools.count():
            client = self.connect()
            lanes = client._engine().dispatcher._lanes
            lanes._is_crowded = is_queued
            with warnings.catch_warnings():
                warnings.filterwarnings("ignore", "coroutine .* was never awaited")
                if not is_interrupted(lambda: client.query("count", [self.name]), at):
                    return self.assertGreater(at, 5)
            self.assertEqual(client.query("count", [self.name], timeout=PATIENCE / 6), 0)
            eventually(lambda: not lanes.flights())
            client.close()

    def test_of_a_lone_call_leave_no_request_behind(self) -> None:
        self.check_each_step(False)

    def test_of_a_queued_call_hold_up_no_later_one(self) -> None:
        self.check_each_step(True)

    def test_while_the_thread_starts_leave_one_thread(self) -> None:
        def start_and_stop(thread: threading.Thread) -> None:
            start(thread)
            raise KeyboardInterrupt

        start, before = threading.Thread.start, set(threading.enumerate())
        counts = self.connect().follow("count", [self.name])
        with mock.patch("threading.Thread.start", start_and_stop):
            self.assertRaises(KeyboardInterrupt, counts.next)
        self.assertEqual(counts.next(PATIENCE), 0)
        eventually(lambda: len(set(threading.enumerate()) - before) == 1)
