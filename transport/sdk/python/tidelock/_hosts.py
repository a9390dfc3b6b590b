"""The addresses of a host. Only the first lookup of a name is waited for."""

import _thread
import ipaddress
import math
import socket
import threading
import time
from typing import Callable, List, Optional

from ._foreign import Suppress, Unwrap, is_foreign, is_of_handler
from ._jobs import Flag, check_threads
from ._sockets import Address, Patience, connect, timed_out

ADDRESS_SECONDS = 0.25  # for each of several addresses of a proxy; it doubles with each round
MAX_ADDRESSES = 64  # of one name; further ones are ignored
FRESH_SECONDS = 10  # after a lookup, until a request begins the next one
MIN_FRESH_SECONDS = 1  # likewise, if a request to the host has failed


class _Lookup:
    """It belongs to no request, so it goes on after those that wait for it have ended."""

    def __init__(self) -> None:
        self.ended = Flag()
        self.error: Optional[Exception] = None


class Host:
    """A name or an IP address, with a port. It keeps its addresses while lookups fail."""

    def __init__(self, name: str, port: int) -> None:
        self._name, self._port = name, port
        # It gets new addresses before any request can use them.
        self.on_change: Callable[[List[Address]], None] = lambda addresses: None
        self.is_name = not _is_address(name)
        self.addresses: List[Address] = []  # in the order in which they have appeared
        self._last: Optional[Address] = None  # it has accepted the last connection
        self._lock = threading.Lock()
        self._lookup: Optional[_Lookup] = None  # the one that runs
        self._ended_at = self._refresh_at = math.inf  # until a name has addresses

    def may_change(self) -> bool:
        """Reports whether a lookup runs, or the first one is yet to come."""
        return self.is_name and (self._lookup is not None or not self.addresses)

    def doubt(self) -> None:
        """Brings the next lookup forward, as the name may have moved."""
        self._refresh_at = self._ended_at + MIN_FRESH_SECONDS

    def refresh(self) -> None:
        """Begins a lookup in the background, if one is due."""
        if time.monotonic() >= self._refresh_at:
            self._begin()

    async def resolve(self, patience: Patience) -> None:
        """Returns when the host has addresses, or raises the error of the lookup."""
        if self.addresses:
            return
        lookup = self._begin()
        if not lookup.ended.is_set and not self.addresses:
            await patience.wait(lookup.ended)
        if lookup.error and not self.addresses:
            raise lookup.error

    async def connect_to_any(self, patience: Patience) -> socket.socket:
        """Tries the addresses in turn, after resolve. Those that are silent get further rounds."""
        end, seconds = patience.end(), ADDRESS_SECONDS
        addresses = sorted(self.addresses, key=lambda a: a != self._last)
        failure = timed_out()
        while addresses and time.monotonic() < end:
            for address in list(addresses):
                until = min(end, time.monotonic() + seconds) if len(addresses) > 1 else end
                try:
                    sock = await connect(address, patience, until)
                    self._last = address
                    return sock
                except OSError as error:
                    if isinstance(error, InterruptedError) or is_foreign(error):
                        raise
                    failure = error
                    if not isinstance(error, socket.timeout):
                        addresses.remove(address)
            seconds *= 2
        raise failure

    def _begin(self) -> _Lookup:
        """Returns the lookup that runs. It needs a thread, as nothing can interrupt getaddrinfo."""
        lookup = _Lookup()
        try:
            with self._lock:
                if self._lookup:
                    return self._lookup
                self._lookup = lookup
            if not (self.is_name and self._start_thread(lookup)):
                self._run(lookup, may_block=not self.addresses)
        except BaseException:  # such as a KeyboardInterrupt; the next request begins another
            self._lookup = None
            lookup.ended.set()
            raise
        return lookup

    def _start_thread(self, lookup: _Lookup) -> bool:
        with Suppress(RuntimeError):  # at exit, no thread can start
            check_threads()
            # An exception can break Thread.start midway, and is lost in a Thread's finalizer.
            _thread.start_new_thread(self._run, (lookup, True))
            return True
        return False

    def _run(self, lookup: _Lookup, may_block: bool) -> None:
        try:
            if may_block:
                with Unwrap():
                    found = socket.getaddrinfo(self._name, self._port, 0, socket.SOCK_STREAM)
                self._keep(list(found))
        except Exception as error:
            if is_of_handler(error):
                raise
            lookup.error = socket.gaierror(*error.args) if isinstance(error, OSError) else error
        if self.addresses and self.is_name:
            self._ended_at = time.monotonic()
            self._refresh_at = self._ended_at + FRESH_SECONDS
        self._lookup = None
        lookup.ended.set()

    def _keep(self, found: List[Address]) -> None:
        """Name servers rotate their answers, which must not move a client."""
        if not found:
            raise OSError(f"{self._name} has no address")
        kept = [address for address in self.addresses if address in found]
        addresses = list(dict.fromkeys(kept + found))[:MAX_ADDRESSES]
        if addresses != self.addresses:
            self.on_change(addresses)
            self.addresses = addresses


def _is_address(name: str) -> bool:
    with Suppress(ValueError):
        ipaddress.ip_address(name)
        return True
    return False
