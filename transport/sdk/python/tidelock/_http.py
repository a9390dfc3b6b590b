"""HTTP connections to one node, which are kept between requests."""

import base64
import functools
import math
import os
import re
import socket
import ssl
import sys
import threading
import time
import urllib.parse
from typing import Any, Callable, Dict, Generic, List, NamedTuple, Optional, Set, Tuple, TypeVar

from ._foreign import Suppress, Unwrap, is_foreign
from ._heads import BadResponse, Body, Response, split
from ._histories import History, history_in
from ._hosts import Host
from ._jobs import Interrupt, is_ready, shut_down
from ._sockets import Address, Patience, Traffic, connect, receive, send, shake_hands

T = TypeVar("T")

MAX_REFUSAL_BYTES = 64 << 10
MAX_CONNECTIONS = 96  # for the calls in flight, see _lanes.py; each is kept for the next request
IDLE_SECONDS = 50  # less than the minute after which many proxies drop a connection
SHARED_SECONDS = 60  # for which an address counts as a balancer after another node has answered

# The last three are what reading the page of a proxy raises.
FAILURES = (OSError, BadResponse, ValueError, LookupError, TypeError)
# The reasons of OpenSSL for a certificate that either side rejects, and for a port without TLS.
_BAD_CERTIFICATE = re.compile("CERTIFICATE|UNKNOWN_CA")
_BAD_PROTOCOL = re.compile("VERSION|PROTOCOL|RECORD_LAYER|HANDSHAKE_FAILURE")
# The codes of OpenSSL for a certificate that no trusted authority has signed.
_OF_OTHER_AUTHORITY = (2, 7, 18, 19, 20, 21)
_REMEDY = "; pass the node's CA, as in tls=ssl.create_default_context(cafile=\"ca.pem\")"


class NoAnswer(Exception):
    """A request has no answer. Unless is_sent, none of it has left the client.

    is_mistake says that the cause is in a configuration, so that no repetition at this node helps.
    If an address has taken no connection, other_addresses counts the others of its name.
    """

    def __init__(self, message: str, is_sent: bool, is_mistake: bool = False,
                 other_addresses: int = 0) -> None:
        super().__init__(message)
        self.is_sent, self.is_mistake, self.other_addresses = is_sent, is_mistake, other_addresses


class Request(NamedTuple):
    method: str
    path: str
    body: Optional[bytes]
    headers: Dict[str, str]


class Begun(Generic[T]):
    """A request to a node that was begun without a Link, at a monotonic time."""

    received = b""

    def __init__(self, node: T, sock: socket.socket, unsent: memoryview, at: float) -> None:
        self.node, self.sock, self.unsent, self.at = node, sock, unsent, at


class Route:
    """The way to a URL. Like urllib, it obeys http_proxy, https_proxy and no_proxy."""

    def __init__(self, url: str, tls: Callable[[], ssl.SSLContext], is_direct: bool) -> None:
        self.url, self.tls = urllib.parse.urlsplit(url), tls
        self.proxy = None if is_direct else _proxy_of(self.url)
        self.host = Host(*_address(self.proxy or self.url))
        self.prefix = urllib.parse.quote(self.url.path, safe="/%:@!$&'()*+,;=")
        self.headers = {"Host": self.url.netloc, "Accept-Encoding": "identity"}
        if self.proxy and self.url.scheme == "http":
            self.prefix = f"http://{self.url.netloc}{self.prefix}"
            self.headers.update(_login(self.proxy))

    @functools.cached_property
    def lines(self) -> str:
        """The headers of all requests. A host's name that cannot be encoded raises ValueError."""
        return _lines({**self.headers, "Host": _ascii(self.url.netloc)})


