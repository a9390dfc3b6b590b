"""Paces large requests, so that few of them are on the way to the nodes at a time.

On a slow link, parallel uploads would all end late: after the deadlines of their calls, and after
their tokens have expired. So only about a second's worth of bytes may be on the way.

A smaller window does not shorten the delay of a link or a node. So if even an upload in the
smallest window is slow, uploads may take twice as long as that.
"""

import time
from typing import Dict, Hashable, Tuple

SMALL_BYTES = 16 << 10  # a request up to this size never waits
FIRST_WINDOW_BYTES = 256 << 10
MAX_WINDOW_BYTES = 64 << 20
UPLOAD_SECONDS = 1  # a faster upload widens the window, and a slower one narrows it
MAX_UPLOAD_SECONDS = 4
PROBE_LIFE_SECONDS = 60  # an upload in the smallest window may have met a stall that is over


class Uplink:
    """The uploads that the nodes have yet to acknowledge. The lock of the Dispatcher guards it."""

    def __init__(self) -> None:
        self._window = FIRST_WINDOW_BYTES
        self._seconds: float = UPLOAD_SECONDS  # that an upload may take
        self._probed_at = 0.0
        self.uploads: Dict[Hashable, Tuple[int, float]] = {}  # the size and start of each

    def room(self) -> int:
        """Returns the bytes that a further upload may have, unless a single call has more."""
        return self._window - sum(size for size, _ in self.uploads.values())

    def is_full(self) -> bool:
        return self.room() < SMALL_BYTES

    def begin(self, upload: Hashable, size: int) -> None:
        self.uploads[upload] = size, time.monotonic()

    def end(self, upload: Hashable) -> None:
        size, began = self.uploads.pop(upload)
        seconds = time.monotonic() - began
        if self._window == SMALL_BYTES and size <= 2 * SMALL_BYTES:
            self._seconds = min(max(2 * seconds, UPLOAD_SECONDS), MAX_UPLOAD_SECONDS)
            self._probed_at = began
        elif 2 * seconds < UPLOAD_SECONDS or began - self._probed_at > PROBE_LIFE_SECONDS:
            self._seconds = UPLOAD_SECONDS
        if seconds < self._seconds:
            self._window = min(self._window + size, MAX_WINDOW_BYTES)
        else:
            self._window = max(int(size * self._seconds / seconds), SMALL_BYTES)
