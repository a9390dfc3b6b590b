"""Reads the streams of a client in the background, many on one connection."""

import collections
import dataclasses
import random
import threading
import urllib.parse
from typing import Any, Callable, Deque, Dict, Iterator, List, Optional, Set, Tuple, Union

from ._answers import Outcome, Problem, cancelled, lost, problem_in, problem_of
from ._http import Interrupt, NoAnswer, Request
from ._nodes import Node, Nodes, Settings, segment
from ._threads import Timer
from ._values import decode, dump
from ._wire import headers_for, lines_of, option_headers

Message = Dict[str, Any]  # the data of an event of POST /v1/streams

MAX_STREAMS = 128  # on one connection; each new one makes the node run the others again
MAX_REQUEST_BYTES = 512 << 10
MAX_UNREAD_BYTES = 4 << 20  # of a watch; then it pauses until its reader has caught up
GATHER_SECONDS = 0.005  # for new streams to join the same request
LINGER_SECONDS = 1  # before a request is replaced to drop streams, or despite a slow one


class Subscription:
    """A stream and what its reader has yet to take. The lock of the Hub guards it."""

    def __init__(self, kind: str, name: str, args: Optional[bytes], options: Dict[str, Any],
                 after: Optional[str]) -> None:
        self.kind, self.name = kind, name  # kind: follow, watch or watch_keys
        self.args, self.options, self.after = args, options, after
        self.unread: Deque[Tuple[Message, int]] = collections.deque()  # with their sizes
        self.unread_bytes = 0
        self.group: Optional[_Group] = None
        self.is_served = False  # it has had a message since it was attached
        self.problem: Optional[Problem] = None  # why it was detached
        self.wake: Callable[[], None] = lambda: None
        self.size = len(self.line())

    def line(self) -> bytes:
        members = {self.kind: self.name, **self.options}
        if self.after:
            members["from"] = self.after
        return dump(members)[:-1] + (b',"args":%s}' % self.args if self.args else b"}")


class _Group:
    """The streams of one token that share a connection."""

    def __init__(self, token: str, is_single: bool) -> None:
        self.token, self.is_single = token, is_single  # single: for a node of version 0.5
        self.members: Dict[Subscription, None] = {}  # a set in order
        self.size = 0
        self.connection: Optional[_Connection] = None
        self.is_due = False  # a member is not on the connection yet
        self.delays: Set[float] = set()  # of the timers that will replace the connection

    def has_room(self, token: str, size: int) -> bool:
        fits = len(self.members) < MAX_STREAMS and self.size + size <= MAX_REQUEST_BYTES
        return fits and token == self.token and not self.is_single


class _Connection:
    """A request. Its set of streams is fixed, so a change of the group replaces it."""

    def __init__(self, group: _Group, node: Node) -> None:
        self.group, self.node, self.interrupt = group, node, Interrupt()
        self.members: List[Optional[Subscription]] = list(group.members)
        self.jitter = random.uniform(0.5, 1)  # streams that end together return together
        self.unheard = set(range(len(self.members)))  # those that have had no message yet


