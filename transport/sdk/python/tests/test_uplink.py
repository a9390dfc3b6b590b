"""The window of the Uplink on a simulated link."""

import unittest
from typing import Callable, List
from unittest import mock

from tidelock._uplink import SMALL_BYTES, Uplink

MB = 1 << 20


def rounds(seconds_for: Callable[[int], float], count: int) -> List[int]:
    """Returns the sizes of uploads that fill the window, one after the other."""
    uplink, sizes = Uplink(), []
    with mock.patch("tidelock._uplink.time") as clock:
        clock.monotonic.return_value = 0.0
        for upload in range(count):
            sizes.append(max(uplink.room(), SMALL_BYTES))
            uplink.begin(upload, sizes[-1])
            clock.monotonic.return_value += seconds_for(sizes[-1])
            uplink.end(upload)
    return sizes


class Window(unittest.TestCase):
    def test_a_delay_does_not_keep_it_narrow(self) -> None:
        self.assertGreaterEqual(rounds(lambda size: 2, 12)[-1], MB)

    def test_it_holds_about_a_second_of_a_narrow_link(self) -> None:
        self.assertLessEqual(max(rounds(lambda size: size / 125_000, 20)[1:]), 250_000)

    def test_a_stall_widens_it_only_for_a_while(self) -> None:
        stalls = [30.0, 2.0]
        sizes = rounds(lambda size: stalls.pop(0) if stalls else size / 125_000, 60)
        self.assertLessEqual(max(sizes[-10:]), 250_000)
