"""Streams as their readers see them, and the rules by which they go on."""

import functools
import math
import os
import sys
import time
from typing import (TYPE_CHECKING, Any, Awaitable, Callable, Dict, Generic, Optional, Tuple,
                    TypeVar, Union)

from . import _tokens as tokens
from ._calls import checked_timeout
from ._engine import Engine
from ._errors import Error, Refused
from ._hub import Message, Subscription
from ._identities import Verdict
from ._lanes import Attempt
from ._outcomes import Problem, of_line, of_streams
from ._runtime import run_blocking, running_loop

if TYPE_CHECKING:
    import asyncio

    from ._items import Change as Change, Event as Event, Lost as Lost  # noqa: F401

T = TypeVar("T")

MIN_ASK_SECONDS = 1  # for the last token that a stream asks for before it ends
MAX_RESTARTS = 3  # in a row, for a claim outside the identity; see Reader._must_restart

ITEMS = "Change", "Event", "Lost"  # the names that _items.py gives this module at their first use

StatusCallback = Callable[[bool, Optional[Error]], object]


@functools.lru_cache(None)
def _load_items() -> Any:
    from . import _items
    return _items


if not TYPE_CHECKING:
    def __getattr__(name):
        if name not in ITEMS:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(_load_items(), name)

if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_load_items)  # a child would wait for ever for a half-done import