class Connections:
    """The connections to one address of a URL. TLS and the header Host still have its name."""

    def __init__(self, route: Route, address: Optional[Address]) -> None:
        self.route = route
        self.address = address  # None until the first lookup, and behind a proxy
        self.heard_at = -math.inf  # when the last response began
        self.traffic = Traffic()
        self.takes_batches = False  # it has announced the route for the batches of many users
        self.node_id: Optional[str] = None  # None: a gateway, or a proxy that drops the header
        self.shared_until = -math.inf
        self.history: Optional[History] = None  # as the node has last stated it
        self.unreached_at = -math.inf  # when the address has last failed to take a connection
        self.active: Set[Interrupt] = set()  # those of the requests under way
        self._lock = threading.Lock()
        self._idle: List[Tuple[socket.socket, float]] = []
        self._is_closed = False
        self._noted: Optional[Response] = None  # the last response

    def describe(self, url: str) -> str:
        """Returns a URL for a message, with the address if the URL has a name."""
        return f"{url} at {self.address[4][0]}" if self.address and self.route.host.is_name else url

    def confirm(self, head: Response) -> bool:
        """Is note, unless the node states another history than before. It then returns False."""
        if head is self._noted:
            self.heard_at = time.monotonic()
        elif head.getheader("raft-history") == (self.history and self.history.id):
            self.note(head)
        else:
            return False
        return True

    def note(self, response: Response) -> None:
        """Records what a response says about the node."""
        self._noted, self.heard_at = None, time.monotonic()
        stated, node_id = history_in(response), response.getheader("raft-node")
        if not stated and response.status >= 500:
            return  # a proxy may have answered for a node that is down
        self.history = stated
        self.takes_batches |= response.getheader("raft-batches") == "1"
        if node_id and self.node_id not in (None, node_id):
            self.shared_until = self.heard_at + SHARED_SECONDS
        self.node_id, self._noted = node_id, response

    def close(self) -> None:
        self._is_closed = True
        self.close_idle()

    def close_idle(self) -> None:
        with self._lock:
            idle, self._idle = self._idle, []
        for sock, _ in idle:
            sock.close()

    def keep(self, sock: socket.socket) -> bool:
        with self._lock:
            if self._is_closed or len(self._idle) >= MAX_CONNECTIONS:
                return False
            self._idle.append((sock, time.time()))  # this clock runs while the host sleeps
            return True

    def take(self) -> Optional[socket.socket]:
        """Returns an idle connection. One that is readable has been closed by the server."""
        while True:
            with self._lock:
                if not self._idle:
                    return None
                sock, since = self._idle.pop()
            if 0 <= time.time() - since < IDLE_SECONDS and not is_ready(sock, False, 0):
                return sock
            sock.close()


