"""The rules of a call: when it is repeated, and what its failure says about its outcome."""

import dataclasses
import inspect
import re
import threading
import time
from typing import Any, Dict, Optional, Union

from ._answers import CANCELLED, Outcome, Problem, Result
from ._digest import digest_of
from ._dispatch import Attempt, Dispatcher
from ._errors import Error, Refused, Unknown
from ._nodes import Settings
from ._runtime import Runtime
from ._sessions import OWN_KEY, SESSION_KEY, ticket_in
from ._values import Args, encode_args
from ._wire import Answer, Call

MAX_ARGS_BYTES = 15 << 20  # fits into the largest body
MAX_WAIT_SECONDS = 3600
MAX_UNKNOWN_KEYS = 4096
HASTY_SECONDS = 0.25  # a shorter round of a waiting command delays the next


async def current_token(settings: Settings, runtime: Runtime) -> Union[str, Problem]:
    """Runs where the caller does, so a token function may read the user from its context."""
    source = settings.token
    if source is None:
        return ""
    try:
        token: Any = source() if callable(source) else source
        if inspect.isawaitable(token):
            token = await runtime.resolve(token)
        text: str = (token or "").strip()
        if re.fullmatch("[!-~]*", text):
            return text
    except Exception as error:
        return Problem("no_token", repr(error), Outcome.UNSENT)
    return Problem("no_token", "the token has spaces or is not ASCII", Outcome.UNSENT, 400)


class Calls:
    def __init__(self, settings: Settings, dispatcher: Dispatcher, runtime: Runtime) -> None:
        self._settings, self._dispatcher, self._runtime = settings, dispatcher, runtime
        # The keys of the last commands that ended as Unknown or were cancelled, the oldest first.
        self._unknown_keys: Dict[str, None] = {}
        self._lock = threading.Lock()  # for changing them

    async def query(self, name: str, args: Args, options: Dict[str, Any]) -> Any:
        call = _new_call("query", name, args, options)
        answer = await self._repeat(call)
        if isinstance(answer, Problem):
            raise _error(call, answer)
        return answer.value

    async def command(self, name: str, args: Args, key: object, wait: Optional[float]) -> Any:
        call = _new_call("command", name, args, {})
        if key is not None:
            _set_key(call, str(key))
            call.may_be_applied |= call.key in self._unknown_keys
        if wait is not None and not 0 <= wait <= MAX_WAIT_SECONDS:
            raise ValueError(f"wait must be 0 to {MAX_WAIT_SECONDS} seconds, got {wait}")
        try:
            return await self._carry_out(call, key, wait)
        except BaseException as error:
            if call.key is not None and not isinstance(error, Refused):
                with self._lock:
                    self._unknown_keys[call.key] = None
                    if len(self._unknown_keys) > MAX_UNKNOWN_KEYS:
                        del self._unknown_keys[next(iter(self._unknown_keys))]
            raise

    async def _carry_out(self, call: Call, key: object, wait: Optional[float]) -> Any:
        """Sends a command, and sends it again for as long as its script waits."""
        began = time.monotonic()
        if wait:
            call.wait_until = began + wait
        pause = 0.0
        while True:
            sent = time.monotonic()
            answer = await self._repeat(call)
            if isinstance(answer, Result):
                return answer.value
            if answer.wait is None:
                raise _error(call, answer)
            # The ticket is used up. The caller may pass it again, so the same key must follow it.
            if key is not None and call.key is None:
                _set_key(call, f"{OWN_KEY}after:{key}")
            end = began + min(wait or 0, answer.wait)
            await self._runtime.signal().wait(max(0, min(pause, end - time.monotonic())))
            call.wait_until = await self._await(call, end)
            # A script that writes before it waits is always worth sending again.
            is_hasty = time.monotonic() - sent < pause + HASTY_SECONDS
            pause = min(1, 2 * pause + 0.01) if is_hasty else 0

    async def _await(self, command: Call, end: float) -> Optional[float]:
        """Waits until a command is worth sending again. Returns the end, unless that has come."""
        call = Call("await", command.name, command.args, {})
        while time.monotonic() < end:
            call.wait_until = min(end, time.monotonic() + self._settings.silence)
            answer = await self._repeat(call)
            if isinstance(answer, Problem):
                raise _error(command, answer)
            if answer.value:
                return end
        return None

    async def _repeat(self, call: Call) -> Answer:
        """Makes attempts until one is final, or the time is up. Sets call.may_be_applied."""
        deadline = time.monotonic() + self._settings.timeout + call.wait()
        may_renew, was_put_off, failures = callable(self._settings.token), False, 0
        while True:
            answer = await self._attempt(call)
            if isinstance(answer, Result) or _is_refusal(call, answer):
                if isinstance(answer, Result) or answer.wait is None or call.key is None:
                    call.may_be_applied = False
                if isinstance(answer, Problem) and answer.code == "withdrawn":
                    answer = call.obstacle or answer
                self._dispatcher.settle(call)
                return answer
            answer = self._note(call, answer)
            if answer.is_oversize() and _shrink(call, answer):
                continue
            if answer.lacks_route or answer.status == 401 and may_renew:
                may_renew = may_renew and answer.lacks_route
                continue
            was_put_off |= _is_put_off(answer)
            pause = answer.pause(failures)
            if not answer.is_transient() or time.monotonic() + pause > deadline:
                break
            failures += 1
            try:
                await self._runtime.signal().wait(pause)
            except BaseException:
                self._dispatcher.settle(call)
                raise
        if was_put_off and (answer.is_transient() or answer.outcome is Outcome.UNSENT):
            call.may_be_applied = call.kind == "command"
        if call.ticket:
            call.ticket.session.is_retired = True
        return answer

    def _note(self, call: Call, problem: Problem) -> Problem:
        """Records what an attempt without a final answer may have done."""
        if call.kind != "command":
            return problem
        if problem.outcome is Outcome.UNSENT:
            if not call.may_be_applied:
                self._dispatcher.settle(call)  # so it is free to go to a node of any version
            return problem
        if call.ticket or problem.outcome in (Outcome.UNKNOWN, Outcome.APPLIED):
            call.may_be_applied = True
        if problem.outcome is Outcome.UNKNOWN and problem.status not in (410, 413, CANCELLED):
            return dataclasses.replace(problem, status=0)  # only a repetition can tell
        return problem

    async def _attempt(self, call: Call) -> Answer:
        attempt = None
        try:
            token = await current_token(self._settings, self._runtime)
            if isinstance(token, Problem):
                return token
            signal = self._runtime.signal()
            attempt = Attempt(call, token, signal.set)
            self._dispatcher.submit(attempt, self._runtime.may_block)
            if attempt.answer is None:
                await signal.wait()
        except BaseException:  # cancelled or interrupted: nobody gets a key to repeat it with
            if attempt:
                self._dispatcher.abandon(attempt)
            self._dispatcher.settle(call)
            raise
        assert attempt.answer is not None
        return attempt.answer