class Hub:
    """Connects streams. After a failure it detaches them, and their readers attach them again."""

    def __init__(self, settings: Settings, nodes: Nodes, timer: Timer) -> None:
        self._settings, self._nodes, self._timer = settings, nodes, timer
        self._lock = threading.Lock()
        self._groups: List[_Group] = []
        self.is_closed = False

    def attach(self, s: Subscription, token: str) -> None:
        self._timer.start()
        with self._lock:
            if self.is_closed:
                s.problem = cancelled(Outcome.UNSENT)
                return
            is_single = self._nodes.current.is_old()
            group = next((g for g in self._groups if g.has_room(token, s.size)), None)
            if group is None or is_single:
                group = _Group(token, is_single)
                self._groups.append(group)
            group.members[s], s.group, s.is_served = None, group, False
            group.size += s.size
            group.is_due = True
            self._reconnect(group)

    def detach(self, s: Subscription) -> None:
        with self._lock:
            self._detach(s, None)

    def take(self, s: Subscription, wake: Callable[[], None]) -> Union[Message, Problem, None]:
        """Returns what is next for the reader. Otherwise, wake is called after the next change."""
        with self._lock:
            s.wake = wake
            if s.unread:
                message, size = s.unread.popleft()
                s.unread_bytes -= size
                return message
            problem, s.problem = s.problem, None
            return problem

    def close(self) -> None:
        with self._lock:
            self.is_closed = True
            for s in [s for group in self._groups for s in group.members]:
                self._detach(s, cancelled(Outcome.UNSENT))

    def _detach(self, s: Subscription, problem: Optional[Problem]) -> None:
        group = s.group
        if group is None:
            return
        del group.members[s]
        group.size -= s.size
        s.problem, s.group = problem, None
        s.wake()
        connection = group.connection
        if connection:  # s gets nothing more from it, even if it joins the group again
            connection.members = [None if m is s else m for m in connection.members]
        if not group.members:
            self._groups.remove(group)
            if connection:
                connection.interrupt.set()
        elif connection:
            self._reconnect(group)

    def _reconnect(self, group: _Group) -> None:
        """Plans a new request for a group that has changed.

        The old one must answer or fail first, and its slow streams get some time. Otherwise
        frequent changes would keep the client at a quiet node, or a slow query from ever answering.
        """
        old = group.connection
        if old and len(old.unheard) == len(old.members):
            return
        seconds = GATHER_SECONDS if group.is_due and not (old and old.unheard) else LINGER_SECONDS
        if seconds in group.delays:
            return
        group.delays.add(seconds)

        def replace() -> None:
            with self._lock:
                if group.connection is not old or not group.members:
                    return
                if old:
                    old.interrupt.set()
                new = group.connection = _Connection(group, self._nodes.current)
                group.is_due = False
                group.delays.clear()
                request = self._request(group)
            threading.Thread(target=self._read, args=(new, request), name="tidelock streams",
                             daemon=True).start()

        self._timer.after(seconds, replace)

    def _request(self, group: _Group) -> Request:
        headers, silence = headers_for(group.token, self._settings.attempt), self._settings.silence
        if not group.is_single:
            body = b"\n".join(s.line() for s in group.members)
            return Request("POST", "/streams", body, headers, silence)
        s = next(iter(group.members))
        headers.update(option_headers(s.options))
        if s.after:
            headers["Last-Event-ID"] = s.after
        if s.kind == "follow":
            return Request("POST", f"/queries/{segment(s.name)}?follow", s.args, headers, silence)
        path = f"/{s.kind.replace('_', '-')}/{urllib.parse.quote(s.name, safe='')}"
        return Request("GET", path, None, headers, silence)

    def _read(self, c: _Connection, request: Request) -> None:
        problem = lost(NoAnswer(f"{c.node.url}: the stream has ended", True))
        try:
            with c.node.connections.open(request, c.interrupt) as response:
                content_type = response.headers.get_content_type()
                if response.status != 200 or content_type != "text/event-stream":
                    problem = problem_of(response, c.node.url)
                else:
                    for fields in _events(response.read1):
                        data = decode(fields[b"data"])
                        message = _single(fields, data, request) if c.group.is_single else data
                        self._deliver(c, message, len(fields[b"data"]))
        except NoAnswer as error:
            problem = lost(error)
        finally:
            self._fail(c, problem)

    def _deliver(self, c: _Connection, message: Message, size: int) -> None:
        with self._lock:
            if c.interrupt.is_set:
                return
            if message["stream"] in c.unheard:
                c.unheard.remove(message["stream"])
                if c.group.is_due or len(c.group.members) < len(c.members):
                    self._reconnect(c.group)
            s, event = c.members[message["stream"]], message.get("event")
            if s is None:
                return
            if event == "end":
                problem = problem_in(message)
                if problem.is_transient():
                    self._nodes.leave(c.node)
                self._detach(s, dataclasses.replace(problem, jitter=c.jitter))
                return
            s.after, s.is_served = message["id"], True
            if event in (None, "lost", "refused"):
                if s.kind == "follow":
                    s.unread.clear()
                    s.unread_bytes = 0
                s.unread.append((message, size))
                s.unread_bytes += size
            if s.kind != "follow" and s.unread_bytes > MAX_UNREAD_BYTES:
                self._detach(s, None)
            s.wake()

    def _fail(self, c: _Connection, problem: Problem) -> None:
        with self._lock:
            if c.interrupt.is_set:
                return
            problem.lacks_route &= not c.group.is_single
            if problem.outcome is Outcome.UNKNOWN:  # what a proxy says does not end a stream
                problem.status = 0
            if problem.lacks_route:
                c.node.mark_old()
            elif problem.is_transient():
                self._nodes.leave(c.node)
            c.group.connection = None
            for s in list(c.group.members):
                self._detach(s, problem)


def _events(read: Callable[[int], bytes]) -> Iterator[Dict[bytes, bytes]]:
    """Yields the fields of each server-sent event that has data."""
    fields: Dict[bytes, bytes] = {}
    for lines in lines_of(read):
        for line in lines:
            if line:
                name, _, value = line.partition(b": ")
                fields[name] = value
                continue
            if b"data" in fields:
                yield fields
            fields = {}


def _single(fields: Dict[bytes, bytes], data: Message, request: Request) -> Message:
    """Converts an event of a request for one stream."""
    message = {name.decode(): fields[name].decode() for name in (b"id", b"event") if name in fields}
    if "id" not in message:
        status = 401 if data["error"] == "unauthenticated" else 403
        return {**data, "stream": 0, "event": "end", "status": status}
    is_of_watch = "event" not in message and request.method == "GET"
    return {**({"value": data} if is_of_watch else data), **message, "stream": 0}
