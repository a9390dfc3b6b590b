"""The two ways to wait.

The rules of calls and streams are coroutines that wait only through a Runtime. Those of Blocking
never suspend, so run_blocking needs no event loop.

Only code that runs in an event loop imports asyncio, so the program has loaded it already.
"""

import collections
import functools
import socket
from typing import (TYPE_CHECKING, Any, Awaitable, Callable, Coroutine, Deque, Optional, Protocol,
                    TypeVar, cast)

from ._foreign import Suppress
from ._jobs import Latch, is_ready, seconds_until

if TYPE_CHECKING:
    import asyncio

T = TypeVar("T")


class Signal(Protocol):
    """Wakes one waiter once."""

    def set(self) -> None:
        """May be called on any thread, before or after wait, and repeatedly."""

    async def wait(self, seconds: Optional[float] = None) -> None:
        """Returns after set, or after this time."""


class Runtime(Protocol):
    may_block: bool

    def signal(self) -> Signal:
        """Returns a signal that is not set."""

    async def resolve(self, token: Awaitable[T], deadline: float) -> T:
        """Returns the result of an async token function, or raises TimeoutError."""

    async def is_readable(self, sock: socket.socket, until: float) -> bool:
        """Reports whether a socket has become readable before a monotonic time."""


class Blocking:
    may_block = True

    def signal(self) -> Signal:
        return _ThreadSignal()

    async def resolve(self, token: Awaitable[T], deadline: float) -> T:
        raise AssertionError("a thread cannot await")

    async def is_readable(self, sock: socket.socket, until: float) -> bool:
        return is_ready(sock, False, seconds_until(until))


def run_blocking(rules: Coroutine[Any, Any, T]) -> T:
    try:
        rules.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("the rules have waited without their Runtime")


class _ThreadSignal(Latch):
    async def wait(self, seconds: Optional[float] = None) -> None:
        self.block(seconds)


def running_loop() -> "asyncio.AbstractEventLoop":
    return _loop_getter()()


@functools.lru_cache(None)
def _loop_getter() -> Callable[[], "asyncio.AbstractEventLoop"]:
    """Spares each call the statement import."""
    import asyncio
    return asyncio.get_running_loop


class Asyncio:
    may_block = False

    def __init__(self) -> None:
        self._waker: Optional[_Waker] = None

    def signal(self) -> Signal:
        waker, loop = self._waker, running_loop()
        if waker is None or waker.loop is not loop:
            waker = self._waker = _Waker(loop)
        return _LoopSignal(waker)

    async def resolve(self, token: Awaitable[T], deadline: float) -> T:
        """Unlike the wait_for of older versions of Python, it stays in the caller's task."""
        import asyncio
        task, is_late = asyncio.current_task(), False
        assert task

        def expire() -> None:
            nonlocal is_late
            is_late = bool(task and task.cancel())

        timer = running_loop().call_later(seconds_until(deadline), expire)
        try:
            return await token
        except asyncio.CancelledError:
            if not is_late or getattr(task, "uncancel", int)() > 0:  # others have cancelled it
                raise
            raise TimeoutError("the token function has not returned in time") from None
        finally:
            timer.cancel()

    async def is_readable(self, sock: socket.socket, until: float) -> bool:
        def end(has_come: bool) -> None:
            if not future.done():
                future.set_result(has_come)

        loop, descriptor = running_loop(), sock.fileno()
        future: "asyncio.Future[bool]" = loop.create_future()
        timer = loop.call_later(seconds_until(until), end, False)
        with Suppress(NotImplementedError):  # on Windows, the background thread has to wait
            try:
                loop.add_reader(descriptor, end, True)
                has_come = await future
                loop.remove_reader(descriptor)  # not in finally, which an exception could cut short
            except BaseException:
                loop.remove_reader(descriptor)
                raise
            finally:
                timer.cancel()
            return has_come
        return False


class _Waker:
    """Completes futures from other threads, and wakes the loop once for a whole batch."""

    def __init__(self, loop: "asyncio.AbstractEventLoop") -> None:
        self.loop = loop
        self._futures: Deque["asyncio.Future[None]"] = collections.deque()
        self._is_due = False

    def complete(self, future: "asyncio.Future[None]") -> None:
        self._futures.append(future)
        if not self._is_due:
            self._is_due = True
            with Suppress(RuntimeError):  # the loop is closed
                for _ in range(2):  # the exception of a signal handler may end one of them
                    self.loop.call_soon_threadsafe(self._drain)

    def _drain(self) -> None:
        self._is_due = False
        while self._futures:
            if not self._futures[0].done():
                self._futures[0].set_result(None)
            self._futures.popleft()


class _LoopSignal:
    def __init__(self, waker: _Waker) -> None:
        self._waker = waker
        self._future: "asyncio.Future[None]" = waker.loop.create_future()

    def set(self) -> None:
        self._waker.complete(self._future)

    async def wait(self, seconds: Optional[float] = None) -> None:
        timer = None if seconds is None else self._waker.loop.call_later(seconds, self.set)
        try:
            await self._future
        finally:
            if timer:
                timer.cancel()
