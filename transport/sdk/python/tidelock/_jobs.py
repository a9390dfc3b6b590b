"""Runs the input and output of a client: on the caller's thread, or all on one other thread.

A job is a coroutine that suspends only at a Wait, so the same code runs in both places.
"""

import collections
import errno
import functools
import heapq
import itertools
import os
import select
import selectors
import socket
import sys
import threading
import time
from typing import Any, Callable, Coroutine, Deque, Generator, List, Optional, Set, Tuple, Union

from ._foreign import Suppress, Unwrap

Task = Callable[[], object]
Steps = Coroutine[Any, Any, None]

MAX_SLEEP_SECONDS = 86400  # of one system call, which takes no infinite time


class Interrupt:
    """Lets another thread end a job: its Wait then raises InterruptedError."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._wake: Optional[Task] = None
        self.is_set = False

    def set(self) -> None:
        with self._lock:
            self.is_set = True
            if self._wake:
                self._wake()

    def attach(self, wake: Optional[Task]) -> bool:
        """Says how to end the current wait, and reports whether the job may go on."""
        with self._lock:
            self._wake = wake
            return not self.is_set


class Flag:
    """An event that jobs on any thread can wait for."""

    def __init__(self) -> None:
        self._waiters: Set[Task] = set()
        self.is_set = False

    def set(self) -> None:
        self.is_set = True
        for wake in self._waiters.copy():
            wake()

    def add(self, wake: Task) -> None:
        self._waiters.add(wake)
        if self.is_set:
            wake()

    def remove(self, wake: Task) -> None:
        self._waiters.discard(wake)


class Latch:
    """Wakes one thread once. Unlike threading.Event, it has no lock that an exception can leave."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._lock.acquire()

    def set(self) -> None:
        with Suppress(RuntimeError):  # it is set already
            self._lock.release()

    def block(self, seconds: Optional[float]) -> bool:
        """Reports whether set was called before this time has passed."""
        timeout = -1 if seconds is None else min(seconds, MAX_SLEEP_SECONDS)
        return self._lock.acquire(timeout=timeout)


class Wait:
    """Is awaited for whether a socket has become ready, or a flag set, before a monotonic time."""

    def __init__(self, target: Union[socket.socket, Flag], until: float,
                 is_write: bool = False) -> None:
        self.target, self.until, self.is_write = target, until, is_write

    def __await__(self) -> Generator["Wait", Any, bool]:
        has_come: bool = yield self
        return has_come


def seconds_until(until: float) -> float:
    return max(0, min(until - time.monotonic(), MAX_SLEEP_SECONDS))


def check_threads() -> None:
    """Raises RuntimeError once the interpreter ends, when waiting for another thread would hang."""
    if sys.is_finalizing():
        raise RuntimeError("no other thread can run, as the interpreter is shutting down")


def is_ready(sock: socket.socket, is_write: bool, seconds: float) -> bool:
    if not hasattr(select, "poll"):  # Windows
        return any(select.select([] if is_write else [sock], [sock] if is_write else [], [sock],
                                 seconds))
    poll = select.poll()
    poll.register(sock, select.POLLOUT if is_write else select.POLLIN)
    return bool(poll.poll(1000 * seconds))


def run_here(steps: Steps, interrupt: Interrupt) -> None:
    """Runs a job to its end on this thread."""
    try:
        wait = steps.send(None)
        while True:
            has_come = _block(wait, interrupt)
            may_go_on = interrupt.attach(None)
            wait = steps.send(has_come) if may_go_on else steps.throw(_interrupted())
    except StopIteration:
        pass
    finally:
        steps.close()  # after a KeyboardInterrupt


def _interrupted() -> OSError:
    return InterruptedError(errno.EINTR, "interrupted")


def _block(wait: Wait, interrupt: Interrupt) -> bool:
    target, seconds = wait.target, seconds_until(wait.until)
    if not isinstance(target, Flag):
        may_go_on = interrupt.attach(functools.partial(shut_down, target))
        return may_go_on and is_ready(target, wait.is_write, seconds)
    woken = Latch()
    target.add(woken.set)
    try:
        return interrupt.attach(woken.set) and woken.block(seconds)
    finally:
        target.remove(woken.set)


def shut_down(sock: socket.socket) -> None:
    """Ends a connection, also if a thread waits for it, or the child of a fork has it open."""
    with Suppress(OSError):  # SSLSocket's own method is not for threads
        socket.socket.shutdown(sock, socket.SHUT_RDWR)


class _Job:
    def __init__(self, steps: Steps, interrupt: Interrupt) -> None:
        self.steps, self.interrupt = steps, interrupt
        self.wait: Optional[Wait] = None
        self.wake: Task = lambda: None  # it is registered with the target of wait
        self.timer: List[Any] = []


