"""The only decisions by the wording of a message, where no code says the same."""

import re
from typing import Optional


def history_id_in(refusal: bytes) -> Optional[str]:
    """Returns the id of the history that the message of other_history names.

    A proxy may drop the header with it, and the error can get no member for it: the packages take
    an error with an unknown member for that of a proxy.
    """
    found = re.search(b"the node has history ([0-9a-f]{16})", refusal)
    return found[1].decode() if found else None


def is_reworded_by_codec(error: Optional[BaseException]) -> bool:
    """Before Python 3.12, a codec raises a copy of an exception. Only its message shows that."""
    return "codec failed" in str(error)
