"""The course of a call: its deadline, its wait, and when it is repeated."""

import os
import re
import time
from typing import Any, Dict, Optional, Set, Union

from . import _tokens as tokens
from ._digest import digest_of
from ._dispatch import Dispatcher
from ._errors import Error, Refused
from ._hub import Hub
from ._identities import Identities, Verdict
from ._lanes import Attempt
from ._lone import Lone
from ._machines import Machine
from ._nodes import DefaultTimeout, Nodes, Settings
from ._outcomes import Answer, Problem, Result, UnknownKeys, of_preparation, user_changed
from ._pages import caller_of_page
from ._runtime import Runtime, Signal
from ._sessions import DROP_KEY, OWN_KEY, SESSION_KEY, ticket_in
from ._values import Args, encode_args
from ._wire import Call

MAX_ARGS_BYTES = 15 << 20  # fits into the largest body
MAX_WAIT_SECONDS = 3600
HASTY_SECONDS = 0.25  # a shorter round of a waiting command delays the next
POLLS_PER_SECOND = 500  # of all waiting commands that have no request of their own
MIN_POLL_SECONDS, MAX_POLL_SECONDS = 0.05, 2
MAX_LOCATIONS = 3  # tries for the position of watches, after which a command goes ahead
MAX_EXPIRIES = 5  # answers with unapplied_ms after which a command is sent again
OLD_TOKEN_SECONDS = 1  # of an attempt, after which its token may have expired on the way
SLOW_TOKEN_SHARE = 0.1  # of the time that a command has left; see Calls._token_for


