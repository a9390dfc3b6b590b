"""Sessions and indexes outlast pauses, but not their machine. See tenants.py."""

import socket
import tempfile
import time
from typing import Any, Callable, List
from unittest import mock

import tidelock
from support import PATIENCE, TOKENS, eventually, response
from tenants import URLS, Tenants, login, operate
from tidelock._machines import Machine


def fails(call: Callable[..., object]) -> bool:
    try:
        call("user", read="stale")
    except tidelock.Refused:
        return True
    return False


def lines(body: bytes) -> bytes:
    return (b"HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\n"
            b"Content-Length: %d\r\n\r\n%s" % (len(body), body))


class Sessions(Tenants):
    def setUp(self) -> None:
        super().setUp()
        self.between, self.slept = self.proxy(node=URLS[0]), 0
        self.client = self.connect(self.between.url, token=TOKENS["ann"], attempt=PATIENCE)
        self.patch("tidelock._sessions.time",
                   mock.Mock(monotonic=time.monotonic, time=lambda: time.time() + self.slept))

    def used_view(self) -> tidelock.Client:
        self.machine = self.new_machine()
        view = self.client.on(self.machine)
        for _ in range(30):
            view.call("add", ["n"])
        return view

    def drop(self) -> Any:
        """Drops the machine, and returns another client's view of it at the same node."""
        other = self.connect(URLS[0], token=TOKENS["root"]).on(self.machine)
        other.drop_machine(self.machine)
        eventually(lambda: fails(other.query))
        return other

    def replace(self) -> None:
        self.drop().create_machine(self.machine, like="tenant-0")

    def test_a_write_after_a_pause_opens_no_session(self) -> None:
        for count in 1, 2, 3:
            self.client.token = login()
            self.assertEqual(self.client.call("add", [self.name], timeout=0), count)
            self.slept += 3000
            self.between.cut()
        self.assertEqual(self.between.seen(b"/sessions"), 1)

    def test_a_proxy_may_lead_the_default_path_to_a_named_machine(self) -> None:
        self.client._engine().machines.own.path = "/v1/machines/tenant-0"
        for _ in range(3):
            self.client.call("add", [self.name])
        self.assertEqual(self.between.seen(b"/sessions"), 1)

    def test_a_pause_does_not_make_a_refusal_unknown(self) -> None:
        view = self.used_view()
        self.drop()
        self.slept += 60
        self.assertRaisesRegex(tidelock.Refused, "no_machine", view.call, "add", ["n"])
        self.assertEqual(view.index, 0)
        self.client.token = login()
        self.client.call("add", ["n"])
        self.client.token = login(exp=1)
        self.assertRaisesRegex(tidelock.Refused, "unauthenticated", self.client.call, "add", ["n"])

    def test_a_right_that_is_lost_in_a_pause_gives_refused(self) -> None:
        changes: List[Callable[[], object]] = [lambda: None, self.drop, self.replace]
        for change in changes:
            self.machine, self.client.token = self.new_machine(), login()
            view = self.client.on(self.machine)
            grant = "app", "write", "--on=command:*", "--on=query:*", "--on-machine", self.machine
            operate("role", "grant", *grant)
            eventually(lambda: not fails(view.query))
            view.call("add", ["n"])
            operate("role", "revoke", *grant)
            eventually(lambda: fails(view.query))
            change()
            self.slept += 60
            with self.subTest(change.__name__):
                self.assertRaisesRegex(tidelock.Refused, "forbidden", view.call, "add", ["n"])

    def test_after_a_pause_another_declined_copy_proves_nothing(self) -> None:
        def decline(data: bytes, sock: socket.socket) -> bool:
            sock.sendall(lines(b'{"call":0,"error":"full","status":507,"outcome":"declined"}\n'))
            return True

        self.client.call("add", [self.name])
        self.slept, self.between.meddle = 60, decline
        self.assertRaises(tidelock.Unknown, self.client.call, "add", [self.name], timeout=0)

    def test_a_write_goes_on_in_a_replaced_machine(self) -> None:
        view = self.used_view()
        before = view.index
        self.replace()
        self.assertEqual(view.call("add", ["n"], timeout=0), 1)
        self.assertLess(view.index, before)

    def test_a_slow_answer_of_a_young_machine_is_asked_for_again(self) -> None:
        def answer(data: bytes, sock: socket.socket) -> bool:
            self.between.meddle = None
            sock.sendall(lines(b'{"call":0,"error":"session_expired","status":410,'
                               b'"outcome":"unknown","unapplied_ms":0.001}\n'))
            return True

        view = self.used_view()
        self.replace()
        self.between.meddle = answer
        self.assertEqual(view.call("add", ["n"]), 1)

    def test_a_write_goes_on_in_a_restored_machine(self) -> None:
        view = self.used_view()
        with tempfile.TemporaryDirectory() as folder:
            operate("cluster", "snapshot", "save", folder + "/snap", "--on-machine", self.machine)
            view.call("add", ["n"])
            other = self.drop()
            operate("machine", "restore", self.machine, folder + "/snap")
        eventually(lambda: not fails(other.query))
        self.assertEqual(view.call("add", ["n"]), 31)

    def test_a_read_does_not_wait_for_the_index_of_a_replaced_machine(self) -> None:
        view = self.used_view()
        before = view.index
        self.replace()
        for _ in range(2):
            self.assertEqual(view.query("count", ["n"], read="stale", at_least=before), 0)
            self.assertLess(view.index, before)

    def test_a_command_from_before_the_replacement_stays_unknown(self) -> None:
        def lose(data: bytes, sock: socket.socket) -> bool:
            self.between.meddle = None
            self.replace()
            self.slept += 7200
            sock.sendall(response(502))
            return True

        view, key = self.used_view(), None
        self.between.meddle = lose
        for _ in range(2):
            with self.assertRaisesRegex(tidelock.Unknown, "session_expired") as raised:
                view.call("add", ["n"], key=key)
            key = raised.exception.key
        self.assertEqual(view.call("add", ["n"]), 1)

    def test_a_late_or_lagging_answer_does_not_bring_an_index_back(self) -> None:
        note, machine = self.client._engine().dispatcher._note_history, Machine("m", "/m", False)
        early = time.monotonic() - 1
        self.assertTrue(note(machine, "old", early, True) and note(machine, "new", early, True))
        self.assertFalse(note(machine, "old", early, True))
        self.assertFalse(note(machine, None, early, True))
        self.assertFalse(note(machine, "old", time.monotonic(), False))
        self.assertEqual(machine.history, "new")
