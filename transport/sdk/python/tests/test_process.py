"""What a process does to a client: it starts, it interrupts a call, or it ends."""

import threading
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

FIRST_WRITE = """
import os, sys
for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
    del os.environ[name]
before = set(sys.modules)
import tidelock

with tidelock.Client(sys.argv[1]) as client:
    client.call("add", [sys.argv[2]])
slow = {"asyncio", "dataclasses", "decimal", "http.client", "inspect", "urllib.request", "uuid"}
print(slow & set(sys.modules) - before or "")
"""

LATE_NAMES = """
import dataclasses, os, pickle, sys, tidelock, typing
assert set(tidelock.__all__) <= set(dir(tidelock)) and not hasattr(tidelock, "Other")
if os.fork() == 0:
    os._exit("tidelock._items" not in sys.modules)
assert os.wait()[1] == 0
from tidelock import *
assert "Event" in str(typing.get_type_hints(Client.watch)["return"])
assert b"tidelock._streams" in pickle.dumps(Lost)
print(dataclasses.astuple(pickle.loads(pickle.dumps(Lost("7", 1, 2)))))
"""


class Start(Case):
    def test_a_write_imports_no_slow_module(self) -> None:
        self.assertEqual(run_program(FIRST_WRITE, self.name), "\n")

    def test_the_items_of_watches_are_there_when_they_are_needed(self) -> None:
        self.assertEqual(run_program(LATE_NAMES, self.name), "('7', 1, 2)\n")


class Exit(Case):
    def test_a_finalizer_resolves_a_name(self) -> None:
        self.assertEqual(run_program(AT_EXIT, self.name), "1\n")

    def test_a_finalizer_calls_after_a_batch(self) -> None:
        self.assertEqual(run_program(AT_EXIT + AFTER_A_BATCH, self.name), "1\n")


class Interrupts(Case):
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
