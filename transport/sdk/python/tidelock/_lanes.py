"""Decides which attempts share a request, and when it begins. That bounds a client's sockets."""

import collections
import itertools
import operator
import sys
import time
from typing import Callable, Deque, Dict, Hashable, Iterable, Iterator, List, Optional

from ._http import MAX_CONNECTIONS, Begun
from ._jobs import Interrupt, Loop, Task
from ._machines import Machine
from ._nodes import Node, Nodes
from ._outcomes import Answer
from ._tokens import Secret
from ._uplink import SMALL_BYTES, Uplink
from ._wire import LINE_BYTES, Call

MAX_BATCH_CALLS = 1024
MAX_BATCH_BYTES = 512 << 10  # half of what nginx takes by default
MAX_SHARED_BYTES = 64 << 10  # of a request with the calls of several tokens
MAX_SHARING_BYTES = 16 << 10  # of a call in such a request, with its token
# Of one token in a shared lane. Further calls use the token's own lane, so that neither the bulk
# load nor the slow calls of one user hold up the others.
MAX_SHARING_CALLS = 8
MIXED_SECONDS = 1  # for which calls use shared lanes after the token has changed
EAGER_FLIGHTS = 2  # further calls wait for one of these, and so form a batch
CROWD = 3  # after a batch of so many calls, one flight is enough
SLOW_SECONDS = 0.01  # after which no call waits for a flight
MAX_FLIGHTS = MAX_CONNECTIONS // 3  # that a node answers promptly; further lanes take turns
MAX_LANE_FLIGHTS = 16  # so that the slow calls of one lane leave room for others
MAX_MACHINE_FLIGHTS = 16  # likewise, for a machine other than the client's own
SPARE_FLIGHTS = MAX_CONNECTIONS // 3  # beyond MAX_FLIGHTS, for machines that have no flight
MAX_HELD = MAX_CONNECTIONS // 3  # flights held for waiting commands; the users of further ones poll
MAX_LANE_HELD = 4  # further waiting commands of a user join one of these, which is sent anew
MERGE_SECONDS = 0.1  # between two such changes of a lane

_size_of = operator.attrgetter("size")


class Attempt:
    """One sending of a call. wake is called, on any thread, once it has its answer."""

    def __init__(self, call: Call, token: Secret, wake: Task,
                 begun: Optional[Begun[Node]] = None) -> None:
        self.call, self.token, self.wake, self.begun = call, token, wake, begun
        self.answer: Optional[Answer] = None
        self.flight: Optional[Flight] = None
        self.is_sent = begun is not None
        # The start of its time behind other calls for which the deadline has not been extended.
        self.queued_at = time.monotonic()
        # At least the bytes of its line. JSON may escape each character of a key.
        self.size = call.size + 2 * len(call.key) if call.key else call.size


def _sharing_size(attempt: Attempt) -> int:
    """Returns the size of a call with the line that begins its batch."""
    return attempt.size + attempt.token.size + LINE_BYTES


def extend_deadlines(attempts: Iterable[Attempt], answered_at: float) -> None:
    """Extends the deadlines of attempts by their time behind other calls, up to the last answer.

    An attempt waits in the queue of a lane, or at the node for its turn in a flight.
    """
    for attempt in attempts:
        if attempt.answer is None and attempt.queued_at < answered_at:
            attempt.call.extend(answered_at - attempt.queued_at)
            attempt.queued_at = answered_at


