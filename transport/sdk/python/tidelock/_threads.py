"""The background threads of a client. All are daemons, and none starts before it is needed."""

import heapq
import itertools
import queue
import threading
import time
from typing import Callable, List, Optional, Tuple

Task = Callable[[], object]

IDLE_SECONDS = 10  # after which a worker ends


class Workers:
    """Runs each task at once, on an idle thread or a new one."""

    def __init__(self) -> None:
        self._tasks: "queue.SimpleQueue[Task]" = queue.SimpleQueue()
        self._lock = threading.Lock()
        self._idle = 0  # waiting threads, less the tasks in the queue

    def run(self, task: Task) -> None:
        with self._lock:
            if self._idle:
                self._idle -= 1
            else:
                threading.Thread(target=self._work, name="tidelock", daemon=True).start()
            self._tasks.put(task)

    def _work(self) -> None:
        while True:
            try:
                self._tasks.get(timeout=IDLE_SECONDS)()
            except queue.Empty:
                with self._lock:
                    if self._idle:
                        self._idle -= 1
                        return
            else:
                with self._lock:
                    self._idle += 1


class Timer:
    """Runs short tasks after a delay, on one thread."""

    def __init__(self) -> None:
        self._new: "queue.SimpleQueue[Optional[Tuple[float, Task]]]" = queue.SimpleQueue()
        self._lock = threading.Lock()
        self.is_started = False

    def start(self) -> None:
        with self._lock:
            if not self.is_started:
                threading.Thread(target=self._work, name="tidelock timer", daemon=True).start()
                self.is_started = True

    def after(self, seconds: float, task: Task) -> None:
        """Schedules a task. It takes no lock, so a finalizer may call it."""
        self._new.put((time.monotonic() + seconds, task))

    def stop(self) -> None:
        """Drops the tasks that are not yet due, and ends the thread."""
        self._new.put(None)

    def _work(self) -> None:
        due: List[Tuple[float, int, Task]] = []
        for order in itertools.count():
            while due and due[0][0] <= time.monotonic():
                heapq.heappop(due)[2]()
            try:
                new = self._new.get(timeout=max(0, due[0][0] - time.monotonic()) if due else None)
            except queue.Empty:
                continue
            if new is None:
                return
            heapq.heappush(due, (new[0], order, new[1]))
