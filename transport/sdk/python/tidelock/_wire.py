"""The requests for calls: sessions and batches, and the requests about machines."""

import functools
import math
import os
import time
import urllib.parse
from typing import Any, Callable, Dict, List, Optional, Sequence, Tuple, Union

from . import _outcomes as outcomes
from ._foreign import Suppress
from ._heads import BadResponse, Response
from ._http import Begun, Link, Request
from ._jobs import Interrupt, Task
from ._machines import Machine
from ._nodes import Node, Nodes, checked_name, segment
from ._outcomes import Answer, Fate, Problem, Result
from ._sessions import Session
from ._sockets import Patience
from ._tokens import Caller, Secret
from ._values import decode, dump

Board = Callable[[], Sequence["Call"]]  # returns the calls to send, once there is a connection
Deliver = Callable[[List[Tuple[int, Answer]]], None]  # takes answers with their calls' positions

MAX_LINE_BYTES = 256 << 20  # the JSON of the largest result
MAX_ERROR_BYTES = 1 << 20
LINE_BYTES = 128  # the most of a line, beside its name, arguments and key
MAX_NAMES = 1024  # of functions and sessions whose JSON is remembered

_MANAGED = {"PUT": "created", "GET": "id", "DELETE": "dropped"}  # the member with the result


class Call(Fate):
    """A request of a caller. Its kind is command, query, or one of these, which change nothing:

    await waits for a command to be worth sending again. locate asks for the position at which a
    watch would begin now; its name is the kind of that watch, and its options are the watch's line.
    identify asks which claims of a token make up its identity.

    The kind manage is a request about the machine itself. Its name is the method of HTTP, its args
    are the body, and its options the parameters of the URL.
    """

    deadline = math.inf  # monotonic
    is_flexible = False  # the caller has not given the deadline, so extend moves it
    may_repeat = True
    may_share = True  # a request with the calls of other tokens; a repetition may not
    given_key: Optional[str] = None  # as the caller has passed it
    kept_token: Optional[Secret] = None  # see Calls._token_for
    command: Optional["Call"] = None  # the one that an await or a locate is a part of
    owner: Optional[Secret] = None  # a token of its user, who may not be the caller
    wait_until: Optional[float] = None  # None: it does not wait
    max_batch = math.inf  # the most calls that may be in its request
    # Why it cannot be sent. A withdrawal then uses up its ticket, or gets its first result.
    obstacle: Optional[Problem] = None

    def __init__(self, machine: Machine, kind: str, name: str, args: bytes,
                 options: Dict[str, Any]) -> None:
        self.is_command = kind == "command" or kind == "manage" and name != "GET"
        self.machine, self.kind, self.name, self.args = machine, kind, name, args
        self.options = options  # further members of its line
        self.locates = kind == "locate"
        # It does not follow the leader.
        self.is_local = self.locates or options.get("read") in ("stale", "bounded")
        self.history = machine.history_of(options["at_least"]) if "at_least" in options else None
        self._head = _opening(kind, checked_name(name))
        self.size = len(self._head) + len(args) + LINE_BYTES  # of its line without a key, at most
        self.caller = Caller()

    def wait(self) -> float:
        """Returns the seconds that are left of its wait."""
        return 0 if self.wait_until is None else max(0.001, self.wait_until - time.monotonic())

    def extend(self, seconds: float) -> None:
        """Moves a flexible deadline, also that of the command that the call is a part of."""
        if self.is_flexible:
            self.deadline += seconds
            if self.command:
                self.command.extend(seconds)

    def line(self, may_hold: bool) -> bytes:
        if self.ticket and self.obstacle:
            return b'{"command":"@withdraw","seq":%d}' % self.ticket.seq
        members = self.options.copy()
        if self.kind == "await":
            members["wait"] = duration(self.wait() if may_hold else 0.001)
        elif self.wait_until is not None:
            members["may_wait"] = True
        if self.key is not None:
            members["key"] = self.key
        seq = b',"seq":%d' % self.ticket.seq if self.ticket else b""
        end = b"," + dump(members)[1:] if members else b"}"
        return b'%s,"args":%s%s%s' % (self._head, self.args, seq, end)