class Lane:
    """The attempts that can share a request: those of one token, or in a shared lane of any."""

    def __init__(self, name: Hashable, call: Call, is_shared: bool) -> None:
        self.is_shared = is_shared
        self.shares: Dict[Secret, int] = {}  # of a shared lane: the calls of each token in it
        self.name, self.machine = name, call.machine
        self.manages = call.kind == "manage"  # such a call has its own lane and request
        self.is_local = call.is_local
        # Its flights count for this name. One machine creates and drops all others.
        self.account = "" if self.manages else call.machine.name
        self.is_capped = self.manages or not call.machine.is_own  # by MAX_MACHINE_FLIGHTS
        self.needs_session = call.is_command and call.key is None and call.ticket is None
        self.locates, self.identifies = call.locates, call.kind == "identify"
        self.waits = call.kind == "await"
        self.queue: Deque[Attempt] = collections.deque()
        self.flights: List[Flight] = []
        self.has_timer = False
        self.answered_at = 0.0  # of the last answer to a call that its queue has waited for

    def is_large(self) -> bool:
        """Reports whether the queue needs room in the Uplink."""
        first = itertools.islice(self.queue, SMALL_BYTES // LINE_BYTES)  # so many are enough
        return not (self.waits or self.is_shared) and sum(map(_size_of, first)) > SMALL_BYTES

    def release(self, tokens: Iterable[Secret]) -> None:
        """Records that a call of each token has left a shared lane."""
        for token in tokens:
            if (left := self.shares.pop(token, 1) - 1) > 0:
                self.shares[token] = left

    def take(self, max_bytes: int) -> List[Attempt]:
        taken: List[Attempt] = []
        size = 0
        most: float = MAX_BATCH_CALLS
        while self.queue:
            attempt = self.queue[0]
            size += _sharing_size(attempt) if self.is_shared else attempt.size
            if attempt.call.max_batch < most:
                most = attempt.call.max_batch
            if taken and (len(taken) >= most or size > max_bytes):
                break
            taken.append(self.queue.popleft())
        extend_deadlines(taken, self.answered_at)
        return taken


class Flight:
    """A request with its attempts."""

    def __init__(self, lane: Lane, node: Node, is_held: bool) -> None:
        self.lane, self.node, self.is_held = lane, node, is_held
        self.began, self.interrupt = time.monotonic(), Interrupt()
        self.attempts: List[Attempt] = []
        self.sharers: List[Secret] = []  # its part of lane.shares
        self.is_shared = False  # its attempts have several tokens
        self.on_landing: Optional[Task] = None
        self.has_boarded = self.is_full = False
        self.is_upload = False  # it has needed room in the Uplink
        self.is_launched = False  # on the background thread; else it is the caller's to run
        self.answered_at = 0.0  # of the last answer in it, or in an earlier flight of its lane

    def open_attempts(self) -> List[Attempt]:
        return [a for a in self.attempts if a.answer is None and a.flight is self]


class Lanes:
    """The lanes that have attempts. The lock of the Dispatcher guards it."""

    def __init__(self, nodes: Nodes, loop: Loop, launch: Callable[[Flight], None],
                 locked: Callable[[Task], None]) -> None:
        """launch begins a job that calls board and land. locked runs a task under the lock."""
        self._nodes, self._loop, self._launch, self._locked = nodes, loop, launch, locked
        self._lanes: Dict[Hashable, Lane] = {}
        self._blocked: Dict[Lane, None] = {}  # they wait for one of MAX_FLIGHTS, in this order
        self._starved: Dict[Lane, None] = {}  # likewise, for one of SPARE_FLIGHTS
        self._behind: Dict[str, Dict[Lane, None]] = {}  # likewise, for a flight of their account
        self._paced: Dict[Lane, None] = {}  # likewise, for room in the Uplink
        self.uplink = Uplink()
        self._prompt = self._held = 0  # flights
        self._counts: Dict[str, int] = {}  # the prompt flights of each account that has some
        self._last_token: Optional[Secret] = None
        self._mixed_until = 0.0
        self._is_crowded = False  # the callers of the last batch are about to call again
        self._answered_at = 0.0  # of the last answer to a prompt flight
        self._account_answered_at: Dict[str, float] = {}  # likewise, for each account in _counts

    def add(self, attempt: Attempt, may_block: bool) -> Optional[Flight]:
        """Queues an attempt. If it is alone and may block, it gets a flight for the caller."""
        lane = self._lane_of(attempt)
        if attempt.begun:
            flight = attempt.flight = self._add_flight(lane, False)
            flight.attempts, flight.has_boarded, flight.node = [attempt], True, attempt.begun.node
            if may_block:
                return flight
            self._launch(flight)
            flight.is_launched = True
            return None
        is_alone = lane.manages or not (lane.flights or self._is_crowded and not lane.waits)
        if may_block and (is_alone and not lane.queue or sys.is_finalizing()):
            is_held = self._may_hold(lane)
            is_large = attempt.size > SMALL_BYTES
            has_room = self._has_room(lane) and len(lane.flights) < MAX_LANE_FLIGHTS
            if is_held or (has_room and not (is_large and self.uplink.is_full())):
                flight = attempt.flight = self._add_flight(lane, is_held)
                flight.attempts, flight.has_boarded = [attempt], True
                flight.is_upload = is_large
                if is_large:
                    self.uplink.begin(flight, attempt.size)
                return flight
        self._loop.start()
        lane.queue.append(attempt)
        if lane.is_shared:
            lane.shares[attempt.token] = lane.shares.get(attempt.token, 0) + 1
        if len(lane.queue) == 1 or lane.manages:  # else a flight or a timer is on its way
            self._pump(lane)
        return None

    def is_idle(self) -> bool:
        return not self._prompt and not self._is_crowded

    def repair(self, attempt: Attempt) -> None:
        """Derives all from the queues and flights, after an exception on the caller's thread."""
        self.extend_deadlines()
        self._blocked, self._starved, self._behind, self._counts = {}, {}, {}, {}
        self._prompt = self._held = 0
        self._paced.clear()
        self.uplink.uploads.clear()
        for lane in self._lanes.values():
            lane.has_timer = False
            lane.flights = [f for f in lane.flights
                            if f.is_launched or (f.has_boarded and f is not attempt.flight)]
            for flight in lane.flights:
                self._count(flight, 1)
        for lane in list(self._lanes.values()):
            self._pump(lane)

    def board(self, flight: Flight) -> None:
        """Takes the queue only now, as it has grown while the job began."""
        if flight not in flight.lane.flights:
            return  # repair has replaced it
        lane = flight.lane
        self.uplink.uploads.pop(flight, None)
        if lane.is_shared:
            taken = lane.take(MAX_SHARED_BYTES)
            flight.sharers = [attempt.token for attempt in taken]
        else:
            taken = lane.take(max(SMALL_BYTES, min(self.uplink.room(), MAX_BATCH_BYTES)))
        flight.attempts = [attempt for attempt in taken if attempt.answer is None]
        flight.node = self._nodes.for_call(lane.machine, lane.is_local, lane.locates)
        flight.has_boarded = flight.is_launched = True
        flight.is_full = bool(lane.queue)
        for attempt in flight.attempts:
            attempt.flight = flight
        size = sum(map(_size_of, flight.attempts))
        is_cut = flight.is_full and size > 0
        flight.is_upload = not lane.is_shared and (size > SMALL_BYTES or is_cut)
        if flight.is_upload:
            self.uplink.begin(flight, size)
            extend_deadlines(flight.attempts, time.monotonic())  # by the wait for the Uplink
        self._unpace()
        self._pump(lane)

    def separate(self, attempts: List[Attempt]) -> None:
        """Moves attempts from a flight of a shared lane to the lanes of their tokens."""
        for attempt in attempts:
            attempt.flight, attempt.call.may_share = None, False
            self.add(attempt, False)

    def end_upload(self, flight: Flight) -> None:
        """Records that a flight no longer uses the Uplink."""
        if flight in self.uplink.uploads:
            self.uplink.end(flight)
            self._unpace()

    def reject_queued(self, machine: Machine, token: Secret, answer: Answer) -> None:
        """Ends the queued attempts of a token's own lanes without sending them."""
        for lane in self._lanes.values():
            is_of_token = not lane.is_shared and bool(lane.queue) and lane.queue[0].token == token
            if is_of_token and lane.machine is machine:
                self._update_answered_at(lane)
                extend_deadlines(lane.queue, lane.answered_at)
                for attempt in lane.queue:
                    attempt.answer = attempt.answer or answer
                    attempt.wake()
                lane.queue.clear()

    def land(self, flight: Flight) -> None:
        lane = flight.lane
        if flight not in lane.flights:
            return  # it was merged
        self._remove(flight)
        self.end_upload(flight)
        lane.release(flight.sharers)
        if not lane.waits:
            self._is_crowded = len(flight.attempts) >= CROWD
        flight.attempts = []  # a cycle
        if self._behind or self._starved:  # _behind has all of _blocked
            self._unblock(lane.account)
        self._pump(lane)
        if lane.account not in self._counts:
            self._account_answered_at.pop(lane.account, None)

    def note_answer(self, flight: Flight) -> None:
        """Records that a flight has had the final answer to a call."""
        now = flight.lane.answered_at = time.monotonic()
        if not flight.is_held:
            self._answered_at = self._account_answered_at[flight.lane.account] = now
            for other in flight.lane.flights:
                if other.began >= flight.began and not other.is_held:
                    other.answered_at = now

    def extend_deadlines(self) -> None:
        """Extends the deadlines of all attempts that wait for their turn."""
        for lane in self._lanes.values():
            self._update_answered_at(lane)
            extend_deadlines(lane.queue, lane.answered_at)
            for flight in lane.flights:
                extend_deadlines(flight.open_attempts(), flight.answered_at)

    def flights(self) -> List[Flight]:
        return [flight for lane in self._lanes.values() for flight in lane.flights]

    def open_attempts(self) -> Iterator[Attempt]:
        for lane in self._lanes.values():
            yield from (attempt for attempt in lane.queue if attempt.answer is None)
            for flight in lane.flights:
                yield from flight.open_attempts()

    def _lane_of(self, attempt: Attempt) -> Lane:
        call = attempt.call
        node = self._nodes.for_call(call.machine, call.is_local, call.locates)
        group: Hashable = call.is_command and call.key is None  # it needs a session
        if call.ticket:
            group = call.ticket.session
        elif call.kind == "manage":
            group = call
        elif call.kind in ("await", "locate", "identify"):
            group = call.kind
        if attempt.token != self._last_token:
            if self._last_token is not None:
                self._mixed_until = attempt.queued_at + MIXED_SECONDS
            self._last_token = attempt.token
        kind = call.machine, group, call.is_local, call.history
        is_mixed = attempt.queued_at < self._mixed_until  # else one token has the client to itself
        is_shared = is_mixed and self._may_share(attempt, node, kind)
        name = kind if is_shared else (kind, attempt.token)
        lane = self._lanes.get(name)
        if lane is None:
            lane = self._lanes[name] = Lane(name, call, is_shared)
        return lane

    def _may_share(self, attempt: Attempt, node: Node, name: Hashable) -> bool:
        """Reports whether an attempt may use the shared lane with a name.

        A token that names no user may be for a proxy, which looks for it in the header.
        """
        call, token, lane = attempt.call, attempt.token, self._lanes.get(name)
        is_new = call.may_share and not call.ticket and not attempt.begun
        is_plain = call.kind in ("command", "query") and _sharing_size(attempt) <= MAX_SHARING_BYTES
        has_room = lane is None or lane.shares.get(token, 0) < MAX_SHARING_CALLS
        return token.is_named and is_new and is_plain and has_room and node.may_share()

    def _may_hold(self, lane: Lane) -> bool:
        return lane.waits and self._held < MAX_HELD

    def _has_room(self, lane: Lane) -> bool:
        """Reports whether a prompt flight may begin. Slow machines leave room for the others."""
        count = self._counts.get(lane.account, 0)
        if count == 0:
            return self._prompt < MAX_FLIGHTS + SPARE_FLIGHTS
        return self._prompt < MAX_FLIGHTS and not (lane.is_capped and count >= MAX_MACHINE_FLIGHTS)

    def _block(self, lane: Lane) -> None:
        """Queues a lane for each event that can give it room."""
        if lane.account not in self._counts:
            self._starved[lane] = None
            return
        self._behind.setdefault(lane.account, {})[lane] = None
        if self._prompt >= MAX_FLIGHTS:
            self._blocked[lane] = None

    def _unblock(self, account: str) -> None:
        """Pumps the lanes that the end of a flight of an account has made room for."""
        while self._starved and self._prompt < MAX_FLIGHTS + SPARE_FLIGHTS:
            self._resume(next(iter(self._starved)))
        while self._blocked and self._prompt < MAX_FLIGHTS:
            self._resume(next(iter(self._blocked)))
        while account in self._behind:
            first = next(iter(self._behind[account]))
            if account in self._counts and not self._has_room(first):
                return
            self._resume(first)

    def _unpace(self) -> None:
        while self._paced and not self.uplink.is_full():
            lane = next(iter(self._paced))
            self._update_answered_at(lane)
            del self._paced[lane]
            self._pump(lane)

    def _update_answered_at(self, lane: Lane) -> None:
        """Gives a lane without room the last answer to the flights that it waits for.

        These are the flights of its account, or all flights if the account has none. So the answers
        of one machine do not keep the calls of a silent machine waiting.
        """
        if lane in self._starved or lane in self._paced:
            lane.answered_at = max(lane.answered_at, self._answered_at)
        elif lane in self._behind.get(lane.account, ()):
            lane.answered_at = max(lane.answered_at, self._account_answered_at.get(lane.account, 0))

    def _resume(self, lane: Lane) -> None:
        self._update_answered_at(lane)
        self._dequeue(lane)
        self._pump(lane)

    def _dequeue(self, lane: Lane) -> None:
        self._starved.pop(lane, None)
        self._blocked.pop(lane, None)
        behind = self._behind.get(lane.account)
        if behind is not None:
            behind.pop(lane, None)
            if not behind:
                del self._behind[lane.account]

    def _add_flight(self, lane: Lane, is_held: bool) -> Flight:
        node = self._nodes.for_call(lane.machine, lane.is_local, lane.locates)
        flight = Flight(lane, node, is_held)
        lane.flights.append(flight)
        self._count(flight, 1)
        return flight

    def _remove(self, flight: Flight) -> None:
        flight.lane.flights.remove(flight)
        self._count(flight, -1)

    def _count(self, flight: Flight, change: int) -> None:
        if flight.is_held:
            self._held += change
            return
        self._prompt += change
        account = flight.lane.account
        self._counts[account] = self._counts.get(account, 0) + change
        if not self._counts[account]:
            del self._counts[account]

    def _pump(self, lane: Lane) -> None:
        """Begins a flight for the queue, or makes sure that _pump runs again when one may."""
        if not lane.queue:
            if not lane.flights and self._lanes.get(lane.name) is lane:
                del self._lanes[lane.name]
                if self._behind or self._starved:
                    self._dequeue(lane)
            return
        if lane.flights and not lane.flights[-1].has_boarded:
            return  # it is about to take the queue
        delay = self._make_room(lane) if lane.waits else self._delay(lane)
        if delay:
            if not lane.has_timer:
                lane.has_timer = True
                self._loop.after(delay, lambda: self._locked(lambda: self._pump_again(lane)))
        elif self._may_hold(lane):
            self._begin(lane, True)
        elif not self._has_room(lane):
            self._block(lane)
        elif self.uplink.is_full() and lane.is_large():
            self._paced[lane] = None
        elif len(lane.flights) < MAX_LANE_FLIGHTS:
            self._begin(lane, False)

    def _begin(self, lane: Lane, is_held: bool) -> None:
        flight = self._add_flight(lane, is_held)
        if lane.is_large():
            self.uplink.begin(flight, MAX_BATCH_BYTES)  # until board knows the size
        self._launch(flight)
        flight.is_launched = True

    def _pump_again(self, lane: Lane) -> None:
        lane.has_timer = False
        self._pump(lane)

    def _delay(self, lane: Lane) -> float:
        """Returns the seconds for which a queue waits, so that it forms a batch."""
        slow = time.monotonic() - SLOW_SECONDS
        eager = 1 if self._is_crowded else EAGER_FLIGHTS
        is_due = lane.manages or sum(f.began > slow for f in lane.flights) < eager
        return 0 if is_due else SLOW_SECONDS

    def _make_room(self, lane: Lane) -> float:
        """Moves the smallest held flights back into the queue, or returns the seconds until then.

        A larger one is merged only with at least half as many, so a command is rarely sent again.
        """
        held = [flight for flight in lane.flights if flight.is_held and not flight.is_full]
        if not held or len(held) < MAX_LANE_HELD and self._may_hold(lane):
            return 0
        delay = held[-1].began + MERGE_SECONDS - time.monotonic()
        if delay > 0:
            return delay
        for n, flight in enumerate(sorted(held, key=lambda f: len(f.open_attempts()))):
            attempts = flight.open_attempts()
            if n > 0 and len(attempts) > 2 * len(lane.queue):
                break
            lane.queue.extend(attempts)  # first, so that no exception loses one
            for attempt in attempts:
                attempt.flight, attempt.queued_at = None, time.monotonic()
            self._remove(flight)
            self.uplink.uploads.pop(flight, None)
            flight.interrupt.set()
        return 0
