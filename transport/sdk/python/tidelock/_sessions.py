"""Sessions, which let the cluster apply a command once and then drop its result."""

import math
import re
import time
from typing import NamedTuple, Optional, Set, Tuple

# The keys that a client makes up. Only an Unknown hands one out, so whoever passes one in repeats a
# command that may have been applied. Both packages use the same forms.
OWN_KEY = "tidelock:"
SESSION_KEY = OWN_KEY + "session:"
DROP_KEY = OWN_KEY + "drop:"  # before the id of a machine
_TICKET = re.compile(SESSION_KEY + r"([^:]+):([0-9]{1,15}):\w+")

Instant = Tuple[float, float]  # by both clocks, as the monotonic one may stop while the host sleeps


class Session:
    """Numbers commands. The lock of the Dispatcher guards it.

    All commands up to done are settled, and settled has those above done that are.
    """

    def __init__(self, name: str, idle: float = 0, window: int = 0, keep: float = 0) -> None:
        """After its last use, the session exists for idle seconds, and is worth trying for keep."""
        self.name, self._idle, self._window, self._keep = name, idle, window, max(idle, keep)
        self.done = self._last = 0
        self._settled: Set[int] = set()
        self.is_retired = False  # it keeps the result of a command that ended as Unknown
        self.touch(None)

    def touch(self, token: Optional[str]) -> None:
        """Records that the cluster has just had the session, and has accepted a token for it."""
        self._token = token
        self._seen = time.monotonic(), time.time()

    def doubt(self) -> None:
        """Records that the cluster may have lost the session, so a new one has to replace it."""
        self._keep = -math.inf

    def has_room(self, commands: int) -> bool:
        """Reports whether new commands fit in, and the session is still worth trying."""
        fits = self._last + commands <= self.done + self._window
        return fits and seconds_since(self._seen) < self._keep and not self.is_retired

    def is_unneeded(self) -> bool:
        """Reports whether nobody will ask for one of its results."""
        return self.done == self._last and not self.is_retired

    def number(self, token: str) -> "Ticket":
        now, seen = (time.monotonic(), time.time()), self._seen
        has_paused = now[0] - seen[0] >= self._idle or now[1] - seen[1] >= self._idle
        self._last += 1
        return Ticket(self, self._last, now, has_paused or token != self._token)

    def settle(self, seq: int) -> None:
        """Lets the cluster drop the result of a command."""
        if seq <= self._last:  # else the session is that of a ticket from elsewhere
            self._settled.add(seq)
        while self.done + 1 in self._settled:
            self.done += 1
            self._settled.remove(self.done)


class Ticket(NamedTuple):
    """The place of a command in a session."""

    session: Session
    seq: int
    issued: Optional[Instant] = None  # None: it is from the key of an Unknown
    resumes: bool = False  # it follows a pause, or has a token that is yet to be accepted

    def key(self, digest: str) -> str:
        """The cluster does not compare the commands of a ticket, so its key has their digest."""
        return f"{SESSION_KEY}{self.session.name}:{self.seq}:{digest}"


def ticket_in(key: str) -> Optional[Ticket]:
    """Reads what Ticket.key returns. Its session confirms nothing, and takes no new commands."""
    found = _TICKET.fullmatch(key)
    return Ticket(Session(found[1]), int(found[2])) if found else None


def seconds_since(instant: Instant) -> float:
    return max(time.monotonic() - instant[0], time.time() - instant[1])