class Exchange:
    """Sends requests to a node for one user and machine. Its methods are for jobs.

    They raise NoAnswer. Those that take calls deliver answers as they arrive, and return the
    problem of the others.
    """

    def __init__(self, nodes: Nodes, node: Node, path: str, token: Secret, attempt: float,
                 deadline: float, interrupt: Interrupt) -> None:
        """path is that of the machine."""
        self.node, self.token, self.deadline, self._path = node, token, deadline, path
        self._nodes, self._attempt, self._interrupt = nodes, attempt, interrupt
        self._headers = headers_for(token, attempt)
        self.response: Optional[Response] = None  # to the last batch or opening
        self.on_uploaded: Optional[Task] = None  # see Patience
        self.has_ended = False  # the whole answer to its batch has arrived
        self.sent_at = time.monotonic()  # no later than its last request

    async def open_session(self, replaces: Optional[Session]) -> Union[Session, Problem]:
        body = dump({"replaces": replaces.name}) if replaces else b""
        with self._link() as link:
            await link.connect()
            self.response = await link.send(self._request("POST", "/sessions", body))
            if self.response.status != 200:
                return await problem_of(link, self._url)
            opened = decode(await link.read_all(MAX_ERROR_BYTES))
            keep = opened.get("keep_ms", 0) / 1000 if self.node.connections.history else 0
            return Session(opened["session"], opened["idle_ms"] / 1000, opened["window"], keep)

    async def close_session(self, session: Session) -> None:
        with Link(self.node.connections, Patience(self._attempt, self.deadline),
                  self._interrupt) as link:
            await link.connect()
            await link.send(self._request("DELETE", "/sessions/" + segment(session.name), None))
            await link.read_all(MAX_ERROR_BYTES)

    async def batch(self, board: Callable[[], Tuple[Sequence[Call], bytes]], deliver: Deliver,
                    may_hold: bool, begun: Optional[Begun[Node]],
                    is_shared: bool) -> Optional[Problem]:
        """board also returns the body, which has the tokens if the request is shared."""
        with self._link() as link:
            if begun:
                link.adopt(begun)
                self.sent_at = begun.at
            else:
                await link.connect()
            calls, body = board()
            if not calls:
                return None
            link.patience.on_uploaded = self.on_uploaded
            if may_hold:
                _hold(link, max(call.wait() for call in calls))
            if history := calls[0].history:
                self._headers["Raft-Machine-History"] = history
            path = "/batches" if is_shared else "/batch"
            response = self.response = await link.send(self._request("POST", path, body))
            if not response.has_lines:
                problem = outcomes.of_batch(await problem_of(link, self._url), len(calls))
                return _of_shared(problem, response.status, self.node) if is_shared else problem
            lines = Lines()
            while part := await link.read():
                text = b"[%s]" % b",".join(filter(None, lines.add(part)))
                answers = [(line["call"], answer_in(line)) for line in decode(text)]
                if b'"error"' in text and any(_is_unavailable(answer) for _, answer in answers):
                    link.abandon_node()
                self.has_ended = link.has_ended()
                deliver(answers)
        return None

    async def manage(self, board: Board, deliver: Deliver) -> Optional[Problem]:
        """Creates, finds or drops a machine."""
        with self._link() as link:
            await link.connect()
            for call in board():
                path = f"/v1/machines/{call.machine.name}"
                if call.options:
                    path += "?" + urllib.parse.urlencode(call.options)
                headers = {**self._headers, **({"Idempotency-Key": call.key} if call.key else {})}
                response = await link.send(Request(call.name, path, call.args or None, headers))
                if response.status not in (200, 201):
                    return await problem_of(link, self._url)
                answer = decode(await link.read_all(MAX_ERROR_BYTES))
                deliver([(0, Result(answer[_MANAGED[call.name]], 0))])
        return None

    async def identify(self, board: Board, deliver: Deliver) -> Optional[Problem]:
        """Delivers the names of the claims of an identity, or None if a proxy hides them."""
        with self._link() as link:
            await link.connect()
            calls, names = board(), None
            status = (await link.send(Request("GET", "/v1/identity", None, self._headers))).status
            if status == 200 and "json" in (link.response.getheader("content-type") or ""):
                names = frozenset(decode(await link.read_all(MAX_ERROR_BYTES))["claims"])
            else:  # for a path that it does not know, a proxy may even redirect or send a page
                problem = await problem_of(link, self._url)
                if status == 401 or _may_pass(status) or problem.is_mistake:
                    return problem
            deliver([(i, Result(names, 0)) for i in range(len(calls))])
        return None

    async def locate(self, board: Board, deliver: Deliver) -> Optional[Problem]:
        """Begins watches, delivers the first id of each with the node, and ends them."""
        with self._link() as link:
            await link.connect()
            calls = board()
            if not calls:
                return None
            body = b"\n".join(dump(call.options) for call in calls)
            await link.send(self._request("POST", "/streams", body))
            if not is_stream(link):
                return await problem_of(link, self._url)
            events, unheard = Events(), set(range(len(calls)))
            while unheard and (part := await link.read()):
                for data in events.add(part):
                    message = decode(data)
                    unheard.discard(message["stream"])
                    deliver([(message["stream"], Result((message["id"], self.node), 0)
                              if "id" in message else outcomes.of_line(message))])
        return None

    @property
    def _url(self) -> str:
        return self.node.describe(self._path)

    def _link(self) -> Link:
        self.response, self.sent_at = None, time.monotonic()
        patience = Patience(self._attempt + 1, self.deadline)
        return self._nodes.link(self.node, patience, self._interrupt)

    def _request(self, method: str, path: str, body: Optional[bytes]) -> Request:
        return Request(method, self._path + path, body, self._headers)


