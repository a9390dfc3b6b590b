"""The rules of outcome: when a call raises Refused, and when Unknown. No other file decides that.

Refused means that nothing was applied, and Unknown that the command may have been applied. A proxy
may send a request twice, or replace its answer, so:

1. Only `refused` proves that a command was not applied. A refusal of one copy is `declined`.
2. An error of the whole request counts as `declined`, and a missing line as `unknown`.
3. A response that a node has not provably written leaves the outcome unknown.
4. A refusal of a retry says nothing about the earlier attempt.
5. After `declined` and `unknown`, it is safe to send the command again with the same key or seq.
6. With a key, that holds only for KEY_SECONDS. The cluster would take a forgotten key as a new one.
7. `session_expired` may state a time in which no copy was applied. A younger command is unsent.
8. A command that resumes a session finds out what an opening would have: that its token, right or
   machine is gone. As with a key, it is Refused if a node has declined each attempt for that.

The functions give the outcome of one attempt, and Fate that of a call with all its attempts.
"""

import enum
import math
import random
import re
import threading
import time
from typing import Any, Dict, Optional, Tuple, Union

from ._errors import Error, Refused, Unknown
from ._heads import Response
from ._http import NoAnswer
from ._sessions import DROP_KEY, OWN_KEY, Ticket, seconds_since

MAX_BACKOFF_SECONDS = 2
MAX_UNKNOWN_KEYS = 4096
KEY_SECONDS = 3450  # the hour for which a cluster keeps a key, less a margin for delays
CANCELLED = -1  # the status of an attempt that the client has ended

_TRANSIENT_STATUSES = (0, 408, 421, 429, 502, 503, 504)
_HIDING_STATUSES = (404, 405)
_ERROR_MEMBERS = {"error", "message", "outcome", "leader", "line"}
# The errors that come from the configuration of one node, and those that end any whole batch. A
# node reports all other lasting errors of a batch in its lines.
_MISTAKES = {(400, "tls_required"), (403, "host")}
_OF_BATCHES = _MISTAKES | {(401, "unauthenticated"), (403, "origin"), (404, "no_machine"),
                           (404, "no_route")}


class Outcome(enum.Enum):
    """What has become of a command that has no result."""

    UNSENT = "unsent"  # this attempt has not left the client
    REFUSED = "refused"  # no copy of the command was applied, and none will be
    DECLINED = "declined"  # this copy was not applied
    UNKNOWN = "unknown"  # it may have been applied
    APPLIED = "applied"  # it was applied, but its result is lost


class Result:
    def __init__(self, value: Any, index: int) -> None:
        self.value, self.index = value, index


class Problem:
    proxy_status: int = 0
    is_mistake: bool = False  # no repetition at the same node helps, but one at another may
    is_rerouted: bool = False  # the client has ended the request, as another node answers sooner
    is_of_sharing: bool = False  # a shared request was refused; each token needs its own request
    other_addresses: int = 0  # if this one has taken no connection, or is of another cluster
    is_late: bool = False  # the deadline of the call has ended the attempt
    is_token_late: bool = False  # the token function has timed out, and may be another user's
    is_token_old: bool = False  # the rejected token has waited in a queue, or for other uploads
    upload_began: Optional[float] = None  # if the request was the upload of one large call
    unapplied: float = 0  # the seconds of rule 7
    calls: int = 1  # in the request that has failed

    def __init__(self, code: str, message: str, outcome: Outcome, status: int = 0,
                 retry_after: float = 0, wait: Optional[float] = None, **attributes: Any) -> None:
        self.code, self.message, self.outcome = code, message, outcome
        self.status = status  # 0: not that of a node
        self.retry_after, self.jitter = retry_after, random.uniform(0.5, 1)
        self.wait = wait  # the command has called wait, with this limit
        vars(self).update(attributes)

    def replace(self, **attributes: Any) -> "Problem":
        """Returns a copy with other values of some attributes."""
        return Problem(**{**vars(self), **attributes})

    def is_transient(self) -> bool:
        """Reports whether the same request may succeed later, or at another node."""
        return self.status in _TRANSIENT_STATUSES or (self.status, self.code) == (500, "error")

    def is_unavailable(self) -> bool:
        """Reports whether the node cannot reach a leader, which another node may."""
        return (self.status, self.code) == (503, "unavailable")

    def is_hidden(self) -> bool:
        """Reports whether a proxy has not found the route. It may do so for a moment only."""
        return self.proxy_status in _HIDING_STATUSES

    def is_oversize(self) -> bool:
        """Reports whether a whole request was too large, as for a proxy. That proves nothing."""
        return self.status == 413 and self.outcome is Outcome.UNKNOWN

    def blames_node(self) -> bool:
        """Reports whether the next request should go to another node."""
        is_faulty = self.is_transient() or self.is_mistake or self.outcome is Outcome.UNKNOWN
        return is_faulty and not (self.is_oversize() or self.is_of_sharing)

    def is_outage(self) -> bool:
        """Reports whether other requests would fail too, whatever their user and route."""
        return self.is_transient() and self.code != "busy" and not 0 < self.proxy_status < 500

    def pause(self, failures: int) -> float:
        """Returns the seconds until the next attempt. Those who have failed together return so."""
        backoff = min(MAX_BACKOFF_SECONDS, 0.05 * (1 << min(failures, 6)))
        return max(self.retry_after, backoff * self.jitter)


