"""The deadlines of calls that are queued in the client, on the nodes of mock_nodes.py."""

import asyncio
import concurrent.futures
import contextvars
import pickle
import time
from typing import Any, Awaitable, Callable, List, Set
from unittest import mock

import tidelock
from mock_nodes import Cluster
from support import PATIENCE, Case
from tidelock import _lanes
from tidelock._nodes import DefaultTimeout

SHORT = DefaultTimeout(5)  # stands in for the default
CALLS, DELAY = 60, 0.1  # one call at a time, so all take longer than SHORT

user: "contextvars.ContextVar[str]" = contextvars.ContextVar("user", default="")

Start = Callable[[tidelock.AsyncClient, int], Awaitable[Any]]


async def as_user(client: tidelock.AsyncClient, i: int) -> Any:
    user.set(f"user{i}")
    return await client.on("tenant").query("get")


STARTS: List[Start] = [
    lambda client, i: client.call("put"),
    lambda client, i: client.query("get"),
    lambda client, i: client.on(f"m{i}").call("put", key=i),
    as_user,
]


class Queues(Case):
    def setUp(self) -> None:
        self.cluster = Cluster(1)
        self.cluster.delay = DELAY
        self.addCleanup(self.cluster.close)
        self.limit(MAX_BATCH_CALLS=1, MAX_LANE_FLIGHTS=1, MAX_FLIGHTS=1, SPARE_FLIGHTS=0)

    def limit(self, **limits: Any) -> None:
        patch = mock.patch.multiple(_lanes, **limits)
        patch.start()
        self.addCleanup(patch.stop)

    def client(self, timeout: float = SHORT) -> tidelock.AsyncClient:
        client = tidelock.AsyncClient(self.cluster.urls, token=user.get, timeout=timeout,
                                      attempt=PATIENCE)
        self.addCleanup(lambda: asyncio.run(client.close()))
        return client

    async def ends(self, client: tidelock.AsyncClient, start: Start) -> Set[str]:
        """Returns the different ways in which many calls have ended."""
        ends = await asyncio.gather(*(start(client, i) for i in range(CALLS)),
                                    return_exceptions=True)
        return {getattr(end, "code", repr(end)) if isinstance(end, BaseException) else "ok"
                for end in ends}

    def each(self, *ends: Awaitable[Set[str]]) -> List[Set[str]]:
        async def main() -> List[Set[str]]:
            return list(await asyncio.gather(*ends))

        return asyncio.run(main())

    def test_only_a_timeout_that_nobody_has_set_is_the_default(self) -> None:
        client = tidelock.Client(self.cluster.urls)
        self.assertIsInstance(pickle.loads(pickle.dumps(client.on("a"))).timeout, DefaultTimeout)
        client.timeout = 20
        self.assertNotIsInstance(client.timeout, DefaultTimeout)

    def test_outlast_the_default_deadline_while_answers_arrive(self) -> None:
        ends = self.each(*(self.ends(self.client(), start) for start in STARTS))
        self.assertEqual(ends, [{"ok"}] * len(STARTS))

    def test_do_so_too_if_they_wait_at_the_node(self) -> None:
        self.limit(MAX_BATCH_CALLS=CALLS)
        self.cluster.delay, self.cluster.most = 2, CALLS // 4
        self.assertEqual(self.each(self.ends(self.client(), STARTS[0])), [{"ok"}])

    def test_of_threads_do_so_too(self) -> None:
        client = self.connect(*self.cluster.urls, timeout=SHORT, attempt=PATIENCE)
        with concurrent.futures.ThreadPoolExecutor(CALLS) as pool:
            self.assertEqual(set(pool.map(client.call, ["put"] * CALLS)), {"default"})

    def test_do_not_outlast_a_deadline_that_the_caller_gives(self) -> None:
        given = int(SHORT)
        ends = self.each(self.ends(self.client(given), STARTS[0]),
                         self.ends(self.client(given), as_user),
                         self.ends(self.client(), lambda c, i: c.call("put", timeout=c.timeout)))
        self.assertEqual(ends, [{"ok", "no_answer"}] * 3)

    def test_end_when_answers_stop(self) -> None:
        async def stop_after_one(client: tidelock.AsyncClient, i: int) -> None:
            await client.call("put")
            self.cluster.stuck.add("default")

        with self.takes(SHORT, PATIENCE):
            self.assertEqual(self.each(self.ends(self.client(), stop_after_one)),
                             [{"ok", "no_answer"}])

    def test_of_a_silent_machine_end_although_another_answers(self) -> None:
        async def main() -> Set[str]:
            ends, began = asyncio.ensure_future(self.ends(client, as_user)), time.monotonic()
            while not ends.done():
                self.assertLess(time.monotonic() - began, PATIENCE / 2)
                await client.query("get", timeout=PATIENCE)
            return ends.result()

        self.limit(SPARE_FLIGHTS=1)
        self.cluster.stuck.add("tenant")
        client = self.client()
        self.assertEqual(asyncio.run(main()), {"no_answer"})
