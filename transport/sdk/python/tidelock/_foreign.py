"""Tells the exceptions of the program from those of the operation that they interrupt.

A signal handler can raise any type, such as TimeoutError, at any point of the main thread. The
client must pass such an exception on, and must not retry as it does after a socket's error.
"""

import socket
import ssl
import sys
from typing import Optional, Type

from ._texts import is_reworded_by_codec


def is_of_handler(error: BaseException) -> bool:
    """Reports whether a signal handler has raised an error. Its argument is its caller's frame."""
    trace = error.__traceback__
    while trace and trace.tb_next:
        caller, trace = trace.tb_frame, trace.tb_next
        for value in list(trace.tb_frame.f_locals.values()):
            arguments = value if type(value) is tuple else (value,)  # a tuple for *args
            if any(argument is caller for argument in arguments):
                return True
    return False


def is_foreign(error: BaseException) -> bool:
    """Is is_of_handler around the client's own code, which has no timeouts of sockets or gevent.

    Each OSError of that code has a number, and none comes from the switch to another greenlet.
    """
    if isinstance(error, OSError) and error.errno is None:
        if not isinstance(error, (ssl.SSLError, socket.gaierror)):
            return True
    trace = error.__traceback__
    while trace and trace.tb_next:
        trace = trace.tb_next
    is_of_greenlet = trace is not None and trace.tb_frame.f_code.co_name.endswith("switch")
    return is_of_greenlet or is_of_handler(error)


class Suppress:
    """Is contextlib.suppress, except for foreign exceptions."""

    def __init__(self, *kinds: Type[BaseException]) -> None:
        self._kinds = kinds

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: Optional[BaseException], trace: object) -> bool:
        return error is not None and isinstance(error, self._kinds) and not is_foreign(error)


class Unwrap:
    """Raises the exception that has interrupted the standard library, in place of its substitute.

    Before Python 3.12, a codec such as idna raises a copy with another message. Thread.start raises
    KeyError if it cleans up after a thread that has begun.
    """

    def __enter__(self) -> None:
        self._handled = sys.exc_info()[1]  # the context of any exception in the block

    def __exit__(self, kind: object, error: Optional[BaseException], trace: object) -> None:
        first = error and (error.__cause__ or error.__context__)
        is_of_codec = isinstance(error, UnicodeError)
        if first is None or first is self._handled or is_of_codec:
            return
        is_copy = type(first) is kind and is_reworded_by_codec(error)
        if is_copy or kind is KeyError:
            raise first from None
