"""Moves the calls of each machine to its leader, if the leader is among the client's nodes.

An answer names the leader by its id, and each response of a node states that node's id. No call
waits for the search: the client moves only to a node that has answered recently.
"""

import contextlib
import time

from ._foreign import Suppress
from ._http import NoAnswer
from ._jobs import Interrupt, Loop
from ._machines import Machine
from ._nodes import RECHECK_SECONDS, Node, Nodes

HEARD_SECONDS = 10  # for which a response shows that a node is reachable, and has its id
PROBE_SECONDS = 60  # after which a probe has ended, or has never begun


class Leaders:
    """The lock of the Dispatcher guards follow."""

    def __init__(self, nodes: Nodes, loop: Loop) -> None:
        self._nodes, self._loop = nodes, loop

    def follow(self, machine: Machine, follower: Node, leader_id: str) -> None:
        """Acts on the answer of a follower that names the leader."""
        machine.leader_id, now = leader_id, time.monotonic()
        others = [node for node in self._nodes.all if node is not follower]
        if any(self._move(machine, node) for node in others):
            return
        for node in others:
            is_named = node.connections.node_id == leader_id
            is_unheard = now - node.connections.heard_at >= HEARD_SECONDS
            if (is_unheard or is_named and node.is_down) and now >= node.identify_at:
                self._identify(machine, node)

    def _move(self, machine: Machine, node: Node) -> bool:
        """Moves a machine to a node if that is its leader and is usable, and reports that."""
        connections, now = node.connections, time.monotonic()
        if connections.node_id != machine.leader_id or now < connections.shared_until:
            return False
        is_reachable = not node.is_down and now - connections.heard_at < HEARD_SECONDS
        is_shunned = node is machine.shunned and now < machine.shunned_until
        if not is_reachable or is_shunned or self._nodes.is_stranger(node):
            return False
        machine.leader, node.is_followed = node, True
        return True

    def _identify(self, machine: Machine, node: Node) -> None:
        interrupt = Interrupt()

        async def probe() -> None:
            with contextlib.suppress(NoAnswer):
                if await self._nodes.lives(node, interrupt):
                    self._move(machine, node)
            node.identify_at = time.monotonic() + RECHECK_SECONDS

        with Suppress(RuntimeError):  # in atexit, no thread can start
            self._loop.start()
            node.identify_at = time.monotonic() + PROBE_SECONDS
            self._loop.run(probe, interrupt)
