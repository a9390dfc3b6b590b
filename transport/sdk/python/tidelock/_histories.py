"""Which cluster a client with several nodes belongs to.

Each response states the history of its node, and a node refuses a request for another history. A
new client names NO_HISTORY, so its first request is refused. After any such refusal, the client
asks all its nodes, and chooses. It never chooses a history over a descendant that two nodes state.
A single node may be a trial restore at an outdated address.

A proxy may drop those headers. The message of a refusal then gives the history, without ancestors.
"""

import collections
from typing import Dict, List, NamedTuple, Optional

from ._heads import Response
from ._texts import history_id_in


class History(NamedTuple):
    id: str
    after: Optional[str] = None  # the id of the one that it continues
    earlier: Optional[str] = None  # the id of the one before that

    def descends_from(self, other: Optional[str]) -> bool:
        return other is not None and other in (self.after, self.earlier)

    def replaces(self, other: "History") -> bool:
        """Reports whether it continues the other, or the same one, as after a second restore."""
        return self.descends_from(other.id) or self.descends_from(other.after)


NO_HISTORY = History("0" * 16)  # of a node that has none yet, and of a client that has chosen none


def history_in(response: Response, refusal: bytes = b"") -> Optional[History]:
    """Returns the history that a response states in its headers, or in the body of a refusal."""
    header = response.getheader
    if stated := header("raft-history"):
        return History(stated, header("raft-continues"), header("raft-earlier"))
    found = history_id_in(refusal)
    return History(found) if found else None


def choose(own: History, answers: List[Optional[History]], silent: int) -> History:
    """Returns the history for a client that has had own so far.

    An answer is None if a proxy drops the header Raft-History in both directions. silent counts
    the nodes without an answer that may have the history own.
    """
    with_ancestors = {h.id: h for h in (own, *answers) if h and h.after}
    known = [with_ancestors.get(h.id, h) for h in answers if h and h.id != NO_HISTORY.id]
    votes = collections.Counter(h.id for h in known)
    trusted = [own, *(h for h in known if votes[h.id] > 1)]
    by_id: Dict[str, History] = {h.id: h for h in known
                                 if not any(each.descends_from(h.id) for each in trusted)}
    related = [h for h in by_id.values() if h.id == own.id or h.replaces(own)]
    ranked = sorted(related or by_id.values(), key=lambda h: -votes[h.id])
    if not ranked or len(ranked) > 1 and votes[ranked[0].id] == votes[ranked[1].id]:
        return own
    best, untold = ranked[0], answers.count(None)
    if own == NO_HISTORY:
        has_ancestor = any(best.descends_from(h.id) for h in known)
        return best if has_ancestor or votes[best.id] >= untold else own
    # A separate cluster must have taken the place of most nodes. An outage does not suffice.
    return best if related or votes[best.id] > untold + silent else own


def is_settled(own: History, answers: List[Optional[History]], nodes: int) -> bool:
    """Reports whether only a descendant among the remaining nodes can change the choice."""
    ids = [h.id for h in answers if h and h.id != NO_HISTORY.id]
    return any(2 * ids.count(each) > nodes for each in (ids if own == NO_HISTORY else [own.id]))
