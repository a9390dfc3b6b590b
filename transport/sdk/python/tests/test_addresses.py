"""Each address of a name is a node, and only the first lookup is waited for.

The node at TIDELOCK_OPEN_URL also has the machine shop. The one at TIDELOCK_REMOVED_URL was removed
from its cluster, and the one at TIDELOCK_CUT_OFF_URL hears no other node. That one and the one at
TIDELOCK_BARE_URL are behind proxies that drop Raft-History in both directions. TIDELOCK_OTHER_URL
and TIDELOCK_LOCKED_URL are separate clusters, the second with access control, and
TIDELOCK_RESTORED_URL was restored from a backup of the first node. TIDELOCK_FILTERED_URL,
TIDELOCK_FILTERED_OTHER_URL and TIDELOCK_FILTERED_RESTORED_URL lead to the first, the other and the
restored cluster, through proxies that drop unknown response headers.
"""

import os
import socket
import ssl
import threading
import urllib.parse
from typing import Any, Callable, Dict, List, Tuple
from unittest import mock

import tidelock
from support import PATIENCE, Proxy, eventually, open_url, response
from test_time import LONG, Both

URL = "http://db.test"
REFUSING = 1  # a port


def port_of(url: str) -> int:
    return urllib.parse.urlsplit(url).port or 0


class Names(Both):
    """The addresses of every name are those in ports: a port of 127.0.0.1 stands for a host."""

    def setUp(self) -> None:
        super().setUp()
        self.good, self.lookups = port_of(open_url()), 0
        self.ports: List[int] = []  # none: lookups fail
        self.may_answer = threading.Event()
        self.may_answer.set()
        self.addCleanup(self.may_answer.set)
        resolve = socket.getaddrinfo

        def look_up(name: str, *args: Any) -> List[Tuple[Any, ...]]:
            if name == "127.0.0.1":
                return list(resolve(name, *args))
            self.lookups += 1
            self.may_answer.wait()
            if not self.ports:
                raise socket.gaierror(socket.EAI_AGAIN, "no name server answers")
            return [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", port))
                    for port in self.ports]

        self.patch("socket.getaddrinfo", look_up)

    def bad_hosts(self) -> Dict[str, int]:
        return {"off": self.unreachable(), "refusing": REFUSING,
                "hanging": port_of(self.silent().url),
                "cut off": port_of(os.environ["TIDELOCK_CUT_OFF_URL"]),
                "removed": port_of(os.environ["TIDELOCK_REMOVED_URL"])}


class BadHosts(Names):
    def test_stop_no_call(self) -> None:
        def check(invoke: Callable[..., Any]) -> None:
            counts.append(invoke("call", "add", [self.name]))

        counts: List[int] = []
        for kind, port in self.bad_hosts().items():
            self.ports = [port, self.good]
            with self.subTest(kind):
                self.each_client(check, URL, attempt=1)
        self.assertEqual(counts, list(range(1, 11)))

    def test_stop_no_query_or_stream_of_a_named_machine(self) -> None:
        for kind, port in self.bad_hosts().items():
            for self.ports in [port, self.good], [self.good, port]:
                with self.subTest(kind, ports=self.ports):
                    shop = self.connect(URL, attempt=1).on("shop")
                    self.assertEqual(shop.follow("count", [self.name]).next(PATIENCE), 0)
                    self.assertEqual(shop.query("count", [self.name]), 0)
                    self.assertEqual(shop.urls, [URL + "/v1/machines/shop"])

    def test_get_only_a_part_of_a_short_timeout(self) -> None:
        self.ports = [self.bad_hosts()["cut off"], self.good]
        self.assertEqual(self.connect(URL, timeout=8, **LONG).call("add", [self.name]), 1)

    def test_that_lose_an_answer_make_no_command_run_twice(self) -> None:
        def lose(data: bytes, sock: socket.socket) -> bool:
            if b"/batch" in data:
                with socket.create_connection(("127.0.0.1", self.good)) as node:
                    node.sendall(data)
                    eventually(lambda: bool(self.connect().query("count", [self.name])))
                lossy.close()
            return b"/batch" in data

        lossy = self.proxy(lose)
        self.ports = [port_of(lossy.url), self.good]
        self.patch("tidelock._nodes.NEW_NODE_SECONDS", PATIENCE)  # however busy the host is
        client = self.connect(URL, **LONG)
        self.assertEqual([client.call("add", [self.name]) for _ in range(2)], [1, 2])
        self.assertEqual(lossy.seen(b"/batch HTTP/1.1\r\nHost: db.test\r\n"), 1)

    def test_that_refuse_cost_no_attempt(self) -> None:
        self.ports, reports = [REFUSING, REFUSING + 1, self.good], []
        self.assertEqual(self.connect(URL, timeout=0).call("add", [self.name]), 1)
        counts = self.connect(URL).follow("count", [self.name],
                                          on_status=lambda online, _: reports.append(online))
        self.assertEqual((counts.next(PATIENCE), reports), (1, [True]))

    def test_are_named_in_an_error(self) -> None:
        self.ports = [REFUSING, REFUSING + 1]
        with self.assertRaisesRegex(tidelock.Refused, r"db\.test at 127\.0\.0\.1: ConnectionRef"):
            self.connect(URL, timeout=0).call("add", [self.name], key=self.name)


