"""The order of a thread's commands, and of a watch and the commands after it."""

import asyncio
import concurrent.futures
import socket
import threading
import time
from typing import List

import tidelock
from support import PATIENCE, TOKENS, URL, Case, eventually, open_url, response


def value_of(item: object) -> object:
    assert isinstance(item, (tidelock.Event, tidelock.Change)), item
    return item.value


class Watches(Case):
    def test_see_later_commands_and_no_earlier_ones(self) -> None:
        client = self.connect(URL, token=TOKENS["ann"])
        client.call("add", [self.name])
        self.connect(URL, token=TOKENS["bo"]).call("add", [self.name])
        events, changes = client.watch(self.name), client.watch_keys(self.name)
        client.call("add", [self.name])
        later = client.watch(self.name)
        client.call("add", [self.name], key=self.name)
        self.assertEqual([value_of(events.next(PATIENCE)) for _ in range(2)], [3, 4])
        self.assertEqual([value_of(changes.next(PATIENCE)) for _ in range(2)], [3, 4])
        self.assertEqual(value_of(later.next(PATIENCE)), 4)

    def test_of_many_tasks(self) -> None:
        async def token() -> str:
            await asyncio.sleep(0)
            return TOKENS["ann"]

        async def ask(client: tidelock.AsyncClient, name: str) -> object:
            async with client.watch(name) as events:
                await client.call("add", [name])
                return value_of(await events.next(PATIENCE))

        async def main() -> List[object]:
            async with tidelock.AsyncClient(URL, token=token, timeout=PATIENCE) as client:
                return list(await asyncio.gather(*(ask(client, f"{self.name}{i}")
                                                   for i in range(50))))

        self.assertEqual(asyncio.run(main()), [1] * 50)

    def test_whose_own_request_is_late(self) -> None:
        is_applied = threading.Event()

        def hold_first(data: bytes, sock: socket.socket) -> bool:
            if proxy.sent[0] is data:
                is_applied.wait(PATIENCE)
            return False

        proxy = self.proxy(hold_first, URL)
        client = self.connect(proxy.url, token=TOKENS["ann"])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            event = pool.submit(client.watch(self.name).next, PATIENCE)
            eventually(lambda: bool(proxy.sent))
            client.call("add", [self.name])
            is_applied.set()
            self.assertEqual(value_of(event.result()), 1)

    def test_that_are_made_in_an_outage(self) -> None:
        def fail_at_first(data: bytes, sock: socket.socket) -> bool:
            if len(proxy.sent) <= 4:
                sock.sendall(response(502))
            return len(proxy.sent) <= 4

        proxy = self.proxy(fail_at_first, URL)
        client = self.connect(proxy.url, token=TOKENS["ann"])
        events = client.watch(self.name)
        client.call("add", [self.name])
        self.assertEqual(value_of(events.next(PATIENCE)), 1)

    def test_that_cannot_begin_hold_up_no_command_and_say_so(self) -> None:
        client = self.connect(URL, token="tl.ann.expired")
        events = client.watch(self.name)
        client.token = TOKENS["bo"]
        self.assertEqual(client.call("add", [self.name]), 1)
        client.token = TOKENS["ann"]
        lost = events.next(PATIENCE)
        assert isinstance(lost, tidelock.Lost), lost
        self.assertTrue(lost.first <= client.index <= lost.last)

    def test_whose_requests_a_proxy_swallows_hold_up_no_command(self) -> None:
        proxy = self.proxy(lambda data, sock: b"watch" in data, URL)
        client = self.connect(proxy.url, token=TOKENS["ann"], attempt=0.2)
        events = client.watch(self.name)
        self.assertEqual(client.call("add", [self.name]), 1)
        proxy.meddle = None
        self.assertIsInstance(events.next(PATIENCE), tidelock.Lost)

    def test_do_not_make_a_slow_token_fail_a_command(self) -> None:
        def token() -> str:
            time.sleep(3)
            return TOKENS["ann"]

        async def async_token() -> str:
            await asyncio.sleep(3)
            return TOKENS["ann"]

        blocking = self.connect(URL, token=TOKENS["ann"])
        client = tidelock.AsyncClient(URL, token=TOKENS["ann"])
        self.addCleanup(lambda: asyncio.run(client.close()))
        events, later = blocking.watch(self.name), client.watch(self.name)
        blocking.token, client.token = token, async_token
        self.assertEqual(blocking.call("add", [self.name], timeout=10), 1)
        self.assertEqual(asyncio.run(client.call("add", [self.name], timeout=10)), 2)
        blocking.token = client.token = TOKENS["ann"]
        self.assertEqual(value_of(events.next(PATIENCE)), 1)
        self.assertEqual(value_of(asyncio.run(later.next(PATIENCE))), 2)

    def test_that_are_closed_or_dropped_cost_a_command_nothing(self) -> None:
        proxy = self.proxy(node=URL)
        client = self.connect(proxy.url, token=TOKENS["ann"])
        client.watch(self.name)
        closed = client.watch(self.name)
        closed.close()
        client.call("add", [self.name])
        self.assertEqual(proxy.seen(b"watch"), 0)


class Commands(Case):
    def test_are_not_sent_again_after_unknown(self) -> None:
        proxy = self.proxy(lambda data, sock: b'"first"' in data)
        client = self.connect(proxy.url)
        client.call("offer", [self.name, "none"])
        with self.assertRaises(tidelock.Unknown) as raised:
            client.call("offer", [self.name, "first"], timeout=2)
        self.assertRegex(proxy.sent[-1], rb"Raft-Timeout: (2000|1?\d{1,3})ms")
        client.call("offer", [self.name, "second"])
        self.assertEqual((client.call("take", [self.name]), proxy.seen(b'"first"')), ("second", 1))
        self.connect().call("offer", [self.name, "first"], key=raised.exception.key)
        self.assertEqual(client.call("take", [self.name]), "first")

    def test_whose_first_copy_is_late_do_not_overwrite_the_next(self) -> None:
        proxy = self.proxy(lambda data, sock: b'"first"' in data and proxy.seen(b'"first"') == 1)
        client = self.connect(proxy.url, attempt=0.5)
        for job in "first", "second":
            client.call("offer", [self.name, job])
        with socket.create_connection(("127.0.0.1", int(open_url().rpartition(":")[2]))) as late:
            late.sendall(next(data for data in proxy.sent if b'"first"' in data))
            late.recv(1)
        self.assertEqual(client.call("take", [self.name]), "second")
