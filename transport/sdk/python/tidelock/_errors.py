"""The errors of a request."""

from typing import Optional


class Error(Exception):
    """A request has no result. code is the error of the API, or the one passed to fail."""

    def __init__(self, code: str, message: str, key: Optional[str] = None) -> None:
        super().__init__(code, message)
        self.code, self.message, self.key = code, message, key

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class Refused(Error):
    """The request has changed nothing."""


class Unknown(Error):
    """The command may have been applied. It is safe to repeat it with self.key."""

    key: str
