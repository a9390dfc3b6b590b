"""The options of a client, and the nodes that it calls."""

import contextlib
import functools
import re
import ssl
import threading
import time
import urllib.parse
from typing import Callable, Dict, Iterable, List, Optional, Set

from ._foreign import Suppress, is_foreign
from ._heads import Response
from ._histories import NO_HISTORY, History, choose, is_settled
from ._http import Connections, Link, NoAnswer, Request, Route
from ._jobs import Flag, Interrupt, Loop, Wait
from ._machines import Machine
from ._outcomes import Problem, lost
from ._sockets import Address, Patience
from ._tokens import Token
from ._values import Encode

UNSHARED_SECONDS = 600  # after which an address that has refused a shared request gets another
SPLIT_SECONDS = 60  # the same, for a request with the streams of several tokens or machines
# A node that is quiet for this long is asked whether it lives. After half as long again, so are the
# others. A node that has answered before gets more time, as leaving it ends all its requests.
NEW_NODE_SECONDS = 0.15
KNOWN_NODE_SECONDS = 1
MIN_ATTEMPT_SECONDS = 1  # down to which an attempt is shortened to leave time for another node
MAX_PROBE_BYTES = 64 << 10
RECHECK_SECONDS = 1  # between two probes of a node that is down
POLL_SECONDS = 1  # for which the choice of a cluster waits for nodes that do not answer
MINORITY_SECONDS = 0.25  # the same, once they are too few for a majority


class DefaultTimeout(int):
    """The timeout of a client whose user has set none. See Call.is_flexible."""


DEFAULT_TIMEOUT = DefaultTimeout(20)


class Settings:
    is_direct = False  # it ignores the proxies of the environment

    def __init__(self, token: Token, attempt: float, timeout: float, silence: float,
                 tls: Optional[ssl.SSLContext], encode: Optional[Encode]) -> None:
        self.urls: Iterable[str] = []  # each ends with the path of the machine
        self.token, self.tls, self.encode = token, tls, encode
        self.attempt, self.timeout, self.silence = attempt, timeout, silence


class Node:
    """One address of a URL: a node, a gateway, or a proxy in front of some."""

    def __init__(self, root: str, path: str, connections: Connections) -> None:
        self.root, self.path = root, path  # path: of the client's own machine
        self.connections = connections
        self.is_gone = False  # its name no longer has the address
        self.left_at = self.mistaken_at = self._unmixed_until = 0.0
        self._unnamed_until = self._unshared_until = 0.0
        self.is_down = False  # it has failed to answer, and has not answered a probe since
        self.recheck_at = self.identify_at = 0.0  # the earliest times of the next probes
        self.is_followed = False  # calls have moved to it as a leader
        self.mistake = ""  # the message of the last one
        self.probes: Dict[Node, Interrupt] = {}  # those that run because this node is quiet

    def describe(self, path: str) -> str:
        """Returns the URL of a path, and the address, for a message."""
        return self.connections.describe(self.root + path)

    # A proxy may refuse each of the next three kinds of request.

    def may_share(self) -> bool:
        """Reports whether the calls of several tokens may share a request."""
        return self.connections.takes_batches and time.monotonic() >= self._unshared_until

    def mark_unshared(self) -> None:
        self._unshared_until = time.monotonic() + UNSHARED_SECONDS

    def may_mix(self) -> bool:
        """Reports whether the streams of a request may have their own tokens."""
        return time.monotonic() >= self._unmixed_until

    def mark_unmixed(self) -> None:
        self._unmixed_until = time.monotonic() + SPLIT_SECONDS

    def may_name(self) -> bool:
        """Reports whether the streams of a request may name their machines."""
        return time.monotonic() >= self._unnamed_until

    def mark_unnamed(self) -> None:
        self._unnamed_until = time.monotonic() + SPLIT_SECONDS


class _Poll:
    """The question to all nodes for their histories. It outlives the requests that wait for it."""

    def __init__(self, first: Node, stated: History) -> None:
        self.answers: Dict[Node, Optional[History]] = {first: stated}
        self.asked: Set[Node] = {first}
        self.done: Set[Node] = {first}  # with or without an answer
        self.changed, self.ended = Flag(), Flag()


