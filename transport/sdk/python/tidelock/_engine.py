"""All that a client has in one process. The child of a fork makes its own."""

import os

from ._calls import Calls
from ._dispatch import Dispatcher
from ._hub import Hub
from ._identities import Identities
from ._jobs import Loop
from ._machines import Machines
from ._nodes import Nodes, Settings
from ._runtime import Runtime


class Engine:
    def __init__(self, settings: Settings, runtime: Runtime) -> None:
        self.settings, self.runtime, self.pid = settings, runtime, os.getpid()
        self.loop = Loop()
        self.nodes = Nodes(settings, self.loop)
        self.machines = Machines(self.nodes.current.path)
        self.dispatcher = Dispatcher(self.nodes, self.loop)
        self.hub = Hub(settings, self.nodes, self.loop)
        self.identities = Identities()
        self.calls = Calls(settings, self.nodes, self.dispatcher, self.hub, self.identities,
                           runtime)

    def close(self) -> None:
        """Ends calls and streams, and closes sessions and connections."""
        self.hub.close()
        self.dispatcher.close()
        self._release()

    def discard(self) -> None:
        """Is the finalizer of a client. It may run on the background thread, under a lock."""
        if self.pid != os.getpid():
            return  # the connections are the parent's
        if self.loop.is_started:
            self.loop.after(0, self.hub.close)
            self.loop.after(0, self._release)
        else:
            self._release()

    def _release(self) -> None:
        self.loop.stop()
        for node in self.nodes.all:
            node.connections.close()
