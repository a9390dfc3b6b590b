"""Calls and streams stay with their tenant. See tenants.py."""

import asyncio
import itertools
import socket
import uuid
from typing import Any, List, Optional

import tidelock
from support import PATIENCE, eventually, response
from tenants import URLS, Tenants, login


class Identities(Tenants):
    def setUp(self) -> None:
        super().setUp()
        self.next_token: Optional[str] = None  # it is set while a request with the name fails
        self.statuses: List[int] = []  # a proxy's answers to the next questions
        self.expired = "no token"
        self.between = self.proxy(self.meddle, URLS[0])
        self.client = self.connect(self.between.url, token=login(), attempt=PATIENCE)

    def meddle(self, data: bytes, sock: socket.socket) -> bool:
        if self.next_token and self.name.encode() in data:
            self.client.token, self.next_token = self.next_token, None
            sock.sendall(response(502))
        elif self.statuses and b"/v1/identity" in data:
            sock.sendall(response(self.statuses.pop(0)))
        elif self.expired.encode() in data:
            sock.sendall(response(401))
        else:
            return False
        return True

    def has_sent(self, token: str) -> bool:
        return any(token.encode() in data and b"POST" in data[:4] for data in self.between.sent)

    def test_a_call_is_not_repeated_for_another_tenant(self) -> None:
        pairs: List[Any] = [("a", "b"), ("a", None), (2**53, 2**53 + 1), (1, True), ("é", "è")]
        for before, after in pairs:
            for key in None, uuid.uuid4().hex:
                self.client.token = login(tenant=before)
                token = self.next_token = login(tenant=after)
                with self.assertRaisesRegex(tidelock.Unknown, "user_changed"):
                    self.client.call("add", [self.name], key=key)
                self.assertFalse(self.has_sent(token))

    def test_a_renewal_needs_no_question(self) -> None:
        self.client.token = login(tenant={"a": 1, "b": 2}, role=None)
        self.next_token = login(tenant={"b": 2, "a": 1})
        self.assertEqual(self.client.call("add", [self.name]), 1)
        self.assertEqual(self.between.seen(b"/v1/identity"), 0)

    def test_another_claim_may_change_also_in_an_outage(self) -> None:
        token = self.next_token = login(nonce=1)
        self.statuses = [503, 502]
        self.assertEqual(self.client.call("add", [self.name]), 1)
        self.assertTrue(self.has_sent(token))

    def test_without_the_route_the_first_token_serves_until_it_is_rejected(self) -> None:
        first, other = login(), login(tenant="b")
        self.client.token, self.next_token, self.statuses = first, other, [404] * 9
        self.assertEqual(self.client.call("add", [self.name]), 1)
        self.client.token, self.next_token, self.expired = first, other, first
        self.assertRaisesRegex(tidelock.Refused, "user_changed", self.client.query, "count",
                               [self.name])
        self.assertFalse(self.has_sent(other))

    def test_a_proxy_may_hide_the_route_with_any_lasting_answer(self) -> None:
        for status in 200, 302, 400:
            self.setUp()
            token = self.next_token = login(nonce=1)
            self.statuses = [status]
            self.assertEqual(self.client.call("add", [self.name]), 1)
            self.assertEqual((self.between.seen(b"/v1/identity"), self.has_sent(token)), (1, False))

    def test_an_unknown_is_repeated_only_for_its_tenant(self) -> None:
        for count, key in (1, None), (2, self.name):
            self.next_token = login(tenant="b")
            with self.assertRaises(tidelock.Unknown) as raised:
                self.client.call("add", [self.name], key=key, timeout=0)
            for _ in range(2):
                with self.assertRaisesRegex(tidelock.Unknown, "user_changed"):
                    self.client.call("add", [self.name], key=raised.exception.key)
            self.client.token = login(nonce=count)
            self.assertEqual(self.client.call("add", [self.name], key=raised.exception.key), count)

    def test_pages_are_of_one_tenant(self) -> None:
        for i in range(7):
            self.root.call("add", [f"{self.name}{i}"])
        pages = self.client.pages("list", {"from": self.name, "to": self.name + "9"})
        for self.client.token in login(), login(nonce=1):
            next(pages)
        self.client.token = login(tenant="b")
        self.assertRaisesRegex(tidelock.Refused, "user_changed", next, pages)

    def test_pages_go_through_the_query_of_a_subclass(self) -> None:
        def query(client: Any, name: str, args: Any, **options: Any) -> Any:
            self.root.query(name, bounds)  # another client has its own identity
            return client.base.query(client, name, {**args, **bounds}, **options)

        async def check(base: type) -> None:
            async def turn() -> Any:
                return next(pages) if base is tidelock.Client else await pages.__anext__()

            client = type("Bounded", (base,), {"query": query, "base": base})(URLS, token=login())
            pages = client.pages("list")
            self.assertEqual(await turn(), self.root.query("list", bounds))
            client.token = login(tenant="b")
            with self.assertRaisesRegex(tidelock.Refused, "user_changed"):
                await turn()

        bounds = {"from": self.name, "to": self.name + "9"}
        for i in range(7):
            self.root.call("add", [f"{self.name}{i}"])
        for base in tidelock.Client, tidelock.AsyncClient:
            asyncio.run(check(base))

    def watch_with_unread_event(self) -> "tidelock.Stream[Any]":
        events = self.client.watch(self.name)
        self.client.call("add", [self.name])
        events.next(PATIENCE)
        self.client.call("add", [self.name])
        eventually(lambda: bool(events._reader._subscription.unread))
        return events

    def test_a_stream_gives_another_tenant_no_item(self) -> None:
        events, token = self.watch_with_unread_event(), login(tenant="b")
        self.client.token, self.statuses = lambda: token, [503] * 1000
        self.assertRaises(TimeoutError, events.next, 0.2)
        self.statuses = []
        with tidelock.StreamSet({0: events}) as streams:
            self.assertRegex(str(streams.next(PATIENCE)[1]), "user_changed")
        self.assertFalse(self.has_sent(token))

    def test_a_waiting_task_learns_of_another_tenant(self) -> None:
        async def main() -> None:
            async with tidelock.AsyncClient(URLS, token=login()) as client:
                users = client.follow("user")
                await users.next(PATIENCE)
                asyncio.get_running_loop().call_soon(setattr, client, "token", login(tenant="b"))
                with self.assertRaisesRegex(tidelock.Refused, "user_changed"):
                    await users.next(PATIENCE)

        asyncio.run(main())

    def test_a_stream_asks_for_its_unread_items_with_the_new_token(self) -> None:
        for refusals in 0, 9:  # a proxy passes /v1/identity, or hides it
            self.setUp()
            events, token = self.watch_with_unread_event(), login(nonce=1)
            self.client.token, self.statuses = token, [404] * refusals
            self.assertEqual(events.next(PATIENCE).value, 2)
            self.assertTrue(self.has_sent(token))
            self.assertEqual(self.client.call("add", [self.name]), events.next(PATIENCE).value)

    def test_a_stream_ends_when_the_token_no_longer_opens_its_machine(self) -> None:
        self.client.token = login(org=0)
        users = self.client.on("tenant-0").follow("user")
        users.next(PATIENCE)
        self.client.token = login(org=1)
        self.assertRaisesRegex(tidelock.Refused, "forbidden", users.next, PATIENCE)

    def test_a_claim_that_changes_during_each_request_does_not_starve_a_stream(self) -> None:
        def tick(data: bytes, sock: socket.socket) -> bool:
            if b"/streams" in data:
                tokens.append(login(time=next(clock), org=0))
            return False

        clock, tokens = itertools.count(), [login(org=0)]
        self.between.meddle, self.client.token = tick, lambda: tokens[-1]
        users = self.client.on("tenant-0").follow("user")
        users.next(PATIENCE)
        self.between.meddle, self.client.token = None, login(org=1)
        self.assertRaisesRegex(tidelock.Refused, "forbidden", users.next, PATIENCE)

    def test_a_nonce_in_each_token_does_not_restart_a_stream(self) -> None:
        self.client.token = lambda: login(nonce=uuid.uuid4().hex)
        counts = self.client.follow("count", [self.name])
        for count in range(3):
            self.assertEqual(counts.next(PATIENCE), count)
            self.root.call("add", [self.name])
        self.assertEqual(self.between.seen(b"/streams"), 1)
