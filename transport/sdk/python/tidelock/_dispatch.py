"""Carries out single attempts, and ends each by the deadline of its call."""

import contextlib
import math
import threading
import time
from typing import Dict, Hashable, List, Optional, Sequence, Tuple, Union

from . import _outcomes as outcomes
from ._foreign import Suppress
from ._heads import Response
from ._histories import NO_HISTORY
from ._http import NoAnswer
from ._jobs import Flag, Interrupt, Loop, Task, Wait, run_here
from ._lanes import Attempt, Flight, Lanes, extend_deadlines
from ._leaders import Leaders
from ._machines import DEFAULT, Machine
from ._nodes import Node, Nodes
from ._outcomes import Answer, Problem, Result
from ._sessions import Session
from ._tokens import Secret
from ._wire import Call, Exchange, batch_body, shared_body

MAX_SESSIONS = 4096  # see _owner
CLOSE_SECONDS = 1  # for closing all sessions
# One timer serves all deadlines, as one for each call would cost more than the call.
MIN_SWEEP_SECONDS = 0.01
MAX_SWEEP_SECONDS = 5

_Owner = Tuple[Hashable, Hashable, str]  # who may use a session, where, and the path of its machine


class _Use:
    """A session, with the token and the node of its last command."""

    def __init__(self, session: Session, token: Secret, node: Node) -> None:
        self.session, self.token, self.node = session, token, node


class _Opening:
    """The opening of a session, which other flights wait for."""

    def __init__(self, flight: Flight) -> None:
        self.flight, self.ended = flight, Flag()
        self.problem: Optional[Problem] = None