def _is_unavailable(answer: Answer) -> bool:
    return isinstance(answer, Problem) and answer.is_unavailable()


def _of_shared(problem: Problem, status: int, node: Node) -> Problem:
    """Lets the calls of a shared request go alone, unless that would have failed alike."""
    if status == 429 or problem.code == "busy":  # strangers may have used up their share
        return outcomes.of_sharing(problem)
    if _may_pass(status):
        return problem
    node.mark_unshared()
    return outcomes.of_sharing(problem)


def _may_pass(status: int) -> bool:
    """Reports whether a status says nothing about the route of the request."""
    is_server_error = status >= 500 and status != 501
    return is_server_error or status in (408, 421, 429)


def _hold(link: Link, seconds: float) -> None:
    """Lets a node be quiet for as long as it is asked to wait."""
    link.patience.quiet += seconds
    link.patience.alarm = None


def batch_body(calls: Sequence[Call], may_hold: bool) -> bytes:
    """Returns the request for calls that have the same session, or none."""
    lines = [call.line(may_hold) for call in calls]
    if calls and calls[0].ticket:
        session = calls[0].ticket.session
        lines.insert(0, b'%s,"done":%d}' % (_opening("session", session.name), session.done))
    return b"\n".join(lines)


def shared_body(calls: Sequence[Call], tokens: Sequence[Secret]) -> bytes:
    """Returns the request for calls with their tokens. A line with a token begins each batch."""
    lines = []
    last: object = None
    for call, token in zip(calls, tokens):
        session = call.ticket.session if call.ticket else None
        if (token, session) != last:
            last = token, session
            head = b'{"token":' + dump(token)
            if session:
                head += b',"session":%s,"done":%d' % (dump(session.name), session.done)
            lines.append(head + b"}")
        lines.append(call.line(False))
    return b"\n".join(lines)


@functools.lru_cache(MAX_NAMES)
def _opening(kind: str, name: str) -> bytes:
    """Returns a line up to the end of its first member."""
    return dump({kind: name})[:-1]


def headers_for(token: Secret, attempt: float) -> Dict[str, str]:
    headers = {"Raft-Timeout": duration(attempt), "X-Request-Id": os.urandom(8).hex()}
    if token:
        headers["Authorization"] = Secret("Bearer " + token)
    return headers


def duration(seconds: float) -> str:
    return f"{math.ceil(seconds * 1000)}ms"


async def problem_of(link: Link, url: str) -> Problem:
    """Reads a response that is not the expected one."""
    body = None
    with Suppress(ValueError, BadResponse):
        body = decode(await link.read_all(MAX_ERROR_BYTES))
    problem = outcomes.of_response(link.response, body, url)
    if problem.is_unavailable():
        link.abandon_node()
    return problem


def answer_in(line: Dict[str, Any]) -> Answer:
    if "error" in line:
        return outcomes.of_line(line)
    return Result(line["value"], int(line.get("index", 0)))


class Lines:
    """Splits a body that arrives in parts."""

    def __init__(self) -> None:
        self._rest = bytearray()

    def add(self, part: bytes) -> List[bytes]:
        """Returns the lines that a part completes."""
        complete, newline, tail = part.rpartition(b"\n")
        lines = []
        if newline:
            lines = (bytes(self._rest) + complete).split(b"\n")
            self._rest.clear()
        self._rest += tail
        if len(self._rest) > MAX_LINE_BYTES:
            raise ValueError(f"a line has more than {MAX_LINE_BYTES} bytes")
        return lines


class Events:
    """Splits a body into server-sent events."""

    def __init__(self) -> None:
        self._lines = Lines()
        self._data: Optional[bytes] = None

    def add(self, part: bytes) -> List[bytes]:
        """Returns the data of each event that a part completes, if it has any."""
        events = []
        for line in self._lines.add(part):
            if line.startswith(b"data: "):
                self._data = line[len(b"data: "):]
            elif not line and self._data is not None:
                events.append(self._data)
                self._data = None
        return events


def is_stream(link: Link) -> bool:
    content_type = (link.response.getheader("content-type") or "").lower()
    return link.response.status == 200 and content_type.startswith("text/event-stream")