Answer = Union[Result, Problem]


def is_progress(answer: Answer) -> bool:
    """Reports whether an answer shows that the cluster gets calls done."""
    return isinstance(answer, Result) or not (answer.is_transient() or answer.status == 401)


def _unanswered(is_sent: bool) -> Outcome:
    return Outcome.UNKNOWN if is_sent else Outcome.UNSENT


def lost(error: NoAnswer) -> Problem:
    return Problem("no_answer", str(error), _unanswered(error.is_sent), is_mistake=error.is_mistake,
                   other_addresses=error.other_addresses)


def late(url: str, is_sent: bool) -> Problem:
    return Problem("no_answer", f"{url}: no answer within the timeout", _unanswered(is_sent),
                   is_late=True)


def cancelled(is_sent: bool) -> Problem:
    return Problem("cancelled", "the client is closed", _unanswered(is_sent), CANCELLED)


def no_token(message: str, is_lasting: bool) -> Problem:
    return Problem("no_token", message, Outcome.UNSENT, 400 if is_lasting else 0)


def user_changed() -> Problem:
    return Problem("user_changed", "the token is no longer that of the call's user",
                   Outcome.UNSENT, 400)


def key_forgotten() -> Problem:
    return Problem("key_forgotten", "an attempt may have been applied, and the cluster may have "
                   "forgotten its idempotency key; read the state before a repetition",
                   Outcome.UNSENT, 410)


def of_line(line: Dict[str, Any]) -> Problem:
    """Reads the error in a line of a batch or of a stream."""
    outcome = {o.value: o for o in Outcome}.get(line.get("outcome", ""), Outcome.UNKNOWN)
    wait = (line.get("wait_ms") or math.inf) / 1000 if line.get("waits") else None
    return Problem(str(line["error"]), line.get("message", ""), outcome, line.get("status", 0),
                   line.get("retry_after_ms", 0) / 1000, wait,
                   unapplied=line.get("unapplied_ms", 0) / 1000)


def of_response(response: Response, body: Any, url: str) -> Problem:
    """Reads a response that is not the expected one. body is its JSON, or None.

    Proxies answer in JSON too, also after they have passed the request on. So the outcome is
    unknown unless the response has the body and the headers that a node gives to an error (rule 3).
    """
    status, header = response.status, response.getheader
    after = header("retry-after") or ""
    retry_after = int(after) if re.fullmatch("[0-9]{1,9}", after) else 0
    if status == 413 and not (_is_error(body, status) and body["error"] == "too_large"):
        return Problem("too_large", f"{url}: the request is too large for a proxy; raise its "
                       "limit, which is client_max_body_size in nginx", Outcome.UNKNOWN, status)
    if status < 400 or not _is_error(body, status):
        remedy = "; it must pass all routes below /v1" if status in _HIDING_STATUSES else ""
        return Problem("no_answer", f"{url}: a proxy has answered {status}{remedy}",
                       Outcome.UNKNOWN, 0, retry_after, proxy_status=status,
                       is_mistake=status == 407)
    code, message = body["error"], str(body.get("message", ""))
    if (status, code) == (404, "no_route"):
        message = f"{url}: {message}; check the URL, and that the node runs Tidelock 0.9 or later"
    is_proven = bool(header("x-request-id") and "no-store" in (header("cache-control") or "")
                     and not header("raft-index")
                     and (status != 401 or "tidelock" in (header("www-authenticate") or "")))
    outcome = Outcome.REFUSED if status == 422 else Outcome.DECLINED
    if not is_proven or status == 500 or body.get("outcome") == "unknown":
        outcome = Outcome.UNKNOWN
    if is_proven and status == 500 and code != "error":
        outcome = Outcome.APPLIED
    return Problem(code, message, outcome, status, retry_after,
                   proxy_status=0 if is_proven else status, is_mistake=(status, code) in _MISTAKES)


def _is_error(body: Any, status: int) -> bool:
    if not isinstance(body, dict) or not isinstance(body.get("error"), str):
        return False
    is_code = status == 422 or re.fullmatch("[a-z_-]+", body["error"]) is not None
    return is_code and body.keys() <= _ERROR_MEMBERS


def of_batch(problem: Problem, calls: int) -> Problem:
    """Is the problem of each call in a batch that has failed as a whole (rules 2 and 3)."""
    is_of_node = problem.is_transient() or (problem.status, problem.code) in _OF_BATCHES
    outcome = problem.outcome if is_of_node else Outcome.UNKNOWN
    return problem.replace(outcome=outcome, calls=calls)


