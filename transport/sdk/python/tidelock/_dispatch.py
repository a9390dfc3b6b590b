"""Carries out single attempts, and sends those that are made at the same time together."""

import collections
import contextlib
import dataclasses
import os
import threading
import time
from typing import Callable, Deque, Dict, Hashable, List, Optional, Tuple, Union

from ._answers import Outcome, Problem, Result, cancelled, lost
from ._http import Interrupt, NoAnswer
from ._nodes import Node, Nodes, Settings
from ._sessions import OWN_KEY, Session
from ._threads import Timer, Workers
from ._wire import Answer, Call, Exchange, batch_body

MAX_BATCH_CALLS = 1024
MAX_BATCH_BYTES = 512 << 10  # half of what nginx takes by default
CALL_BYTES = 400  # of a line, beside its name and arguments
EAGER_FLIGHTS = 2  # further calls wait for one of these, and so form a batch
CROWD = 3  # after a batch of so many calls, one flight is enough
SLOW_SECONDS = 0.01  # after which no call waits for a flight
MAX_FLIGHTS = 64  # of a lane
MAX_SESSIONS = 256  # one for each token and node
CLOSE_SECONDS = 1  # for closing a session


class Attempt:
    """One sending of a call. wake is called, on any thread, once it has its answer."""

    def __init__(self, call: Call, token: str, wake: Callable[[], None]) -> None:
        self.call, self.token, self.wake = call, token, wake
        self.answer: Optional[Answer] = None
        self.flight: Optional[_Flight] = None


class _Lane:
    """The attempts that can share a request."""

    def __init__(self, name: Hashable, is_single: bool, needs_session: bool) -> None:
        self.name, self.is_single = name, is_single  # single: for a node without batches
        self.needs_session = needs_session  # its commands have neither a key nor a ticket
        self.queue: Deque[Attempt] = collections.deque()
        self.flights: List[_Flight] = []
        self.has_timer = False

    def has_slot(self, eager: int) -> bool:
        if len(self.flights) >= MAX_FLIGHTS or self.flights and not self.flights[-1].attempts:
            return False  # the last flight is about to take the queue
        slow = time.monotonic() - SLOW_SECONDS
        return self.is_single or sum(f.began > slow for f in self.flights) < eager

    def take(self) -> List[Attempt]:
        taken: List[Attempt] = []
        size = 0
        most: float = 1 if self.is_single else MAX_BATCH_CALLS
        while self.queue:
            call = self.queue[0].call
            size += len(call.name) + len(call.args) + CALL_BYTES
            most = min(most, call.max_batch)
            if len(taken) >= most or taken and size > MAX_BATCH_BYTES:
                break
            taken.append(self.queue.popleft())
        return [attempt for attempt in taken if attempt.answer is None]


class _Flight:
    """A request with its attempts."""

    def __init__(self, lane: _Lane) -> None:
        self.lane, self.began, self.interrupt = lane, time.monotonic(), Interrupt()
        self.attempts: List[Attempt] = []


class _Opening:
    """The opening of a session, which other flights wait for."""

    def __init__(self) -> None:
        self.ended = threading.Event()
        self.problem: Optional[Problem] = None


