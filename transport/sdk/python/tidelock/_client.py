"""The two clients."""

import copy
import os
import ssl
import weakref
from typing import (Any, AsyncIterator, Dict, Generic, Iterable, Iterator, List, Literal,
                    Mapping, Optional, Set, Tuple, Type, TypeVar, Union, cast, get_args)

from . import _streams
from ._calls import refuse_text
from ._engine import Engine
from ._errors import Refused
from ._hub import Subscription
from ._machines import Machine, checked_machine
from ._nodes import DEFAULT_TIMEOUT, Settings, base_url, checked_name
from ._pages import Pager
from ._runtime import Asyncio, Blocking, Runtime, run_blocking, running_loop
from ._streams import AsyncStream, Reader, StatusCallback, Stream
from ._tokens import Token
from ._values import Args, Encode, encode_args
from ._wire import duration

T = TypeVar("T")
C = TypeVar("C", bound="_Base")

ReadLevel = Literal["linearizable", "lease", "bounded", "stale"]

_Events = Union["_streams.Event", "_streams.Lost"]
_Changes = Union["_streams.Change", "_streams.Lost"]

_READ_LEVELS = get_args(ReadLevel)
_TIMES = "attempt", "timeout", "silence"


class _Option(Generic[T]):
    """An option that may be read and changed as an attribute of the client."""

    def __set_name__(self, owner: Type["_Base"], name: str) -> None:
        self._name = name

    def __get__(self, client: "_Base", owner: object = None) -> T:
        return cast(T, self if client is None else getattr(client._settings, self._name))

    def __set__(self, client: "_Base", value: T) -> None:
        if client._view:
            raise AttributeError(f"a view shares {self._name} with its client; set it there")
        if self._name in _TIMES:
            refuse_text(self._name, value)
        setattr(client._settings, self._name, value)
        client._engine().hub.wake_all()  # their readers compare the token


class _View:
    """What the result of on has of its own."""

    def __init__(self, client: "_Base", name: str) -> None:
        self.client, self._engine = client, client._engine()
        self._machine = self._engine.machines.get(name)
        self._readers: Set["weakref.ref[Reader]"] = set()  # no WeakSet: threads share it
        self.is_closed = False

    def target(self) -> Tuple[Engine, Machine]:
        engine = self.client._engine()
        if engine is not self._engine:  # after a fork
            self._machine, self._engine = engine.machines.get(self._machine.name), engine
        return engine, self._machine

    def add(self, reader: Reader) -> None:
        self._readers.add(weakref.ref(reader, self._readers.discard))
        if self.is_closed:
            reader.close()

    def close(self) -> None:
        self.is_closed = True
        for ref in self._readers.copy():
            if reader := ref():
                reader.close()


