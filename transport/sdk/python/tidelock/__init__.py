"""The client of Tidelock, blocking and for asyncio."""

import typing

from . import _streams
from ._client import AsyncClient, Client, ReadLevel
from ._errors import Error, Refused, Unknown
from ._sets import StreamSet
from ._streams import AsyncStream, StatusCallback, Stream
from ._values import Args

__all__ = [
    "Args", "AsyncClient", "AsyncStream", "Change", "Client", "Error", "Event", "Lost", "ReadLevel",
    "Refused", "StatusCallback", "Stream", "StreamSet", "Unknown",
]

if typing.TYPE_CHECKING:
    from ._items import Change, Event, Lost
else:
    def __getattr__(name):
        if name not in _streams.ITEMS:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        globals()[name] = getattr(_streams, name)
        return globals()[name]

    def __dir__():
        return sorted({*globals(), *_streams.ITEMS})

for _error in Error, Refused, Unknown:
    _error.__module__ = __name__  # as tracebacks and pickles name them
