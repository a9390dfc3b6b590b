"""Tests of tidelock.testing, with pytest, tidelock in PATH, and a copy of testdata/testing."""

import json
import os
import select
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path
from typing import List
from unittest import mock

import tidelock
from tidelock.testing import Machine, StartError

NOTES = Path("testing/notes.lua").resolve()
PATIENCE = 60

# Starts a machine, and a process that inherits what a fork does. Both wait for the end of stdin.
HOLDER = f"""
import os, sys, tidelock.testing
machine = tidelock.testing.Machine({str(NOTES)!r}, program=sys.argv[1])
if os.fork() == 0:
    os.setsid()
    print(machine.url, flush=True)
sys.stdin.read()
"""

# Runs the node in the place of tidelock, and tells its process id and its end through a FIFO.
WRAPPER = '#!/bin/sh\nexec 9>"$0.fifo"\necho $$ >&9\nexec tidelock "$@"\n'

PYTEST = f"""
import pytest, tidelock.testing
machine = tidelock.testing.fixture({str(NOTES)!r})
shared = tidelock.testing.fixture({str(NOTES)!r}, scope="module")

@pytest.mark.parametrize("n", [1, 2])
def test_count(machine, shared, n):
    assert (machine.client.call("add", ["a"]), shared.client.call("add", ["a"])) == (1, n)

def test_failure(machine):
    assert machine.client.call("add", ["a" + " clue"]) == 0
"""


class MachineTest(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = Path(directory.name)
        variables = mock.patch.dict(os.environ, TMPDIR=directory.name)
        variables.start()
        self.addCleanup(variables.stop)

    def tearDown(self) -> None:
        self.assertEqual(self.data(), [])

    def data(self) -> List[Path]:
        return list(self.dir.glob("tidelock-*"))

    def program(self, text: str) -> Path:
        path = self.dir / "program"
        path.write_text(text)
        path.chmod(0o700)
        return path

    def fifo(self) -> int:
        os.mkfifo(self.dir / "program.fifo")
        fifo = os.open(self.dir / "program.fifo", os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, fifo)
        return fifo

    def test_machines_are_empty_and_apart(self) -> None:
        with Machine(NOTES) as one, Machine(str(NOTES)) as other:
            self.assertEqual(len(self.data()), 2)
            self.assertEqual(one.client.call("add", ["tea"]), 1)
            self.assertEqual(other.client.query("count"), 0)
            with tidelock.Client(one.url) as client:
                self.assertEqual(client.query("note", [1]), "TEA")
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(one.routes_url + "/count") as reply:
                self.assertEqual(json.load(reply), {"count": 1})
        self.assertIn("adding tea", one.log)
        self.assertRaises(tidelock.Refused, one.client.query, "count")
        one.close()

    def test_calls_have_their_user(self) -> None:
        with Machine(NOTES) as machine:
            signed = machine.as_user("app:zoë", {"tenant": "a?>~"}).call("sign")
            self.assertEqual(signed, {"user": "app:zoë", "claims": {"tenant": "a?>~"}})
            self.assertEqual(machine.as_user("bo").query("reader"), "bo")
            self.assertIsNone(machine.client.query("reader"))
            self.assertRaises(ValueError, machine.token, "")

    def test_clients_ignore_the_proxy_of_the_environment(self) -> None:
        with socket.socket() as proxy:  # it refuses connections
            proxy.bind(("127.0.0.1", 0))
            variables = {"http_proxy": f"http://127.0.0.1:{proxy.getsockname()[1]}", "no_proxy": ""}
            with mock.patch.dict(os.environ, variables), Machine(NOTES) as machine:
                self.assertEqual(machine.client.call("add", ["tea"]), 1)
                self.assertEqual(machine.as_user("bo").query("reader"), "bo")

    def test_errors_say_why(self) -> None:
        with self.assertRaisesRegex(StartError, r"broken\.lua:\d"):
            Machine("testing/broken.lua")
        with self.assertRaisesRegex(StartError, r"-none\.lua: no such file"):
            Machine("-none.lua")
        with self.assertRaisesRegex(StartError, "--colour"):
            Machine(NOTES, flags=["--colour", "red"])
        with self.assertRaisesRegex(StartError, "cannot run no-such-program: .* in PATH"):
            Machine(NOTES, program="no-such-program")
        with self.assertRaisesRegex(StartError, "not ready after 0.01 s:\nslow"):
            Machine(NOTES, program=self.program("#!/bin/sh\necho slow >&2\ncat\n"), timeout=0.01)
        with self.assertRaisesRegex(TypeError, "flags must be a list"):
            Machine(NOTES, flags="--seed 1")

    def test_a_killed_test_leaves_nothing(self) -> None:
        fifo = self.fifo()
        with subprocess.Popen([sys.executable, "-c", HOLDER, self.program(WRAPPER)],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              start_new_session=True) as test:
            assert test.stdout
            self.assertIn(b"http://", test.stdout.readline())
            self.assertEqual(len(self.data()), 1)
            os.read(fifo, 100)
            os.killpg(test.pid, signal.SIGKILL)
            self.assertEqual(select.select([fifo], [], [], PATIENCE)[0], [fifo])

    def test_a_killed_node_leaves_nothing(self) -> None:
        fifo = self.fifo()
        with Machine(NOTES, program=self.program(WRAPPER)):
            os.kill(int(os.read(fifo, 100)), signal.SIGKILL)

    def test_a_fork_does_not_stop_the_node(self) -> None:
        with Machine(NOTES) as machine:
            child = os.fork()
            if child == 0:
                try:
                    machine.client.call("add", ["a"])
                    machine.close()
                finally:
                    os._exit(0)
            os.waitpid(child, 0)
            self.assertEqual(machine.client.query("count"), 1)

    def test_pytest_has_a_fixture_and_shows_the_log(self) -> None:
        (self.dir / "test_it.py").write_text(PYTEST)
        done = subprocess.run([sys.executable, "-m", "pytest", "-q", self.dir],
                              capture_output=True, text=True)
        self.assertRegex(done.stdout, "(?s)adding a clue.*1 failed, 2 passed")


if __name__ == "__main__":
    unittest.main()
