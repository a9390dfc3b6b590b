"""The items of watches.

The import of dataclasses takes longer than a call, so the first use of an item loads this file.
"""

import dataclasses
from typing import Any


@dataclasses.dataclass(frozen=True)
class Event:
    """What a command has emitted. A watch with after=id continues behind it."""

    id: str
    index: int
    topic: str
    value: Any


@dataclasses.dataclass(frozen=True)
class Change:
    """A write to a key: op is "put" or "del". The last three are for maps within rows."""

    id: str
    index: int
    collection: str
    key: Any
    op: str
    value: Any
    owner: Any = None
    cleared: bool = False
    moved_from: Any = None


@dataclasses.dataclass(frozen=True)
class Lost:
    """Some events of the entries first to last are gone, so read the state again."""

    id: str
    first: int
    last: int


for _item in Event, Change, Lost:
    _item.__module__ = __name__.replace("._items", "._streams")  # as pickles name them
