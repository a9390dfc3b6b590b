"""All that a client has in one process. The child of a fork makes its own."""

import os

from ._calls import Calls
from ._dispatch import Dispatcher, close_sessions
from ._hub import Hub
from ._nodes import Nodes, Settings
from ._runtime import Runtime
from ._threads import Timer


class Engine:
    def __init__(self, settings: Settings, runtime: Runtime) -> None:
        self.settings, self.runtime, self.pid = settings, runtime, os.getpid()
        self.timer, self._nodes = Timer(), Nodes(settings)
        self.dispatcher = Dispatcher(settings, self._nodes, self.timer)
        self.hub = Hub(settings, self._nodes, self.timer)
        self.calls = Calls(settings, self.dispatcher, runtime)

    def close(self) -> None:
        """Ends calls and streams, and closes sessions and connections."""
        self.hub.close()
        close_sessions(self.dispatcher.close())
        self._release()

    def discard(self) -> None:
        """Is the finalizer of a client. It may run on a background thread that holds a lock."""
        if self.pid != os.getpid():
            return  # the connections are the parent's
        if self.timer.is_started:
            self.timer.after(0, self.hub.close)
            self.timer.after(0, self._release)
        else:
            self._release()

    def _release(self) -> None:
        self.timer.stop()
        for node in self._nodes.all:
            node.connections.close()