class _ClusterLink(Link):
    """A link whose request only a node of the client's cluster runs."""

    def __init__(self, nodes: "Nodes", node: Node, patience: Patience,
                 interrupt: Interrupt) -> None:
        super().__init__(node.connections, patience, interrupt)
        self._nodes, self._node = nodes, node

    async def send(self, request: Request) -> Response:
        nodes, node = self._nodes, self._node
        wanted = nodes.wanted_history(node)
        if wanted is None:
            response = await super().send(request)
            if nodes.all == [node]:  # the name may get further addresses
                nodes.history = node.connections.history or nodes.history
            return response
        response = await self._send_for(wanted, request)
        stated = await self.stated_history() if response.status == 421 else None
        if not stated or stated.id == wanted:
            return response
        if not nodes.history or nodes.history.id != stated.id:
            await nodes.choose_cluster(node, stated, self.patience)
        if not nodes.history or nodes.history.id != stated.id:
            return response
        await self.prepare_next(MAX_PROBE_BYTES)
        return await self._send_for(stated.id, request)

    async def _send_for(self, history: str, request: Request) -> Response:
        headers = {**request.headers, "Raft-History": history}
        return await super().send(request._replace(headers=headers))


class Nodes:
    """Chooses the node for each machine.

    The client's own machine stays with the current node until that fails, or is silent while
    another answers. Other machines are spread over the nodes that are not down. A node that gives
    no answer is down for all machines; an error that it reports moves only that machine. Calls
    leave that node for the leader of their machine, once Leaders has found it.

    Each address of a name is a node. Until its first lookup, a URL has one node, which then takes
    the first address. A URL behind a proxy stays one node.
    """

    def __init__(self, settings: Settings, loop: Loop) -> None:
        tls = settings.tls

        def context() -> ssl.SSLContext:
            nonlocal tls
            tls = tls or ssl.create_default_context()  # once, as it reads all root certificates
            return tls

        self._settings, self._loop = settings, loop
        self._lock = threading.Lock()  # for changing all, current and probes
        self._by_url = [[self._first_node(url, context)] for url in settings.urls]
        self.all = [nodes[0] for nodes in self._by_url]  # it is replaced, never changed
        self.roots = [node.root for node in self.all]
        self.current = self.all[0]
        self._is_spread = False  # machines other than the client's own have been called
        self.history: Optional[History] = None  # of the client's cluster; None before any choice
        self._poll: Optional[_Poll] = None  # the one that runs

    def of(self, machine: Machine) -> Node:
        """Returns the node for the streams of a machine, and for its calls without a leader."""
        if machine.is_own:
            return self.current
        nodes, usable = self.all, self.usable()
        home = nodes[machine.place % len(nodes)]
        return home if home in usable else usable[machine.place // len(nodes) % len(usable)]

    def for_call(self, machine: Machine, is_local: bool, locates: bool = False) -> Node:
        """Returns the node for a call. is_local says that any node answers the call by itself.

        A call that locates a watch goes to the node of the machine's streams, as a resume does.
        """
        if not is_local:
            leader = machine.leader
            if leader and not leader.is_down and not leader.is_gone:
                return leader
        elif not locates and not machine.is_own and len(self.roots) > 1:
            usable = self.usable()
            return usable[machine.skips % len(usable)]
        return self.of(machine)

    def time_for(self, node: Node, left: float) -> float:
        """A node gets no more seconds than its callers have left, and if possible only half."""
        attempt = self._settings.attempt
        if left >= 2 * attempt:
            return attempt
        if self.has_others(node) and left > MIN_ATTEMPT_SECONDS:
            left = max(left / 2, MIN_ATTEMPT_SECONDS)
        return min(attempt, max(0.001, left))

    def wanted_history(self, node: Node) -> Optional[str]:
        """Returns the history that a request names, or None if the client has no other node."""
        return None if self.all == [node] else (self.history or NO_HISTORY).id

    def has_others(self, node: Node) -> bool:
        """Reports whether there is another node, or a lookup may be about to find one."""
        route = node.connections.route
        return len(self.all) > 1 or node.is_gone or not route.proxy and route.host.may_change()

    def usable(self) -> List[Node]:
        """Returns the nodes that are not down, or else all. It probes those that are down."""
        self._is_spread = True
        up = [node for node in self.all if not node.is_down]
        if len(up) < len(self.all):
            for node in self.all:
                if node.is_down and time.monotonic() >= node.recheck_at:
                    self._plan_recheck(node)
        return up or self.all

    def link(self, node: Node, patience: Patience, interrupt: Interrupt) -> Link:
        """Returns a link for a request whose response should begin soon."""
        node.connections.route.host.refresh()
        if self.has_others(node):
            is_known = node.connections.heard_at > node.left_at
            seconds, now = KNOWN_NODE_SECONDS if is_known else NEW_NODE_SECONDS, time.monotonic()
            patience.alarm = now + seconds, functools.partial(self._ring, node, now, seconds / 2)
        return _ClusterLink(self, node, patience, interrupt)

    async def choose_cluster(self, refusing: Node, stated: History, patience: Patience) -> None:
        """Asks all nodes for their histories, after one has refused that of a request."""
        poll = _Poll(refusing, stated)
        try:
            self._loop.start()
        except RuntimeError as error:  # in atexit, no thread can start
            if is_foreign(error):
                raise
            for node in self.all:
                if node is not refusing:
                    await self._ask(node, poll, Interrupt())
            return self._conclude(poll)
        with self._lock:
            if self._poll is None:
                self._loop.run(functools.partial(self._ask_all, poll), Interrupt())
                self._poll = poll
            poll = self._poll
        await patience.wait(poll.ended)

    def note(self, node: Node, problem: Problem, machine: Optional[Machine]) -> None:
        """Learns from a request that has failed. That may have been of no single machine."""
        if problem.is_mistake:
            node.mistake, node.mistaken_at = problem.message, time.monotonic()
        is_stranger = problem.code == "other_history"
        if is_stranger:
            problem.message = f"{node.describe('')}: {problem.message}"
            problem.other_addresses = len(self.all) - 1
        if problem.blames_node():
            if is_stranger or problem.code == "no_answer" and problem.is_outage():
                self._mark_down(node)
            if machine:
                self.leave(node, machine)

    def are_all_mistaken(self, since: float) -> bool:
        """Reports whether each URL has had a mistake at all addresses that take connections."""
        return all(any(node.mistaken_at >= since for node in nodes)
                   and all(max(node.mistaken_at, node.connections.unreached_at) >= since
                           for node in nodes)
                   for nodes in self._by_url)

    def explain(self, problem: Problem, since: float) -> Problem:
        """Adds to a missing answer a recent mistake at another node, which may be the cause."""
        mistakes = [node.mistake for node in self.all if node.mistaken_at >= since]
        if problem.code != "no_answer" or problem.is_mistake or not mistakes:
            return problem
        return problem.replace(message=f"{problem.message}; {mistakes[0]}")

    def leave(self, node: Node, machine: Machine) -> None:
        """Moves a machine to another node, unless another failure has done so."""
        node.connections.route.host.doubt()
        if machine.leader is node:
            machine.shun(node)
        if machine.is_own:
            self._advance(node)
            return
        if self.for_call(machine, True) is node:
            machine.skips += 1
        for _ in self.all:
            if self.of(machine) is node:
                machine.place += 1

    def _first_node(self, url: str, tls: Callable[[], ssl.SSLContext]) -> Node:
        root = re.sub("/v1(/machines/[^/]+)?$", "", url)
        route = Route(root, tls, self._settings.is_direct)
        if not route.proxy:
            route.host.on_change = functools.partial(self._set_addresses, route)
        return Node(root, url[len(root):], Connections(route, None))

    def _set_addresses(self, route: Route, addresses: List[Address]) -> None:
        """Gives a URL one node for each address. The requests under way at others go on."""
        with self._lock:
            i = [nodes[0].connections.route for nodes in self._by_url].index(route)
            first = self._by_url[i][0]
            first.connections.address = first.connections.address or addresses[0]
            old = {node.connections.address: node for node in self._by_url[i]}
            self._by_url[i] = [old.pop(address) if address in old
                               else Node(first.root, first.path, Connections(route, address))
                               for address in addresses]
            self.all = [node for nodes in self._by_url for node in nodes]
            for node in old.values():
                node.is_gone = True
                node.connections.close()
            if self.current.is_gone:
                self.current = min(self._by_url[i], key=lambda node: node.is_down)

    async def _ask_all(self, poll: _Poll) -> None:
        began = time.monotonic()
        try:
            with contextlib.suppress(InterruptedError):
                while not poll.done.issuperset(self.all):
                    poll.changed = Flag()
                    for node in set(self.all) - poll.asked:  # a lookup may add some
                        poll.asked.add(node)
                        interrupt = Interrupt()
                        self._loop.run(functools.partial(self._ask, node, poll, interrupt),
                                       interrupt)
                    seconds = MINORITY_SECONDS if self._is_settled(poll) else POLL_SECONDS
                    if not await Wait(poll.changed, began + seconds):
                        break
                self._conclude(poll)
        finally:
            with self._lock:
                self._poll = None
            poll.ended.set()

    async def _ask(self, node: Node, poll: _Poll, interrupt: Interrupt) -> None:
        patience = Patience(POLL_SECONDS, time.monotonic() + POLL_SECONDS)
        headers = {"Connection": "close", "Raft-History": NO_HISTORY.id}
        with contextlib.suppress(NoAnswer):
            # A proxy may pass only /v1. An empty batch has no effect.
            for request in (Request("GET", "/livez", None, headers),
                            Request("POST", "/v1/batch", b"", headers)):
                with Link(node.connections, patience, interrupt) as link:
                    await link.connect()
                    response = await link.send(request)
                    stated = await link.stated_history()
                    if stated or response.status == 200:
                        poll.answers[node] = stated
                        break
        poll.done.add(node)
        poll.changed.set()

    def _is_settled(self, poll: _Poll) -> bool:
        nodes = self.all
        answers = [poll.answers[node] for node in nodes if node in poll.answers]
        return is_settled(self.history or NO_HISTORY, answers, len(nodes))

    def _conclude(self, poll: _Poll) -> None:
        own, nodes = self.history or NO_HISTORY, self.all
        heard = [node for node in nodes if node in poll.answers]
        silent = [node.connections for node in nodes if node not in poll.answers]
        self.history = choose(own, [poll.answers[node] for node in heard],
                              sum((c.history or own).id == own.id for c in silent))
        if self.history.id != own.id:
            for connections in silent:  # such as the other family of localhost: it does not count
                connections.history = connections.history or NO_HISTORY
        for node in heard:
            stated = poll.answers[node]
            node.is_down = stated is not None and stated.id != self.history.id and len(nodes) > 1

    def is_stranger(self, node: Node) -> bool:
        """Reports whether a node that has just answered would refuse the client's requests."""
        own, its = self.history, node.connections.history
        return own is not None and its is not None and its.id != own.id and self.all != [node]

    def _mark_down(self, node: Node, successor: Optional[Node] = None) -> bool:
        """Reports whether that has moved any machine."""
        node.connections.route.host.doubt()
        if len(self.all) > 1 and not node.is_down:
            node.is_down, node.left_at = True, time.monotonic()
            node.recheck_at = node.left_at + RECHECK_SECONDS
        return self._advance(node, successor) or self._may_serve(node)

    def _may_serve(self, node: Node) -> bool:
        """Reports whether a node may have requests although it is not the current one."""
        return self._is_spread or node.is_gone or node.is_followed

    def _advance(self, node: Node, successor: Optional[Node] = None) -> bool:
        """Replaces the current node, by default with the next, if that is still this one."""
        with self._lock:
            if node is not self.current:
                return False
            node.left_at = time.monotonic()
            following = self.all[(self.all.index(node) + 1) % len(self.all)]
            self.current = successor if successor and not successor.is_gone else following
            return True

    def _ring(self, quiet: Node, since: float, lead: float) -> Optional[float]:
        """Is the alarm of a request. It rings again while a lookup may find further nodes."""
        may_change = quiet.connections.route.host.may_change()
        if self.all != [quiet]:
            self._doubt(quiet, since, lead)
        return time.monotonic() + NEW_NODE_SECONDS if may_change else None

    def _doubt(self, quiet: Node, since: float, lead: float) -> None:
        with self._lock:
            is_used = quiet is self.current or self._may_serve(quiet)
            if not is_used or quiet.connections.heard_at > since:
                return
            with Suppress(RuntimeError):  # in atexit, no thread can start
                for node in [quiet, *self.all]:
                    if node not in quiet.probes:
                        delay, interrupt = 0 if node is quiet else lead, Interrupt()
                        probe = functools.partial(self._probe, node, quiet, since, delay, interrupt)
                        self._loop.run(probe, interrupt)
                        quiet.probes[node] = interrupt

    async def _probe(self, node: Node, quiet: Node, since: float, delay: float,
                     own: Interrupt) -> None:
        """Moves the client to a node if that answers before the quiet one does."""
        try:
            with contextlib.suppress(InterruptedError):
                await Wait(Flag(), time.monotonic() + delay)
                if quiet.connections.heard_at > since:
                    return
                if not await self.lives(node, own):
                    return
                for interrupt in quiet.probes.copy().values():
                    interrupt.set()
                lives = quiet.connections.heard_at > since or quiet.connections.traffic.is_moving()
                if not lives and self._mark_down(quiet, node):
                    for interrupt in quiet.connections.active.copy():
                        interrupt.set()
        except NoAnswer as error:
            if error.is_mistake:
                self.note(node, lost(error), None)
        finally:
            with self._lock:
                quiet.probes.pop(node, None)

    def _plan_recheck(self, node: Node) -> None:
        interrupt = Interrupt()

        async def recheck() -> None:
            with contextlib.suppress(NoAnswer):
                await self.lives(node, interrupt)
            node.recheck_at = time.monotonic() + RECHECK_SECONDS

        node.recheck_at = time.monotonic() + self._settings.attempt + RECHECK_SECONDS
        with Suppress(RuntimeError):  # in atexit, no thread can start
            self._loop.run(recheck, interrupt)

    async def lives(self, node: Node, interrupt: Interrupt) -> bool:
        node.connections.route.host.refresh()
        # A client that only has streams would keep an idle connection to each node.
        headers = {"Connection": "close"} if self._is_spread else {}
        patience = Patience(self._settings.attempt, time.monotonic() + self._settings.attempt)
        with Link(node.connections, patience, interrupt) as link:
            await link.connect()
            response = await link.send(Request("GET", "/livez", None, headers))
            await link.read_all(MAX_PROBE_BYTES)
            is_usable = response.status < 500 and not self.is_stranger(node)
            node.is_down &= not is_usable
            return is_usable


def base_url(url: str, machine: Optional[str]) -> str:
    """Returns the URL below which a machine is served, or raises ValueError."""
    if not isinstance(url, str):
        raise TypeError(f"a client needs a URL or a list of URLs as str, got {type(url).__name__}")
    fault = _fault_of(url)
    if fault:
        shown = re.sub(r"(?s)^(\w+://)?.*@", r"\1***@", url)
        raise ValueError(f"{fault}, got {shown!r}")
    return url.rstrip("/") + ("/v1" if machine is None else f"/v1/machines/{segment(machine)}")


def _fault_of(url: str) -> Optional[str]:
    if re.match(r"\s*\w+://[^/]*@", url):
        return "a URL takes no user or password; pass a token"
    if re.search(r"(?i)^\w+://[^/]*,|,\s*https?:", url):
        return "pass several URLs as a list"
    with contextlib.suppress(ValueError):  # its message may have a part of a password
        parts = urllib.parse.urlsplit(url)
        if parts.scheme in ("http", "https") and parts.hostname and parts.port != 0:
            return None
    return "a URL has the form http://HOST:PORT or https://HOST:PORT"


def segment(name: str) -> str:
    """Returns the name of a function or a machine as a part of a path, or raises ValueError."""
    return urllib.parse.quote(checked_name(name), safe="")


def checked_name(name: str) -> str:
    if not isinstance(name, str) or name in ("", ".", ".."):
        raise ValueError(f"{name!r} is not a name")
    return name
