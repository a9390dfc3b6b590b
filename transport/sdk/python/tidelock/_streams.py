"""Streams as their readers see them, and the rules by which they go on."""

import dataclasses
import os
from typing import Any, Callable, Generic, Optional, Tuple, TypeVar, Union

from ._answers import Problem, problem_in
from ._calls import current_token
from ._engine import Engine
from ._errors import Error, Refused
from ._hub import Message, Subscription
from ._runtime import run_blocking

T = TypeVar("T")

StatusCallback = Callable[[bool, Optional[Error]], object]


@dataclasses.dataclass(frozen=True)
class Event:
    """What a command has emitted. A watch with after=id continues behind it."""

    id: str
    index: int
    topic: str
    value: Any


@dataclasses.dataclass(frozen=True)
class Change:
    """A write to a key: op is "put" or "del". The last three are for maps within rows."""

    id: str
    index: int
    collection: str
    key: Any
    op: str
    value: Any
    owner: Any = None
    cleared: bool = False
    moved_from: Any = None


@dataclasses.dataclass(frozen=True)
class Lost:
    """Some events of the entries first to last are gone, so read the state again."""

    id: str
    first: int
    last: int


class Reader:
    """Takes the items of a stream, and connects it again after each failure."""

    def __init__(self, engine: Engine, subscription: Subscription,
                 on_status: Optional[StatusCallback], client: object) -> None:
        self._engine, self._subscription, self._on_status = engine, subscription, on_status
        self._client = client  # which would close the engine when it is collected
        self._is_closed = self._was_served = self._has_renewed = False
        self._failures = 0
        self._reported: Optional[bool] = None

    def __del__(self) -> None:
        engine, subscription = self._engine, self._subscription
        if engine.pid == os.getpid() and subscription.group:  # this thread may hold a lock
            engine.timer.after(0, lambda: engine.hub.detach(subscription))

    def is_online(self) -> bool:
        return self._subscription.group is not None and self._subscription.is_served

    def close(self) -> None:
        self._is_closed = True
        if self._engine.pid == os.getpid():
            self._engine.hub.detach(self._subscription)
            self._subscription.wake()

    async def next(self) -> Optional[Tuple[Any]]:
        """Returns the next item, or None once the stream is closed."""
        hub, s = self._engine.hub, self._subscription
        if self._engine.pid != os.getpid():
            raise RuntimeError("a stream cannot be read after fork; begin it in the child")
        while True:
            signal = self._engine.runtime.signal()
            taken = hub.take(s, signal.set)
            if self._is_closed or hub.is_closed:
                self.close()
                return None
            if self.is_online() or isinstance(taken, dict):
                self._failures, self._was_served = 0, True
                self._report(True, None)
            if isinstance(taken, dict):
                if taken.get("event") == "refused":
                    raise self._end(problem_in(taken))
                return (_item(s.kind, taken),)
            if taken is not None:
                await self._recover(taken)
            elif s.group is None and not s.unread and not s.problem:
                await self._attach()
            else:
                await signal.wait()

    async def _attach(self) -> None:
        token = await current_token(self._engine.settings, self._engine.runtime)
        if isinstance(token, Problem):
            await self._recover(token)
        else:
            self._engine.hub.attach(self._subscription, token)

    async def _recover(self, problem: Problem) -> None:
        """Waits for the next attempt, or raises the problem that ends the stream."""
        if problem.lacks_route:
            return
        self._was_served |= self._subscription.is_served
        may_pass = problem.is_transient() or problem.status >= 500
        if problem.status == 401 and callable(self._engine.settings.token):
            may_pass = self._was_served or not self._has_renewed  # the next token may be late
            self._has_renewed = True
        if not may_pass:
            raise self._end(problem)
        self._report(False, Refused(problem.code, problem.message))
        signal = self._engine.runtime.signal()
        self._subscription.wake = signal.set
        self._failures += 1
        if not self._is_closed:
            await signal.wait(problem.pause(self._failures))

    def _end(self, problem: Problem) -> Error:
        self.close()
        return Refused(problem.code, problem.message)

    def _report(self, is_online: bool, error: Optional[Error]) -> None:
        if is_online != self._reported:
            self._reported = is_online
            if self._on_status:
                self._on_status(is_online, error)


def _item(kind: str, message: Message) -> Union[Any, Event, Change, Lost]:
    if message.get("event") == "lost":
        return Lost(message["id"], message["from"], message["to"])
    v = message["value"]
    if kind == "follow":
        return v
    if kind == "watch":
        return Event(message["id"], v["index"], v["topic"], v.get("value"))
    return Change(message["id"], v["index"], v["collection"], v["key"], v["op"], v.get("value"),
                  v.get("owner"), v.get("cleared", False), v.get("from"))


class _Closable:
    def __init__(self, reader: Reader) -> None:
        self._reader = reader

    @property
    def online(self) -> bool:
        """Whether a node serves the stream now."""
        return self._reader.is_online()

    def close(self) -> None:
        """Ends the stream, and the loop that reads it. Any thread may call it."""
        self._reader.close()


class Stream(_Closable, Generic[T]):
    """An iterator that connects when it is first read, and goes on through any outage."""

    def __iter__(self) -> "Stream[T]":
        return self

    def __next__(self) -> T:
        item: Optional[Tuple[T]] = run_blocking(self._reader.next())
        if item is None:
            raise StopIteration
        return item[0]

    def __enter__(self) -> "Stream[T]":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncStream(_Closable, Generic[T]):
    """A Stream for async for."""

    def __aiter__(self) -> "AsyncStream[T]":
        return self

    async def __anext__(self) -> T:
        item: Optional[Tuple[T]] = await self._reader.next()
        if item is None:
            raise StopAsyncIteration
        return item[0]

    async def aclose(self) -> None:
        self.close()

    async def __aenter__(self) -> "AsyncStream[T]":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
