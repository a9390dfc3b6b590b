"""Reads many streams on one thread."""

import collections
import functools
import heapq
import itertools
import math
import threading
import time
from typing import Any, Dict, Generic, Hashable, List, Mapping, Optional, Tuple, TypeVar, Union

from ._calls import checked_timeout
from ._errors import Refused
from ._jobs import seconds_until
from ._runtime import run_blocking
from ._streams import Stream

K = TypeVar("K", bound=Hashable)
T = TypeVar("T")


class StreamSet(Generic[K, T]):
    """Yields (key, item) for the items of many streams, which take turns.

    A stream that fails yields its Refused as the item, and leaves the set. The iteration ends when
    no stream is left. One thread may read at a time; any thread may call the other methods.
    """

    def __init__(self, streams: Optional[Mapping[K, Stream[T]]] = None) -> None:
        self._changed = threading.Condition()  # guards the rest; no stream is called under it
        self._streams: Dict[K, Stream[T]] = {}
        self._due: "collections.OrderedDict[K, None]" = collections.OrderedDict()  # for a step
        self._pauses: List[Tuple[float, int, K]] = []  # a heap of the ends of pauses
        self._order = itertools.count()
        self._is_closed = False
        for key, stream in (streams or {}).items():
            self.add(key, stream)

    def add(self, key: K, stream: Stream[T]) -> None:
        """Adds a stream, and closes the one that had the key. Only the set may read it now."""
        if not isinstance(stream, Stream):
            raise TypeError(f"a StreamSet takes streams of a Client, got {type(stream).__name__}")
        with self._changed:
            old = stream if self._is_closed else self._streams.get(key)
            is_kept = old is stream and not self._is_closed
            if not self._is_closed:
                self._streams[key] = stream
                self._wake(key)
        if old is not None and not is_kept:
            old.close()

    def discard(self, key: K) -> None:
        """Closes and removes the stream with a key, if there is one."""
        stream = self._streams.get(key)
        if stream is not None:
            self._remove(key, stream)

    def close(self) -> None:
        """Closes all streams, also those that are added later, and ends the loop that reads."""
        with self._changed:
            self._is_closed = True
            keys = list(self._streams)
        for key in keys:
            self.discard(key)

    def next(self, timeout: Optional[float] = None) -> Tuple[K, Union[T, Refused]]:
        """Returns the next item with its key. See Stream.next for timeout."""
        deadline = math.inf if timeout is None else time.monotonic() + checked_timeout(timeout)
        steps = len(self._streams)  # that are made although the deadline has passed
        while (steps > 0 or time.monotonic() < deadline) and (due := self._take(deadline)):
            (key, stream), steps = due, steps - 1
            try:
                if self._prepare(key, stream):
                    return key, next(stream)
            except StopIteration:
                self._remove(key, stream)
            except Refused as refusal:
                self._remove(key, stream)
                return key, refusal
        if not self._streams:
            raise StopIteration
        raise TimeoutError(f"the streams have had no item for {timeout} seconds")

    def __iter__(self) -> "StreamSet[K, T]":
        return self

    def __next__(self) -> Tuple[K, Union[T, Refused]]:
        return self.next()

    def __enter__(self) -> "StreamSet[K, T]":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _take(self, deadline: float) -> Optional[Tuple[K, Stream[T]]]:
        """Waits for a stream that is due. It returns None at the deadline, or without streams."""
        with self._changed:
            while self._streams:
                now = time.monotonic()
                while self._pauses and self._pauses[0][0] <= now:
                    self._wake(heapq.heappop(self._pauses)[2])
                if self._due:
                    key = self._due.popitem(last=False)[0]
                    return key, self._streams[key]
                if now >= deadline:
                    break
                until = min(deadline, self._pauses[0][0]) if self._pauses else deadline
                self._changed.wait(seconds_until(until))
            return None

    def _prepare(self, key: K, stream: Stream[Any]) -> bool:
        """Reports whether a stream can be read at once, and plans its next step."""
        at: Optional[float] = None
        try:
            at = run_blocking(stream._reader.prepare(functools.partial(self._wake, key)))
            return at is None
        finally:  # also if on_status has raised
            with self._changed:
                if at is None or at <= time.monotonic():
                    self._wake(key)
                elif at < math.inf:
                    heapq.heappush(self._pauses, (at, next(self._order), key))

    def _wake(self, key: K) -> None:
        with self._changed:
            if key in self._streams:
                self._due[key] = None
                self._changed.notify()

    def _remove(self, key: K, stream: Stream[T]) -> None:
        with self._changed:
            if self._streams.get(key) is stream:
                del self._streams[key]
                self._due.pop(key, None)
                self._changed.notify()
        stream.close()
