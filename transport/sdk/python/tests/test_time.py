"""Time is bounded: by the deadline of a call, for a silent host, and for a mistake."""

import asyncio
import functools
import math
import os
import socket
import ssl
import threading
import time
from typing import Any, Callable, Dict, List, Set
from unittest import mock

import tidelock
from support import PATIENCE, Case, eventually, open_url, response

LONG = {"attempt": PATIENCE}  # so that only a deadline ends an attempt


def drip(data: bytes, sock: socket.socket) -> bool:
    """Is never quiet for long, and never done."""
    if b"/batch" not in data:
        return False
    sock.sendall(b"HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\n\r\n")
    for _ in range(PATIENCE * 20):
        sock.sendall(b" ")
        time.sleep(0.05)
    return True


class Both(Case):
    def each_client(self, check: Callable[[Callable[..., Any]], None], *urls: str,
                    **options: Any) -> None:
        """Runs check with a function that calls a method, of a Client and of an AsyncClient."""
        with self.subTest("Client"), tidelock.Client(urls, **options) as blocking:
            check(lambda verb, *args, **more: getattr(blocking, verb)(*args, **more))
        with self.subTest("AsyncClient"):
            client = tidelock.AsyncClient(urls, **options)
            check(lambda verb, *args, **more: asyncio.run(getattr(client, verb)(*args, **more)))
            asyncio.run(client.close())


class Deadlines(Both):
    def refused_in_time(self, invoke: Callable[..., Any]) -> None:
        for key in None, self.name:
            with self.takes(0.3, 4), self.assertRaisesRegex(tidelock.Refused, "no_answer"):
                invoke("call", "add", [self.name], timeout=0.3, key=key)

    def test_while_connecting(self) -> None:
        self.each_client(self.refused_in_time, f"http://127.0.0.1:{self.unreachable()}", **LONG)

    def test_in_a_handshake(self) -> None:
        self.each_client(self.refused_in_time, self.silent().url.replace("http", "https"), **LONG)

    def test_while_a_name_is_resolved(self) -> None:
        end = threading.Event()
        self.addCleanup(end.set)
        with mock.patch("socket.getaddrinfo", side_effect=lambda *_: [] * end.wait()) as lookup:
            self.each_client(self.refused_in_time, "http://node.test:1", **LONG)
        self.assertEqual(lookup.call_count, 2)  # one thread for each client

    def test_while_a_session_is_opened(self) -> None:
        def check(invoke: Callable[..., Any]) -> None:
            with self.takes(0.6, 4), self.assertRaises(tidelock.Refused):
                invoke("call", "add", [self.name], wait=0.3)

        self.each_client(check, self.silent().url, timeout=0.3, **LONG)

    def test_while_an_answer_drips_in(self) -> None:
        def check(invoke: Callable[..., Any]) -> None:
            with self.takes(1.5, 6), self.assertRaises(tidelock.Unknown):
                invoke("call", "add", [self.name], key=self.name, timeout=1.5)
            with self.takes(0.3, 4), self.assertRaises(tidelock.Refused):
                invoke("query", "count", [self.name], timeout=0.3)

        self.each_client(check, self.proxy(drip).url, **LONG)

    def test_in_a_queue_and_the_command_is_never_sent(self) -> None:
        is_open = threading.Event()
        proxy = self.proxy(lambda data, sock: not is_open.wait(PATIENCE))

        async def main() -> None:
            async with tidelock.AsyncClient(proxy.url, attempt=PATIENCE) as client:
                first = asyncio.ensure_future(client.call("add", [self.name], timeout=math.inf))
                await asyncio.sleep(0)
                with self.takes(0.2, 4), self.assertRaises(tidelock.Refused):
                    await client.call("add", [self.name, 10], timeout=0.2)
                is_open.set()
                self.assertEqual((await first, await client.call("add", [self.name])), (1, 2))

        asyncio.run(main())

    def test_of_an_async_token_function(self) -> None:
        async def main() -> None:
            client = tidelock.AsyncClient(open_url(), token=lambda: asyncio.Future())
            with self.takes(0.2, 4), self.assertRaisesRegex(tidelock.Refused, "no_token"):
                await client.call("add", [self.name], timeout=0.2)
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(client.call("add", [self.name]), 0.01)

        asyncio.run(main())

    def test_must_be_a_time(self) -> None:
        client = self.connect()
        for timeout, error in (-1, ValueError), (math.nan, ValueError), ("1", TypeError):
            self.assertRaisesRegex(error, "timeout must", client.call, "add", timeout=timeout)
        self.assertEqual(client.call("add", [self.name], timeout=math.inf), 1)
        self.assertEqual(tidelock.Client(open_url()).timeout, 20)

    def test_of_a_reader_leaves_the_stream_usable(self) -> None:
        client = self.connect(timeout=0)
        counts = client.follow("count", [self.name])
        self.assertEqual(counts.next(PATIENCE), 0)
        with self.takes(0.1, 4), self.assertRaises(TimeoutError):
            counts.next(timeout=0.1)
        self.assertRaises(TimeoutError, counts.next, 0)
        client.call("add", [self.name])
        self.assertEqual(next(counts), 1)
        counts.close()
        self.assertRaises(StopIteration, counts.next, 1)

        async def main() -> None:
            offline = tidelock.AsyncClient("http://127.0.0.1:1").follow("count", [self.name])
            with self.takes(0.3, 4), self.assertRaises(TimeoutError):
                await offline.next(timeout=0.3)

        asyncio.run(main())


