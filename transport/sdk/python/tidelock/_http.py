"""HTTP connections to one node, which are kept between requests."""

import base64
import contextlib
import http.client
import select
import socket
import ssl
import threading
import time
import urllib.parse
import urllib.request
from typing import Callable, Dict, Iterator, List, NamedTuple, Optional, Tuple

MAX_IDLE = 16  # connections to one node
IDLE_SECONDS = 50  # less than the minute after which many proxies drop a connection

_FOREIGN_BODY = (ValueError, LookupError, TypeError)  # what reading the page of a proxy raises


class NoAnswer(Exception):
    """A request has no answer. Unless is_sent, none of it has left the client."""

    def __init__(self, message: str, is_sent: bool) -> None:
        super().__init__(message)
        self.is_sent = is_sent


class Request(NamedTuple):
    method: str
    path: str
    body: Optional[bytes]
    headers: Dict[str, str]
    seconds: float  # for which the node may be quiet


class Interrupt:
    """Lets another thread end a request, by shutting its connection down."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._socket: Optional[socket.socket] = None
        self.is_set = False

    def set(self) -> None:
        with self._lock:
            self.is_set = True
            if self._socket is not None:
                with contextlib.suppress(OSError):  # SSLSocket's own method is not for threads
                    socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def attach(self, sock: Optional[socket.socket]) -> bool:
        """Names the socket of the request, and reports whether that may go on."""
        with self._lock:
            self._socket = sock
            return not self.is_set


class Connections:
    """The connections to an address. Like urllib, it obeys http_proxy, https_proxy and no_proxy."""

    def __init__(self, url: str, tls: Callable[[], ssl.SSLContext]) -> None:
        self._url, self._tls = urllib.parse.urlsplit(url), tls
        self._prefix = self._url.path
        self._lock = threading.Lock()
        self._idle: List[Tuple[http.client.HTTPConnection, float]] = []
        self._is_closed = False
        self._proxy = _proxy_of(self._url)
        self._headers: Dict[str, str] = {}
        if self._proxy and self._url.scheme == "http":
            self._prefix, self._headers = url, _login(self._proxy)

    @contextlib.contextmanager
    def open(self, request: Request, interrupt: Interrupt) -> Iterator[http.client.HTTPResponse]:
        """Sends a request. Its errors, and those of reading the response, are NoAnswer."""
        connection, response, is_sent, is_kept = self._take(), None, False, False
        try:
            if connection.sock is None:
                connection.timeout = request.seconds
                connection.connect()
            elif connection.sock.gettimeout() != request.seconds:
                connection.sock.settimeout(request.seconds)
            if not interrupt.attach(connection.sock):
                raise InterruptedError("cancelled")
            is_sent = True
            self._send(connection, request)
            response = connection.getresponse()
            yield response
            is_kept = response.isclosed() and connection.sock is not None
        except (OSError, http.client.HTTPException, *_FOREIGN_BODY) as error:
            raise NoAnswer(f"{self._url.geturl()}: {error!r}", is_sent) from error
        finally:
            if not (interrupt.attach(None) and is_kept and self._keep(connection)):
                connection.close()
                if response is not None:
                    response.close()

    def close(self) -> None:
        with self._lock:
            idle, self._idle, self._is_closed = self._idle, [], True
        for connection, _ in idle:
            connection.close()

    def _send(self, connection: http.client.HTTPConnection, request: Request) -> None:
        """Writes head and body at once. http.client would wake the node for each."""
        parts: List[bytes] = []
        setattr(connection, "send", parts.append)
        connection.putrequest(request.method, self._prefix + request.path)
        for name, value in (*request.headers.items(), *self._headers.items()):
            connection.putheader(name, value)
        if request.body is not None:
            connection.putheader("Content-Length", str(len(request.body)))
        connection.endheaders(request.body)
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):  # it may have answered 413
            connection.sock.sendall(b"".join(parts))

    def _keep(self, connection: http.client.HTTPConnection) -> bool:
        with self._lock:
            if self._is_closed or len(self._idle) >= MAX_IDLE:
                return False
            self._idle.append((connection, time.monotonic()))
            return True

    def _take(self) -> http.client.HTTPConnection:
        while True:
            with self._lock:
                if not self._idle:
                    break
                connection, since = self._idle.pop()
            if time.monotonic() - since < IDLE_SECONDS and not _has_ended(connection.sock):
                return connection
            connection.close()
        host, port = _address(self._proxy or self._url)
        if self._url.scheme == "http":
            return http.client.HTTPConnection(host, port)
        connection = http.client.HTTPSConnection(host, port, context=self._tls())
        if self._proxy:
            connection.set_tunnel(*_address(self._url), headers=_login(self._proxy))
        return connection


def _has_ended(sock: socket.socket) -> bool:
    """Reports whether an idle connection is readable, which means that the server has closed it."""
    if not hasattr(select, "poll"):  # Windows
        return bool(select.select([sock], [], [], 0)[0])
    poll = select.poll()
    poll.register(sock, select.POLLIN)
    return bool(poll.poll(0))


def _address(url: urllib.parse.SplitResult) -> Tuple[str, int]:
    return url.hostname or "", url.port or (443 if url.scheme == "https" else 80)


def _proxy_of(url: urllib.parse.SplitResult) -> Optional[urllib.parse.SplitResult]:
    proxy = urllib.request.getproxies().get(url.scheme)
    if not proxy or urllib.request.proxy_bypass(url.netloc):
        return None
    return urllib.parse.urlsplit(proxy if "://" in proxy else "http://" + proxy)


def _login(proxy: urllib.parse.SplitResult) -> Dict[str, str]:
    if not proxy.username:
        return {}
    login = urllib.parse.unquote(f"{proxy.username}:{proxy.password or ''}").encode()
    return {"Proxy-Authorization": "Basic " + base64.b64encode(login).decode()}
