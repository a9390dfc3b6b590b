"""Responses are read as by http.client, and the short path of a lone call changes no outcome."""

import asyncio
import http.client
import io
import os
import random
import re
import socket
import ssl
from typing import Any, List, Tuple
from unittest import mock

import tidelock
from support import PATIENCE, TOKENS, URL, Case, eventually, open_url
from tidelock import _heads

ID = "0123456789abcdef"
LINE = b'{"call":0,"value":"%s","index":7}\n'
FIELDS = [
    b"Connection: close", b"connection: Keep-Alive", b"Connection: keep-alive, close",
    b"Transfer-Encoding: chunked", b"Content-Length: 3", b"Content-Length: +3", b"Vary: Origin",
    b"Vary: Accept", b"Raft-Leader: 2", b"RAFT-LEADER:3", b"Raft-Node:  1", b"Raft-Node: 1 ",
    b" folded", b"Empty: ", b"No colon", b"Name : x", b"Via: \xe9", b"A: b\nConnection: close",
    b"Content-Type: text/html", b"From: a: b", b"Proxy-Connection: close", b"Keep-Alive: timeout=5",
]
STARTS = [b"HTTP/1.0 200 OK", b"HTTP/1.1 200", b"HTTP/1.1 502 OK", b"HTTP/1.1 204 OK",
          b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK"] + [b"HTTP/1.1 200 OK"] * 15


def generated(r: random.Random) -> bytes:
    """Returns an answer that may be unusual, damaged, cut off or too long."""
    body = LINE % (b"x" * r.randrange(50)) + r.choice([b"", b"", b"", b"\n", b"\r\n\r\n"])
    fields = [b"Content-Type: application/x-ndjson", b"Content-Length: %d" % len(body),
              b"X-Request-Id: " + ID.encode(), *r.sample(FIELDS, r.randrange(3))]
    r.shuffle(fields)
    data = b"\r\n".join([r.choice(STARTS), *fields, b"", body])
    at, byte = r.randrange(len(data)), bytes([r.choice(b"\0\t\n\r :0aZ\x7f\x85")])
    return r.choice([data, data, data, data[:at], data + byte, data[:at] + byte + data[at:],
                     data[:at] + data[at + 1:]])


def well_formed(r: random.Random) -> bytes:
    """Returns a response with a length, with chunks, or that ends with its connection."""
    parts = [bytes(r.choices(b"0a\r\n", k=r.randrange(1, 40))) for _ in range(r.randrange(4))]
    chunks = [b"%X%s\r\n%s\r\n" % (len(part), r.choice([b"", b";a=b"]), part) for part in parts]
    whole, trailer = b"".join(parts), r.choice([b"", b"A: b\r\n"])
    framing, body = r.choice([
        (b"Content-Length: %d" % len(whole), whole), (b"Server: old", whole),
        (b"Transfer-Encoding: Chunked", b"".join(chunks) + b"0\r\n" + trailer + b"\r\n")])
    start = r.choice([start for start in STARTS if b"204" not in start])
    fields = r.sample([b"Connection: close", b"Vary: a", b"vary: b", b"RAFT-LEADER:3"], 2)
    return r.choice([b"\r\n", b"\n"]).join([start, framing, *fields, b"", body])


class Lone(Case):
    def setUp(self) -> None:
        super().setUp()
        self.patch("tidelock._lone.LONE_SECONDS", PATIENCE)  # however busy the host is

    def test_a_response_is_read_as_by_http_client(self) -> None:
        r = random.Random(1)
        for _ in range(2000):
            data = well_formed(r)
            sock: Any = type("Socket", (), {"makefile": lambda *_: io.BytesIO(data)})
            twin = http.client.HTTPResponse(sock, method="POST")
            twin.begin()
            head, rest = _heads.split(data, None)
            assert head
            body, at = _heads.Body(head), r.randrange(len(rest) + 1)
            text = body.add(rest[:at]) + body.add(rest[at:])
            if not body.has_ended:
                body.end()
            self.assertEqual((head.status, not body.is_reusable(), text),
                             (twin.status, twin.will_close, twin.read()), data)
            for name in [*twin.headers.keys(), "Raft-Leader"]:
                self.assertEqual(head.getheader(name.lower()), twin.getheader(name), data)

    def outcome(self, parts: List[bytes]) -> Tuple[object, int]:
        """Returns how a command on a used connection ends, and how often it was sent."""
        def answer(data: bytes, sock: socket.socket) -> bool:
            for part in parts if b"echo" in data else ():
                sock.sendall(part)
            if b"echo" in data:
                sock.shutdown(socket.SHUT_WR)
            return b"echo" in data

        proxy = self.proxy(answer)
        with self.connect(proxy.url, attempt=PATIENCE) as client:
            client.query("user")
            try:
                got = client.call("echo", key="k", timeout=0)
            except tidelock.Error as error:
                got = type(error), error.code
        proxy.close()
        return got, proxy.seen(b"echo")

    def test_a_call_ends_as_on_the_long_path(self) -> None:
        self.patch("tidelock._http.Connections.confirm", lambda *_: True)  # no history is stated
        r = random.Random(2)
        for _ in range(200):
            data = generated(r)
            at = r.choice([0, r.randrange(len(data) + 1)])
            got = self.outcome([data[:at], data[at:]])
            with mock.patch("tidelock._lanes.Lanes.is_idle", return_value=False):
                self.assertEqual(got, self.outcome([data]), data)

    def test_a_request_is_that_of_a_batch(self) -> None:
        proxy = self.proxy(node=URL)
        client = self.connect(proxy.url, URL, token=TOKENS["ann"])
        self.patch("tidelock._nodes.NEW_NODE_SECONDS", PATIENCE)
        client.query("user")
        for is_alone in True, False:
            with mock.patch("tidelock._lanes.Lanes.is_idle", return_value=is_alone):
                client.query("count", [self.name], read="stale", at_least=1)
        short, long = (re.sub(b"Id: [0-9a-f]{16}", b"", data) for data in proxy.sent
                       if self.name.encode() in data)
        self.assertEqual(short, long)

    def test_the_answers_of_nodes_take_it(self) -> None:
        async def check(client: Any) -> None:
            async def done(result: Any) -> Any:
                return await result if asyncio.iscoroutine(result) else result

            await done(client.call("add", [self.name]))
            eventually(client._engine().dispatcher.is_idle)
            with mock.patch("tidelock._dispatch.Dispatcher.submit", side_effect=AssertionError):
                count = await done(client.call("add", [self.name]))
                self.assertEqual(await done(client.query("count", {"name": self.name})), count)
                for text in "é", "x" * 20000:
                    key = f"{self.name}{count}-{len(text)}"
                    self.assertEqual(await done(client.call("echo", [text], key=key)), text)
                with self.assertRaisesRegex(tidelock.Refused, "sold_out"):
                    await done(client.call("refuse", ["sold_out"]))
            await done(client.close())

        tls = ssl.create_default_context(cafile=os.environ["TIDELOCK_CA"])
        for kind in tidelock.Client, tidelock.AsyncClient:
            for urls in [open_url()], [URL, URL], [os.environ["TIDELOCK_TLS_URL"]]:
                asyncio.run(check(kind(urls, token=TOKENS["ann"], tls=tls, attempt=PATIENCE)))

    def test_a_call_that_is_given_up_leaves_its_answer_to_no_other(self) -> None:
        async def cancel(url: str) -> None:
            async with tidelock.AsyncClient(url, tls=tls, attempt=PATIENCE) as client:
                for steps in range(10):
                    self.assertEqual(await client.call("echo", [steps]), steps)
                    task = asyncio.create_task(client.call("echo", ["cancelled"]))
                    for _ in range(steps):
                        await asyncio.sleep(0)
                    task.cancel()
                    await asyncio.wait([task])

        tls = ssl.create_default_context(cafile=os.environ["TIDELOCK_CA"])
        for url in open_url(), os.environ["TIDELOCK_TLS_URL"]:
            asyncio.run(cancel(url))
            client = self.connect(url, tls=tls, attempt=PATIENCE)
            for n in range(3):
                self.assertEqual(client.call("echo", [n]), n)
                with mock.patch("tidelock._runtime.is_ready", side_effect=KeyboardInterrupt):
                    self.assertRaises(KeyboardInterrupt, client.call, "echo", ["interrupted"])

    def test_a_slow_answer_is_not_asked_for_again(self) -> None:
        async def add() -> List[int]:
            async with tidelock.AsyncClient(proxy.url, attempt=PATIENCE) as client:
                return [await client.call("add", [self.name]) for _ in range(3)]

        self.patch("tidelock._lone.LONE_SECONDS", 0)
        proxy = self.proxy()
        client = self.connect(proxy.url, attempt=PATIENCE)
        self.assertEqual([client.call("add", [self.name]) for _ in range(3)], [1, 2, 3])
        self.assertEqual((asyncio.run(add()), proxy.seen(self.name.encode())), ([4, 5, 6], 6))