class SilentHosts(Both):
    def test_cost_a_new_client_little(self) -> None:
        def check(more: Dict[str, str], invoke: Callable[..., Any]) -> None:
            with self.takes(0, 10):
                counts.append(invoke("call", "add", [self.name], **more))

        counts: List[int] = []
        urls = f"http://127.0.0.1:{self.unreachable()}", self.silent().url, open_url()
        for first in 0, 1:
            self.each_client(functools.partial(check, {}), *urls[first:], timeout=0, **LONG)
        self.each_client(functools.partial(check, {"key": self.name}), *urls[1:], timeout=0, **LONG)
        self.assertEqual(counts, [1, 2, 3, 4, 5, 5])
        stream = self.connect(*urls, silence=PATIENCE).follow("count", [self.name])
        self.assertEqual(stream.next(10), 5)

    def test_among_the_addresses_of_a_name(self) -> None:
        ports = self.unreachable(), int(open_url().rpartition(":")[2])
        found = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", port)) for port in ports]
        with mock.patch("socket.getaddrinfo", return_value=found), self.takes(0, 10):
            self.assertEqual(self.connect("http://db.test", **LONG).call("add", [self.name]), 1)

    def test_are_left_within_the_deadline_of_a_call(self) -> None:
        proxy = self.proxy()
        client = self.connect(proxy.url, open_url(), **LONG)
        client.call("add", [self.name])
        proxy.meddle = lambda data, sock: True
        with self.takes(0, 15):
            self.assertEqual(client.call("add", [self.name]), 2)

    def test_do_not_include_one_with_a_slow_call(self) -> None:
        def delay(data: bytes, sock: socket.socket) -> bool:
            if b"/batch" in data:
                eventually(lambda: slow.seen(b"/livez") > 0)
            return False

        slow, other = self.proxy(delay), self.silent()
        self.assertEqual(self.connect(slow.url, other.url, **LONG).query("count", [self.name]), 0)
        # The first request names no history, and is refused.
        self.assertEqual((slow.seen(b"/batch"), other.seen(b"/batch")), (2, 0))

    def test_cost_a_healthy_client_no_request_after_its_first_call(self) -> None:
        own, other = self.proxy(), self.proxy()
        with mock.patch("tidelock._nodes.NEW_NODE_SECONDS", PATIENCE):  # however busy the host is
            client = self.connect(own.url, other.url)
            client.query("count", [self.name])
            before = len(own.sent), len(other.sent)
            client.query("count", [self.name])
            self.assertEqual((len(own.sent) - 1, len(other.sent)), before)