class Calls:
    def __init__(self, settings: Settings, nodes: Nodes, dispatcher: Dispatcher, hub: Hub,
                 identities: Identities, runtime: Runtime) -> None:
        self._settings, self._nodes, self._runtime = settings, nodes, runtime
        self._dispatcher, self._hub, self._identities = dispatcher, hub, identities
        self._lone = Lone(nodes, dispatcher, runtime)
        self._unknown_keys = UnknownKeys()
        self._waiting: Set[Call] = set()

    async def query(self, machine: Machine, name: str, args: Args, options: Dict[str, Any],
                    timeout: Optional[float]) -> Any:
        call = self._new_call(machine, "query", name, args, options, timeout)
        call.caller = caller_of_page(self._settings, name) or call.caller
        answer = await self._repeat(call)
        if isinstance(answer, Problem):
            raise _error(call, answer)
        return answer.value

    async def command(self, machine: Machine, name: str, args: Args, key: object,
                      wait: Optional[float], timeout: Optional[float]) -> Any:
        call = self._new_call(machine, "command", name, args, {}, timeout)
        if key is not None:
            self._set_key(call, str(key))
        if wait is not None and not 0 <= wait <= MAX_WAIT_SECONDS:
            raise ValueError(f"wait must be 0 to {MAX_WAIT_SECONDS} seconds, got {wait}")
        try:
            return await self._carry_out(call, key, wait or 0)
        except BaseException as error:
            if not isinstance(error, Error):  # nobody gets a key to repeat it with
                self._dispatcher.settle(call)
            self._note_failure(call, error)
            raise

    async def create(self, machine: Machine, body: Dict[str, Any], key: object,
                     timeout: Optional[float]) -> bool:
        call = self._new_call(machine, "manage", "PUT", body, {}, timeout)
        if key is None:
            call.key = f"{OWN_KEY}key:{os.urandom(16).hex()}"
        else:
            self._set_key(call, str(key))
        is_created = await self._change(call)
        self._dispatcher.forget(machine, is_created)
        return is_created

    async def drop(self, machine: Machine, key: object, timeout: Optional[float]) -> bool:
        """Drops the machine by its id, so that no repetition drops a later one of the name."""
        find = self._new_call(machine, "manage", "GET", (), {}, timeout)
        find.args = b""
        if key is None:
            found = await self._repeat(find)
            if isinstance(found, Problem) and found.code != "no_machine":
                raise _error(find, found)
            machine_id = found.value if isinstance(found, Result) else None
        elif isinstance(key, str) and re.fullmatch(DROP_KEY + "[!-~]+", key):
            machine_id = key[len(DROP_KEY):]
        else:
            raise ValueError(f"key must come from an Unknown of drop_machine, got {key!r}")
        if machine_id is not None:
            call = Call(machine, "manage", "DELETE", b"", {"id": machine_id})
            call.deadline, call.may_repeat = find.deadline, find.may_repeat
            call.is_flexible = find.is_flexible
            call.caller, call.key = find.caller, f"{DROP_KEY}{machine_id}"
            if key is not None:
                call.may_be_applied, call.given_key = True, call.key
            await self._change(call)
        self._dispatcher.forget(machine, True)
        return machine_id is not None

    async def _change(self, call: Call) -> bool:
        """Carries out a call that creates or drops a machine."""
        try:
            answer = await self._repeat(call)
            if isinstance(answer, Problem):
                raise _error(call, answer)
            return answer.value is True
        except BaseException as error:
            self._note_failure(call, error)
            self._dispatcher.forget(call.machine, False)
            raise

    def _note_failure(self, call: Call, error: BaseException) -> None:
        self._unknown_keys.note(call.machine.name, call.key, error)
        if not isinstance(error, Refused):
            self._identities.bind(call, _ticket_key(call) or call.key)

    def _new_call(self, machine: Machine, kind: str, name: str, args: Args,
                  options: Dict[str, Any], timeout: Optional[float]) -> Call:
        began, settings = time.monotonic(), self._settings
        seconds = settings.timeout if timeout is None else checked_timeout(timeout)
        text = encode_args(args, settings.encode)
        if len(text) > MAX_ARGS_BYTES:
            raise Refused("too_large", f"the arguments have {len(text)} bytes of JSON, "
                          f"at most {MAX_ARGS_BYTES}")
        call = Call(machine, kind, name, text, options)
        call.may_repeat = seconds > 0
        is_default = timeout is None and isinstance(seconds, DefaultTimeout)
        call.is_flexible = is_default or not call.may_repeat
        # A single attempt may take two requests, as when it opens a session.
        call.deadline = began + (seconds if call.may_repeat else 2 * (settings.attempt + 1))
        return call

    def _set_key(self, call: Call, key: str) -> None:
        if not re.fullmatch("[!-~]{1,255}", key):
            raise ValueError("an idempotency key is 1 to 255 ASCII characters without spaces, "
                             f"got {key!r}")
        call.ticket, call.given_key = ticket_in(key), key
        if key.startswith(SESSION_KEY) and key != _ticket_key(call):
            raise Refused("key_reused", "the idempotency key belongs to another command or other "
                          "arguments, which may have been applied; repeat that call as it was", key)
        call.key = None if call.ticket else key
        call.may_be_applied = self._unknown_keys.has(call.machine.name, key)

    async def _carry_out(self, call: Call, key: object, wait: float) -> Any:
        """Sends a command, and sends it again for as long as its script waits."""
        began = time.monotonic()
        if wait:
            call.wait_until, call.deadline = began + wait, call.deadline + wait
        if call.machine.unplaced:
            await self._place_watches(call)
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
                self._set_key(call, f"{OWN_KEY}after:{key}")
            end = began + min(wait, answer.wait)
            await self._sleep(min(pause, end - time.monotonic()))
            call.wait_until = await self._await(call, end)
            # A script that writes before it waits is always worth sending again.
            is_hasty = time.monotonic() - sent < pause + HASTY_SECONDS
            pause = min(1, 2 * pause + 0.01) if is_hasty else 0

    async def _place_watches(self, command: Call) -> None:
        """Gives a position to the watches that have none, so that they see a command's events.

        The position of a watch of keys serves all watches. The position of a watch of events serves
        no watch of keys, as its node may keep no changes of keys. If the cluster answers but gives
        no position, as for lack of a right or behind a proxy that blocks streams, the command goes
        ahead, and the watches begin with Lost.
        """
        machine = command.machine
        watches = list(machine.unplaced.copy())
        for n in range(MAX_LOCATIONS):
            watches = [s for s in watches if s in machine.unplaced]
            if not watches:
                return
            s = watches[-1 - n % len(watches)]  # the newest is most likely the caller's own
            call = _part_of(command, Call(machine, "locate", s.kind, b"", {s.kind: s.name}))
            now, call.owner = time.monotonic(), s.token
            share = (command.deadline - now) / (MAX_LOCATIONS + 1)
            call.deadline = now + min(share, 2 * (self._settings.attempt + 1))
            answer = await self._repeat(call)
            if isinstance(answer, Result):
                self._hub.place([w for w in watches if w.kind in ("watch", s.kind)], *answer.value)
            elif answer.code == "user_changed":
                raise _error(command, answer)
            elif answer.is_outage():
                await self._await_cluster(command)
        self._hub.overtake(watches, machine.index + 1)

    async def _await_cluster(self, command: Call) -> None:
        """Returns when the cluster could take a command, or raises its error at the deadline."""
        call = _part_of(command, Call(command.machine, "await", command.name, command.args, {}))
        call.wait_until = time.monotonic()
        answer = await self._repeat(call)
        if isinstance(answer, Problem) and answer.is_outage():
            raise _error(command, answer)

    async def _await(self, command: Call, end: float) -> Optional[float]:
        """Waits until a command is worth sending again. Returns the end, unless that has come."""
        call = _part_of(command, Call(command.machine, "await", command.name, command.args, {}))
        self._waiting.add(call)
        try:
            while time.monotonic() < end:
                until = call.wait_until = min(end, time.monotonic() + self._settings.silence)
                answer = await self._repeat(call)
                if isinstance(answer, Problem):
                    raise _error(command, answer)
                if answer.value:
                    return end
                # An early answer is that of a poll.
                pause = max(MIN_POLL_SECONDS, len(self._waiting) / POLLS_PER_SECOND)
                await self._sleep(min(pause, MAX_POLL_SECONDS, until - time.monotonic()))
            return None
        finally:
            self._waiting.discard(call)

    async def _sleep(self, seconds: float) -> None:
        if seconds > 0:
            await self._runtime.signal().wait(seconds)

    async def _repeat(self, call: Call) -> Answer:
        """Makes attempts until one decides, or no further one can."""
        began, may_renew = time.monotonic(), True
        failures = mistakes = skipped = expiries = 0
        earlier: Optional[Problem] = None
        while True:
            answer = await self._attempt(call)
            if call.is_decided_by(answer):
                if isinstance(answer, Problem) and answer.code == "withdrawn":
                    answer = call.obstacle or answer
                if call.given_key and call.key:
                    self._identities.release(call)
                self._dispatcher.settle(call)
                return answer
            assert isinstance(answer, Problem)
            call.may_share = False
            is_undone = call.is_undone_by(answer)
            problem = answer if is_undone else call.note(answer)
            if not call.may_be_applied:
                self._dispatcher.settle(call)  # the next attempt may be in another session
            mistakes += problem.is_mistake
            if problem.is_late or problem.is_mistake and self._nodes.are_all_mistaken(began):
                break
            pause = problem.pause(failures)
            may_renew |= problem.is_token_old
            if problem.status == 401 and may_renew and self._may_have_new_token(call):
                may_renew, pause = problem.is_token_old, 0
            elif (problem.is_rerouted or _shrink(call, problem)
                  or problem.is_mistake and mistakes < len(self._nodes.all)):
                pause = 0
            elif problem.unapplied and expiries < MAX_EXPIRIES:
                # If that time was too short for a new session, a faster answer may do.
                expiries, pause = expiries + 1, 0
            elif skipped < problem.other_addresses:  # one attempt may dial all of a name
                skipped, pause = skipped + 1, 0
            elif call.may_repeat and _may_pass(call, problem):
                failures, skipped, earlier = failures + 1, 0, problem
            else:
                break
            if time.monotonic() + pause >= call.deadline:
                break
            await self._sleep(pause)
        call.give_up(problem)
        reason = earlier if earlier and problem.is_late else problem  # it says more
        return self._nodes.explain(reason, began)

    def _may_have_new_token(self, call: Call) -> bool:
        """Reports whether the token is a function, or was set since a node has rejected it."""
        settings, rejected = self._settings, (call.command or call).caller.rejected
        return callable(settings.token) or tokens.ask(settings) != rejected

    async def _attempt(self, call: Call) -> Answer:
        whole = call.command or call
        token = offered = await self._token_for(call)
        if isinstance(token, Problem):
            return token
        if whole.caller.token is None and whole.given_key is None and call is whole:
            whole.caller.token = token
        elif isinstance(token := await self._admit(call, token), Problem):
            return token
        began = time.monotonic()
        answer = await self._lone.send(call, token) if self._lone.is_free() else None
        if not isinstance(answer, (Result, Problem)):
            signal = self._runtime.signal()
            answer = await self._submit(Attempt(call, token, signal.set, answer), signal)
        if isinstance(answer, Problem) and 401 in (answer.status, answer.proxy_status):
            age = (answer.upload_began or time.monotonic()) - began  # it must outlive one upload
            if age > OLD_TOKEN_SECONDS and token != whole.caller.rejected:
                answer = answer.replace(is_token_old=True)
            whole.caller.rejected, whole.kept_token = token, None
            if token != offered and token == whole.caller.token:  # _admit ends the next attempt
                return answer.replace(is_rerouted=True)
        return answer

    async def _submit(self, attempt: Attempt, signal: Signal) -> Answer:
        try:
            self._dispatcher.submit(attempt, self._runtime.may_block)
            if attempt.answer is None:
                await signal.wait()
        except BaseException:
            self._dispatcher.abandon(attempt)
            raise
        assert attempt.answer is not None
        return attempt.answer

    async def _admit(self, call: Call, token: tokens.Secret) -> Union[tokens.Secret, Problem]:
        """Returns a token of the call's first identity: the caller's present one, if possible."""
        whole = call.command or call
        caller = whole.caller
        if caller.token is None:
            caller.token = self._identities.owner(whole, token) or token
        verdict = await self._compare(call, caller.token, token)
        if isinstance(verdict, Problem):
            return verdict
        if verdict is Verdict.SAME or caller.takes_as_renewal(token, whole.may_apply_twice()):
            caller.token = token
        elif verdict is Verdict.OTHER or caller.token == caller.rejected:
            return user_changed()
        if call.owner is None:
            return caller.token
        is_owner = await self._compare(call, call.owner, caller.token) is Verdict.SAME
        return caller.token if is_owner else call.owner

    async def _compare(self, call: Call, old: tokens.Secret,
                       new: tokens.Secret) -> Union[Verdict, Problem]:
        question = None
        while not (verdict := self._identities.compare(old, new, question)):
            signal = self._runtime.signal()
            question = self._identities.question(call.machine, new, call.deadline, signal.set)
            _part_of(call, question.call)
            if isinstance(answer := await self._submit(question, signal), Problem):
                return of_preparation(answer)
        return verdict

    async def _token_for(self, call: Call) -> Union[tokens.Secret, Problem]:
        """Returns the token for an attempt.

        A watch must not make a slow token function fail a command. So the token for a locate may
        take all the time of the command, and a slow one is kept up to the command's first attempt.
        """
        whole = call.command or call
        if (kept := whole.kept_token) is not None:
            if call is whole:
                whole.kept_token = None
            return kept
        began, token = time.monotonic(), tokens.ask(self._settings)
        if not isinstance(token, (tokens.Secret, Problem)):
            token = await tokens.resolve(token, self._runtime, whole.deadline)
        if call.kind == "locate" and isinstance(token, tokens.Secret):
            seconds, left = time.monotonic() - began, max(0, whole.deadline - time.monotonic())
            call.deadline = time.monotonic() + min(call.deadline - began, left / MAX_LOCATIONS)
            if seconds > SLOW_TOKEN_SHARE * left:
                whole.kept_token = token
        return token