class Dispatcher:
    """Sends attempts to the current node. One lock guards lanes, sessions and answers."""

    def __init__(self, settings: Settings, nodes: Nodes, timer: Timer) -> None:
        self._settings, self._nodes, self._timer = settings, nodes, timer
        self._workers = Workers()
        self._lock = threading.Lock()
        self._lanes: Dict[Hashable, _Lane] = {}
        # A session takes new commands only at the node that has opened it: another may be too old.
        self._sessions: Dict[Tuple[str, Node], Session] = {}
        self._openings: Dict[Tuple[str, Node], _Opening] = {}
        self._is_closed = False
        self._is_crowded = False  # the callers of the last batch are about to call again
        self.index = 0

    def submit(self, attempt: Attempt, may_block: bool) -> None:
        """Begins an attempt. If it is alone and may block, it runs on the caller's thread."""
        with self._lock:
            if self._is_closed:
                attempt.answer = cancelled(Outcome.UNSENT)
                return
            lane = self._lane_of(attempt)
            is_alone = lane.is_single or not (lane.flights or self._is_crowded)
            if lane.queue or not (may_block and is_alone):
                lane.queue.append(attempt)
                self._pump(lane)
                return
            flight = attempt.flight = _Flight(lane)
            flight.attempts.append(attempt)
            lane.flights.append(flight)
        self._fly(flight)

    def abandon(self, attempt: Attempt) -> None:
        """Ends an attempt whose caller has left, and its request if nobody else waits for that."""
        with self._lock:
            attempt.answer = attempt.answer or cancelled(Outcome.UNKNOWN)
            if attempt.flight and all(other.answer for other in attempt.flight.attempts):
                attempt.flight.interrupt.set()

    def settle(self, call: Call) -> None:
        """Records that nobody will ask for the result of a call again."""
        if call.ticket:
            with self._lock:
                call.ticket.session.settle(call.ticket.seq)
                call.ticket = call.obstacle = None

    def close(self) -> List[Tuple[str, Node, Session]]:
        """Ends all attempts, and returns the sessions that can be closed."""
        with self._lock:
            self._is_closed = True
            lanes = list(self._lanes.values())
            queued = [attempt for lane in lanes for attempt in lane.queue]
            flights = [flight for lane in lanes for flight in lane.flights]
            sessions, self._sessions = self._sessions, {}
            for lane in lanes:
                lane.queue.clear()
            unneeded = [(*owner, s) for owner, s in sessions.items() if s.is_unneeded()]
        self._answer([(attempt, cancelled(Outcome.UNSENT)) for attempt in queued])
        for flight in flights:
            flight.interrupt.set()
        return unneeded

    def _lane_of(self, attempt: Attempt) -> _Lane:
        call = attempt.call
        is_single = not call.ticket and self._nodes.current.is_old()
        needs_session = call.kind == "command" and call.key is None and call.ticket is None
        group: Hashable = call.ticket.session if call.ticket else needs_session
        if call.kind == "await" or is_single and call.wait_until is not None:
            group = call  # it holds its connection for long
        name = (attempt.token, group, is_single)
        lane = self._lanes.get(name)
        if lane is None:
            lane = self._lanes[name] = _Lane(name, is_single, needs_session)
        return lane

    def _pump(self, lane: _Lane) -> None:
        """Begins a flight for the queue, now or when the others have become slow."""
        if not lane.queue:
            if not lane.flights and self._lanes.get(lane.name) is lane:
                del self._lanes[lane.name]
            return
        self._timer.start()
        if lane.has_slot(1 if self._is_crowded else EAGER_FLIGHTS):
            flight = _Flight(lane)
            self._workers.run(lambda: self._board(flight))
            lane.flights.append(flight)
        elif not lane.has_timer:
            lane.has_timer = True
            self._timer.after(SLOW_SECONDS, lambda: self._pump_again(lane))

    def _pump_again(self, lane: _Lane) -> None:
        with self._lock:
            lane.has_timer = False
            self._pump(lane)

    def _board(self, flight: _Flight) -> None:
        """Takes the queue only now, as it has grown while this thread woke up."""
        with self._lock:
            flight.attempts = flight.lane.take()
            for attempt in flight.attempts:
                attempt.flight = flight
            self._pump(flight.lane)
        self._fly(flight)

    def _fly(self, flight: _Flight) -> None:
        node = self._nodes.current
        problem: Optional[Problem] = None
        try:
            if flight.attempts:
                token = flight.attempts[0].token
                exchange = Exchange(node, token, self._settings.attempt, flight.interrupt)
                problem = self._send(flight, exchange)
        except NoAnswer as error:
            problem = lost(error)
        finally:
            unanswered = [attempt for attempt in flight.attempts if attempt.answer is None]
            if unanswered:
                problem = problem or lost(NoAnswer(f"{node.url}: the answer is cut off", True))
                self._fail(unanswered, node, problem)
            with self._lock:
                self._is_crowded = len(flight.attempts) >= CROWD
                flight.lane.flights.remove(flight)
                self._pump(flight.lane)

    def _send(self, flight: _Flight, exchange: Exchange) -> Optional[Problem]:
        """Returns the problem of the attempts that it has not answered."""
        first = flight.attempts[0]
        if flight.lane.is_single:
            if flight.lane.needs_session:
                first.call.key = f"{OWN_KEY}key:{os.urandom(16).hex()}"
            answer = exchange.single(first.call)
            if isinstance(answer, Problem):
                return dataclasses.replace(answer, lacks_route=False)
            self._answer([(first, answer)])
            return None
        if flight.lane.needs_session:
            problem = self._number(flight, exchange)
            if problem:
                return dataclasses.replace(problem, outcome=Outcome.UNSENT)
        with self._lock:  # a caller that leaves takes its ticket along
            attempts = [attempt for attempt in flight.attempts if attempt.answer is None]
            calls = [attempt.call for attempt in attempts]
            if not calls:
                return None
            body = batch_body(calls)

        def deliver(answers: List[Tuple[int, Answer]]) -> None:
            if any(isinstance(a, Problem) and a.is_transient() for _, a in answers):
                self._nodes.leave(exchange.node)
            self._answer([(attempts[position], answer) for position, answer in answers])

        return exchange.batch(calls, body, deliver)

    def _number(self, flight: _Flight, exchange: Exchange) -> Optional[Problem]:
        """Gives each command a ticket, in a session that it opens if necessary."""
        owner = flight.attempts[0].token, exchange.node
        while True:
            with self._lock:
                session = self._sessions.get(owner)
                if session and session.has_room(len(flight.attempts)):
                    for attempt in flight.attempts:
                        if attempt.answer is None:
                            attempt.call.ticket = session.number()
                    return None
                opening, own = self._openings.get(owner), _Opening()
                if opening is None:
                    opening = self._openings[owner] = own
                    self._sessions.pop(owner, None)
            if opening is own:
                self._open(owner, exchange, session, own)
            opening.ended.wait()
            if opening.problem:
                return opening.problem

    def _open(self, owner: Tuple[str, Node], exchange: Exchange, old: Optional[Session],
              opening: _Opening) -> None:
        opened: Union[Session, Problem, None] = None
        try:
            opened = exchange.open_session(old if old and old.is_unneeded() else None)
        except NoAnswer as error:
            opened = lost(error)
        finally:
            with self._lock:
                del self._openings[owner]
                if isinstance(opened, Session):
                    self._sessions[owner] = opened
                    if len(self._sessions) > MAX_SESSIONS:
                        del self._sessions[next(iter(self._sessions))]  # it is left to expire
                else:
                    opening.problem = opened
            opening.ended.set()

    def _fail(self, attempts: List[Attempt], node: Node, problem: Problem) -> None:
        if self._is_closed:
            problem = cancelled(problem.outcome)
        if problem.lacks_route:
            node.mark_old()
        is_stranded = problem.lacks_route and attempts[0].call.ticket is not None
        if is_stranded:  # it must stay in its session, so it needs a newer node
            problem = dataclasses.replace(problem, status=0, lacks_route=False)
        is_faulty = problem.is_transient() or problem.outcome is Outcome.UNKNOWN
        if is_faulty and not problem.lacks_route and not problem.is_oversize():
            self._nodes.leave(node)
        self._answer([(attempt, problem) for attempt in attempts])

    def _answer(self, answers: List[Tuple[Attempt, Answer]]) -> None:
        with self._lock:
            touched = None
            for attempt, answer in answers:
                attempt.answer = attempt.answer or answer
                if isinstance(answer, Result):
                    self.index = max(self.index, answer.index)
                    touched = attempt.call.ticket or touched
            if touched:
                touched.session.touch()
        for attempt, _ in answers:
            attempt.wake()


def close_sessions(sessions: List[Tuple[str, Node, Session]]) -> None:
    """Lets the cluster drop the last results at once. A session that stays open expires."""
    with contextlib.suppress(NoAnswer):
        for token, node, session in sessions:
            Exchange(node, token, CLOSE_SECONDS, Interrupt()).close_session(session)