class Link:
    """A connection for one request of a job. Within its with block, its failures are NoAnswer.

    The connection is kept only after one whole exchange without an exception.
    """

    response: Response
    _begun: Optional[Begun[Any]] = None
    _body: Optional[Body] = None  # None until the whole head of the response has arrived
    _unread = b""  # of the body
    _line_began = math.inf  # of a line of the body that is still arriving

    def __init__(self, connections: Connections, patience: Patience, interrupt: Interrupt) -> None:
        self._connections, self.patience, self._interrupt = connections, patience, interrupt
        patience.traffic = connections.traffic
        self._sock: Optional[socket.socket] = None
        self._is_sent = self._lacks_login = False
        self._is_free = False  # it has no request under way, apart from the rest of _body

    def __enter__(self) -> "Link":
        self._connections.active.add(self._interrupt)
        return self

    def __exit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        connections, sock = self._connections, self._sock
        connections.active.discard(self._interrupt)
        if sock and not (error is None and self._is_reusable() and connections.keep(sock)):
            if not isinstance(error, GeneratorExit):  # as when a child collects its parent's job
                shut_down(sock)
            sock.close()
        if isinstance(error, FAILURES) and not is_foreign(error):
            raise self._no_answer(error) from error

    async def connect(self) -> None:
        self._sock = self._connections.take()
        if self._sock is None:
            await self._dial()
        self._is_free, self._body = True, None

    def adopt(self, begun: Begun[Any]) -> None:
        """Is connect for a request that is under way. The next send only finishes it."""
        self._sock, self._begun, self._is_sent = begun.sock, begun, True

    async def send(self, request: Request) -> Response:
        """Writes a request after connect, and returns the response for its status and headers."""
        connections, route = self._connections, self._connections.route
        begun, self._begun = self._begun, None
        data = begun.unsent if begun else _written(request, route.prefix, route.lines)
        self._is_sent = True
        await self._exchange(request, data, begun.received if begun else b"")
        self.patience.alarm = None
        connections.note(self.response)
        return self.response

    def abandon_node(self) -> None:
        """Makes the next requests connect anew, so that a balancer can choose another node."""
        self._is_free = False
        self._connections.close_idle()

    def has_ended(self) -> bool:
        """Reports whether the whole response has arrived."""
        return self._body is not None and self._body.has_ended

    async def stated_history(self) -> Optional[History]:
        """Returns the history that the response states. The body can still be read afterwards."""
        if self.response.status == 421:
            self._unread = await self.read_all(MAX_REFUSAL_BYTES)
        return history_in(self.response, self._unread if self.response.status == 421 else b"")

    async def prepare_next(self, limit: int) -> None:
        """Drops a response of at most limit bytes, so that another request can be sent."""
        await self.read_all(limit)
        if self._sock and not self._is_reusable():
            self._sock.close()
            self._sock = None
            await self._dial()

    async def read(self) -> bytes:
        """Returns the next part of the body, or none at its end."""
        assert self._sock and self._body
        part, self._unread = self._unread, b""
        while not part and not self._body.has_ended:
            if data := await receive(self._sock, self.patience):
                self._connections.traffic.note(self._line_began)
                part = self._body.add(data)
            else:
                self._body.end()
        is_whole = part.endswith(b"\n")
        self._line_began = math.inf if is_whole else min(self._line_began, time.monotonic())
        return part

    async def read_all(self, limit: int) -> bytes:
        """Returns the body, or raises ValueError if that has more bytes than limit."""
        body = bytearray()
        while part := await self.read():
            body += part
            if len(body) > limit:
                raise ValueError(f"the response has more than {limit} bytes")
        return bytes(body)

    def _is_reusable(self) -> bool:
        return self._is_free and (self._body is None or self._body.is_reusable())

    async def _dial(self) -> None:
        route, patience = self._connections.route, self.patience
        await route.host.resolve(patience)
        if address := self._connections.address:
            self._sock = await connect(address, patience)
        else:
            self._sock = await route.host.connect_to_any(patience)
        if route.url.scheme == "http":
            return
        if route.proxy:
            await self._tunnel(route.proxy)
        with Unwrap():
            self._sock = secure = route.tls().wrap_socket(
                self._sock, server_hostname=route.url.hostname, do_handshake_on_connect=False)
        await shake_hands(secure, self.patience)

    async def _exchange(self, request: Request, data: memoryview, received: bytes = b"") -> None:
        assert self._sock
        self._is_free, self._body, is_written = False, None, False
        # The server may have answered, as with 413.
        with Suppress(BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
            await send(self._sock, data, self.patience)
            is_written = True
        while True:
            response, received = split(received, request.headers.get("X-Request-Id"))
            if response:
                break
            part = await receive(self._sock, self.patience)
            if not part:
                raise BadResponse("the connection has ended without a response")
            received += part
        self.patience.end_upload()
        self.response, self._body = response, Body(response)
        self._unread, self._is_free = self._body.add(received), is_written

    async def _tunnel(self, proxy: urllib.parse.SplitResult) -> None:
        host, port = _address(self._connections.route.url)
        target = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
        request = Request("CONNECT", target, None, _login(proxy))
        await self._exchange(request, _written(request, "", _lines({"Host": _ascii(target)})))
        if self.response.status != 200:
            self._lacks_login = self.response.status == 407
            raise BadResponse(f"the proxy has answered {self.response.status} to CONNECT")

    def _no_answer(self, error: BaseException) -> NoAnswer:
        connections, route, others = self._connections, self._connections.route, 0
        if connections.address and not self._sock and not isinstance(error, InterruptedError):
            connections.unreached_at = time.monotonic()
            others = sum(address != connections.address for address in route.host.addresses)
        remedy = _REMEDY if getattr(error, "verify_code", 0) in _OF_OTHER_AUTHORITY else ""
        message = f"{connections.describe(route.url.geturl())}: {error!r}{remedy}"
        return NoAnswer(message, self._is_sent, self._is_mistake(error), others)

    def _is_mistake(self, error: BaseException) -> bool:
        reason = str(getattr(error, "reason", "")) if isinstance(error, ssl.SSLError) else ""
        if _BAD_CERTIFICATE.search(reason):  # with TLS 1.3, a server says so only after the request
            return True
        is_unusable = self._lacks_login or isinstance(error, ValueError)  # such as a host's name
        return not self._is_sent and (is_unusable or _BAD_PROTOCOL.search(reason) is not None)


def _written(request: Request, prefix: str, common: str) -> memoryview:
    """Returns head and body, to be written at once. A traceback does not print a view's token."""
    lines = common + _lines(request.headers)
    if request.body is not None:
        lines += f"Content-Length: {len(request.body)}\r\n"
    head = f"{request.method} {prefix}{request.path} HTTP/1.1\r\n{lines}\r\n"
    return memoryview(head.encode() + (request.body or b""))


def _lines(headers: Dict[str, str]) -> str:
    return "".join([f"{name}: {value}\r\n" for name, value in headers.items()])


def _ascii(host: str) -> str:
    with Unwrap():
        return host if host.isascii() else host.encode("idna").decode()


def _address(url: urllib.parse.SplitResult) -> Tuple[str, int]:
    return url.hostname or "", url.port or (443 if url.scheme == "https" else 80)


def _may_have_proxy() -> bool:
    """Reports whether urllib.request, whose import takes longer than a call, could find a proxy."""
    has_settings = sys.platform in ("darwin", "win32")
    return has_settings or any(name.lower() in ("http_proxy", "https_proxy") for name in os.environ)


@functools.lru_cache(None)
def _urllib() -> Any:
    import urllib.request
    return urllib.request


def _proxy_of(url: urllib.parse.SplitResult) -> Optional[urllib.parse.SplitResult]:
    if not _may_have_proxy():
        return None
    proxy: Optional[str] = _urllib().getproxies().get(url.scheme)
    if not proxy or _urllib().proxy_bypass(url.netloc):
        return None
    return urllib.parse.urlsplit(proxy if "://" in proxy else "http://" + proxy)


def _login(proxy: urllib.parse.SplitResult) -> Dict[str, str]:
    if not proxy.username:
        return {}
    login = urllib.parse.unquote(f"{proxy.username}:{proxy.password or ''}").encode()
    return {"Proxy-Authorization": "Basic " + base64.b64encode(login).decode()}


if _may_have_proxy():
    _urllib()  # now, as a finalizer that makes a client at exit can import nothing