class Dispatcher:
    """Sends attempts to their machines' nodes. One lock guards lanes, sessions and answers."""

    def __init__(self, nodes: Nodes, loop: Loop) -> None:
        self._nodes, self._loop = nodes, loop
        self._lock = threading.Lock()
        self._lanes = Lanes(nodes, loop, self._launch, self._locked)
        self._leaders = Leaders(nodes, loop)
        self._sessions: Dict[_Owner, _Use] = {}
        self._openings: Dict[_Owner, _Opening] = {}
        self._sweep_at = math.inf
        self._is_closed = False

    def submit(self, attempt: Attempt, may_block: bool) -> None:
        """Begins an attempt. If it is alone and may block, it runs on the caller's thread."""
        try:
            with self._lock:
                if self._is_closed:
                    attempt.answer = outcomes.cancelled(attempt.is_sent)
                    if attempt.begun:
                        attempt.begun.sock.close()
                    return
                flight = self._lanes.add(attempt, may_block)
                if flight is None:
                    if attempt.call.deadline < self._sweep_at or self._sweep_at == math.inf:
                        self._plan_sweep(attempt.call.deadline)
                    return
            run_here(self._fly(flight), flight.interrupt)
            if attempt.answer is None:  # it has joined another flight
                self._locked(lambda: self._plan_sweep(attempt.call.deadline))
        except BaseException:
            self._locked(lambda: self._repair(attempt))
            raise

    def is_idle(self) -> bool:
        """Reports whether a call would find no others to share a request with."""
        return not self._is_closed and self._lanes.is_idle()

    def prepare(self, command: Call, token: Secret, node: Node) -> bool:
        """Reports whether a lone command may be sent now. It gets a ticket if it needs one."""
        if command.key is not None or command.ticket:
            return command.admit()
        with self._lock:
            return self._give_tickets([command], token, node, command.machine)

    def learn(self, call: Call, answer: Answer, node: Node, response: Response,
              sent_at: float) -> None:
        """Records the answer to a lone call."""
        with self._lock:
            self._learn(call, answer, node, response, sent_at)

    def abandon(self, attempt: Attempt) -> None:
        """Ends an attempt whose caller has left."""
        with self._lock:
            self._end([attempt], False)

    def settle(self, call: Call) -> None:
        """Records that nobody will ask for the result of a call again."""
        if call.ticket:
            with self._lock:
                call.ticket.session.settle(call.ticket.seq)
                call.ticket = call.obstacle = None

    def forget(self, machine: Machine, is_gone: bool) -> None:
        """Leaves the sessions of a machine that may have been replaced, and its index if it is."""
        with self._lock:
            self._forget(machine, is_gone)

    def close(self) -> None:
        """Ends all attempts, and lets the cluster drop the last results of sessions at once."""
        with self._lock:
            self._is_closed = True
            sessions, self._sessions = self._sessions, {}
            unneeded = [(owner[2], use) for owner, use in sessions.items()
                        if use.session.is_unneeded() and not use.node.is_gone]
            self._end(list(self._lanes.open_attempts()), False)
            for flight in self._lanes.flights():
                flight.interrupt.set()
        deadline, interrupt = time.monotonic() + CLOSE_SECONDS, Interrupt()
        with contextlib.suppress(NoAnswer):  # a session that stays open expires
            for path, use in unneeded:
                exchange = Exchange(self._nodes, use.node, path, use.token, CLOSE_SECONDS, deadline,
                                    interrupt)
                run_here(exchange.close_session(use.session), interrupt)

    def _repair(self, attempt: Attempt) -> None:
        """Does what an exception on the caller's thread has left undone, at whatever point."""
        self._end([attempt], False)
        for owner, opening in list(self._openings.items()):
            if opening.flight is attempt.flight and not opening.flight.is_launched:
                del self._openings[owner]
                opening.ended.set()
        if self._loop.is_started:
            self._sweep_at = math.inf
            self._plan_sweep(0)
            self._loop.ring()
        with Suppress(RuntimeError):  # at exit, no thread can start
            self._lanes.repair(attempt)

    def _forget(self, machine: Machine, is_gone: bool) -> None:
        for owner in [owner for owner in self._sessions if owner[2] == machine.path]:
            self._sessions[owner].session.doubt()  # the opening of the next one closes it
            if is_gone:
                del self._sessions[owner]
        if is_gone:
            machine.reset()

    def _locked(self, task: Task) -> None:
        with self._lock:
            task()

    def _end(self, attempts: List[Attempt], is_late: bool) -> None:
        """Ends attempts as late or as cancelled, and requests that nobody waits for."""
        for a in attempts:
            problem = outcomes.cancelled(a.is_sent)
            if is_late:
                node = (a.flight.node if a.flight
                        else self._nodes.for_call(a.call.machine, a.call.is_local, a.call.locates))
                problem = outcomes.late(node.describe(a.call.machine.path), a.is_sent)
            a.answer = a.answer or problem
            a.wake()
        for flight in {attempt.flight for attempt in attempts}:
            if flight and all(a.answer or a.flight is not flight for a in flight.attempts):
                flight.interrupt.set()

    def _plan_sweep(self, deadline: float) -> None:
        now = time.monotonic()
        at = min(max(deadline, now + MIN_SWEEP_SECONDS), now + MAX_SWEEP_SECONDS)
        if at < self._sweep_at:
            self._sweep_at = at
            self._loop.after(at - now, lambda: self._sweep(at))

    def _sweep(self, at: float) -> None:
        """Ends the attempts whose deadline has come."""
        with self._lock:
            if at != self._sweep_at:
                return
            self._sweep_at, now = math.inf, time.monotonic()
            self._lanes.extend_deadlines()
            attempts = list(self._lanes.open_attempts())
            late = [a for a in attempts if a.call.deadline <= now]
            # Otherwise calls with a short timeout would stay at a dead node.
            for node, machine in {(a.flight.node, a.call.machine) for a in late if a.flight}:
                self._nodes.leave(node, machine)
            self._end(late, True)
            if len(late) < len(attempts):
                self._plan_sweep(min(a.call.deadline for a in attempts if a.answer is None))

    def _launch(self, flight: Flight) -> None:
        self._loop.run(lambda: self._fly(flight), flight.interrupt)

    async def _fly(self, flight: Flight) -> None:
        problem: Optional[Problem] = None
        try:
            if not flight.has_boarded:
                with self._lock:
                    self._lanes.board(flight)
                    if flight.lane.is_shared:
                        self._share(flight)
            if flight.attempts:
                exchange = self._exchange_for(flight)
                problem = await self._send(flight, exchange)
                if problem and not flight.lane.manages:
                    with self._lock:
                        self._learn(flight.attempts[0].call, problem, flight.node,
                                    exchange.response, exchange.sent_at)
        except NoAnswer as error:
            problem = outcomes.lost(error)
        finally:
            with self._lock:
                unanswered = flight.open_attempts()
                if unanswered:
                    if problem and outcomes.is_progress(problem):
                        self._lanes.note_answer(flight)
                    extend_deadlines(unanswered, flight.answered_at)
                    self._fail(unanswered, flight, problem)
                if flight.is_upload:
                    self._spare_uploads(flight.attempts[-1])
                self._lanes.land(flight)
            if flight.on_landing:
                flight.on_landing()

    def _spare_uploads(self, attempt: Attempt) -> None:
        """Lets the queued calls of a token that a node has rejected ask for a new one at once."""
        if isinstance(attempt.answer, Problem) and attempt.answer.status == 401:
            unsent = outcomes.of_preparation(attempt.answer)
            self._lanes.reject_queued(attempt.call.machine, attempt.token, unsent)

    def _share(self, flight: Flight) -> None:
        """Orders the attempts of a flight by token, and numbers its commands.

        A user who needs a new session leaves the flight, so that no other waits for the opening.
        """
        batches: Dict[Secret, List[Attempt]] = {}
        for attempt in flight.attempts:
            batches.setdefault(attempt.token, []).append(attempt)
        if len(batches) < 2:
            return
        lane, node, may_share = flight.lane, flight.node, flight.node.may_share()
        flight.attempts = []
        for token, batch in batches.items():
            calls = [attempt.call for attempt in batch]
            if may_share and (not lane.needs_session
                              or self._give_tickets(calls, token, node, lane.machine)):
                flight.is_shared = bool(flight.attempts)
                flight.attempts += batch
            else:
                self._lanes.separate(batch)

    def _exchange_for(self, flight: Flight) -> Exchange:
        deadline = max([attempt.call.deadline for attempt in flight.attempts])
        seconds = self._nodes.time_for(flight.node, deadline - time.monotonic())
        token = Secret() if flight.is_shared else flight.attempts[0].token
        return Exchange(self._nodes, flight.node, flight.lane.machine.path, token, seconds,
                        deadline, flight.interrupt)

    async def _send(self, flight: Flight, exchange: Exchange) -> Optional[Problem]:
        """Returns the problem of the attempts that it has not answered."""
        lane, sent = flight.lane, list(flight.attempts)

        def board() -> Sequence[Call]:
            with self._lock:
                return _mark_sent(flight, sent)

        def board_batch() -> Tuple[Sequence[Call], bytes]:
            with self._lock:  # a caller that leaves takes its ticket along
                calls = _mark_sent(flight, sent)
                if flight.is_shared:
                    return calls, shared_body(calls, [attempt.token for attempt in sent])
                return calls, batch_body(calls, flight.is_held)

        def deliver(answers: List[Tuple[int, Answer]]) -> None:
            if any(isinstance(a, Problem) and a.is_transient() for _, a in answers):
                self._nodes.leave(flight.node, lane.machine)
            self._answer(flight, exchange, [(sent[i], answer) for i, answer in answers])

        if flight.is_upload:
            exchange.on_uploaded = lambda: self._locked(lambda: self._lanes.end_upload(flight))
        if lane.identifies:
            return await exchange.identify(board, deliver)
        if lane.locates:
            return await exchange.locate(board, deliver)
        if lane.manages:
            return await exchange.manage(board, deliver)
        if lane.needs_session and not flight.is_shared:
            problem = await self._number(flight, exchange)
            if problem:
                return outcomes.of_preparation(problem)
        return await exchange.batch(board_batch, deliver, flight.is_held, sent[0].begun,
                                    flight.is_shared)

    async def _number(self, flight: Flight, exchange: Exchange) -> Optional[Problem]:
        """Gives each command a ticket, in a session that it opens if necessary."""
        machine, token, node = flight.lane.machine, exchange.token, flight.node
        owner = token, node, machine.path  # another token must not get the refusal of this one
        while not flight.interrupt.is_set and time.monotonic() < exchange.deadline:
            with self._lock:
                calls = [a.call for a in flight.attempts if a.answer is None and not a.call.ticket]
                if not calls or self._give_tickets(calls, token, node, machine):
                    return None
                opening, own = self._openings.get(owner), _Opening(flight)
                if opening is None:
                    opening = self._openings[owner] = own
                    old = self._sessions.pop(_owner(token, node, machine), None)
            if opening is own:
                await self._open(owner, machine, exchange, old.session if old else None, own)
            else:
                with Suppress(InterruptedError):
                    await Wait(opening.ended, exchange.deadline)
            if opening.problem:
                return opening.problem
        url = flight.node.describe(machine.path)
        return outcomes.lost(NoAnswer(f"{url}: no session was opened", False))

    def _give_tickets(self, calls: List[Call], token: Secret, node: Node, machine: Machine) -> bool:
        """Numbers commands if a session has room for them, and reports that."""
        use = self._sessions.get(_owner(token, node, machine))
        if use is None or not use.session.has_room(len(calls)):
            return False
        for call in calls:
            call.ticket = use.session.number(token)
        use.token, use.node = token, node
        return True

    async def _open(self, owner: _Owner, machine: Machine, exchange: Exchange,
                    old: Optional[Session], opening: _Opening) -> None:
        opened: Union[Session, Problem, None] = None
        try:
            opened = await exchange.open_session(old if old and old.is_unneeded() else None)
        except NoAnswer as error:
            # If only the callers of this flight have left, another flight opens the session.
            is_interrupted = isinstance(error.__cause__, InterruptedError)
            if not is_interrupted or owner[1] is not self._nodes.for_call(machine, False):
                opened = outcomes.lost(error).replace(is_rerouted=is_interrupted)
        finally:
            with self._lock:
                if isinstance(opened, Session):
                    history = opened.name.partition(".")[2]  # a proxy may drop the header
                    self._note_history(machine, history, exchange.sent_at, True)
                    token, node = exchange.token, exchange.node
                    opened.touch(token)
                    self._sessions[_owner(token, node, machine)] = _Use(opened, token, node)
                    if len(self._sessions) > MAX_SESSIONS:
                        del self._sessions[next(iter(self._sessions))]  # it is left to expire
                else:
                    opening.problem = opened
                opening.ended.set()
                self._openings.pop(owner, None)

    def _fail(self, attempts: List[Attempt], flight: Flight, problem: Optional[Problem]) -> None:
        node, machine, now = flight.node, flight.lane.machine, time.monotonic()
        url = node.describe(machine.path)
        if all(attempt.call.deadline <= now for attempt in attempts):
            self._nodes.leave(node, machine)
            self._end(attempts, True)
            return
        is_sent = any(attempt.is_sent for attempt in attempts)
        problem = problem or outcomes.lost(NoAnswer(f"{url}: the answer is cut off", is_sent))
        if flight.interrupt.is_set:  # while callers still wait, only Nodes does that
            problem = problem.replace(is_rerouted=True)
        if flight.is_upload and len(flight.attempts) == 1:
            problem = problem.replace(upload_began=flight.began)
        is_detour = not flight.lane.is_local and node is not self._nodes.of(machine)
        self._nodes.note(node, problem, machine)
        # A leader that takes no connection must not cost a call its only attempt.
        if is_detour and not is_sent and node is machine.shunned and node.is_down:
            problem = problem.replace(is_rerouted=True)
        for attempt in attempts:
            is_skipped = is_sent and not attempt.is_sent  # its deadline had come
            attempt.answer = outcomes.late(url, False) if is_skipped else problem
            attempt.wake()

    def _answer(self, flight: Flight, exchange: Exchange,
                answers: List[Tuple[Attempt, Answer]]) -> None:
        with self._lock:
            failed = [attempt for attempt, answer in answers
                      if isinstance(answer, Problem) and not outcomes.is_progress(answer)]
            if len(failed) < len(answers):
                self._lanes.note_answer(flight)
            extend_deadlines(failed, flight.answered_at)
            newest: Optional[Tuple[Call, Result]] = None  # it stands for all results
            origin = flight.node, exchange.response, exchange.sent_at
            for attempt, answer in answers:
                if isinstance(answer, Problem):
                    self._learn(attempt.call, answer, *origin)
                    continue
                if newest is None or answer.index > newest[1].index:
                    newest = attempt.call, answer
                if flight.is_shared and attempt.call.ticket:  # each has its own session
                    attempt.call.ticket.session.touch(attempt.token)
            if newest:
                self._learn(newest[0], newest[1], *origin)
            for attempt, answer in answers:
                attempt.answer = attempt.answer or answer
        if len(flight.attempts) == 1 and answers and exchange.has_ended:
            flight.on_landing = answers[0][0].wake  # so the caller's next call is a lone one
            return
        for attempt, _ in answers:
            attempt.wake()

    def _learn(self, call: Call, answer: Answer, node: Node,
               response: Optional[Response], sent_at: float) -> None:
        """Records what an answer says about the history, index, session and leader of a machine."""
        machine, history, leader_id = call.machine, None, None
        if response and response.status != 421:  # else the node is of another cluster
            header = response.getheader
            history, leader_id = header("raft-machine-history"), header("raft-leader")
            if history is None and machine.name == DEFAULT:
                history = header("raft-history")
        if isinstance(answer, Result):
            if self._note_history(machine, history, sent_at, not call.is_local):
                machine.index = max(machine.index, answer.index)
            if call.ticket:
                call.ticket.session.touch(call.caller.token)
            if node is machine.shunned and not call.is_local:
                machine.shunned = None
        elif self._note_history(machine, history, sent_at, False):
            if (answer.status, answer.code) == (404, "no_machine"):
                self._forget(machine, True)
        if leader_id and outcomes.is_progress(answer):
            self._leaders.follow(machine, node, leader_id)

    def _note_history(self, machine: Machine, history: Optional[str], sent_at: float,
                      is_of_leader: bool) -> bool:
        """Forgets a machine whose history has changed. It reports whether the answer is current."""
        if history == NO_HISTORY.id:
            history = None
        if machine.is_outdated(history, sent_at, is_of_leader):
            return False
        if history and history != machine.history:
            if machine.history:
                self._forget(machine, True)
            machine.history = history
        return True


def _owner(token: Secret, node: Node, machine: Machine) -> _Owner:
    """A session serves the renewals of its token, at all nodes that state the same history.

    A node whose history a proxy hides has its own sessions, as it may be of another cluster.
    """
    return token.claims or token, node.connections.history or node, machine.path


def _mark_sent(flight: Flight, sent: List[Attempt]) -> List[Call]:
    """Leaves in sent the attempts whose callers still wait: no call is sent after it has ended."""
    now = time.monotonic()
    sent[:] = [a for a in sent if a.answer is None and a.flight is flight and a.call.deadline > now]
    for attempt in sent:
        if attempt.begun or attempt.call.admit():
            attempt.is_sent = True
        else:
            attempt.answer = outcomes.key_forgotten()
            attempt.wake()
    sent[:] = [attempt for attempt in sent if attempt.answer is None]
    return [attempt.call for attempt in sent]
