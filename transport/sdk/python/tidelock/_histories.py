"""Which cluster a client with several nodes belongs to.

Each response states the history of its node, and a node refuses a request for another history. A
new client names NO_HISTORY, so its first request is refused. After any such refusal, the client
asks all its nodes, and chooses.
"""

import collections
from typing import Dict, List, NamedTuple, Optional


class History(NamedTuple):
    id: str
    after: Optional[str] = None  # the id of the one that it continues

    def replaces(self, other: "History") -> bool:
        """Reports whether it continues the other, or the same one, as after a second restore."""
        return self.after is not None and self.after in (other.id, other.after)


NO_HISTORY = History("0" * 16)  # of a node that has none yet, and of a client that has chosen none


def choose(own: History, answers: List[Optional[History]], silent: int) -> History:
    """Returns the history for a client that has had own so far.

    An answer is None if the node is of version 0.7 or earlier, and states no history. silent counts
    the nodes without an answer that may have the history own.
    """
    by_id: Dict[str, History] = {h.id: h for h in answers if h and h.id != NO_HISTORY.id}
    votes = collections.Counter(h.id for h in answers if h and h.id in by_id)
    related = [h for h in by_id.values() if h.id == own.id or h.replaces(own)]
    ranked = sorted(related or by_id.values(), key=lambda h: -votes[h.id])
    if not ranked or len(ranked) > 1 and votes[ranked[0].id] == votes[ranked[1].id]:
        return own
    best, old = ranked[0], answers.count(None)
    if own == NO_HISTORY:
        return best if votes[best.id] >= old else own
    # A separate cluster must have taken the place of most nodes. An outage does not suffice.
    return best if related or votes[best.id] > old + silent else own


def is_settled(own: History, answers: List[Optional[History]], nodes: int) -> bool:
    """Reports whether the answers of the remaining nodes cannot change the choice."""
    ids = [h.id for h in answers if h and h.id != NO_HISTORY.id]
    return any(2 * ids.count(each) > nodes for each in (ids if own == NO_HISTORY else [own.id]))
