"""The requests for calls: sessions and batches, and the single calls of version 0.5."""

import math
import os
import time
from typing import Any, Callable, Dict, Iterator, List, Optional, Sequence, Tuple, Union

from ._answers import Outcome, Problem, Result, problem_in, problem_of
from ._http import Interrupt, Request
from ._nodes import Node, checked_name, segment
from ._sessions import Session, Ticket
from ._values import decode, dump

Answer = Union[Result, Problem]

MAX_LINE_BYTES = 256 << 20  # the JSON of the largest result

# The lasting errors that a node gives to a whole batch. It reports all others in lines.
_OF_BATCHES = {(400, "tls_required"), (401, "unauthenticated"), (403, "host"), (403, "origin"),
               (404, "no_machine"), (404, "no_route")}


class Call:
    """A command, a query, or the wait for a command to be worth sending again."""

    def __init__(self, kind: str, name: str, args: bytes, options: Dict[str, Any]) -> None:
        self.kind, self.name, self.args = kind, name, args  # kind: command, query or await
        self.options = options  # further members of its line
        self._head = b'{"%s":%s,"args":' % (kind.encode(), dump(checked_name(name)))
        self.key: Optional[str] = None
        self.ticket: Optional[Ticket] = None
        self.wait_until: Optional[float] = None  # None: it does not wait
        self.may_be_applied = False
        self.max_batch = math.inf  # the most calls that may be in its request
        # Why it cannot be sent. A withdrawal then uses up its ticket, or gets its first result.
        self.obstacle: Optional[Problem] = None

    def wait(self) -> float:
        """Returns the seconds that are left of its wait."""
        return 0 if self.wait_until is None else max(0.001, self.wait_until - time.monotonic())

    def line(self) -> bytes:
        if self.ticket and self.obstacle:
            return b'{"command":"@withdraw","seq":%d}' % self.ticket.seq
        members = dict(self.options)
        if self.kind == "await":
            members["wait"] = duration(self.wait())
        elif self.wait_until is not None:
            members["may_wait"] = True
        if self.key is not None:
            members["key"] = self.key
        seq = b',"seq":%d' % self.ticket.seq if self.ticket else b""
        return self._head + self.args + seq + (b"," + dump(members)[1:] if members else b"}")


class Exchange:
    """Sends requests to a node for one user. Its methods raise NoAnswer."""

    def __init__(self, node: Node, token: str, attempt: float, interrupt: Interrupt) -> None:
        self.node, self._attempt, self._interrupt = node, attempt, interrupt
        self._headers = headers_for(token, attempt)

    def open_session(self, replaces: Optional[Session]) -> Union[Session, Problem]:
        body = dump({"replaces": replaces.name}) if replaces else b""
        request = Request("POST", "/sessions", body, self._headers, self._attempt + 1)
        with self.node.connections.open(request, self._interrupt) as response:
            if response.status != 200:
                return problem_of(response, self.node.url)
            opened = decode(response.read(MAX_LINE_BYTES))
            return Session(opened["session"], opened["idle_ms"] / 1000, opened["window"])

    def close_session(self, session: Session) -> None:
        path = "/sessions/" + segment(session.name)
        request = Request("DELETE", path, None, self._headers, self._attempt)
        with self.node.connections.open(request, self._interrupt):
            pass

    def batch(self, calls: Sequence[Call], body: bytes,
              deliver: Callable[[List[Tuple[int, Answer]]], None]) -> Optional[Problem]:
        """Delivers answers as they arrive, each with the position of its call."""
        wait = max(call.wait() for call in calls) if calls[0].kind == "await" else 0
        request = Request("POST", "/batch", body, self._headers, self._attempt + 1 + wait)
        with self.node.connections.open(request, self._interrupt) as response:
            content_type = response.headers.get("Content-Type", "")
            if response.status != 200 or not content_type.startswith("application/x-ndjson"):
                problem = problem_of(response, self.node.url)
                problem.calls = len(calls)
                if not (problem.is_transient() or (problem.status, problem.code) in _OF_BATCHES):
                    problem.outcome = Outcome.UNKNOWN
                return problem
            for lines in lines_of(response.read1):
                answers = decode(b"[%s]" % b",".join(filter(None, lines)))
                deliver([(line["call"], _answer_in(line)) for line in answers])
            response.read()  # lets http.client reuse the connection
        return None

    def single(self, call: Call) -> Answer:
        """Sends a query, or a command with a key, as every version takes it."""
        if call.kind == "await":
            return Result(True, 0)  # the command itself waits at such a node
        headers = {**self._headers, **option_headers(call.options)}
        if call.key is not None:
            headers["Idempotency-Key"] = call.key
        if call.wait_until is not None:
            headers["Raft-Wait"] = duration(call.wait())
        path = ("/queries/" if call.kind == "query" else "/commands/") + segment(call.name)
        request = Request("POST", path, call.args, headers, self._attempt + 1 + call.wait())
        with self.node.connections.open(request, self._interrupt) as response:
            if response.status != 200:
                return problem_of(response, self.node.url)
            answer = decode(response.read(MAX_LINE_BYTES))
            return Result(answer["value"], int(answer["index"]))


def batch_body(calls: Sequence[Call]) -> bytes:
    """Returns the request for calls that have the same session, or none."""
    lines = [call.line() for call in calls]
    if calls[0].ticket:
        session = calls[0].ticket.session
        lines.insert(0, dump({"session": session.name, "done": session.done}))
    return b"\n".join(lines)


def headers_for(token: str, attempt: float) -> Dict[str, str]:
    headers = {"Raft-Timeout": duration(attempt), "X-Request-Id": os.urandom(8).hex()}
    if token:
        headers["Authorization"] = f"Bearer {token}"
    return headers


def option_headers(options: Dict[str, Any]) -> Dict[str, str]:
    return {"Raft-" + name.replace("_", "-"): str(value) for name, value in options.items()}


def duration(seconds: float) -> str:
    return f"{math.ceil(seconds * 1000)}ms"


def lines_of(read: Callable[[int], bytes]) -> Iterator[List[bytes]]:
    """Yields the complete lines that have arrived together."""
    rest = bytearray()
    while True:
        data = read(1 << 16)
        if not data:
            return
        complete, newline, tail = data.rpartition(b"\n")
        if newline:
            yield (bytes(rest) + complete).split(b"\n")
            rest.clear()
        rest += tail
        if len(rest) > MAX_LINE_BYTES:
            raise ValueError(f"a line has more than {MAX_LINE_BYTES} bytes")


def _answer_in(line: Dict[str, Any]) -> Answer:
    return problem_in(line) if "error" in line else Result(line["value"], int(line.get("index", 0)))