def of_sharing(problem: Problem) -> Problem:
    """Is that of each call in a refused shared request. Only its outcome concerns the caller."""
    return Problem("no_answer", f"a shared request was refused: {problem.code}", problem.outcome,
                   is_rerouted=True, is_of_sharing=True)


def of_preparation(problem: Problem) -> Problem:
    """Is the problem of calls for which no session could be opened, or no identity checked."""
    return problem.replace(outcome=Outcome.UNSENT)


def of_streams(problem: Problem) -> Problem:
    """Is that of a request for streams. What a proxy says does not end a stream."""
    is_unproven = problem.outcome is Outcome.UNKNOWN
    return problem.replace(status=0) if is_unproven else problem


class Fate:
    """What the attempts of a call have shown so far."""

    is_command: bool  # nothing else changes the state, or raises Unknown
    key: Optional[str] = None
    ticket: Optional[Ticket] = None
    may_be_applied = False
    _is_turned_away = True  # rule 8 holds for all attempts so far
    _was_put_off = False  # a node was busy, and another may have had a copy from a proxy
    # When the first attempt that may have been applied was sent, or else the last one. It has
    # both clocks, as the monotonic one may stop while the host sleeps.
    _sent: Optional[Tuple[float, float]] = None

    def admit(self) -> bool:
        """Reports whether an attempt may be sent now, and records that (rule 6)."""
        if self.key is None or self.key.startswith(DROP_KEY):  # a drop is bound to an id
            return True
        now = time.monotonic(), time.time()
        if self._sent is None or not self.may_apply_twice():
            self._sent = now
        return max(now[0] - self._sent[0], now[1] - self._sent[1]) < KEY_SECONDS

    def is_decided_by(self, answer: Answer) -> bool:
        """Reports whether an answer holds for all attempts, and records that (rule 1)."""
        if isinstance(answer, Problem):
            # An earlier attempt may have met another script, or a node that takes larger calls.
            may_differ = answer.code == "key_reused" or answer.status == 413
            if answer.outcome is not Outcome.REFUSED or may_differ and self.may_be_applied:
                return False
        # A command that waits does not use up its key, so another copy may still be applied.
        self.may_be_applied &= (isinstance(answer, Problem) and answer.wait is not None
                                and self.key is not None)
        self._was_put_off = False
        return True

    def is_undone_by(self, problem: Problem) -> bool:
        """Reports whether the command needs a new session, and records that (rule 7)."""
        ticket = self.ticket
        if not ticket or not ticket.issued or problem.code != "session_expired":
            return False
        ticket.session.is_retired = True
        if seconds_since(ticket.issued) >= problem.unapplied:
            return False
        self.may_be_applied = self._was_put_off = False
        return True

    def note(self, problem: Problem) -> Problem:
        """Records an attempt that has decided nothing, and returns the problem to act on."""
        if not self.is_command or problem.outcome is Outcome.UNSENT:
            return problem
        lacks_access = problem.status in (401, 403) or problem.code == "no_machine"
        self._is_turned_away &= problem.outcome is Outcome.DECLINED and lacks_access
        if self.ticket or problem.outcome in (Outcome.UNKNOWN, Outcome.APPLIED):
            self.may_be_applied = True  # a later `declined` does not take that back (rule 4)
        if problem.outcome is Outcome.DECLINED and problem.is_transient():
            self._was_put_off |= problem.code != "keys_full"
        if problem.outcome is Outcome.UNKNOWN and problem.status not in (410, 413, CANCELLED):
            return problem.replace(status=0)  # only a repetition can tell
        return problem

    def may_apply_twice(self) -> bool:
        """Reports whether another user could apply it again. A ticket serves only its own user."""
        return not self.ticket and (self.may_be_applied or self._was_put_off)

    def give_up(self, last: Problem) -> None:
        """Records that no further attempt follows."""
        if self.ticket:
            self.ticket.session.is_retired = True
            if self.ticket.resumes and self._is_turned_away:
                self.may_be_applied, self.ticket = False, None
        if self._was_put_off and (last.is_transient() or last.outcome is Outcome.UNSENT):
            self.may_be_applied = True

    def error(self, problem: Problem, key: Optional[str]) -> Error:
        return (Unknown if self.may_be_applied else Refused)(problem.code, problem.message, key)


class UnknownKeys:
    """The keys of the last commands that ended as Unknown or were cancelled (rule 4)."""

    def __init__(self) -> None:
        self._keys: Dict[Tuple[str, str], None] = {}  # with their machines, the oldest first
        self._lock = threading.Lock()  # for changing them

    def has(self, machine: str, key: str) -> bool:
        """Only an Unknown hands out one of the package's own keys, also in another process."""
        return key.startswith(OWN_KEY) or (machine, key) in self._keys

    def note(self, machine: str, key: Optional[str], error: BaseException) -> None:
        """Records how a command without a result has ended."""
        if key is not None and not isinstance(error, Refused):
            with self._lock:
                self._keys[machine, key] = None
                if len(self._keys) > MAX_UNKNOWN_KEYS:
                    del self._keys[next(iter(self._keys))]
