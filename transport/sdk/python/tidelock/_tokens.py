"""Tokens: how the client gets them, keeps them out of tracebacks, and tells their users apart."""

import base64
import collections.abc
import functools
import json
import re
import types
from typing import (Any, Awaitable, Callable, Dict, FrozenSet, Hashable, Optional, Protocol, Union,
                    cast)

from ._foreign import Suppress, is_of_handler
from ._outcomes import Problem, no_token
from ._runtime import Runtime

Token = Union[str, Callable[[], Union[Optional[str], Awaitable[Optional[str]]]], None]

MAX_PARSED_TOKENS = 4096  # as many as the sessions of a client

_CO_ITERABLE_COROUTINE = 0x100  # the flag of types.coroutine
_VALID = re.compile("[!-~]*")
_RENEWED_CLAIMS = "iat", "exp", "nbf", "jti"

_dump_claim = json.JSONEncoder(sort_keys=True).encode


class Secret(str):
    """A text that is not printed among the variables of a traceback.

    The attributes say what a token claims. Only a node can tell whether the token is valid.
    """

    user: Hashable = None  # a token that names no user is a user of its own
    is_named = False
    size = 0  # of its JSON
    issuer: Hashable = None  # the claims by which a node chooses the configuration for a token
    # The names and values of a JSON Web Token, without nulls and _RENEWED_CLAIMS.
    claims: FrozenSet[Any] = frozenset()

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
        if isinstance(token, str) or not _is_awaitable(token):
            return _checked(token)
        return cast("Awaitable[Optional[str]]", token)
    except Exception as error:
        if is_of_handler(error):
            raise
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
        if is_of_handler(error):
            raise
        problem = no_token(repr(error), False)
        problem.is_token_late = isinstance(error, TimeoutError)
        return problem


def drop(asked: Awaitable[Optional[str]]) -> None:
    """Spares the warning that a coroutine was never awaited."""
    if isinstance(asked, types.CoroutineType):
        asked.close()


def _is_awaitable(v: object) -> bool:
    """Is inspect.isawaitable, whose import takes longer than a call."""
    if isinstance(v, types.GeneratorType):
        return bool(v.gi_code.co_flags & _CO_ITERABLE_COROUTINE)
    return isinstance(v, collections.abc.Awaitable)


def _checked(token: object) -> Union[Secret, Problem]:
    if not token:
        return _NOBODY
    parsed = _parse(token.strip()) if isinstance(token, str) else None
    if parsed is None:
        return no_token("the token has spaces or is not ASCII text", True)
    return parsed


class Caller:
    """Keeps a call with the identity of its first token, under which the cluster keeps its key."""

    token: Optional[Secret] = None  # the last one of that identity
    rejected: Optional[Secret] = None  # the last token that was answered with 401

    def takes_as_renewal(self, token: Secret, may_apply_twice: bool) -> bool:
        """Reports whether a token that seems to be another user's may replace a rejected one.

        One of the two must name no user, and another user must be unable to apply the call again.
        """
        last = self.token
        if last is None or last != self.rejected or not token:
            return False
        return not (last.is_named and token.is_named) and not may_apply_twice


def changed_claims(a: Secret, b: Secret) -> FrozenSet[str]:
    """Returns the names of the claims in which two tokens differ, beyond a renewal."""
    return frozenset(name for name, _ in a.claims ^ b.claims)


@functools.lru_cache(MAX_PARSED_TOKENS)
def _parse(text: str) -> Optional[Secret]:
    """Reads tl.USER.RANDOM, the tokens of tidelock.testing, and JSON Web Tokens."""
    token = text = Secret(text)
    if not _VALID.fullmatch(token):
        return None
    token.user, token.size = Secret(token) or None, len(json.dumps(token))
    if token.startswith("tl.") and token.count(".") >= 2:
        token.user, token.is_named = ("user", token[3:token.rindex(".")]), True
    elif token.endswith(".tidelock-dev"):
        token.is_named = True
    elif "sub" in (claims := _claims_of(token)):
        token.user, token.is_named = ("end user", claims.get("iss"), claims["sub"]), True
        token.issuer = claims.get("iss"), claims.get("aud"), claims.get("client_id")
        token.claims = frozenset(claims.items())
    return token


def _claims_of(token: Secret) -> Dict[str, str]:
    """Returns each value as a text, since to Python, 1, 1.0 and true are equal."""
    with Suppress(ValueError, AttributeError, RecursionError):
        _, payload, _ = token.split(".")
        claims = json.loads(base64.urlsafe_b64decode(payload + "=="),
                            parse_float=lambda digits: {"@number": digits})
        return {name: _dump_claim(_sorted(value)) for name, value in claims.items()
                if value is not None and name not in _RENEWED_CLAIMS}
    return {}


def _sorted(value: object) -> object:
    """Sorts all lists: an issuer may list the same groups in another order each time."""
    if isinstance(value, list):
        return sorted(map(_sorted, value), key=_dump_claim)
    if isinstance(value, dict):
        return {name: _sorted(member) for name, member in value.items()}
    return value