class _Base:
    _runtime: Type[Runtime]
    _view: Optional[_View] = None  # None: it is no view

    token: _Option[Token] = _Option()
    attempt: _Option[float] = _Option()
    timeout: _Option[float] = _Option()
    silence: _Option[float] = _Option()

    def __init__(self, urls: Union[str, Iterable[str]], *, token: Token = None,
                 machine: Optional[str] = None, attempt: float = 5,
                 timeout: float = DEFAULT_TIMEOUT, silence: float = 15,
                 tls: Optional[ssl.SSLContext] = None, encode: Optional[Encode] = None) -> None:
        """Connects to nothing yet.

        token is a string, or a function that returns one. The times are in seconds: a node has
        attempt to answer, a call ends after timeout, and a stream may be quiet for silence.
        The default timeout does not count the time that a call is queued while answers arrive.
        encode converts a value of a type that the package does not know.
        """
        settings = Settings(token, attempt, timeout, silence, tls, encode)
        del token  # or the traceback of a mistake below would have it
        is_one = isinstance(urls, str) or not hasattr(urls, "__iter__")
        bases = [base_url(url, machine) for url in ([cast(str, urls)] if is_one else urls)]
        if not bases:
            raise ValueError("a client needs at least one URL")
        for name in _TIMES:
            refuse_text(name, getattr(settings, name))
        if not 0 < attempt <= 60:
            raise ValueError(f"attempt must be above 0 and at most 60 seconds, got {attempt}")
        if tls is not None and not isinstance(tls, ssl.SSLContext):
            raise TypeError("tls must be an ssl.SSLContext, such as ssl.create_default_context("
                            f'cafile="ca.pem"), got {type(tls).__name__}')
        if encode is not None and not callable(encode):
            raise TypeError(f"encode must be a function, got {type(encode).__name__}")
        if timeout != timeout:
            raise ValueError("timeout must be a number of seconds, got nan")
        settings.urls = bases
        self.__setstate__(settings)

    def __repr__(self) -> str:
        urls = self.urls if hasattr(self, "_settings") else []  # none if __init__ has failed
        return f"<tidelock.{type(self).__name__} of {', '.join(urls)}>"

    def __getstate__(self) -> Settings:
        """A copy, also one in another process, has connections and sessions of its own."""
        settings = copy.copy(self._settings)
        settings.urls = self.urls
        return settings

    def __setstate__(self, settings: Settings) -> None:
        self._settings = settings
        self._start()

    @property
    def urls(self) -> List[str]:
        """The URLs below which the machine is served."""
        if self._view:
            engine, machine = self._view.target()
            return [root + machine.path for root in engine.nodes.roots]
        return list(self._settings.urls)

    @property
    def index(self) -> int:
        """The highest log index of a result of call or query, for at_least."""
        return self._target()[1].index

    def on(self: C, machine: str) -> C:
        """Returns a view: a client of another machine that shares everything with this one.

        It is cheap, sends nothing, and need not be closed. Its options are those of the client.
        """
        view = object.__new__(type(self))
        vars(view).update(vars(self))  # with the attributes of a subclass
        client: _Base = self
        view._view = _View(self._view.client if self._view else client, machine)
        return view

    def _start(self) -> Engine:
        engine = self._own = Engine(self._settings, self._runtime())
        weakref.finalize(self, engine.discard).atexit = False
        return engine

    def _engine(self) -> Engine:
        if self._view:
            return self._view.client._engine()
        engine = self._own
        return engine if engine.pid == os.getpid() else self._start()

    def _target(self) -> Tuple[Engine, Machine]:
        if self._view:
            return self._view.target()
        engine = self._engine()
        return engine, engine.machines.own

    def _open_target(self) -> Tuple[Engine, Machine]:
        """Is _target for a call."""
        if not self._view:
            engine = self._engine()
            return engine, engine.machines.own
        if self._view.is_closed:
            raise Refused("cancelled", "the view is closed")
        return self._view.target()

    async def _create(self, name: str, like: str, max_size: Optional[int], replicas: Optional[int],
                      key: object, timeout: Optional[float]) -> bool:
        body: Dict[str, Any] = {"like": checked_machine(like)}
        for option, number in ("max_size", max_size), ("replicas", replicas):
            if number is not None:
                if isinstance(number, bool) or not isinstance(number, int):
                    raise TypeError(f"{option} must be an int, got {type(number).__name__}")
                body[option] = number
        engine = self._open_target()[0]
        return await engine.calls.create(engine.machines.get(name), body, key, timeout)

    async def _drop(self, name: str, key: object, timeout: Optional[float]) -> bool:
        engine = self._open_target()[0]
        return await engine.calls.drop(engine.machines.get(name), key, timeout)

    def _read(self, engine: Engine, s: Subscription, on_status: Optional[StatusCallback]) -> Reader:
        reader = Reader(engine, s, on_status, self)
        if self._view:
            self._view.add(reader)
        return reader

    def _follow(self, name: str, args: Args, read: Optional[ReadLevel],
                on_status: Optional[StatusCallback]) -> Reader:
        text = encode_args(args, self._settings.encode)
        engine, machine = self._target()
        s = Subscription(machine, "follow", checked_name(name), text, _options(read), None)
        return self._read(engine, s, on_status)

    def _watch(self, kind: str, name: Optional[str], after: Optional[str],
               on_status: Optional[StatusCallback]) -> Reader:
        if after is not None and not isinstance(after, str):
            raise TypeError(f"after must be the id of an event, which is a str, got {after!r}")
        if after is not None and not (after.isascii() and after.replace(".", "").isalnum()):
            raise ValueError(f"after must be the id of an event, got {after!r}")
        if after and after.isdigit():  # to a node, that is the position before the entry's events
            after = str(int(after) + 1)
        engine, machine = self._target()
        s = Subscription(machine, kind, name or "", None, {}, after)
        return self._read(engine, s, on_status)


