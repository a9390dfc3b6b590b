"""What the tests share. Their nodes run testdata/app.lua.

The one at TIDELOCK_URL has access control, and TIDELOCK_TOKENS. The one at TIDELOCK_OPEN_URL has
none, so it takes any token. The one at TIDELOCK_TLS_URL has a certificate of TIDELOCK_CA.
"""

import contextlib
import os
import socket
import subprocess
import sys
import threading
import time
import unittest
import urllib.parse
import uuid
from typing import Any, Callable, Iterator, List, Optional
from unittest import mock

import tidelock

URL = os.environ["TIDELOCK_URL"]
TOKENS = dict(pair.split("=") for pair in os.environ["TIDELOCK_TOKENS"].split())
PATIENCE = 60

# Gets what a client has sent, and its socket. It returns whether it has dealt with that.
Meddle = Callable[[bytes, socket.socket], bool]


def open_url() -> str:
    return os.environ["TIDELOCK_OPEN_URL"]


def eventually(holds: Callable[[], bool]) -> None:
    end = time.monotonic() + PATIENCE
    while not holds():
        assert time.monotonic() < end, "the condition does not come true"
        time.sleep(0.01)


def run_program(text: str, name: str) -> str:
    """Returns what a program prints. It gets the open node, by a host's name, and a name."""
    words = sys.executable, "-c", text, open_url().replace("127.0.0.1", "localhost"), name
    return subprocess.check_output(words, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE)


def response(status: int, body: bytes = b"") -> bytes:
    return b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body)


class Proxy:
    """Passes connections on to a node, and records what clients send."""

    def __init__(self, node: str, meddle: Optional[Meddle] = None) -> None:
        parts = urllib.parse.urlsplit(node)
        self._node, self.meddle = (parts.hostname, parts.port or 80), meddle
        self._listener = socket.create_server(("127.0.0.1", 0))
        self._sockets: List[socket.socket] = []
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}"
        self.sent: List[bytes] = []
        threading.Thread(target=self._accept, daemon=True).start()

    def narrow(self) -> "Proxy":
        """Takes little ahead, so that an upload stays in the client's kernel, as on a slow link."""
        self._listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 10)
        return self

    def seen(self, text: bytes) -> int:
        return sum(text in data for data in self.sent)

    def cut(self) -> None:
        """Breaks the connections that it has."""
        while self._sockets:
            _end(self._sockets.pop())

    def move(self, node: str) -> None:
        """Puts another node behind the address."""
        self.divert(node)
        self.cut()

    def divert(self, node: str) -> None:
        """Passes new connections on to another node, as a balancer does."""
        parts = urllib.parse.urlsplit(node)
        self._node = parts.hostname, parts.port or 80

    def close(self) -> None:
        _end(self._listener)
        self.cut()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                near, far = self._listener.accept()[0], socket.create_connection(self._node)
                self._sockets += near, far
                for args in (near, far, True), (far, near, False):
                    threading.Thread(target=self._copy, args=args, daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket, is_of_client: bool) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if is_of_client:
                    self.sent.append(data)
                if not (is_of_client and self.meddle and self.meddle(data, source)):
                    sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


def _end(sock: socket.socket) -> None:
    with contextlib.suppress(OSError):
        sock.shutdown(socket.SHUT_RDWR)
    sock.close()


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.name = uuid.uuid4().hex

    def patch(self, name: str, value: object) -> None:
        patcher = mock.patch(name, value)
        patcher.start()
        self.addCleanup(patcher.stop)

    def connect(self, *urls: str, **options: Any) -> tidelock.Client:
        options.setdefault("timeout", PATIENCE)
        client = tidelock.Client(urls or open_url(), **options)
        self.addCleanup(client.close)
        return client

    def proxy(self, meddle: Optional[Meddle] = None, node: Optional[str] = None) -> Proxy:
        proxy = Proxy(node or open_url(), meddle)
        self.addCleanup(proxy.close)
        return proxy

    def silent(self) -> Proxy:
        """Is a process that hangs: it takes connections, and answers nothing."""
        return self.proxy(lambda data, sock: True)

    def unreachable(self) -> int:
        """Returns a port like that of a host that is off: its backlog is full."""
        listener = socket.create_server(("127.0.0.1", 0), backlog=0)
        self.addCleanup(listener.close)
        self.addCleanup(socket.create_connection(listener.getsockname()).close)
        return int(listener.getsockname()[1])

    @contextlib.contextmanager
    def takes(self, least: float, most: float) -> Iterator[None]:
        """most leaves room for a busy host, but is below what the fault would take."""
        began = time.monotonic()
        yield
        self.assertTrue(least <= time.monotonic() - began < most, time.monotonic() - began)
