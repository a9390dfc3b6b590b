"""Sockets for jobs: each step waits only as long as it may."""

import errno
import math
import os
import socket
import ssl
import sys
import time
from typing import Any, Callable, Optional, Tuple, Union

from ._foreign import Suppress
from ._jobs import Flag, Task, Wait

if sys.platform == "linux":
    import fcntl
    import termios

READ_BYTES = 64 << 10  # more than a record of TLS, so no data stays behind where poll misses it

MIN_LOOK_SECONDS, MAX_LOOK_SECONDS = 0.001, 0.1  # between two looks at an upload
SLOW_SECONDS = 0.5  # a transfer that lasts longer may hold up the other requests to its node
MOVING_SECONDS = 1  # for which a node counts as alive after bytes have moved

NOT_READY = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)

_CONNECTING = (0, errno.EINPROGRESS, errno.EWOULDBLOCK)
_SO_NWRITE = 0x1024  # of macOS

Address = Tuple[Any, ...]  # as getaddrinfo returns it


class Traffic:
    """The slow transfers of all connections to one address.

    A fast one proves nothing, as the kernel of a node that hangs still takes the first bytes.
    """

    moved_at = -math.inf

    def note(self, began: float) -> None:
        """Records that bytes of a transfer have moved."""
        now = time.monotonic()
        if now - began > SLOW_SECONDS:
            self.moved_at = now

    def is_moving(self) -> bool:
        return time.monotonic() < self.moved_at + MOVING_SECONDS


class Upload:
    """A request on its way. The kernel takes a megabyte long before the node has it."""

    def __init__(self, sock: socket.socket, unsent: memoryview, is_awaited: bool) -> None:
        """is_awaited says that other requests wait for its end."""
        self.sock, self.unsent = sock, unsent
        self.began = time.monotonic()
        self.look_at = self.began + (MIN_LOOK_SECONDS if is_awaited else MAX_LOOK_SECONDS)
        self.left: Optional[int] = None  # the bytes that the node lacked at the last look

    def has_moved(self) -> bool:
        """Compares with the last look, and plans the next one."""
        now, before = time.monotonic(), self.left
        self.left = len(self.unsent) + _unacknowledged(self.sock)
        self.look_at = now + min(now - self.began, MAX_LOOK_SECONDS)
        return before not in (None, self.left)


class Patience:
    """How long a request waits: quiet seconds in which no bytes move, and up to a deadline."""

    traffic = Traffic()  # a Link sets that of its node
    upload: Optional[Upload] = None
    on_uploaded: Optional[Task] = None  # see end_upload; it may run more than once
    _moved_at = -math.inf  # of its own upload

    def __init__(self, quiet: float, deadline: float = math.inf) -> None:
        self.quiet, self.deadline = quiet, deadline
        # It runs if the request still waits at that time, and may return a time to run again.
        self.alarm: Optional[Tuple[float, Callable[[], Optional[float]]]] = None

    def end(self) -> float:
        return min(time.monotonic() + self.quiet, self.deadline)

    def end_upload(self) -> None:
        """Records that the node has the whole request, or has answered it."""
        self.upload = None
        if self.on_uploaded:
            self.on_uploaded()

    async def wait(self, target: Union[socket.socket, Flag], is_write: bool = False,
                   until: float = math.inf) -> None:
        """Returns when a socket is ready or a flag is set, or raises socket.timeout."""
        began = now = time.monotonic()
        while True:
            look_at = self._look(now)
            moved_at = max(self._moved_at, self.traffic.moved_at)
            end = min(max(began, moved_at) + self.quiet, self.deadline, until)
            if now >= end:
                raise timed_out()
            if await Wait(target, min(end, look_at, self._ring(now, moved_at)), is_write):
                return
            now = time.monotonic()

    def _look(self, now: float) -> float:
        """Looks at the upload if that is due. It returns the time of the next look."""
        upload = self.upload
        if upload and now >= upload.look_at:
            if upload.has_moved():
                self._moved_at = now
                self.traffic.note(upload.began)
            if upload.left == 0:
                self.end_upload()
        return self.upload.look_at if self.upload else math.inf

    def _ring(self, now: float, moved_at: float) -> float:
        """Runs the alarm if it is due and no bytes move. It returns the time of the next one."""
        if self.alarm and now >= max(self.alarm[0], moved_at + MOVING_SECONDS):
            ring = self.alarm[1]
            again = ring()
            self.alarm = None if again is None else (again, ring)
        return max(self.alarm[0], moved_at + MOVING_SECONDS) if self.alarm else math.inf


def _unacknowledged(sock: socket.socket) -> int:
    """Returns the bytes in the kernel that the peer lacks, or 0 if the system does not tell."""
    with Suppress(OSError):
        if sys.platform == "linux":
            return int.from_bytes(fcntl.ioctl(sock, termios.TIOCOUTQ, bytes(4)), sys.byteorder)
        if sys.platform == "darwin":
            return sock.getsockopt(socket.SOL_SOCKET, _SO_NWRITE)
    return 0


def timed_out() -> OSError:
    return socket.timeout(errno.ETIMEDOUT, "timed out")


async def connect(address: Address, patience: Patience, until: float = math.inf) -> socket.socket:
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
    upload = patience.upload = Upload(sock, data, patience.on_uploaded is not None)
    while upload.unsent:
        is_write = True
        try:
            upload.unsent = upload.unsent[sock.send(upload.unsent):]
            if not upload.unsent:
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