def refuse_text(name: str, seconds: object) -> None:
    """Raises TypeError for a time such as "5", as it comes from the environment."""
    if isinstance(seconds, str):
        raise TypeError(f"{name} must be a number of seconds, got the text {seconds!r}")


def checked_timeout(seconds: float) -> float:
    refuse_text("timeout", seconds)
    if isinstance(seconds, bool) or not isinstance(seconds, (int, float)):
        raise TypeError(f"timeout must be a number of seconds, got {type(seconds).__name__}")
    if not seconds >= 0:
        raise ValueError(f"timeout must be 0 or more seconds, got {seconds}")
    return seconds


def _part_of(command: Call, call: Call) -> Call:
    call.deadline, call.may_repeat = command.deadline, command.may_repeat
    call.command, call.is_flexible = command, command.is_flexible
    return call


def _ticket_key(call: Call) -> Optional[str]:
    return call.ticket.key(digest_of(call.name, call.args)) if call.ticket else None


def _may_pass(call: Call, problem: Problem) -> bool:
    """Reports whether a later attempt is worth its time."""
    if call.kind == "locate":  # a command waits for it, which may be of another user
        return problem.is_outage()
    return problem.is_transient() or problem.is_mistake


def _shrink(call: Call, problem: Problem) -> bool:
    """Makes the next request of a call smaller than one that was too large, if that is possible."""
    if not problem.is_oversize():
        return False
    if problem.calls > 1:
        call.max_batch = problem.calls // 2
    elif call.ticket and not call.obstacle:
        call.obstacle = problem
    else:
        return False
    return True


def _error(call: Call, problem: Problem) -> Error:
    return call.error(problem, _ticket_key(call) or call.key)
