"""Calls follow the leader of each machine. See tenants.py."""

import concurrent.futures
import functools
import socket
import uuid
from typing import Any, List
from unittest import mock

import tidelock
from support import PATIENCE, TOKENS, eventually, response
from tenants import URLS, Tenants, operate


class Leaders(Tenants):
    def setUp(self) -> None:
        super().setUp()
        self.proxies = [self.proxy(node=url) for url in URLS]
        self.client = self.connect(*(proxy.url for proxy in self.proxies), token=TOKENS["ann"])

    def nodes_of(self, method: Any, function: str, **options: object) -> List[int]:
        """Makes a call, and returns the ids of the nodes to which it was sent."""
        name = uuid.uuid4().hex
        method(function, [name], **options)
        return [i + 1 for i, proxy in enumerate(self.proxies) if proxy.seen(name.encode())]

    def lead(self, machine: str, node: int) -> tidelock.Client:
        operate("cluster", "transfer", str(node), "--on-machine", machine)
        view = self.client.on(machine)
        eventually(lambda: self.nodes_of(view.call, "add") == [node])
        return view

    def test_calls_move_and_local_reads_stay(self) -> None:
        self.patch("tidelock._lone.LONE_SECONDS", PATIENCE)
        self.patch("tidelock._nodes.Nodes.leave", mock.Mock())  # as after an error in a transfer
        for leaders in (2, 3), (3, 2):
            views = [self.lead(*pair) for pair in zip(("default", "tenant-0"), leaders)]
            for view, leader in zip(views, leaders):
                read = functools.partial(self.nodes_of, view.query, "count")
                read()  # a probe may have closed the idle connection
                with mock.patch("tidelock._dispatch.Dispatcher.submit", side_effect=AssertionError):
                    self.assertEqual(read(), [leader])  # on the short path
                self.assertEqual(read(read="stale"), [1])
                self.assertEqual(read(read="bounded", max_stale=PATIENCE), [1])

    def test_a_move_keeps_the_session(self) -> None:
        self.lead("default", 2)
        self.lead("default", 3)
        self.assertEqual(self.proxies[2].seen(b"/sessions"), 0)

    def test_a_leader_that_takes_no_connection_costs_no_attempt(self) -> None:
        self.lead("default", 3)
        self.proxies[2].close()
        for _ in range(20):
            self.assertEqual(self.nodes_of(self.client.call, "add", timeout=0), [1])

    def test_a_failing_leader_is_avoided_and_tried_again(self) -> None:
        def fail_batches(data: bytes, sock: socket.socket) -> bool:
            if b"/batch" in data:
                sock.sendall(response(502))
            return b"/batch" in data

        self.patch("tidelock._machines.MIN_SHUN_SECONDS", 10 * PATIENCE)
        self.lead("default", 3)
        self.proxies[2].meddle = fail_batches
        self.assertEqual(self.nodes_of(self.client.call, "add"), [1, 3])
        for _ in range(20):
            self.assertEqual(self.nodes_of(self.client.call, "add"), [1])
        self.proxies[2].meddle, self.client._engine().machines.own.shunned_until = None, 0
        eventually(lambda: self.nodes_of(self.client.call, "add") == [3])

    def test_a_node_of_another_cluster_with_the_id_of_the_leader_gets_no_call(self) -> None:
        self.lead("default", 1)
        stranger = self.proxy()
        client = self.connect(*URLS[1:], stranger.url, token=TOKENS["ann"])
        self.assertEqual([client.call("add", [self.name]) for _ in range(20)], list(range(1, 21)))
        self.assertEqual(stranger.seen(b"POST"), 0)

    def test_a_silent_leader_holds_up_one_call(self) -> None:
        self.lead("default", 3)
        self.proxies[2].meddle = lambda data, sock: True
        self.client.attempt = PATIENCE
        with mock.patch("tidelock._nodes.KNOWN_NODE_SECONDS", 0.5), self.takes(0, PATIENCE / 3):
            self.assertIn(3, self.nodes_of(self.client.call, "add"))
        self.client._engine().machines.own.shunned_until = 0
        for _ in range(20):
            self.assertNotIn(3, self.nodes_of(self.client.call, "add"))

    def test_an_address_of_several_nodes_is_not_taken_for_the_leader(self) -> None:
        self.patch("tidelock._http.SHARED_SECONDS", 10 * PATIENCE)
        self.lead("default", 3)
        self.proxies[0].move(URLS[1])
        self.client.query("user", read="stale")
        self.lead("default", 2)

    def test_commands_keep_their_order_while_leaders_move(self) -> None:
        def move() -> None:
            for node in "123123":
                for machine in machines:
                    operate("cluster", "transfer", node, "--on-machine", machine)

        def write(machine: str) -> None:
            name, count = uuid.uuid4().hex, 0
            while not moving.done():
                count += 1
                self.assertEqual(self.client.on(machine).call("add", [name]), count)

        machines = ["default", "tenant-0"]
        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            moving = pool.submit(move)
            list(pool.map(write, machines * 2))
            moving.result()