class Clusters(Names):
    def setUp(self) -> None:
        super().setUp()
        self.other, self.locked, self.restored, self.bare = (
            os.environ[f"TIDELOCK_{kind}_URL"] for kind in ("OTHER", "LOCKED", "RESTORED", "BARE"))
        self.filtered = os.environ["TIDELOCK_FILTERED_URL"]
        self.filtered_other = os.environ["TIDELOCK_FILTERED_OTHER_URL"]

    def hosts(self, *nodes: str) -> List[Proxy]:
        """Gives the name an address for each node."""
        proxies = [self.proxy(node=node) for node in nodes]
        self.ports = [port_of(proxy.url) for proxy in proxies]
        return proxies

    def count_at(self, url: str, machine: str = "default") -> Any:
        return self.connect(url).on(machine).query("count", [self.name])

    def test_a_new_client_takes_that_of_most_addresses(self) -> None:
        def check(invoke: Callable[..., Any]) -> None:
            invoke("call", "add", [self.name])

        for own in open_url(), self.bare:
            for stranger in self.other, self.locked, self.restored:
                self.hosts(stranger, own, own)
                self.each_client(check, URL, timeout=0)
        self.each_client(check, self.other, open_url(), self.proxy().url)
        self.assertEqual((self.count_at(open_url()), self.count_at(self.other)), (14, 0))

    def test_but_never_one_over_its_descendant(self) -> None:
        self.patch("tidelock._nodes.MINORITY_SECONDS", PATIENCE)
        self.patch("tidelock._nodes.POLL_SECONDS", PATIENCE)
        hosts = self.hosts(open_url(), open_url(), open_url(), self.restored, self.restored)
        client = self.connect(URL)
        self.assertEqual(client.call("add", [self.name]), 1)
        for restored in hosts[3:]:
            restored.move(open_url())
        with self.assertRaises(tidelock.Error):
            client.call("add", [self.name], key=self.name, timeout=0.5)
        self.assertEqual((self.count_at(open_url()), self.count_at(self.restored)), (0, 1))

    def test_so_do_named_machines_and_streams(self) -> None:
        for first in range(3):
            self.hosts(*[self.other if i == first else open_url() for i in range(3)])
            self.connect(URL).on("shop").call("add", [self.name], key=f"{self.name}{first}")
            counts = self.connect(URL).on("shop").follow("count", [self.name])
            self.assertEqual(counts.next(PATIENCE), first + 1)
        self.assertEqual(self.count_at(self.other, "shop"), 0)

    def test_a_large_first_request_arrives(self) -> None:
        self.hosts(self.other, open_url(), open_url())
        text = "x" * 600_000
        self.assertEqual(self.connect(URL, timeout=0).call("echo", [text], key=self.name), text)

    def test_a_tie_is_refused(self) -> None:
        for nodes in ((self.other, open_url()), (self.other, self.filtered),
                      (self.filtered, self.other), (self.filtered, self.filtered_other)):
            self.hosts(*nodes)
            with self.assertRaisesRegex(tidelock.Refused, "other_history.*db.test at 127"):
                self.connect(URL, timeout=0).call("add", [self.name])

    def test_so_is_one_with_a_proxy_that_passes_only_v1(self) -> None:
        def hide(data: bytes, sock: socket.socket) -> bool:
            if b"/livez" in data:
                sock.sendall(response(404))
            return b"/livez" in data

        client = self.connect(self.other, self.proxy(hide, self.filtered).url, timeout=0)
        self.assertRaisesRegex(tidelock.Refused, "other_history", client.call, "add", [self.name])

    def test_a_running_client_stays_in_its_own(self) -> None:
        first, _, *others = self.hosts(open_url(), self.other, open_url(), open_url())
        client = self.connect(URL)
        self.assertEqual(client.call("add", [self.name]), 1)
        first.close()
        self.assertEqual(client.call("add", [self.name], key=self.name), 2)
        for host in others:
            host.close()
        for _ in range(2):
            with self.assertRaises(tidelock.Error):
                client.call("add", [self.name], key=self.name + "2", timeout=0.5)
        self.assertEqual(self.count_at(self.other), 0)

    def test_a_client_keeps_that_of_its_first_address(self) -> None:
        self.patch("tidelock._hosts.FRESH_SECONDS", 0)
        first, stranger = self.hosts(open_url(), self.other)
        self.ports = [port_of(first.url)]
        client = self.connect(URL)
        client.call("add", [self.name])
        self.assertEqual(first.seen(b"Raft-History"), 0)
        self.ports = [port_of(first.url), port_of(stranger.url)]
        eventually(lambda: client.query("count", [self.name]) == 1
                   and len(client._engine().nodes.all) == 2)
        first.close()
        with self.assertRaises(tidelock.Refused):
            client.query("count", [self.name], timeout=0.5)

    def test_a_running_client_follows_a_restore_or_a_replacement(self) -> None:
        for node, kept in (self.restored, 1), (self.other, 2):
            hosts = self.hosts(open_url(), open_url(), open_url())
            client = self.connect(URL)
            client.call("add", [self.name])
            for host in hosts[kept:]:
                host.close()
            for host in hosts[:kept]:
                host.move(node)
            self.assertEqual(client.call("add", [self.name], key=self.name), 1)
            self.assertEqual(self.count_at(node), 1)

    def test_an_address_that_has_never_answered_prevents_no_replacement(self) -> None:
        host, = self.hosts(open_url())
        self.ports.insert(0, REFUSING)
        client = self.connect(URL)
        client.call("add", [self.name])
        host.move(self.other)
        self.assertEqual(client.call("add", [self.name], key=self.name), 1)

    def test_proxies_that_drop_headers_stop_no_call_or_stream(self) -> None:
        def check(invoke: Callable[..., Any]) -> None:
            counts.append(invoke("call", "add", [self.name]))

        counts: List[int] = []
        for kinds in "fff", "ffd", "dff", "fd", "fdd":
            hosts = self.hosts(*[self.filtered if kind == "f" else open_url() for kind in kinds])
            self.each_client(check, URL, timeout=0)
            client = self.connect(*(host.url for host in hosts))
            events = client.on("shop").watch(kinds + self.name)
            for count, host in enumerate(hosts, 1):  # each address serves, until it is closed
                self.assertEqual(client.on("shop").call("add", [kinds + self.name]), count)
                self.assertEqual(getattr(events.next(PATIENCE), "value"), count)
                host.close()
        self.assertEqual(counts, list(range(1, 11)))

    def test_such_a_proxy_lets_no_call_into_another_cluster(self) -> None:
        _, *own = self.hosts(self.filtered_other, open_url(), open_url())
        client = self.connect(URL)
        self.assertEqual(client.call("add", [self.name]), 1)
        for host in own:
            host.close()
        with self.assertRaises(tidelock.Error):
            client.call("add", [self.name], key=self.name, timeout=0.5)
        self.hosts(self.other, self.filtered, self.filtered)
        self.assertEqual(self.connect(URL).call("add", [self.name]), 2)
        self.assertEqual(self.count_at(self.other), 0)

    def test_such_a_proxy_leads_no_client_back_from_a_restore(self) -> None:
        filtered = os.environ["TIDELOCK_FILTERED_RESTORED_URL"]
        for nodes in (self.restored, filtered), (filtered, self.restored):
            hosts, client = self.hosts(*nodes), self.connect(URL)
            client.call("add", [self.name])
            for host in hosts:
                host.move(open_url())
            with self.assertRaises(tidelock.Error):
                client.call("add", [self.name], key=self.name, timeout=0.5)
        self.assertEqual(self.count_at(open_url()), 0)

    def test_such_a_proxy_prevents_no_replacement(self) -> None:
        filtered, direct = self.hosts(self.filtered, open_url())
        client = self.connect(URL)
        client.call("add", [self.name])
        filtered.move(self.filtered_other)
        direct.move(self.other)
        self.assertEqual(client.call("add", [self.name], key=self.name), 1)


