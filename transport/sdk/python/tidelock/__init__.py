"""The client of Tidelock, blocking and for asyncio."""

from ._client import AsyncClient, Client, ReadLevel
from ._errors import Error, Refused, Unknown
from ._sets import StreamSet
from ._streams import AsyncStream, Change, Event, Lost, StatusCallback, Stream
from ._values import Args

__all__ = [
    "Args", "AsyncClient", "AsyncStream", "Change", "Client", "Error", "Event", "Lost", "ReadLevel",
    "Refused", "StatusCallback", "Stream", "StreamSet", "Unknown",
]

for _error in Error, Refused, Unknown:
    _error.__module__ = __name__  # as tracebacks and pickles name them
