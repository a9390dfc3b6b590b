"""Reads the streams of a client in the background, many on one connection."""

import collections
import dataclasses
import random
import threading
from typing import Any, Callable, Deque, Dict, Iterable, List, Optional, Set, Tuple, Union

from . import _outcomes as outcomes
from ._http import NoAnswer, Request
from ._jobs import Interrupt, Loop
from ._nodes import Node, Nodes, Settings, segment
from ._outcomes import Problem
from ._sockets import Patience
from ._tokens import Secret
from ._values import dump
from ._wire import (Events, headers_for, is_stream, message_of, option_headers, problem_of,
                    watch_path)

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
        self.token: Optional[Secret] = None  # the last one of its user; None: not known yet
        self.lost_from = 0  # a command has gone ahead of its position, from this index on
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

    def __init__(self, token: Secret, is_single: bool) -> None:
        self.token, self.is_single = token, is_single  # single: for a node of version 0.5
        self.members: Dict[Subscription, None] = {}  # a set in order
        self.size = 0
        self.connection: Optional[_Connection] = None
        self.is_due = False  # a member is not on the connection yet
        self.delays: Set[float] = set()  # of the timers that will replace the connection

    def has_room(self, size: int) -> bool:
        fits = len(self.members) < MAX_STREAMS and self.size + size <= MAX_REQUEST_BYTES
        return fits and not self.is_single


class _Connection:
    """A request. Its set of streams is fixed, so a change of the group replaces it."""

    def __init__(self, group: _Group, node: Node) -> None:
        self.group, self.node, self.interrupt = group, node, Interrupt()
        self.members: List[Optional[Subscription]] = list(group.members)
        self.jitter = random.uniform(0.5, 1)  # streams that end together return together
        self.unheard = set(range(len(self.members)))  # those that have had no message yet


class Hub:
    """Connects streams. After a failure it detaches them, and their readers attach them again."""

    def __init__(self, settings: Settings, nodes: Nodes, loop: Loop) -> None:
        self._settings, self._nodes, self._loop = settings, nodes, loop
        self._lock = threading.Lock()
        self._groups: Dict[Secret, List[_Group]] = {}  # by token, which a request has only one of
        # The watches that have no position yet, the oldest first. A finalizer may remove one.
        self.unplaced: Dict[Subscription, None] = {}
        self.is_closed = False

    def attach(self, s: Subscription, token: Secret) -> None:
        self._loop.start()
        with self._lock:
            if self.is_closed:
                s.problem = outcomes.cancelled(False)
                return
            is_single, groups = self._nodes.current.is_old(), self._groups.setdefault(token, [])
            group = None if is_single else next((g for g in groups if g.has_room(s.size)), None)
            if group is None:
                group = _Group(token, is_single)
                groups.append(group)
            group.members[s], s.group, s.is_served = None, group, False
            group.size += s.size
            group.is_due = True
            self._reconnect(group)

    def detach(self, s: Subscription) -> None:
        with self._lock:
            self._detach(s, None)

    def take(self, s: Subscription) -> Union[Message, Problem, None]:
        """Returns what is next for the reader. s.wake is called after each change."""
        with self._lock:
            if s.unread:
                message, size = s.unread.popleft()
                s.unread_bytes -= size
                return message
            problem, s.problem = s.problem, None
            return problem

    def place(self, watches: Iterable[Subscription], position: str) -> None:
        """Lets the watches that still have no position begin at one."""
        with self._lock:
            for s in watches:
                if s.after is None:
                    s.after = position
                    self._detach(s, None)  # its request may reach a node after the next command
                self.unplaced.pop(s, None)

    def overtake(self, watches: Iterable[Subscription], index: int) -> None:
        """Records that the watches without a position may miss events from an index on."""
        with self._lock:
            for s in watches:
                if s.after is None:
                    s.lost_from = s.lost_from or index
                self.unplaced.pop(s, None)

    def wake_all(self) -> None:
        with self._lock:
            for s in self._attached():
                s.wake()

    def close(self) -> None:
        with self._lock:
            self.is_closed = True
            self.unplaced.clear()
            for s in self._attached():
                self._detach(s, outcomes.cancelled(False))

    def _attached(self) -> List[Subscription]:
        return [s for groups in self._groups.values() for group in groups for s in group.members]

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
            self._groups[group.token].remove(group)
            if not self._groups[group.token]:
                del self._groups[group.token]
            group.connection = None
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
                request = self._request(group, new.node)
            self._loop.run(lambda: self._read(new, request), new.interrupt)

        self._loop.after(seconds, replace)

    def _request(self, group: _Group, node: Node) -> Request:
        headers = headers_for(group.token, self._settings.attempt)
        if not group.is_single:
            body = b"\n".join(s.line() for s in group.members)
            return Request("POST", node.path + "/streams", body, headers)
        s = next(iter(group.members))
        headers.update(option_headers(s.options))
        if s.after:
            headers["Last-Event-ID"] = s.after
        if s.kind == "follow":
            return Request("POST", f"{node.path}/queries/{segment(s.name)}?follow", s.args, headers)
        return Request("GET", node.path + watch_path(s.kind, s.name), None, headers)

    async def _read(self, c: _Connection, request: Request) -> None:
        problem = outcomes.lost(NoAnswer(f"{c.node.url}: the stream has ended", True))
        try:
            with self._nodes.link(c.node, Patience(self._settings.silence), c.interrupt) as link:
                await link.connect()
                await link.send(request)
                if not is_stream(link):
                    problem = await problem_of(link, c.node)
                    return
                events = Events()
                while part := await link.read():
                    for fields in events.add(part):
                        message = message_of(fields, request, c.group.is_single)
                        self._deliver(c, message, len(fields[b"data"]))
        except NoAnswer as error:
            problem = outcomes.lost(error)
        finally:
            self._fail(c, problem)

    def _deliver(self, c: _Connection, message: Message, size: int) -> None:
        with self._lock:
            if c.group.connection is not c:
                return
            if message["stream"] in c.unheard:
                c.unheard.remove(message["stream"])
                if c.group.is_due or len(c.group.members) < len(c.members):
                    self._reconnect(c.group)
            s, event = c.members[message["stream"]], message.get("event")
            if s is None:
                return
            if event == "end":
                problem = outcomes.of_line(message)
                if problem.is_transient():
                    self._nodes.leave(c.node)
                self._detach(s, dataclasses.replace(problem, jitter=c.jitter))
                return
            if s.after is None and s.kind != "follow":
                self._begin(s, message["id"])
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

    def _begin(self, s: Subscription, position: str) -> None:
        self.unplaced.pop(s, None)
        last = int(position.partition(".")[0]) - 1
        if 0 < s.lost_from <= last:
            s.unread.append(({"event": "lost", "id": position, "from": s.lost_from, "to": last}, 0))

    def _fail(self, c: _Connection, problem: Problem) -> None:
        with self._lock:
            if c.group.connection is not c:
                return
            problem = outcomes.of_streams(problem)
            problem.lacks_route &= not c.group.is_single
            problem.is_rerouted = c.interrupt.is_set
            self._nodes.note(c.node, problem)
            c.group.connection = None
            for s in list(c.group.members):
                self._detach(s, problem)