class Certificates(Names):
    def test_are_checked_against_the_name(self) -> None:
        self.ports = [REFUSING, port_of(os.environ["TIDELOCK_TLS_URL"])]
        tls = ssl.create_default_context(cafile=os.environ["TIDELOCK_CA"])
        self.assertEqual(self.connect("https://localhost", tls=tls).query("count", [self.name]), 0)
        with self.takes(0, 10), self.assertRaisesRegex(tidelock.Refused, "not valid for 'db.test'"):
            self.connect("https://db.test", tls=tls).query("count", [self.name])


class Lookups(Names):
    def test_outlive_the_calls_that_wait_for_them(self) -> None:
        self.ports = [self.unreachable(), self.good]
        self.may_answer.clear()
        client = self.connect(URL, **LONG)
        with self.takes(0.2, 4), self.assertRaises(tidelock.Refused):
            client.call("add", [self.name], timeout=0.2)
        self.may_answer.set()
        eventually(lambda: len(client._engine().nodes.all) == 2)
        self.assertEqual([client.call("add", [self.name]) for _ in range(3)], [1, 2, 3])

    def test_that_are_slow_do_not_keep_a_call_at_a_silent_address(self) -> None:
        self.ports = [self.unreachable(), self.good]
        self.may_answer.clear()
        threading.Timer(1, self.may_answer.set).start()
        with self.takes(0.5, 15):
            self.assertEqual(self.connect(URL, **LONG).call("add", [self.name]), 1)

    def test_are_not_made_for_each_call_or_connection(self) -> None:
        self.patch("tidelock._hosts.FRESH_SECONDS", PATIENCE)
        self.patch("tidelock._http.MAX_CONNECTIONS", 0)
        self.ports = [self.good]
        client = self.connect(URL)
        self.assertEqual([client.call("add", [self.name]) for _ in range(3)], [1, 2, 3])
        self.assertEqual(self.lookups, 1)

    def test_that_fail_or_hang_leave_the_last_answer(self) -> None:
        self.patch("tidelock._hosts.FRESH_SECONDS", 0)
        self.patch("tidelock._http.MAX_CONNECTIONS", 0)
        self.ports = [self.good]
        client = self.connect(URL, timeout=0)
        client.call("add", [self.name])
        self.ports, before = [], self.lookups
        eventually(lambda: client.query("count", [self.name]) == 1 and self.lookups > before + 2)
        self.may_answer.clear()
        self.assertEqual([client.call("add", [self.name]) for _ in range(2)], [2, 3])

    def test_follow_a_name_whose_address_fails(self) -> None:
        self.patch("tidelock._hosts.FRESH_SECONDS", 2 * PATIENCE)
        old = self.proxy()
        self.ports = [port_of(old.url)]
        client = self.connect(URL)
        events = client.watch(self.name)
        client.call("add", [self.name])
        self.ports = [self.good]
        old.close()
        self.assertEqual(client.call("add", [self.name]), 2)
        values = [getattr(events.next(PATIENCE), "value", None) for _ in range(2)]
        self.assertEqual(values, [1, 2])

    def test_move_calls_from_an_address_that_is_gone(self) -> None:
        self.patch("tidelock._hosts.FRESH_SECONDS", 0)
        new = self.proxy()
        self.ports = [self.good]
        client = self.connect(URL)
        client.call("add", [self.name])
        self.ports = [port_of(new.url)]
        eventually(lambda: client.query("count", [self.name]) == 1 and new.seen(b"/batch") > 0)

    def test_are_left_to_a_proxy(self) -> None:
        proxy = self.proxy()
        with mock.patch.dict(os.environ, http_proxy=proxy.url, no_proxy=""):
            self.assertEqual(self.connect(URL).query("count", [self.name]), 0)
        self.assertEqual((proxy.seen(b"POST http://db.test/v1/batch"), self.lookups), (1, 0))
