"""An empty machine for each test of an application. It needs the program tidelock."""

import base64
import importlib
import json
import os
import shutil
import subprocess
import tempfile
import threading
from typing import IO, Any, Iterator, List, Mapping, Optional, Sequence, Set, Union, cast

from . import Client

__all__ = ["Machine", "StartError", "fixture"]

_Path = Union[str, "os.PathLike[str]"]

_STOP_SECONDS = 10  # a node that takes longer to stop is killed


class StartError(Exception):
    """The node has not started. The text has its own message."""


class Machine:
    """An empty machine on a node of its own, which runs until close, or until this process ends.

    url is the address for a client, and routes_url that of the script's routes. client is a Client
    without a user.
    """

    def __init__(self, script: _Path, *, flags: Sequence[_Path] = (), program: _Path = "tidelock",
                 timeout: float = 60) -> None:
        """Starts a node with further flags, and waits for it, or raises StartError.

        program is a path, or a name in PATH. The node has timeout seconds to become ready.
        """
        if isinstance(flags, str):
            raise TypeError(f'flags must be a list, such as ["--config", "a.ini"], got {flags!r}')
        if not timeout > 0:
            raise ValueError(f"timeout must be above 0 seconds, got {timeout}")
        self._node = _Node([program, "fixture", f"--script={os.fspath(script)}", *flags])
        self._clients: List[Client] = []
        try:
            ready = self._node.wait_until_ready(timeout)
        except BaseException:
            self._node.stop()
            raise
        self.url: str = ready["url"]
        self.routes_url: str = ready["routes_url"]
        self.client = self._connect(None)

    @property
    def log(self) -> str:
        """The log of the node so far, with what the script has printed."""
        return self._node.log()

    def token(self, user: str, claims: Optional[Mapping[str, object]] = None) -> str:
        """Returns a token for which the script sees this ctx.user() and ctx.claims()."""
        if not isinstance(user, str) or not user:
            raise ValueError(f"user must be a name, got {user!r}")
        parts = user, "" if claims is None else json.dumps(dict(claims), separators=(",", ":"))
        encoded = (base64.urlsafe_b64encode(part.encode()).decode().rstrip("=") for part in parts)
        return ".".join(encoded) + ".tidelock-dev"

    def as_user(self, user: str, claims: Optional[Mapping[str, object]] = None) -> Client:
        """Returns a client with such a token."""
        return self._connect(self.token(user, claims))

    def close(self) -> None:
        """Closes the clients of this object, stops the node, and removes its data."""
        try:
            while self._clients:
                self._clients.pop().close()
        finally:
            self._node.stop()

    def __enter__(self) -> "Machine":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _connect(self, token: Optional[str]) -> Client:
        client = Client(self.url, token=token)
        client._settings.is_direct = True  # for a proxy, 127.0.0.1 is another host
        client._start()
        self._clients.append(client)
        return client


def fixture(script: _Path, *, flags: Sequence[_Path] = (), program: _Path = "tidelock",
            timeout: float = 60, scope: str = "function") -> Any:
    """Returns a pytest fixture of a Machine. Assign it to a name in a test file or conftest.py."""
    def machine() -> Iterator[Machine]:
        with Machine(script, flags=flags, program=program, timeout=timeout) as started:
            yield started
        print(started.log, end="")  # pytest shows it if the test has failed

    return importlib.import_module("pytest").fixture(scope=scope)(machine)


class _Node:
    """A process of tidelock fixture, which cleans up when its input ends."""

    def __init__(self, words: Sequence[_Path]) -> None:
        self._log = tempfile.TemporaryFile("a+b", buffering=0)
        self._last_log = ""
        self._dir: Optional[str] = None
        try:
            # In a session of its own, it outlives a signal to all processes of the test.
            self._process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                             stderr=self._log, bufsize=0, start_new_session=True)
        except OSError as error:
            self._log.close()
            raise StartError(f"cannot run {words[0]}: {error.strerror}; put the program tidelock "
                             "in PATH, or pass its path as program") from None
        self._input = cast(IO[bytes], self._process.stdin)
        _nodes.add(self)

    def wait_until_ready(self, timeout: float) -> Any:
        """Returns the line that the process prints, as JSON."""
        lines: List[bytes] = []

        def read() -> None:
            with cast(IO[bytes], self._process.stdout) as output:
                lines.append(output.readline())

        reader = threading.Thread(target=read, daemon=True)  # Windows cannot poll a pipe
        reader.start()
        reader.join(timeout)
        problem = f"is not ready after {timeout} s" if reader.is_alive() else "has not started"
        try:
            ready = json.loads(lines[0])
            self._dir = ready["dir"]
            return ready
        except (IndexError, KeyError, TypeError, ValueError):
            self.stop()
            raise StartError(f"the node {problem}:\n{self.log().rstrip()}") from None

    def log(self) -> str:
        if not self._log.closed:
            self._log.seek(0)
            self._last_log = self._log.read().decode(errors="replace")
        return self._last_log

    def stop(self) -> None:
        if self._input.closed:
            return
        self.disown()
        try:
            self._process.wait(_STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self.log()
        self._log.close()
        if self._dir and self._process.returncode != 0 and os.path.exists(self._dir):
            shutil.rmtree(self._dir)

    def disown(self) -> None:
        _nodes.discard(self)
        self._input.close()


_nodes: Set[_Node] = set()  # those that this process keeps running


def _disown_all() -> None:
    """Ensures that a forked process neither stops a node, nor keeps it running."""
    for node in list(_nodes):
        node.disown()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_disown_all)