class Reader:
    """Takes the items of a stream, and connects it again after each failure.

    A stream belongs to the identity for which it is made. At each read, and whenever it wakes up,
    the reader asks for the token again, and ends the stream if the identity has changed. While the
    token function raises, the stream goes on with its last token, until a node rejects that.
    """

    def __init__(self, engine: Engine, subscription: Subscription,
                 on_status: Optional[StatusCallback], client: object) -> None:
        self._engine, self._subscription, self._on_status = engine, subscription, on_status
        self._client = client  # which would close the engine when it is collected
        self._is_closed = self._was_served = self._has_renewed = False
        self._failures, self._retry_at, self._made_at = 0, 0.0, time.monotonic()
        self._skipped = 0  # the addresses that have taken no connection in this attempt
        self._reported: Optional[bool] = None
        self._reported_code: Optional[str] = None
        self._source = engine.settings.token  # what has given the last token
        self._tokenless = 0.0  # the seconds of waiting for a valid token
        self._routeless = 0.0  # likewise, for a proxy to pass the first request
        self._prepared: Optional[Tuple[Any]] = None  # the next item
        self._question: Optional[Attempt] = None  # about the identity of a new token
        self._attached_with: Optional[tokens.Secret] = None  # the token of the unread items
        self._restarts: Dict[str, int] = {}  # by the claim that has caused them
        self._asking = _find_user(engine, subscription)
        if subscription.kind != "follow" and subscription.after is None:
            subscription.machine.unplaced[subscription] = None

    def __del__(self) -> None:
        engine, subscription = self._engine, self._subscription
        subscription.machine.unplaced.pop(subscription, None)
        if engine.pid == os.getpid() and subscription.group:  # this thread may hold a lock
            engine.loop.after(0, lambda: engine.hub.detach(subscription))

    def is_online(self) -> bool:
        return self._subscription.group is not None and self._subscription.is_served

    def close(self) -> None:
        self._is_closed = True
        if self._engine.pid == os.getpid():
            self._subscription.machine.unplaced.pop(self._subscription, None)
            self._engine.hub.detach(self._subscription)
            self._subscription.wake()

    async def next(self, timeout: Optional[float]) -> Optional[Tuple[Any]]:
        """Returns the next item, or None once the stream is closed. It may raise TimeoutError."""
        deadline = math.inf if timeout is None else time.monotonic() + checked_timeout(timeout)
        hub, s = self._engine.hub, self._subscription
        self._refuse_fork()
        if self._prepared and not self._is_closed:
            prepared, self._prepared = self._prepared, None
            return prepared
        while True:
            signal = self._engine.runtime.signal()
            s.wake = signal.set
            if self._is_closed or hub.is_closed:
                self.close()
                return None
            is_asking = self._is_asking()
            if not is_asking and time.monotonic() >= self._retry_at:
                item = await self._advance(deadline)
                if item:
                    return item
            now = time.monotonic()
            if now >= deadline:
                raise TimeoutError(f"the stream has had no item for {timeout} seconds")
            if now < self._retry_at:
                await signal.wait(min(self._retry_at, deadline) - now)
            elif is_asking or self._awaits_node():
                await signal.wait(None if timeout is None else deadline - now)
                if is_asking and s.token is None:
                    self._tokenless += time.monotonic() - now

    async def prepare(self, wake: Callable[[], None]) -> Optional[float]:
        """Makes a step toward the next item. It returns None if next would now return at once.

        Otherwise it returns the time for the next step, which is also due when wake is called.
        """
        s = self._subscription
        self._refuse_fork()
        s.wake = wake
        if self._is_closed or self._engine.hub.is_closed:
            return None
        if not self._prepared and time.monotonic() >= self._retry_at:
            self._prepared = await self._advance(math.inf)
        if self._prepared:
            return None
        is_waiting = self._awaits_node() and time.monotonic() >= self._retry_at
        return math.inf if is_waiting else self._retry_at

    def _awaits_node(self) -> bool:
        """Reports whether the next step needs an answer, which will wake the reader."""
        if self._question:
            return self._question.answer is None
        return self._subscription.group is not None and not self._subscription.unread

    def _refuse_fork(self) -> None:
        if self._engine.pid != os.getpid():
            raise RuntimeError("a stream cannot be read after fork; begin it in the child")

    def _is_asking(self) -> bool:
        """Reports whether the task of _find_user is still worth waiting for."""
        task = self._asking
        return task is not None and not task.done() and task.get_loop().is_running()

    def _last_token(self) -> Optional[tokens.Secret]:
        """Returns the last token of the stream's user, unless the token function was replaced."""
        return self._subscription.token if self._source is self._engine.settings.token else None

    async def _ask(self, deadline: float) -> Union[tokens.Secret, Problem, None]:
        """Returns the token with which the reader may go on, or None at the reader's deadline.

        If the token function raises, that is the last token. If the function only takes long, the
        reader may be another user, so it gets no token.
        """
        engine, began = self._engine, time.monotonic()
        asked = tokens.ask(engine.settings)
        if not isinstance(asked, (tokens.Secret, Problem)):
            left = _patience(engine) - (0 if self._on_status else self._tokenless)
            end = min(deadline, began + max(left, MIN_ASK_SECONDS))
            asked = await tokens.resolve(asked, engine.runtime, end)
        if isinstance(asked, tokens.Secret):
            return asked
        last = self._last_token()
        has_valid_token = last not in (None, self._subscription.refused)
        if has_valid_token and asked.is_transient() and not asked.is_token_late:
            return last
        self._tokenless += time.monotonic() - began
        is_cut_short = asked.is_token_late and time.monotonic() >= deadline
        return None if is_cut_short and self._tokenless < _patience(engine) else asked

    async def _advance(self, deadline: float) -> Optional[Tuple[Any]]:
        """Checks the user. Then it takes an item, deals with a failure, or connects."""
        engine, s = self._engine, self._subscription
        token = await self._ask(deadline)
        if isinstance(token, tokens.Secret):
            if not await self._admit(token, deadline):
                return None
            s.token, self._source = token, engine.settings.token
        if token is None or self._is_closed:
            return None
        if isinstance(token, Problem):
            self._recover(token)
            return None
        taken = engine.hub.take(s)
        if self.is_online() or isinstance(taken, dict):
            self._note_online()
        if isinstance(taken, dict):
            if taken.get("event") == "refused":
                raise self._end(of_line(taken))
            return (_item(s.kind, taken),)
        if taken is not None:
            self._recover(taken)
        elif s.group is None and not s.unread and not s.problem:
            self._attached_with = token
            engine.hub.attach(s, token)
        return None

    async def _admit(self, token: tokens.Secret, deadline: float) -> bool:
        """Reports whether the stream may go on with a token now. It raises if it never may."""
        s, attached = self._subscription, self._attached_with
        old = s.token if attached is None else attached
        if old is None or old == token:
            self._question = None
            if s.is_served:
                self._restarts.clear()
            return True
        verdict = self._engine.identities.compare(old, token, self._question)
        if verdict is None:
            self._inquire(token)
            return False
        self._question = None
        if verdict is Verdict.OTHER:
            self.close()
            raise Refused("user_changed", "the token is no longer that of the stream's user")
        if attached and await self._must_restart(attached, token, verdict, deadline):
            self._attached_with = None
            self._engine.hub.rewind(s, verdict is Verdict.UNTOLD)
        return True

    async def _must_restart(self, attached: tokens.Secret, token: tokens.Secret, verdict: Verdict,
                            deadline: float) -> bool:
        """Reports whether a node has to check a new token, as any claim may open a machine.

        Two kinds of claim do not count, or the stream would never get an item: one that is new in
        each token, such as a nonce, and one that changes during each request, such as a time.
        """
        if changed := tokens.changed_claims(attached, token):
            following = await self._ask(deadline)
            if isinstance(following, tokens.Secret) and following.user == token.user:
                changed -= tokens.changed_claims(token, following)
        if verdict is Verdict.UNTOLD:  # any of the claims may be the tenant
            return bool(changed)
        if self._subscription.is_served:
            self._restarts = {name: self._restarts.get(name, 0) + 1 for name in changed}
        return any(self._restarts.get(name, 0) <= MAX_RESTARTS for name in changed)

    def _inquire(self, token: tokens.Secret) -> None:
        """Asks a node about a token in the background, or deals with the failure of that."""
        engine, s, question = self._engine, self._subscription, self._question
        answer = question.answer if question else None
        if isinstance(answer, Problem):
            self._question = None
            if question and answer.status == 401:
                s.refused = question.token
            self._recover(of_streams(answer))
        elif question is None or answer is not None:
            deadline = time.monotonic() + _patience(engine)
            self._question = engine.identities.question(s.machine, token, deadline,
                                                        lambda: s.wake())
            engine.dispatcher.submit(self._question, False)

    def _recover(self, problem: Problem) -> None:
        """Plans the next attempt, or raises the problem that ends the stream."""
        if problem.is_rerouted or self._engine.hub.is_closed:
            return
        if self._skipped < problem.other_addresses:  # one attempt may dial all of a name
            self._skipped += 1
            return
        self._skipped = 0
        self._was_served |= self._subscription.is_served
        may_pass = problem.is_transient() or problem.status >= 500
        if problem.is_mistake:  # once a stream has worked, that is a kind of outage
            may_pass = self._was_served or not self._engine.nodes.are_all_mistaken(self._made_at)
        if problem.status == 401 and callable(self._engine.settings.token):
            may_pass = self._was_served or not self._has_renewed  # the next token may be late
            self._has_renewed = True
        elif problem.status == 401:  # the token may have been set since
            may_pass = tokens.ask(self._engine.settings) != self._subscription.refused
        is_of_token = problem.status == 401 or problem.code == "no_token"
        is_locked_out = is_of_token and self._tokenless >= _patience(self._engine)
        is_of_route = problem.is_hidden() and not self._was_served
        lacks_route = is_of_route and self._routeless >= _patience(self._engine)
        # Without on_status, the reader would never learn why it gets nothing.
        if not may_pass or (is_locked_out or lacks_route) and not self._on_status:
            raise self._end(problem)
        self._failures += 1
        pause = problem.pause(self._failures)
        self._retry_at = time.monotonic() + pause
        self._tokenless = self._tokenless + pause if is_of_token else 0
        self._routeless = self._routeless + pause if is_of_route else 0
        if is_locked_out and problem.code != self._reported_code:
            self._reported = None  # it has gone offline for another cause
        self._report(False, Refused(problem.code, problem.message))

    def _end(self, problem: Problem) -> Error:
        self.close()
        return Refused(problem.code, problem.message)

    def _note_online(self) -> None:
        self._failures, self._skipped, self._tokenless, self._was_served = 0, 0, 0, True
        self._report(True, None)

    def _report(self, is_online: bool, error: Optional[Error]) -> None:
        if is_online != self._reported:
            self._reported, self._reported_code = is_online, error.code if error else None
            if self._on_status:
                self._on_status(is_online, error)


