"""Sockets for jobs: each step waits only as long as it may."""

import errno
import math
import os
import socket
import ssl
import time
from typing import Any, Callable, Optional, Tuple, Union

from ._jobs import Flag, Wait

READ_BYTES = 64 << 10  # more than a record of TLS, so no data stays behind where poll misses it

NOT_READY = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)

_CONNECTING = (0, errno.EINPROGRESS, errno.EWOULDBLOCK)

Address = Tuple[Any, ...]  # as getaddrinfo returns it


class Patience:
    """How long a request waits: quiet seconds at a time, and not beyond a monotonic deadline."""

    def __init__(self, quiet: float, deadline: float = math.inf) -> None:
        self.quiet, self.deadline = quiet, deadline
        # It runs if the request still waits at that time, and may return a time to run again.
        self.alarm: Optional[Tuple[float, Callable[[], Optional[float]]]] = None

    def end(self) -> float:
        return min(time.monotonic() + self.quiet, self.deadline)

    async def wait(self, target: Union[socket.socket, Flag], is_write: bool = False,
                   until: Optional[float] = None) -> None:
        """Returns when a socket is ready or a flag is set, or raises socket.timeout."""
        until = self.end() if until is None else until
        while self.alarm and self.alarm[0] < until:
            if await Wait(target, self.alarm[0], is_write):
                return
            ring = self.alarm[1]
            again = ring()
            self.alarm = None if again is None else (again, ring)
        if not await Wait(target, until, is_write) or time.monotonic() > self.deadline:
            raise timed_out()


def timed_out() -> OSError:
    return socket.timeout(errno.ETIMEDOUT, "timed out")


async def connect(address: Address, patience: Patience, until: float) -> socket.socket:
    sock = socket.socket(*address[:3])
    try:
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        code = sock.connect_ex(address[4])
        if code in _CONNECTING:
            await patience.wait(sock, True, until)
            code = sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if code:
            raise OSError(code, os.strerror(code))
    except BaseException:
        sock.close()
        raise
    return sock


async def shake_hands(sock: ssl.SSLSocket, patience: Patience) -> None:
    while True:
        try:
            return sock.do_handshake()
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError) as want:
            is_write = isinstance(want, ssl.SSLWantWriteError)
        await patience.wait(sock, is_write)


async def send(sock: socket.socket, data: memoryview, patience: Patience) -> None:
    while True:
        is_write = True
        try:
            data = data[sock.send(data):]
            if not data:
                return
        except (BlockingIOError, ssl.SSLWantWriteError):
            pass
        except ssl.SSLWantReadError:
            is_write = False
        await patience.wait(sock, is_write)


async def receive(sock: socket.socket, patience: Patience) -> bytes:
    """Returns the next bytes, or none at the end."""
    is_write = False
    while True:
        await patience.wait(sock, is_write)
        try:
            return sock.recv(READ_BYTES)
        except NOT_READY as want:
            is_write = isinstance(want, ssl.SSLWantWriteError)
