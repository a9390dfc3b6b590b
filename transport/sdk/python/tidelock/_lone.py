"""The short path of a call that has its client to itself: one write, and one complete answer.

It needs no lane, flight or job, and with asyncio no other thread. It handles no failure: unless the
usual answer comes soon, the Dispatcher takes over the connection with all that has arrived. After
an exception, nothing more is sent on that connection.
"""

import math
import random
import socket
import time
from typing import Optional, Union

from . import _heads as heads
from ._dispatch import Dispatcher
from ._foreign import is_foreign
from ._http import FAILURES, Begun
from ._jobs import shut_down
from ._nodes import Node, Nodes
from ._outcomes import Answer, is_progress
from ._runtime import Runtime
from ._sockets import NOT_READY, READ_BYTES
from ._tokens import Secret
from ._values import decode
from ._wire import Call, answer_in, batch_body

LONE_SECONDS = 0.05  # of waiting, during which closing the client does not end the call
MAX_LONE_BYTES = 256 << 10  # of the arguments, and of the answer


class Lone:
    def __init__(self, nodes: Nodes, dispatcher: Dispatcher, runtime: Runtime) -> None:
        self._nodes, self._dispatcher, self._runtime = nodes, dispatcher, runtime
        self._random = random.Random()  # for the ids of requests, without a system call
        self._is_taken = False  # it needs no lock: two lone calls only miss a common batch

    def is_free(self) -> bool:
        """Reports whether a call has the client to itself, so that it may use send."""
        return not self._is_taken and self._dispatcher.is_idle()

    async def send(self, call: Call, token: Secret) -> Union[Answer, Begun[Node], None]:
        """Returns the answer, a request for the Dispatcher to finish, or None if none was sent."""
        node, now = self._nodes.for_call(call.machine, call.is_local), time.monotonic()
        is_plain = call.kind in ("query", "command") and len(call.args) <= MAX_LONE_BYTES
        if not is_plain or now >= call.deadline:
            return None
        connections = node.connections
        connections.route.host.refresh()
        sock = connections.take()
        if sock is None:
            return None
        try:
            self._is_taken = True
            answer = None
            if not call.is_command or self._dispatcher.prepare(call, token, node):
                request_id = "%016x" % self._random.getrandbits(64)
                request = self._request(call, token, node, request_id, now)
                begun = Begun(node, sock, request, now)
                answer = await self._exchange(call, begun, request_id)
                if answer is None:
                    return begun
        except BaseException:
            sock.close()
            raise
        finally:
            self._is_taken = False
        if not connections.keep(sock):
            sock.close()
        return answer

    def _request(self, call: Call, token: Secret, node: Node, request_id: str,
                 now: float) -> memoryview:
        """Returns the bytes that Exchange.batch would send."""
        route, body = node.connections.route, batch_body((call,), False)
        timeout = math.ceil(1000 * self._nodes.time_for(node, call.deadline - now))
        histories = f"Raft-Machine-History: {call.history}\r\n" if call.history else ""
        if wanted := self._nodes.wanted_history(node):
            histories += f"Raft-History: {wanted}\r\n"
        return memoryview((
            f"POST {route.prefix}{call.machine.path}/batch HTTP/1.1\r\n{route.lines}"
            f"Raft-Timeout: {timeout}ms\r\nX-Request-Id: {request_id}\r\n"
            + ("Authorization: Bearer " + token + "\r\n" if token else "")
            + f"{histories}Content-Length: {len(body)}\r\n\r\n").encode() + body)

    async def _exchange(self, call: Call, begun: Begun[Node], request_id: str) -> Optional[Answer]:
        sock, until = begun.sock, min(begun.at + LONE_SECONDS, call.deadline)
        try:
            begun.unsent = begun.unsent[sock.send(begun.unsent):]
        except OSError as error:
            _stop(sock, error)
            return None
        while not begun.unsent and await self._runtime.is_readable(sock, until):
            try:
                begun.received += (part := sock.recv(READ_BYTES))
                head, body = heads.split(begun.received, request_id)
                if not part or not head or not head.has_lines or not head.stays_open:
                    return None
                if head.length is None or not len(body) <= head.length <= MAX_LONE_BYTES:
                    return None
                if len(body) < head.length:
                    continue
                answer = _only_answer(body)
            except FAILURES as error:
                _stop(sock, error)
                return None
            if answer is None or not begun.node.connections.confirm(head):
                return None
            self._dispatcher.learn(call, answer, begun.node, head, begun.at)
            return answer
        return None


def _only_answer(body: bytes) -> Optional[Answer]:
    """Returns the final answer of a body that has just that line."""
    if body.find(b"\n") != len(body) - 1:
        return None
    line = decode(body)
    answer = answer_in(line)
    return answer if line["call"] == 0 and is_progress(answer) else None


def _stop(sock: socket.socket, error: BaseException) -> None:
    """Ends a connection that has failed, which the Dispatcher then reports."""
    if is_foreign(error):
        raise error
    if not isinstance(error, NOT_READY):
        shut_down(sock)
