"""What a process does to a client: it interrupts a call, or it ends."""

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
