"""Keeps the queries of a loop over pages with one identity.

The loop calls the public method query, which a program may override. So the identity reaches each
call through the context, and not as an argument.
"""

import contextlib
import contextvars
from typing import Iterator, Optional

from ._nodes import Settings
from ._tokens import Caller

_TURNING: "contextvars.ContextVar[Optional[Pager]]" = contextvars.ContextVar("pager", default=None)


class Pager:
    """A loop over the query with a name, by the client with some settings."""

    def __init__(self, settings: Settings, name: str) -> None:
        self.settings, self.name, self.caller = settings, name, Caller()

    @contextlib.contextmanager
    def turn(self) -> Iterator[None]:
        """Surrounds the query for a page. A token that names no user may change between pages."""
        if self.caller.token is not None and not self.caller.token.is_named:
            self.caller = Caller()
        outer = _TURNING.set(self)
        try:
            yield
        finally:
            with contextlib.suppress(ValueError):  # an abandoned task ends in another context
                _TURNING.reset(outer)


def caller_of_page(settings: Settings, name: str) -> Optional[Caller]:
    """Returns the Caller of the loop to which a query belongs, if there is such a loop."""
    pager = _TURNING.get()
    return pager.caller if pager and pager.settings is settings and pager.name == name else None