class Mistakes(Both):
    def setUp(self) -> None:
        super().setUp()
        self.secure = os.environ["TIDELOCK_TLS_URL"]
        self.wrong = {"CERTIFICATE_VERIFY_FAILED": self.secure,
                      "SSL": open_url().replace("http:", "https:"),
                      "tls_required": self.secure.replace("https:", "http:"),
                      "idna": "http://a..b"}

    def test_are_reported_at_once_if_every_url_has_one(self) -> None:
        def check(invoke: Callable[..., Any]) -> None:
            with self.takes(0, 10), self.assertRaisesRegex(tidelock.Refused, want):
                invoke("call", "add", [self.name])

        for want, url in self.wrong.items():
            self.each_client(check, url, url, timeout=PATIENCE)
            with self.assertRaisesRegex(tidelock.Refused, want):
                self.connect(url, url).follow("count", [self.name]).next(10)

    def test_name_the_remedy_for_an_authority_also_beside_a_silent_host(self) -> None:
        silent = self.silent().url
        for urls in [self.secure], [silent, self.secure], [self.secure, silent]:
            with self.assertRaisesRegex(tidelock.Refused, "CERTIFICATE_VERIFY_FAILED.*tls="):
                self.connect(*urls, timeout=3).query("count", [self.name])

    def test_include_a_time_as_text(self) -> None:
        text: Any = "5"
        client, want = self.connect(), "timeout must be a number of seconds, got the text '5'"
        self.assertRaisesRegex(TypeError, want, self.connect, timeout=text)
        self.assertRaisesRegex(TypeError, want, setattr, client, "timeout", text)
        self.assertRaisesRegex(TypeError, want, client.query, "user", timeout=text)

    def test_of_some_urls_fail_nothing(self) -> None:
        urls = *self.wrong.values(), open_url()
        self.assertEqual(self.connect(*urls).call("add", [self.name]), 1)
        self.assertEqual(self.connect(*urls).follow("count", [self.name]).next(PATIENCE), 1)

    def test_are_gone_with_the_right_authority(self) -> None:
        def check(invoke: Callable[..., Any]) -> None:
            self.assertEqual(invoke("call", "echo", [text]), text)

        text, tls = "x" * (2 << 20), ssl.create_default_context(cafile=os.environ["TIDELOCK_CA"])
        self.each_client(check, self.secure, tls=tls, timeout=PATIENCE, **LONG)


class Proxies(Case):
    def test_whose_403_does_not_change_the_protocol(self) -> None:
        for path in b"/sessions", b"/batch", b"/streams":
            def forbid_once(data: bytes, sock: socket.socket) -> bool:
                is_due = path in data and proxy.seen(path) == 1
                if is_due:
                    sock.sendall(response(403, b"<h1>Forbidden</h1>"))
                return is_due

            proxy = self.proxy(forbid_once)
            client, name = self.connect(proxy.url), f"{self.name}{path!r}"
            self.assertEqual(client.call("add", [name]), 1)
            self.assertEqual(client.follow("count", [name]).next(PATIENCE), 1)
            self.assertEqual((proxy.seen(b"/commands/"), proxy.seen(b"/queries/")), (0, 0))

    def test_that_send_an_answer_byte_by_byte(self) -> None:
        def spell(data: bytes, sock: socket.socket) -> bool:
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for byte in (b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: "
                         b"chunked\r\nContent-Type: application/x-ndjson\r\n\r\n9;x\r\n{\"call\":0"
                         b"\r\nc\r\n,\"value\":7}\n\r\n0\r\nA: b\r\n\r\n"):
                sock.sendall(bytes([byte]))
                time.sleep(0.001)
            peers.add(sock)
            return True

        peers: Set[socket.socket] = set()
        client = self.connect(self.proxy(spell).url, timeout=0, **LONG)
        self.assertEqual([client.query("count") for _ in range(3)], [7] * 3)
        self.assertEqual(len(peers), 1)

    def test_of_the_environment(self) -> None:
        def tunnel(data: bytes, sock: socket.socket) -> bool:
            if data.startswith(b"CONNECT "):
                sock.sendall(response(200 if b"Basic YTpi" in data else 407))
            return data.startswith(b"CONNECT ")

        secure = os.environ["TIDELOCK_TLS_URL"]
        plain, tunnels = self.proxy(), self.proxy(tunnel, secure)
        tls = ssl.create_default_context(cafile=os.environ["TIDELOCK_CA"])
        variables = {"http_proxy": plain.url, "https_proxy": tunnels.url, "no_proxy": ""}
        with mock.patch.dict(os.environ, variables):
            self.assertEqual(self.connect().query("count", [self.name]), 0)
            with self.takes(0, 10), self.assertRaisesRegex(tidelock.Refused, "407"):
                self.connect(secure, tls=tls).query("count", [self.name])
            os.environ["https_proxy"] = tunnels.url.replace("//", "//a:b@")
            self.assertEqual(self.connect(secure, tls=tls).query("count", [self.name]), 0)
        self.assertEqual(plain.seen(f"POST {open_url()}/v1/batch".encode()), 1)
