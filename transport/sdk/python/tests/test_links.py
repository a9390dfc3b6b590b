"""A slow link is no dead node, and a node that is cut off is left. They use mock_nodes.py."""

import asyncio
import concurrent.futures
import threading
import time
from typing import Any, List
from unittest import mock

import tidelock
from mock_nodes import Cluster
from support import PATIENCE, Case, eventually
from tidelock import _heads, _lanes, _nodes

MB = 1 << 20
ATTEMPT = 2  # a node may be quiet for a second more


class Links(Case):
    def setUp(self) -> None:
        self.cluster = Cluster(2)
        self.addCleanup(self.cluster.close)
        self.url = self.cluster.urls[0]

    def gather(self, count: int, text: str, **options: Any) -> List[Any]:
        async def main() -> List[Any]:
            async with tidelock.AsyncClient(self.url, attempt=PATIENCE, **options) as client:
                calls = [client.call("put", [text]) for _ in range(count)]
                return list(await asyncio.gather(*calls))

        return asyncio.run(main())


class Slow(Links):
    def test_an_upload_outlasts_an_attempt_and_so_does_a_call_behind_it(self) -> None:
        def throttle(data: bytes, _: object) -> bool:
            if b'"query"' in data:
                eventually(lambda: sum(map(len, proxy.sent)) > MB)
            time.sleep(3 * ATTEMPT * len(data) / MB)
            return False

        proxy = self.proxy(throttle, self.url).narrow()
        client = self.connect(proxy.url, attempt=ATTEMPT)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            upload = pool.submit(client.call, "put", ["x" * MB], key="k")
            eventually(lambda: bool(proxy.sent))
            self.assertEqual((client.query("get"), upload.result()), ("default", "default"))
        self.assertEqual(proxy.seen(b"/batch"), 2)

    def test_an_upload_that_stops_ends_its_attempt(self) -> None:
        released = threading.Event()
        self.addCleanup(released.set)
        stuck = self.proxy(lambda *_: released.wait(PATIENCE), self.url).narrow()
        self.patch("tidelock._nodes.NEW_NODE_SECONDS", PATIENCE)  # so no probe ends it
        client = self.connect(stuck.url, self.url, attempt=ATTEMPT, timeout=PATIENCE / 2)
        self.assertEqual(client.call("put", ["x" * MB], key="k"), "default")

    def test_a_bulk_load_outlasts_several_tokens(self) -> None:
        def token() -> str:
            return f"tl.ann.{self.cluster.uploaded // (5 * MB)}"

        self.cluster.rate = 3 * MB
        self.cluster.accepts = lambda authorization: authorization == f"Bearer {token()}"
        self.patch("tidelock._uplink.MAX_WINDOW_BYTES", MB // 4)
        self.assertEqual(self.gather(30, "x" * (MB // 2), token=token), ["default"] * 30)
        self.assertLess(self.cluster.uploaded, 2 * 15 * MB)

    def test_an_upload_that_outlasts_every_token_ends_after_two(self) -> None:
        self.cluster.accepts = lambda authorization: self.cluster.released.wait(1.5)
        token = mock.Mock(side_effect=(f"tl.ann.{i}" for i in range(10)))
        client = self.connect(self.url, token=token, attempt=PATIENCE)
        with self.assertRaisesRegex(tidelock.Refused, "unauthenticated"):
            client.call("put", ["x" * MB], key="k")
        self.assertEqual(token.call_count, 2)

    def test_a_token_that_is_always_new_and_wrong_is_renewed_once(self) -> None:
        self.cluster.accepts = lambda authorization: False
        self.patch("tidelock._calls.OLD_TOKEN_SECONDS", PATIENCE)  # however busy the host is
        token = mock.Mock(side_effect=(f"tl.ann.{i}" for i in range(10)))
        with self.assertRaisesRegex(tidelock.Refused, "unauthenticated"):
            self.gather(1, "x", token=token)
        self.assertEqual(token.call_count, 2)

    def test_slow_rejections_do_not_extend_the_default_timeout(self) -> None:
        self.cluster.accepts = lambda authorization: self.cluster.released.wait(0.3)
        self.patch("tidelock._calls.OLD_TOKEN_SECONDS", 0)
        token = mock.Mock(side_effect=(f"tl.ann.{i}" for i in range(10)))
        client = self.connect(self.url, token=token, timeout=_nodes.DefaultTimeout(1))
        self.assertRaises(tidelock.Refused, client.query, "get")
        self.assertLessEqual(token.call_count, 4)


class Answers(Links):
    def test_a_key_with_other_claims_is_unknown_only_after_a_lost_answer(self) -> None:
        client = self.connect(self.url, attempt=PATIENCE)
        for plan, error in (["claims"], tidelock.Refused), (["lose", "claims"], tidelock.Unknown):
            self.cluster.plan = plan
            self.assertRaisesRegex(error, "key_reused", client.call, "put", key="k")

    def test_a_proxy_may_repeat_the_header_that_ends_the_body(self) -> None:
        for field, data in ((b"Content-Length: 1\r\n", b"x"),
                            (b"Transfer-Encoding: chunked\r\n", b"1\r\nx\r\n0\r\n\r\n")):
            body = _heads.Body(_heads.Response(b"HTTP/1.1 200 OK\r\n" + 2 * field))
            self.assertEqual((body.add(data), body.has_ended), (b"x", True))


class Connections(Links):
    def test_each_request_in_flight_keeps_its_own(self) -> None:
        async def main() -> None:
            async with tidelock.AsyncClient(self.url, attempt=PATIENCE) as client:
                self.cluster.stuck.update(names)
                calls = asyncio.gather(*(client.on(name).query("get") for name in names))
                await asyncio.sleep(0)
                while self.cluster.waiting < len(names):
                    await asyncio.sleep(0.01)
                self.cluster.released.set()
                await calls
                connections = client._engine().nodes.current.connections
                eventually(lambda: len(connections._idle) == len(names))

        self.patch("tidelock._lone.LONE_SECONDS", 0)
        names = [f"m{i}" for i in range(_lanes.MAX_FLIGHTS + _lanes.SPARE_FLIGHTS)]
        asyncio.run(main())


class CutOff(Links):
    def test_a_client_moves_on(self) -> None:
        node = self.cluster.nodes[0]
        for node.refusal in "request", "line":
            node.refused, client = 0, self.connect(*self.cluster.urls, attempt=PATIENCE)
            self.assertEqual([client.query("get") for _ in range(3)], ["default"] * 3)
            self.assertEqual(node.refused, 1)

    def test_a_client_lets_a_balancer_choose_again(self) -> None:
        node = self.cluster.nodes[0]
        for refusal in "request", "line":
            balancer, node.refusal, node.refused = self.proxy(node=self.url), None, 0
            client = self.connect(balancer.url, attempt=PATIENCE)
            with concurrent.futures.ThreadPoolExecutor(8) as pool:
                for i in range(32):
                    pool.submit(client.on(f"m{i}").query, "get")
            eventually(lambda: not client._engine().dispatcher._lanes.flights())
            node.refusal = refusal
            balancer.divert(self.cluster.urls[1])
            self.assertEqual((client.query("get"), node.refused), ("default", 1))

    def test_a_client_pauses_if_all_nodes_are(self) -> None:
        for refusal in "request", "line":
            for node in self.cluster.nodes:
                node.refusal, node.refused = refusal, 0
            client = self.connect(*self.cluster.urls, timeout=1)
            self.assertRaises(tidelock.Refused, client.query, "get")
            self.assertLessEqual(sum(node.refused for node in self.cluster.nodes), 6)
