"""What an attempt has shown, and how far that can be trusted."""

import dataclasses
import enum
import http.client
import math
import random
import re
from typing import Any, Dict, Optional

from ._http import NoAnswer
from ._values import decode

MAX_ERROR_BYTES = 1 << 20
MAX_BACKOFF_SECONDS = 2
CANCELLED = -1  # the status of an attempt that the client has ended

_TRANSIENT_STATUSES = (0, 408, 421, 429, 502, 503, 504)
_ERROR_MEMBERS = {"error", "message", "outcome", "leader", "line"}


class Outcome(enum.Enum):
    """What has become of a command that has no result."""

    UNSENT = "unsent"  # this attempt has not left the client
    REFUSED = "refused"  # no copy was applied, or will be
    DECLINED = "declined"  # a node has not applied this copy; a proxy may have sent another
    UNKNOWN = "unknown"
    APPLIED = "applied"  # but the result is lost


@dataclasses.dataclass
class Result:
    value: Any
    index: int


@dataclasses.dataclass
class Problem:
    code: str
    message: str
    outcome: Outcome
    status: int = 0  # 0: not that of a node
    retry_after: float = 0
    wait: Optional[float] = None  # the command has called wait, with this limit
    lacks_route: bool = False  # the request can be repeated at once, as version 0.5 takes it
    calls: int = 1  # in the request that has failed
    jitter: float = dataclasses.field(default_factory=lambda: random.uniform(0.5, 1))

    def is_transient(self) -> bool:
        """Reports whether the same request may succeed later, or at another node."""
        return self.status in _TRANSIENT_STATUSES or (self.status, self.code) == (500, "error")

    def is_oversize(self) -> bool:
        """Reports whether a whole request was too large, as for a proxy. That proves nothing."""
        return self.status == 413 and self.outcome is Outcome.UNKNOWN

    def pause(self, failures: int) -> float:
        """Returns the seconds until the next attempt. Those who have failed together return so."""
        backoff = min(MAX_BACKOFF_SECONDS, 0.05 * (1 << min(failures, 6)))
        return max(self.retry_after, backoff * self.jitter)


def lost(error: NoAnswer) -> Problem:
    return Problem("no_answer", str(error), Outcome.UNKNOWN if error.is_sent else Outcome.UNSENT)


def cancelled(outcome: Outcome) -> Problem:
    return Problem("cancelled", "the client is closed", outcome, CANCELLED)


def problem_in(line: Dict[str, Any]) -> Problem:
    """Reads the error in a line of a batch or of a stream."""
    outcome = {o.value: o for o in Outcome}.get(line.get("outcome", ""), Outcome.UNKNOWN)
    wait = (line.get("wait_ms") or math.inf) / 1000 if line.get("waits") else None
    return Problem(str(line["error"]), line.get("message", ""), outcome, line.get("status", 0),
                   line.get("retry_after_ms", 0) / 1000, wait)


def problem_of(response: http.client.HTTPResponse, url: str) -> Problem:
    """Reads a response that is not the expected one.

    Proxies answer in JSON too, also after they have passed the request on. So the outcome is
    unknown unless the response has the body and the headers that a node gives to an error.
    """
    status, header = response.status, response.headers.get
    try:
        body = decode(response.read(MAX_ERROR_BYTES))
    except ValueError:
        body = None
    after = header("Retry-After", "")
    retry_after = int(after) if re.fullmatch("[0-9]{1,9}", after) else 0
    if status == 413 and not (_is_error(body, status) and body["error"] == "too_large"):
        return Problem("too_large", f"{url}: the request is too large for a proxy; raise its "
                       "limit, which is client_max_body_size in nginx", Outcome.UNKNOWN, status)
    if status < 400 or not _is_error(body, status):
        return Problem("no_answer", f"{url}: a proxy has answered {status}", Outcome.UNKNOWN,
                       0, retry_after, lacks_route=status in (403, 404, 405))
    code = body["error"]
    is_proven = (header("X-Request-Id") and "no-store" in header("Cache-Control", "")
                 and not header("Raft-Index")
                 and (status != 401 or "tidelock" in header("WWW-Authenticate", "")))
    outcome = Outcome.REFUSED if status == 422 else Outcome.DECLINED
    if not is_proven or status == 500 or body.get("outcome") == "unknown":
        outcome = Outcome.UNKNOWN
    if is_proven and status == 500 and code != "error":
        outcome = Outcome.APPLIED
    return Problem(code, str(body.get("message", "")), outcome, status, retry_after,
                   lacks_route=(status, code) in ((404, "no_route"), (501, "no_sessions")))


def _is_error(body: Any, status: int) -> bool:
    if not isinstance(body, dict) or not isinstance(body.get("error"), str):
        return False
    is_code = status == 422 or re.fullmatch("[a-z_-]+", body["error"]) is not None
    return is_code and body.keys() <= _ERROR_MEMBERS