class Loop:
    """The background thread of a client, a daemon. It runs jobs and short tasks until stop."""

    def __init__(self) -> None:
        self._lock = threading.Lock()  # for starting
        self._claim = threading.Lock()  # of the thread, as an interrupted start leaves a second
        self.is_started = self._is_prepared = self._is_stopped = self._is_asleep = False
        self._new: Deque[Tuple[float, Task]] = collections.deque()
        # Only the thread uses the rest.
        self._timers: List[List[Any]] = []  # a heap of time, order and task; None: cancelled
        self._cancelled = 0
        self._order = itertools.count()
        self._jobs: Set[_Job] = set()

    def start(self) -> None:
        check_threads()
        with self._lock:
            if self.is_started or self._is_stopped:
                return
            if not self._is_prepared:
                self._prepare()
            with Unwrap():
                threading.Thread(target=self._work, name="tidelock", daemon=True).start()
            self.is_started = True

    def after(self, seconds: float, task: Task) -> None:
        """Schedules a task. It takes no lock, so a finalizer may call it."""
        self._new.append((seconds and time.monotonic() + seconds, task))
        if self._is_asleep:
            self._is_asleep = False
            self.ring()

    def ring(self) -> None:
        """Wakes the thread, also if an exception has kept after from doing so."""
        with Suppress(OSError):  # it has rung already, or the thread has ended
            self._bell.send(b"\0")

    def run(self, job: Callable[[], Steps], interrupt: Interrupt) -> None:
        """Begins a job."""
        if not self.is_started:
            self.start()
        self.after(0, lambda: self._step(_Job(job(), interrupt), None))

    def stop(self) -> None:
        """Interrupts the jobs, drops the tasks that are not yet due, and ends the thread."""
        self._is_stopped = True
        self.after(0, lambda: None)

    def _prepare(self) -> None:
        self._selector = selectors.DefaultSelector()
        self._bell, self._ear = socket.socketpair()
        self._bell.setblocking(False)
        self._selector.register(self._ear, selectors.EVENT_READ, lambda: self._ear.recv(4096))
        self._is_prepared = True

    def _work(self) -> None:
        if not self._claim.acquire(blocking=False):
            return
        pid = os.getpid()
        while not self._is_stopped:
            self._run_due()
            self._is_asleep = True
            until = 0 if self._new else self._timers[0][0] if self._timers else float("inf")
            ready = self._selector.select(0 if self._is_stopped else seconds_until(until))
            if os.getpid() != pid:  # gevent has forked this thread; the sockets are the parent's
                threading.Event().wait()  # for ever, as threading fails when such a thread ends
            self._is_asleep = False
            for key, _ in ready:
                _guarded(key.data)
        self._run_due()
        while self._jobs:
            job = self._jobs.pop()
            job.interrupt.set()
            _guarded(lambda: self._resume(job, job.wait, False))
        self._new.clear()
        self._timers.clear()
        self._selector.close()
        self._bell.close()
        self._ear.close()

    def _run_due(self) -> None:
        for _ in range(len(self._new)):
            at, task = self._new.popleft()
            if at:
                heapq.heappush(self._timers, [at, next(self._order), task])
            else:
                _guarded(task)
        now = time.monotonic()
        while self._timers and self._timers[0][0] <= now:
            due = heapq.heappop(self._timers)[2]
            if due:
                _guarded(due)
        if self._cancelled > len(self._timers) // 2:
            self._timers, self._cancelled = [timer for timer in self._timers if timer[2]], 0
            heapq.heapify(self._timers)

    def _step(self, job: _Job, has_come: Optional[bool]) -> None:
        """Runs a job up to its next Wait, and arranges for the end of that."""
        self._jobs.discard(job)
        try:
            if job.interrupt.attach(None) or has_come is None:
                wait = job.wait = job.steps.send(has_come)
            else:
                wait = job.wait = job.steps.throw(_interrupted())
        except StopIteration:
            return
        self._jobs.add(job)
        come = functools.partial(self._resume, job, wait, True)
        job.timer = [wait.until, next(self._order), lambda: self._resume(job, wait, False)]
        heapq.heappush(self._timers, job.timer)
        job.wake = functools.partial(self.after, 0, come)
        if isinstance(wait.target, Flag):
            wait.target.add(job.wake)
        else:
            events = selectors.EVENT_WRITE if wait.is_write else selectors.EVENT_READ
            self._selector.register(wait.target, events, come)
        if not job.interrupt.attach(job.wake):
            job.wake()

    def _resume(self, job: _Job, wait: Optional[Wait], has_come: bool) -> None:
        if wait is None or job.wait is not wait:
            return  # something else has ended this wait
        if isinstance(wait.target, Flag):
            wait.target.remove(job.wake)
        else:
            self._selector.unregister(wait.target)
        job.wait = job.timer[2] = None
        del job.wake  # a cycle
        self._cancelled += 1
        self._step(job, has_come)


def _guarded(task: Task) -> None:
    """Reports an error as that of a thread. The other jobs go on."""
    try:
        task()
    except Exception as error:
        sys.excepthook(type(error), error, error.__traceback__)
