"""Whether two tokens have one identity: the issuer, the subject, and the claims that scripts see.

Only a node knows which claims those are, so the client asks when the answer matters.
"""

import enum
import threading
import time
from typing import Any, Dict, FrozenSet, Hashable, Optional, Tuple

from ._digest import digest_of
from ._jobs import Task
from ._lanes import Attempt
from ._machines import Machine
from ._outcomes import MAX_UNKNOWN_KEYS, Result
from ._tokens import Secret, changed_claims
from ._wire import Call

CLAIMS_SECONDS = 10  # for which the answer of a node is used
MAX_ISSUERS = 256  # whose answers are kept

Names = Optional[FrozenSet[str]]  # of the claims of an identity; None: see Verdict.UNTOLD


class Verdict(enum.Enum):
    SAME = "same"
    OTHER = "other"
    UNTOLD = "untold"  # a proxy hides the route


class Identities:
    """Remembers the claims of each issuer, and the identity of each command without an outcome."""

    def __init__(self) -> None:
        self._lock = threading.Lock()  # for changing the tables
        self._names: Dict[Hashable, Tuple[Names, float]] = {}  # with the time of the answer
        self._owners: Dict[Hashable, Tuple[Secret, str]] = {}  # with the digest of the command

    def compare(self, old: Secret, new: Secret,
                question: Optional[Attempt] = None) -> Optional[Verdict]:
        """Returns None if a node has to be asked. question is the caller's last one."""
        if old.user != new.user:
            return Verdict.OTHER
        changed = changed_claims(old, new)
        if not changed:
            return Verdict.SAME
        known = self._names.get(new.issuer)
        if known and time.monotonic() < known[1] + CLAIMS_SECONDS:
            return _verdict(changed, known[0])
        if question and question.token.issuer == new.issuer and isinstance(question.answer, Result):
            return _verdict(changed, question.answer.value)
        return None

    def question(self, machine: Machine, token: Secret, deadline: float, wake: Task) -> Attempt:
        """Returns an attempt, yet to be submitted, that asks for the claims of a token's issuer."""
        def learn() -> None:
            if isinstance(attempt.answer, Result):
                known = attempt.answer.value, time.monotonic()
                self._put(self._names, token.issuer, known, MAX_ISSUERS)
            wake()

        call = Call(machine, "identify", "identity", b"", {})
        call.deadline = deadline
        attempt = Attempt(call, token, learn)
        return attempt

    def bind(self, call: Call, key: Optional[str]) -> None:
        """Records the identity of a command that may be repeated with a key."""
        token = call.caller.token
        if key is not None and token and token.claims:
            self._put(self._owners, (call.machine.name, key, token.user), (token, _digest(call)),
                      MAX_UNKNOWN_KEYS)

    def owner(self, call: Call, token: Secret) -> Optional[Secret]:
        """Returns the token of the command that a call of the same subject repeats, if any."""
        found = self._owners.get((call.machine.name, call.given_key, token.user))
        return found[0] if found and found[1] == _digest(call) else None

    def release(self, call: Call) -> None:
        """Records that a command with a key has had its outcome."""
        token = call.caller.token
        if token and self.owner(call, token):
            with self._lock:
                self._owners.pop((call.machine.name, call.given_key, token.user), None)

    def _put(self, table: Dict[Hashable, Any], key: Hashable, value: object, limit: int) -> None:
        with self._lock:
            table[key] = value
            if len(table) > limit:
                del table[next(iter(table))]


def _verdict(changed: FrozenSet[str], names: Names) -> Verdict:
    if names is None:
        return Verdict.UNTOLD
    return Verdict.OTHER if changed & names else Verdict.SAME


def _digest(call: Call) -> str:
    return digest_of(call.name, call.args or b"[]")
