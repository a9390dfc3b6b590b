"""Reads the streams of a client in the background, many on one connection.

A request has a fixed set of streams, so one that joins makes the node run the others again. The
streams of the client's own machine fill one group after another. Those of other machines are in
named groups, whose lines name their machines. These are merged only when connections run out.

A node keeps changes of keys only from the first request for them. So a watch of keys stays at the
node that has given it its position, until it fails there.
"""

import collections
import random
import threading
import time
from typing import Any, Callable, Deque, Dict, Iterable, List, Optional, Set, Tuple, Union

from . import _outcomes as outcomes
from ._http import NoAnswer, Request
from ._jobs import Interrupt, Loop
from ._machines import Machine
from ._nodes import Node, Nodes, Settings
from ._outcomes import Problem
from ._sockets import Patience
from ._tokens import Secret
from ._values import decode, dump
from ._wire import Events, headers_for, is_stream, problem_of

Message = Dict[str, Any]  # the data of an event of POST /v1/streams

MAX_STREAMS = 128  # on one connection; each new one makes the node run the others again
MAX_REQUEST_BYTES = 512 << 10
MAX_UNREAD_BYTES = 4 << 20  # of a watch; then it pauses until its reader has caught up
GATHER_SECONDS = 0.005  # for new streams to join the same request
LINGER_SECONDS = 1  # before a request is replaced to drop streams, or despite a slow one
UNMIXED_GROUPS = 8  # with so many connections, further tokens share them
MIXED_SECONDS = 0.1  # the least life of a request of several tokens: the next costs each user quota
MAX_NAMED_STREAMS = 256  # on one connection
NAMED_GROUPS = 8  # with so many connections, a new stream makes some of them merge
SMALL_GROUPS = 4  # the least room for groups beside those that the streams would fill
NAMED_LINGER_SECONDS = 10  # before a named request is replaced to drop a few of its streams


class Subscription:
    """A stream and what its reader has yet to take. The lock of the Hub guards it."""

    def __init__(self, machine: Machine, kind: str, name: str, args: Optional[bytes],
                 options: Dict[str, Any], after: Optional[str]) -> None:
        self.machine = machine
        self.failed_at: Set[Node] = set()  # since it was last served
        self.node: Optional[Node] = None  # the node that serves a watch of keys; else None
        self.kind, self.name = kind, name  # kind: follow, watch or watch_keys
        self.args, self.options, self.after = args, options, after
        self.token: Optional[Secret] = None  # the last one of its user; None: not known yet
        # A token that a node has refused. It is tried alone, or each attempt would restart others.
        self.refused: Optional[Secret] = None
        self.lost_from = 0  # a command has gone ahead of its position, from this index on
        self.unread: Deque[Tuple[Message, int]] = collections.deque()  # with their sizes
        self.unread_bytes = 0
        self.before_unread = after  # the position from which a node would send unread again
        self.group: Optional[_Group] = None
        self.is_served = False  # it has had a message since it was attached
        self.problem: Optional[Problem] = None  # why it was detached
        self.wake: Callable[[], None] = lambda: None
        self.size = len(self.line(None, not machine.is_own))

    def line(self, token: Optional[Secret], is_named: bool) -> bytes:
        members = {self.kind: self.name, **self.options}
        if is_named:
            members["machine"] = self.machine.name
        if token:
            members["token"] = token
        if self.after:
            members["from"] = self.after
        return dump(members)[:-1] + (b',"args":%s}' % self.args if self.args else b"}")


