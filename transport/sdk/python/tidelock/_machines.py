"""What a client remembers of each machine that it calls."""

import collections
import math
import re
import threading
import time
import urllib.parse
import weakref
import zlib
from typing import TYPE_CHECKING, Any, Dict, Optional

if TYPE_CHECKING:
    from ._nodes import Node

DEFAULT = "default"
MAX_MACHINES = 4096  # that are remembered although no view, call or stream uses them
MIN_SHUN_SECONDS, MAX_SHUN_SECONDS = 1, 120  # for which calls avoid a leader that has failed them
SHUN_GROWTH = 4  # with each failure in a row
LAG_SECONDS = 60  # for which a node may still answer stale reads from a machine that was replaced

_NAME = re.compile("[a-z][a-z0-9_-]{0,62}")


class Machine:
    """A machine. The client's own is the one that the client was made for."""

    leader: Optional["Node"] = None  # None: its calls go to the node of Nodes.of
    leader_id = ""  # as a follower has last named it
    shunned: Optional["Node"] = None  # the last leader that has failed, until it gives a result
    shunned_until = -math.inf
    _shun_seconds = 0
    skips = 0  # the nodes that its stale and bounded reads have left

    # The lock of the Dispatcher guards these and index.
    history: Optional[str] = None  # of index; it changes when the machine is restored or replaced
    _former: Optional[str] = None  # the history before
    _former_index = 0
    _reset_at = -math.inf

    def __init__(self, name: str, path: str, is_own: bool) -> None:
        self.name, self.path, self.is_own = name, path, is_own
        self.index = 0  # the highest of a result
        self.place = zlib.crc32(name.encode())  # selects its node; see Nodes.of
        # The subscriptions of the watches that have no position yet, the oldest first. A finalizer
        # may remove one.
        self.unplaced: Dict[Any, None] = {}

    def reset(self) -> None:
        """Forgets the index, as the machine is gone."""
        if self.history:
            self._former, self._former_index = self.history, self.index
        self.index, self.history, self._reset_at = 0, None, time.monotonic()

    def is_outdated(self, history: Optional[str], sent_at: float, is_of_leader: bool) -> bool:
        """Reports whether an answer, which may state a history, may be from before a reset."""
        if history is not None and history == self.history:
            return False
        is_former = history is not None and history == self._former
        lag = LAG_SECONDS if is_former and not is_of_leader else 0
        return sent_at < self._reset_at + lag

    def history_of(self, index: int) -> Optional[str]:
        """Returns the history that an at_least is from. A wrong one only makes the read slower."""
        return self._former if self.index < index <= self._former_index else self.history

    def shun(self, leader: "Node") -> None:
        """Stops following a leader at which a request has failed."""
        longer = min(SHUN_GROWTH * self._shun_seconds, MAX_SHUN_SECONDS)
        self._shun_seconds = longer if leader is self.shunned else MIN_SHUN_SECONDS
        self.leader, self.shunned = None, leader
        self.shunned_until = time.monotonic() + self._shun_seconds


class Machines:
    """Has one Machine for each name that is in use, or was used recently."""

    def __init__(self, own_path: str) -> None:
        name = urllib.parse.unquote(own_path.partition("/machines/")[2])
        self.own = Machine(name or DEFAULT, own_path, True)
        self._lock = threading.Lock()
        self._all = weakref.WeakValueDictionary({self.own.name: self.own})
        self._recent: "collections.OrderedDict[str, Machine]" = collections.OrderedDict()

    def get(self, name: str) -> Machine:
        """Returns the machine of a name, or raises the error of checked_machine."""
        name = checked_machine(name)
        with self._lock:
            machine = self._all.get(name)
            if machine is None:
                path = "/v1" if name == DEFAULT else f"/v1/machines/{name}"
                machine = self._all[name] = Machine(name, path, False)
            self._recent[name] = machine
            self._recent.move_to_end(name)
            if len(self._recent) > MAX_MACHINES:
                self._recent.popitem(last=False)
            return machine


def checked_machine(name: str) -> str:
    """Returns a name that a machine can have, which is safe in a path."""
    if not isinstance(name, str):
        raise TypeError(f"the name of a machine must be a str, got {type(name).__name__}")
    if not _NAME.fullmatch(name):
        raise ValueError("the name of a machine must have 1 to 63 lower-case letters, digits, - or "
                         f"_, and begin with a letter, got {name[:80]!r}")
    return "".join(name)  # a subclass, such as an enum, may format itself as another text
