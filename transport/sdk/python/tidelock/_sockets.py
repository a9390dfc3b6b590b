"""Sockets for jobs: each step, from the name of a host on, waits only as long as it may."""

import errno
import ipaddress
import math
import os
import socket
import ssl
import threading
import time
from typing import Any, List, Optional, Tuple, Union

from ._jobs import Flag, Task, Wait, check_threads

READ_BYTES = 64 << 10  # more than a record of TLS, so no data stays behind where poll misses it
ADDRESS_SECONDS = 0.25  # for each of several addresses of a host; it doubles with each round

_CONNECTING = (0, errno.EINPROGRESS, errno.EWOULDBLOCK)

_Address = Tuple[Any, ...]  # as getaddrinfo returns it


class Patience:
    """How long a request waits: quiet seconds at a time, and not beyond a monotonic deadline."""

    def __init__(self, quiet: float, deadline: float = math.inf) -> None:
        self.quiet, self.deadline = quiet, deadline
        self.alarm: Optional[Tuple[float, Task]] = None  # runs if it still waits at that time

    def end(self) -> float:
        return min(time.monotonic() + self.quiet, self.deadline)

    async def wait(self, target: Union[socket.socket, Flag], is_write: bool = False,
                   until: Optional[float] = None) -> None:
        """Returns when a socket is ready or a flag is set, or raises socket.timeout."""
        until = self.end() if until is None else until
        if self.alarm and self.alarm[0] < until:
            if await Wait(target, self.alarm[0], is_write):
                return
            ring, self.alarm = self.alarm[1], None
            ring()
        if not await Wait(target, until, is_write) or time.monotonic() > self.deadline:
            raise socket.timeout("timed out")


class _Lookup:
    """The resolution of a name. It needs a thread, as nothing can interrupt getaddrinfo."""

    def __init__(self, host: str, port: int) -> None:
        self.ended = Flag()
        self.result: Union[List[_Address], Exception] = []
        try:
            ipaddress.ip_address(host)
        except ValueError:
            try:
                check_threads()
                threading.Thread(target=self._resolve, args=(host, port), name="tidelock resolver",
                                 daemon=True).start()
                return
            except RuntimeError:  # at exit, no thread can start
                pass
        self._resolve(host, port)

    def _resolve(self, host: str, port: int) -> None:
        try:
            self.result = list(socket.getaddrinfo(host, port, 0, socket.SOCK_STREAM))
        except Exception as error:
            self.result = error
        self.ended.set()


class Host:
    """Makes connections to a host. Those that are made at the same time share one lookup."""

    def __init__(self, name: str, port: int) -> None:
        self._name, self._port = name, port
        self._lock = threading.Lock()
        self._lookup: Optional[_Lookup] = None
        self._last: Optional[_Address] = None  # it has accepted the last connection

    async def connect(self, patience: Patience) -> socket.socket:
        """Tries the addresses in turn. Those that are silent get further rounds."""
        end, seconds = patience.end(), ADDRESS_SECONDS
        addresses = sorted(await self._addresses(patience), key=lambda a: a != self._last)
        failure: OSError = socket.timeout("timed out")
        while addresses and time.monotonic() < end:
            for address in list(addresses):
                until = min(end, time.monotonic() + seconds) if len(addresses) > 1 else end
                try:
                    sock = await _connect(address, patience, until)
                    self._last = address
                    return sock
                except InterruptedError:
                    raise
                except socket.timeout as error:
                    failure = error
                except OSError as error:
                    failure = error
                    addresses.remove(address)
            seconds *= 2
        raise failure

    async def _addresses(self, patience: Patience) -> List[_Address]:
        with self._lock:
            if self._lookup is None or self._lookup.ended.is_set:
                self._lookup = _Lookup(self._name, self._port)
            lookup = self._lookup
        if not lookup.ended.is_set:
            await patience.wait(lookup.ended)
        if isinstance(lookup.result, Exception):
            raise lookup.result
        return lookup.result


async def _connect(address: _Address, patience: Patience, until: float) -> socket.socket:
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
        except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError) as want:
            is_write = isinstance(want, ssl.SSLWantWriteError)