class Client(_Base):
    """Calls a machine at any of its nodes or gateways. Threads and forks may share it."""

    _runtime = Blocking

    def call(self, name: str, args: Args = (), *, key: object = None,
             wait: Optional[float] = None, timeout: Optional[float] = None) -> Any:
        """Runs a command at most once, and returns its result, or raises Refused or Unknown.

        key is an idempotency key, or that of an Unknown. The script may wait for wait seconds.
        The call ends within timeout plus wait; timeout is by default that of the client.
        """
        engine, machine = self._open_target()
        return run_blocking(engine.calls.command(machine, name, args, key, wait, timeout))

    def query(self, name: str, args: Args = (), *, read: Optional[ReadLevel] = None,
              max_stale: Optional[float] = None, at_least: Optional[int] = None,
              timeout: Optional[float] = None) -> Any:
        """Returns the result of a query, or raises Refused."""
        options = _options(read, max_stale, at_least)
        engine, machine = self._open_target()
        return run_blocking(engine.calls.query(machine, name, args, options, timeout))

    def pages(self, name: str, args: Optional[Mapping[str, object]] = None, *,
              cursor: str = "cursor", after: str = "after",
              read: Optional[ReadLevel] = None, timeout: Optional[float] = None) -> Iterator[Any]:
        """Yields the results of a query, passing the field cursor of each as the next after."""
        following: Optional[Mapping[str, object]] = args or {}
        pager = Pager(self._settings, name)
        while following is not None:
            with pager.turn():
                page = self.query(name, following, read=read, timeout=timeout)
            following = _next_page(following, page, cursor, after)
            yield page

    def follow(self, name: str, args: Args = None, *, read: Optional[ReadLevel] = None,
               on_status: Optional[StatusCallback] = None) -> Stream[Any]:
        """Yields the result of a query, and then the newest one whenever it has changed."""
        return Stream(self._follow(name, args, read, on_status))

    def watch(self, topic: Optional[str] = None, *, after: Optional[str] = None,
              on_status: Optional[StatusCallback] = None) -> Stream[_Events]:
        """Yields the events of a topic, or of all, after the one with an id.

        Without one, it begins at its first read, or before the next command of this client.
        """
        return Stream(self._watch("watch", topic, after, on_status))

    def watch_keys(self, prefix: str = "", *, after: Optional[str] = None,
                   on_status: Optional[StatusCallback] = None) -> Stream[_Changes]:
        """Is watch for the changes of the keys with a prefix."""
        return Stream(self._watch("watch_keys", prefix, after, on_status))

    def create_machine(self, name: str, *, like: str, max_size: Optional[int] = None,
                       replicas: Optional[int] = None, key: object = None,
                       timeout: Optional[float] = None) -> bool:
        """Creates a machine with the script of the machine like, and waits until it takes writes.

        It returns False if that machine existed, and raises Refused or Unknown. max_size is in
        bytes. A repetition with the key of the call that has created the machine returns True.
        """
        return run_blocking(self._create(name, like, max_size, replicas, key, timeout))

    def drop_machine(self, name: str, *, key: Optional[str] = None,
                     timeout: Optional[float] = None) -> bool:
        """Deletes a machine with its data, and reports whether there was one.

        With the key of its Unknown, a repetition never drops a later machine of the name.
        """
        return run_blocking(self._drop(name, key, timeout))

    def close(self) -> None:
        """Ends all calls and streams, or only the streams of a view. Later calls are refused."""
        (self._view or self._engine()).close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient(_Base):
    """A Client for asyncio. Its token function may be async. A background thread does its I/O."""

    _runtime = Asyncio

    async def call(self, name: str, args: Args = (), *, key: object = None,
                   wait: Optional[float] = None, timeout: Optional[float] = None) -> Any:
        """See Client.call. A command whose task is cancelled may still be applied."""
        engine, machine = self._open_target()
        return await engine.calls.command(machine, name, args, key, wait, timeout)

    async def query(self, name: str, args: Args = (), *, read: Optional[ReadLevel] = None,
                    max_stale: Optional[float] = None, at_least: Optional[int] = None,
                    timeout: Optional[float] = None) -> Any:
        """See Client.query."""
        options = _options(read, max_stale, at_least)
        engine, machine = self._open_target()
        return await engine.calls.query(machine, name, args, options, timeout)

    async def pages(self, name: str, args: Optional[Mapping[str, object]] = None, *,
                    cursor: str = "cursor", after: str = "after", read: Optional[ReadLevel] = None,
                    timeout: Optional[float] = None) -> AsyncIterator[Any]:
        """See Client.pages."""
        following: Optional[Mapping[str, object]] = args or {}
        pager = Pager(self._settings, name)
        while following is not None:
            with pager.turn():
                page = await self.query(name, following, read=read, timeout=timeout)
            following = _next_page(following, page, cursor, after)
            yield page

    def follow(self, name: str, args: Args = None, *, read: Optional[ReadLevel] = None,
               on_status: Optional[StatusCallback] = None) -> AsyncStream[Any]:
        """See Client.follow."""
        return AsyncStream(self._follow(name, args, read, on_status))

    def watch(self, topic: Optional[str] = None, *, after: Optional[str] = None,
              on_status: Optional[StatusCallback] = None) -> AsyncStream[_Events]:
        """See Client.watch."""
        return AsyncStream(self._watch("watch", topic, after, on_status))

    def watch_keys(self, prefix: str = "", *, after: Optional[str] = None,
                   on_status: Optional[StatusCallback] = None) -> AsyncStream[_Changes]:
        """See Client.watch_keys."""
        return AsyncStream(self._watch("watch_keys", prefix, after, on_status))

    async def create_machine(self, name: str, *, like: str, max_size: Optional[int] = None,
                             replicas: Optional[int] = None, key: object = None,
                             timeout: Optional[float] = None) -> bool:
        """See Client.create_machine."""
        return await self._create(name, like, max_size, replicas, key, timeout)

    async def drop_machine(self, name: str, *, key: Optional[str] = None,
                           timeout: Optional[float] = None) -> bool:
        """See Client.drop_machine."""
        return await self._drop(name, key, timeout)

    async def close(self) -> None:
        """See Client.close."""
        if self._view:
            self._view.close()
        else:
            await running_loop().run_in_executor(None, self._engine().close)

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


def _options(read: Optional[ReadLevel], max_stale: Optional[float] = None,
             at_least: Optional[int] = None) -> Dict[str, Any]:
    options: Dict[str, Any] = {}
    if read is not None:
        if read not in _READ_LEVELS:
            raise ValueError(f"read must be one of {_READ_LEVELS}, got {read!r}")
        options["read"] = read
    if max_stale is not None:
        options["max_stale"] = duration(max_stale)
    if at_least:
        options["at_least"] = int(at_least)
    return options


def _next_page(args: Mapping[str, object], page: object, cursor: str,
               after: str) -> Optional[Mapping[str, object]]:
    """Returns the arguments for the page after this one, unless it is the last."""
    if page and not isinstance(page, dict):
        raise TypeError(f"a page must be a dict with the key {cursor}, got {type(page).__name__}")
    place = page.get(cursor) if isinstance(page, dict) else None
    if place is not None and place == args.get(after):
        raise ValueError(f"the query has returned the {cursor} that it got as {after}")
    return None if place is None else {**args, after: place}