def _patience(engine: Engine) -> float:
    """Returns the seconds for which a stream waits for a token or a route."""
    return max(engine.settings.timeout, engine.settings.attempt)


def _find_user(engine: Engine, s: Subscription) -> Optional["asyncio.Task[None]"]:
    """Gives a new stream the token of its maker. An async token function needs a task for that.

    If there is no token yet, or no event loop for that task, the user is that of the first read.
    """
    asked = tokens.ask(engine.settings)
    if isinstance(asked, (tokens.Secret, Problem)):
        _bind(s, asked)
        return None
    pending: Awaitable[Optional[str]] = asked
    if engine.runtime.may_block or not _has_event_loop():
        tokens.drop(pending)
        return None

    async def finish() -> None:
        deadline = time.monotonic() + _patience(engine)
        _bind(s, await tokens.resolve(pending, engine.runtime, deadline))

    def end(_: object) -> None:
        tokens.drop(pending)  # the task may have been cancelled before it began
        s.wake()

    task = running_loop().create_task(finish())
    task.add_done_callback(end)
    return task


def _bind(s: Subscription, token: Union[tokens.Secret, Problem]) -> None:
    if isinstance(token, tokens.Secret) and token:
        s.token = token


def _has_event_loop() -> bool:
    try:
        return "asyncio" in sys.modules and running_loop().is_running()
    except RuntimeError:
        return False


def _item(kind: str, message: Message) -> Any:
    if message.get("event") == "lost":
        return _load_items().Lost(message["id"], message["from"], message["to"])
    v = message["value"]
    if kind == "follow":
        return v
    if kind == "watch":
        return _load_items().Event(message["id"], v["index"], v["topic"], v.get("value"))
    return _load_items().Change(
        message["id"], v["index"], v["collection"], v["key"], v["op"], v.get("value"),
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
        return self.next()

    def next(self, timeout: Optional[float] = None) -> T:
        """Returns the next item. After timeout seconds it raises TimeoutError, and stays usable."""
        item: Optional[Tuple[T]] = run_blocking(self._reader.next(timeout))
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
        return await self.next()

    async def next(self, timeout: Optional[float] = None) -> T:
        """See Stream.next."""
        item: Optional[Tuple[T]] = await self._reader.next(timeout)
        if item is None:
            raise StopAsyncIteration
        return item[0]

    async def aclose(self) -> None:
        self.close()

    async def __aenter__(self) -> "AsyncStream[T]":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