def _new_call(kind: str, name: str, args: Args, options: Dict[str, Any]) -> Call:
    text = encode_args(args)
    if len(text) > MAX_ARGS_BYTES:
        raise Refused("too_large", f"the arguments have {len(text)} bytes of JSON, "
                      f"at most {MAX_ARGS_BYTES}")
    return Call(kind, name, text, options)


def _set_key(call: Call, key: str) -> None:
    if not re.fullmatch("[!-~]{1,255}", key):
        raise ValueError(f"a key is 1 to 255 ASCII characters without spaces, got {key!r}")
    call.ticket = ticket_in(key)
    if key.startswith(SESSION_KEY) and key != _ticket_key(call):
        raise Refused("key_reused", "the key is that of another command or other arguments, which "
                      "may have been applied; repeat that call as it was", key)
    call.key = None if call.ticket else key
    call.may_be_applied = key.startswith(OWN_KEY)


def _ticket_key(call: Call) -> Optional[str]:
    return call.ticket.key(digest_of(call.name, call.args)) if call.ticket else None


def _shrink(call: Call, problem: Problem) -> bool:
    """Makes the next request of a call smaller than one that was too large, if that is possible."""
    if problem.calls > 1:
        call.max_batch = problem.calls // 2
    elif call.ticket and not call.obstacle:
        call.obstacle = problem
    else:
        return False
    return True


def _is_refusal(call: Call, problem: Problem) -> bool:
    """Reports whether a problem holds for all attempts."""
    # An earlier attempt may have met another script, or a node that takes larger calls.
    may_differ = problem.code == "key_reused" or problem.status == 413
    return problem.outcome is Outcome.REFUSED and not (may_differ and call.may_be_applied)


def _is_put_off(problem: Problem) -> bool:
    """Reports whether one node has declined what another may have accepted from a proxy."""
    is_declined = problem.outcome is Outcome.DECLINED
    return is_declined and problem.is_transient() and problem.code != "keys_full"


def _error(call: Call, problem: Problem) -> Error:
    key = _ticket_key(call) or call.key
    return (Unknown if call.may_be_applied else Refused)(problem.code, problem.message, key)
