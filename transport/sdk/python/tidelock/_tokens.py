"""Tokens: how the client gets them, keeps them out of tracebacks, and tells their users apart."""

import base64
import inspect
import json
import re
from typing import Any, Awaitable, Callable, Hashable, Optional, Protocol, Union

from ._outcomes import Problem, no_token
from ._runtime import Runtime

Token = Union[str, Callable[[], Union[Optional[str], Awaitable[Optional[str]]]], None]

_VALID = re.compile("[!-~]*")


class Secret(str):
    """A text that is not printed among the variables of a traceback."""

    def __repr__(self) -> str:
        return "<secret>"


_NOBODY = Secret()


class _Source(Protocol):
    token: Token


def ask(source: _Source) -> Union[Secret, Problem, Awaitable[Optional[str]]]:
    """Runs where the caller does, so a token function may read the user from its context."""
    if source.token is None:
        return _NOBODY
    try:
        token: Any = source.token() if callable(source.token) else source.token
        if isinstance(token, str) or not inspect.isawaitable(token):
            return _checked(token)
        return token
    except Exception as error:
        return no_token(repr(error), False)


async def resolve(asked: Awaitable[Optional[str]], runtime: Runtime,
                  deadline: float) -> Union[Secret, Problem]:
    """Waits for what an async token function has returned to ask."""
    if runtime.may_block:
        drop(asked)
        return no_token("an async token function needs AsyncClient", True)
    try:
        return _checked(await runtime.resolve(asked, deadline))
    except Exception as error:
        problem = no_token(repr(error), False)
        problem.is_token_late = isinstance(error, TimeoutError)
        return problem


def drop(asked: Awaitable[Optional[str]]) -> None:
    """Spares the warning that a coroutine was never awaited."""
    if inspect.iscoroutine(asked):
        asked.close()


def _checked(token: object) -> Union[Secret, Problem]:
    if not token:
        return _NOBODY
    if isinstance(token, str) and _VALID.fullmatch(token.strip()):
        return Secret(token.strip())
    return no_token("the token has spaces or is not ASCII text", True)


class Caller:
    """Keeps a call with the user of its first token. The cluster keeps the keys of users apart."""

    def __init__(self) -> None:
        self._token: Optional[Secret] = None
        self.rejected: Optional[Secret] = None  # the last token that was answered with 401

    def admit(self, token: Secret, may_apply_twice: bool) -> bool:
        """Reports whether the call may be sent with a token.

        One that replaces a rejected token counts as its renewal if either names no user, and if
        another user could not apply the call again.
        """
        last = self._token
        if last is not None and not is_same_user(last, token):
            are_named = _user_of(token) != token and _user_of(last) != last
            if last != self.rejected or not token or are_named or may_apply_twice:
                return False
        self._token = token
        return True


def is_same_user(a: Secret, b: Secret) -> bool:
    """Reports whether two tokens claim one user. Only a node can tell whether they are valid."""
    return a == b or _user_of(a) == _user_of(b)


def _user_of(token: Secret) -> Hashable:
    """Reads tl.USER.RANDOM and JSON Web Tokens. Any other token, or none, is a user of its own."""
    if token.startswith("tl.") and token.count(".") >= 2:
        return "user", token[3:token.rindex(".")]
    try:
        _, payload, _ = token.split(".")
        claims = json.loads(base64.urlsafe_b64decode(payload + "=="))
        return "end user", str(claims.get("iss")), str(claims["sub"])
    except (ValueError, KeyError, AttributeError, RecursionError):
        return token
