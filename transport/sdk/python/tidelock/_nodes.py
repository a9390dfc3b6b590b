"""The options of a client, and the nodes that it calls."""

import contextlib
import dataclasses
import re
import ssl
import time
import urllib.parse
from typing import Awaitable, Callable, Iterable, Optional, Union

from ._http import Connections

Token = Union[str, Callable[[], Union[Optional[str], Awaitable[Optional[str]]]], None]

OLD_SECONDS = 60  # after which a node without batches is asked for them again


@dataclasses.dataclass
class Settings:
    urls: Iterable[str]  # each ends with the path of the machine
    token: Token
    attempt: float
    timeout: float
    silence: float
    tls: Optional[ssl.SSLContext]


class Node:
    """A node, a gateway, or a proxy in front of some."""

    def __init__(self, url: str, tls: Callable[[], ssl.SSLContext]) -> None:
        self.url, self.connections = url, Connections(url, tls)
        self._old_until = 0.0

    def is_old(self) -> bool:
        """Reports whether it lacks sessions, batches and shared streams, as version 0.5 does."""
        return time.monotonic() < self._old_until

    def mark_old(self) -> None:
        self._old_until = time.monotonic() + OLD_SECONDS


class Nodes:
    """Stays with one node until that fails."""

    def __init__(self, settings: Settings) -> None:
        tls = settings.tls

        def context() -> ssl.SSLContext:
            nonlocal tls
            tls = tls or ssl.create_default_context()  # once, as it reads all root certificates
            return tls

        self.all = [Node(url, context) for url in settings.urls]
        self.current = self.all[0]

    def leave(self, node: Node) -> None:
        """Goes on to the next node, unless another failure has already done so."""
        if node is self.current:
            self.current = self.all[(self.all.index(node) + 1) % len(self.all)]


def base_url(url: str, machine: Optional[str]) -> str:
    """Returns the URL below which a machine is served, or raises ValueError."""
    if not isinstance(url, str):
        raise TypeError(f"a client needs a URL or a list of URLs as str, got {type(url).__name__}")
    fault = _fault_of(url)
    if fault:
        shown = re.sub(r"(?s)^(\w+://)?.*@", r"\1***@", url)
        raise ValueError(f"{fault}, got {shown!r}")
    return url.rstrip("/") + ("/v1" if machine is None else f"/v1/machines/{segment(machine)}")


def _fault_of(url: str) -> Optional[str]:
    if re.match(r"\s*\w+://[^/]*@", url):
        return "a URL takes no user or password; pass a token"
    if re.search(r"(?i)^\w+://[^/]*,|,\s*https?:", url):
        return "pass several URLs as a list"
    with contextlib.suppress(ValueError):  # its message may have a part of a password
        parts = urllib.parse.urlsplit(url)
        if parts.scheme in ("http", "https") and parts.hostname and parts.port != 0:
            return None
    return "a URL has the form http://HOST:PORT or https://HOST:PORT"


def segment(name: str) -> str:
    """Returns the name of a function or a machine as a part of a path, or raises ValueError."""
    return urllib.parse.quote(checked_name(name), safe="")


def checked_name(name: str) -> str:
    if not isinstance(name, str) or name in ("", ".", ".."):
        raise ValueError(f"{name!r} is not a name")
    return name