class _Group:
    """The streams that share a connection. It is mixed if they have several tokens."""

    def __init__(self, machine: Optional[Machine]) -> None:
        self.machine = machine  # None: it is named
        self.node: Optional[Node] = None  # the node that serves the group's watches of keys
        self.credit = 0  # see Hub._merge
        self.members: Dict[Subscription, Secret] = {}  # with their tokens
        self.size = 0
        self.connection: Optional[_Connection] = None
        self.is_due = False  # a member is not on the connection yet
        self.delays: Set[float] = set()  # of the timers that will replace the connection

    def is_mixed(self) -> bool:
        return len(set(self.members.values())) > 1

    def has_room(self, size: int, added: List[Secret], may_mix: bool) -> bool:
        """Reports whether streams with these tokens, and this size in all, can join."""
        most = MAX_STREAMS if self.machine else MAX_NAMED_STREAMS
        if len(self.members) + len(added) > most:
            return False
        tokens = [*added, *self.members.values()]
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
        self.ended = 0  # the number of those that the node has ended


class Hub:
    """Connects streams. After a failure it detaches them, and their readers attach them again."""

    def __init__(self, settings: Settings, nodes: Nodes, loop: Loop) -> None:
        self._settings, self._nodes, self._loop = settings, nodes, loop
        self._lock = threading.Lock()
        self._groups: Dict[_Group, None] = {}  # a set, in the order in which they take new tokens
        self.is_closed = False

    def attach(self, s: Subscription, token: Secret) -> None:
        self._loop.start()
        with self._lock:
            if self.is_closed:
                s.problem = outcomes.cancelled(False)
                return
            if s.kind == "watch_keys" and (not s.node or s.node.is_down or s.node.is_gone):
                s.node = self._nodes.of(s.machine)
            if not s.machine.is_own and (s.node.may_name() if s.node else self._naming_nodes()):
                group = self._find_named(s, token)
            else:
                node = s.node or self._nodes.of(s.machine)
                group = self._find(s, token, node) or _Group(s.machine)
            group.node = group.node or s.node
            self._groups[group] = None
            group.members[s], s.group, s.is_served = token, group, False
            group.size += s.size
            group.is_due = True
            self._reconnect(group)

    def detach(self, s: Subscription) -> None:
        with self._lock:
            self._detach(s, None)

    def rewind(self, s: Subscription, is_anew: bool) -> None:
        """Detaches a stream, and drops its unread items, which its next request asks for again.

        With is_anew, a query gives its result even if the state has not changed.
        """
        with self._lock:
            self._detach(s, None)
            if is_anew and s.kind == "follow":
                s.after = None
            elif s.unread:
                s.after = s.before_unread
            s.unread.clear()
            s.unread_bytes = 0

    def take(self, s: Subscription) -> Union[Message, Problem, None]:
        """Returns what is next for the reader. s.wake is called after each change."""
        with self._lock:
            if s.unread:
                message, size = s.unread.popleft()
                s.unread_bytes -= size
                s.before_unread = message["id"]
                return message
            problem, s.problem = s.problem, None
            return problem

    def place(self, watches: Iterable[Subscription], position: str, node: Node) -> None:
        """Lets the watches that still have no position begin at one that a node has given."""
        with self._lock:
            for s in watches:
                if s.after is None:
                    s.after = position
                    s.node = node if s.kind == "watch_keys" else None
                    self._detach(s, None)  # its request may reach a node after the next command
                s.machine.unplaced.pop(s, None)

    def overtake(self, watches: Iterable[Subscription], index: int) -> None:
        """Records that the watches without a position may miss events from an index on."""
        with self._lock:
            for s in watches:
                if s.after is None:
                    s.lost_from = s.lost_from or index
                s.machine.unplaced.pop(s, None)

    def wake_all(self) -> None:
        with self._lock:
            for s in self._attached():
                s.wake()

    def close(self) -> None:
        with self._lock:
            self.is_closed = True
            for s in self._attached():
                self._detach(s, outcomes.cancelled(False))

    def _attached(self) -> List[Subscription]:
        return [s for group in self._groups for s in group.members]

    def _find(self, s: Subscription, token: Secret, node: Node) -> Optional[_Group]:
        """Returns a group with room. It prefers one of the token, as quotas count connections."""
        may_mix = node.may_mix() and token != s.refused
        groups = [group for group in self._groups
                  if group.machine is s.machine and group.node in (None, node)]
        for group in groups:
            if token in group.members.values() and group.has_room(s.size, [token], may_mix):
                return group
        for group in groups if may_mix and len(groups) >= UNMIXED_GROUPS else ():
            if group.has_room(s.size, [token], may_mix):
                self._groups[group] = self._groups.pop(group)  # the groups take turns
                return group
        return None

    def _naming_nodes(self) -> List[Node]:
        return [node for node in self._nodes.usable() if node.may_name()]

    def _find_named(self, s: Subscription, token: Secret) -> _Group:
        """Returns a named group that is about to connect. A new one may take over others."""
        groups = [group for group in self._groups if group.machine is None]
        filled = sum(len(group.members) for group in groups) // MAX_NAMED_STREAMS
        is_short = len(groups) >= max(NAMED_GROUPS, filled + SMALL_GROUPS)
        groups = [group for group in groups if group.node is s.node]
        may_mix = token != s.refused and all(node.may_mix() for node in self._naming_nodes())
        for group in groups:
            if group.connection is None and (is_short or token in group.members.values()):
                if group.has_room(s.size, [token], may_mix):
                    return group
        new = _Group(None)
        if is_short:
            fitting = [group for group in groups if group.has_room(s.size, [token], may_mix)]
            self._merge(fitting, new, s.size, token, may_mix)
        return new

    def _merge(self, groups: List[_Group], new: _Group, size: int, token: Secret,
               may_mix: bool) -> None:
        """Moves the streams of some groups, the oldest first, into a new one with a newcomer.

        All groups gain the same credit, until one has as much as it has streams. That one moves,
        with the newer ones. So a large group moves only after small ones have cost as much. This is
        Greedy-Dual of Mathieu and others, "Competitive data-structure dynamization".
        """
        gain = min((len(group.members) - group.credit for group in groups), default=0)
        is_due = False
        for group in groups:
            group.credit += max(gain, 0)
            is_due |= group.credit >= len(group.members)
            added = [token, *group.members.values()]
            if is_due and new.has_room(size + group.size, added, may_mix):
                for member in group.members:
                    member.group = new
                new.members.update(group.members)
                new.size += group.size
                group.members.clear()
                self._disband(group)

    def _disband(self, group: _Group) -> None:
        del self._groups[group]
        if group.connection:
            group.connection.interrupt.set()
        group.connection = None

    def _node_for(self, group: _Group) -> Node:
        """A named group avoids the nodes at which its streams have failed, and then busy ones."""
        if group.node:
            return group.node
        if group.machine:
            return self._nodes.of(group.machine)

        def rank(node: Node) -> Tuple[int, int]:
            others = [g for g in self._groups if g is not group and g.connection
                      and g.connection.node is node]
            return (sum(node in s.failed_at for s in group.members),
                    sum(len(other.members) for other in others))

        nodes = self._naming_nodes() or self._nodes.usable()
        return min(random.sample(nodes, len(nodes)), key=rank)

    def _leave(self, node: Node, s: Subscription) -> None:
        """Lets the next attempt of a stream go to another node."""
        self._nodes.leave(node, s.machine)
        s.node = None
        s.failed_at.add(node)
        if s.failed_at.issuperset(self._nodes.all):
            s.failed_at = {node}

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
            self._disband(group)
        elif connection:
            self._reconnect(group)

    def _reconnect(self, group: _Group) -> None:
        """Plans a new request for a group that has changed.

        The old one must answer or fail first, and its slow streams get some time. Otherwise
        frequent changes would keep the client at a quiet node, or a slow query from ever answering.
        """
        old = group.connection
        seconds = GATHER_SECONDS if group.is_due and not (old and old.unheard) else LINGER_SECONDS
        if old and not group.machine:  # no stream joins it, so it has only lost some
            unwanted = len(old.members) - old.ended - len(group.members)
            if unwanted <= 0:
                return
            seconds = LINGER_SECONDS if unwanted >= len(group.members) else NAMED_LINGER_SECONDS
        elif old and len(old.unheard) == len(old.members):
            return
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
                new = group.connection = _Connection(group, self._node_for(group))
                group.is_due = False
                group.delays.clear()
                request = self._request(new)
            self._loop.run(lambda: self._read(new, request), new.interrupt)

        self._loop.after(seconds, replace)

    def _request(self, c: _Connection) -> Request:
        group, path = c.group, c.group.machine.path if c.group.machine else "/v1"
        headers = headers_for(c.token or Secret(), self._settings.attempt)
        body = b"\n".join(s.line(token if c.token is None else None, not group.machine)
                          for s, token in group.members.items())
        return Request("POST", path + "/streams", body, headers)

    async def _read(self, c: _Connection, request: Request) -> None:
        path = c.group.machine.path if c.group.machine else "/v1"
        problem: Optional[Problem] = None
        try:
            with self._nodes.link(c.node, Patience(self._settings.silence), c.interrupt) as link:
                await link.connect()
                await link.send(request)
                if not is_stream(link):
                    status = link.response.status  # a proxy may want a token in the header
                    if c.token is None and status < 500 and status not in (408, 421, 429):
                        return self._split(c, c.node.mark_unmixed)
                    problem = await problem_of(link, c.node.describe(path))
                    if not c.group.machine and status in (403, 404, 405):  # or hide the path
                        self._split(c, c.node.mark_unnamed)
                    return
                events = Events()
                while part := await link.read():
                    for data in events.add(part):
                        message = decode(data)
                        if "error" in message and outcomes.of_line(message).is_unavailable():
                            link.abandon_node()
                        self._deliver(c, message, len(data))
        except NoAnswer as error:
            problem = outcomes.lost(error)
        finally:
            ended = NoAnswer(f"{c.node.describe(path)}: the stream has ended", True)
            self._fail(c, problem or outcomes.lost(ended))

    def _deliver(self, c: _Connection, message: Message, size: int) -> None:
        with self._lock:
            if c.group.connection is not c:
                return
            if message["stream"] in c.unheard:
                c.unheard.remove(message["stream"])
                if c.group.is_due or len(c.group.members) < len(c.members):
                    self._reconnect(c.group)
            s, event = c.members[message["stream"]], message.get("event")
            c.ended += event == "end"
            if s is None:
                return
            if event == "end":
                problem = outcomes.of_line(message)
                if problem.is_transient():
                    self._leave(c.node, s)
                self._detach(s, problem.replace(jitter=c.jitter))
                return
            if not s.unread:
                s.before_unread = s.after
            if s.after is None and s.kind != "follow":
                self._begin(s, message["id"])
            s.after, s.is_served = message["id"], True
            s.failed_at.clear()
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
        s.machine.unplaced.pop(s, None)
        last = int(position.partition(".")[0]) - 1
        if 0 < s.lost_from <= last:
            s.unread.append(({"event": "lost", "id": position, "from": s.lost_from, "to": last}, 0))

    def _fail(self, c: _Connection, problem: Problem) -> None:
        with self._lock:
            if c.group.connection is not c:
                return
            problem = outcomes.of_streams(problem)
            problem.is_rerouted = c.interrupt.is_set
            self._nodes.note(c.node, problem, c.group.machine)
            c.group.connection = None
            for s, token in list(c.group.members.items()):
                if problem.blames_node():
                    self._leave(c.node, s)
                # The failure says nothing about another token that has joined since.
                self._detach(s, problem if token == c.token or s in c.members else None)

    def _split(self, c: _Connection, mark: Callable[[], None]) -> None:
        """Marks a node as unable to serve a request, whose streams connect again at once."""
        with self._lock:
            mark()
            if c.group.connection is c:
                c.group.connection = None
                for s in list(c.group.members):
                    self._detach(s, None)
