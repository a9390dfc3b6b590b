"""Reads the streams of a client in the background, many on one connection."""

import collections
import dataclasses
import random
import threading
import time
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
UNMIXED_GROUPS = 8  # with so many connections, further tokens share them
MIXED_SECONDS = 0.1  # the least life of a request of several tokens: the next costs each user quota


class Subscription:
    """A stream and what its reader has yet to take. The lock of the Hub guards it."""

    def __init__(self, kind: str, name: str, args: Optional[bytes], options: Dict[str, Any],
                 after: Optional[str]) -> None:
        self.kind, self.name = kind, name  # kind: follow, watch or watch_keys
        self.args, self.options, self.after = args, options, after
        self.token: Optional[Secret] = None  # the last one of its user; None: not known yet
        # A token that a node has refused. It is tried alone, or each attempt would restart others.
        self.refused: Optional[Secret] = None
        self.lost_from = 0  # a command has gone ahead of its position, from this index on
        self.unread: Deque[Tuple[Message, int]] = collections.deque()  # with their sizes
        self.unread_bytes = 0
        self.group: Optional[_Group] = None
        self.is_served = False  # it has had a message since it was attached
        self.problem: Optional[Problem] = None  # why it was detached
        self.wake: Callable[[], None] = lambda: None
        self.size = len(self.line())

    def line(self, token: Optional[Secret] = None) -> bytes:
        members = {self.kind: self.name, **self.options}
        if token:
            members["token"] = token
        if self.after:
            members["from"] = self.after
        return dump(members)[:-1] + (b',"args":%s}' % self.args if self.args else b"}")


class _Group:
    """The streams that share a connection. It is mixed if they have several tokens."""

    def __init__(self, is_single: bool) -> None:
        self.is_single = is_single  # for a node of version 0.5
        self.members: Dict[Subscription, Secret] = {}  # with their tokens
        self.size = 0
        self.connection: Optional[_Connection] = None
        self.is_due = False  # a member is not on the connection yet
        self.delays: Set[float] = set()  # of the timers that will replace the connection

    def is_mixed(self) -> bool:
        return len(set(self.members.values())) > 1

    def has_room(self, size: int, token: Secret, may_mix: bool) -> bool:
        if self.is_single or len(self.members) >= MAX_STREAMS:
            return False
        tokens = [token, *self.members.values()]
        if len(set(tokens)) > 1:
            if not may_mix or not all(tokens):  # a line cannot say that it has no token
                return False
            size += sum(map(len, tokens)) + len(tokens) * len(',"token":""')
        return self.size + size <= MAX_REQUEST_BYTES


class _Connection:
    """A request. Its set of streams is fixed, so a change of the group replaces it."""

    def __init__(self, group: _Group, node: Node) -> None:
        self.group, self.node, self.interrupt = group, node, Interrupt()
        self.members: List[Optional[Subscription]] = list(group.members)
        # The token of the request. None: each line has its own.
        self.token = None if group.is_mixed() else next(iter(group.members.values()))
        self.began = time.monotonic()
        self.jitter = random.uniform(0.5, 1)  # streams that end together return together
        self.unheard = set(range(len(self.members)))  # those that have had no message yet


class Hub:
    """Connects streams. After a failure it detaches them, and their readers attach them again."""

    def __init__(self, settings: Settings, nodes: Nodes, loop: Loop) -> None:
        self._settings, self._nodes, self._loop = settings, nodes, loop
        self._lock = threading.Lock()
        self._groups: Dict[_Group, None] = {}  # a set, in the order in which they take new tokens
        # The watches that have no position yet, the oldest first. A finalizer may remove one.
        self.unplaced: Dict[Subscription, None] = {}
        self.is_closed = False

    def attach(self, s: Subscription, token: Secret) -> None:
        self._loop.start()
        with self._lock:
            if self.is_closed:
                s.problem = outcomes.cancelled(False)
                return
            node = self._nodes.current
            group = self._find(s, token, node) or _Group(node.is_old())
            self._groups[group] = None
            group.members[s], s.group, s.is_served = token, group, False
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
        return [s for group in self._groups for s in group.members]

    def _find(self, s: Subscription, token: Secret, node: Node) -> Optional[_Group]:
        """Returns a group with room. It prefers one of the token, as quotas count connections."""
        if node.is_old():
            return None
        may_mix = node.may_mix() and token != s.refused
        for group in self._groups:
            if token in group.members.values() and group.has_room(s.size, token, may_mix):
                return group
        for group in self._groups if may_mix and len(self._groups) >= UNMIXED_GROUPS else ():
            if group.has_room(s.size, token, may_mix):
                self._groups[group] = self._groups.pop(group)  # the groups take turns
                return group
        return None

    def _detach(self, s: Subscription, problem: Optional[Problem]) -> None:
        group = s.group
        if group is None:
            return
        token = group.members.pop(s)
        if problem and problem.status == 401:
            s.refused = token
        group.size -= s.size
        s.problem, s.group = problem, None
        s.wake()
        connection = group.connection
        if connection:  # s gets nothing more from it, even if it joins the group again
            connection.members = [None if m is s else m for m in connection.members]
        if not group.members:
            del self._groups[group]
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
        if old and old.token is None and time.monotonic() < old.began + MIXED_SECONDS:
            seconds = max(seconds, MIXED_SECONDS)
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
                request = self._request(new)
            self._loop.run(lambda: self._read(new, request), new.interrupt)

        self._loop.after(seconds, replace)

    def _request(self, c: _Connection) -> Request:
        group, node = c.group, c.node
        headers = headers_for(c.token or Secret(), self._settings.attempt)
        if not group.is_single:
            body = b"\n".join(s.line(token if c.token is None else None)
                              for s, token in group.members.items())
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
                    status = link.response.status  # 0.6 wants a token in the header, as may a proxy
                    if c.token is None and status < 500 and status not in (408, 429):
                        return self._unmix(c)
                    problem = await problem_of(link, c.node)
                    return
                events = Events()
                while part := await link.read():
                    for fields in events.add(part):
                        message = message_of(fields, request, c.group.is_single)
                        if c.token is None and _refuses_token(message):
                            return self._unmix(c)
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
            for s, token in list(c.group.members.items()):
                # The failure says nothing about another token that has joined since.
                self._detach(s, problem if token == c.token or s in c.members else None)

    def _unmix(self, c: _Connection) -> None:
        """Lets the streams of a mixed request connect again at once, each with its own token."""
        with self._lock:
            c.node.mark_unmixed()
            if c.group.connection is c:
                c.group.connection = None
                for s in list(c.group.members):
                    self._detach(s, None)


def _refuses_token(message: Message) -> bool:
    """Reports whether a message is the answer of version 0.6 to a line with a token."""
    return message.get("event") == "end" and 'cannot have "token"' in message.get("message", "")
