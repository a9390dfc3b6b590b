"""Views of many machines, and creating and dropping machines, on the nodes of mock_nodes.py."""

import asyncio
import concurrent.futures
import contextvars
import gc
import pickle
import threading
import time
import tracemalloc
from typing import Any, Callable, Dict, List
from unittest import mock

import tidelock
from mock_nodes import Cluster
from support import PATIENCE, Case, eventually
from tidelock import _lanes

NAMES = [f"tenant-{i}" for i in range(1000)]

user: "contextvars.ContextVar[str]" = contextvars.ContextVar("user")


def client_threads() -> int:
    return sum(thread.name.startswith("tidelock") for thread in threading.enumerate())


class Mocked(Case):
    def setUp(self) -> None:
        self.cluster = Cluster(3)
        self.addCleanup(self.cluster.close)
        self.client = self.connect(*self.cluster.urls, attempt=PATIENCE, silence=10 * PATIENCE)

    def ends(self, kind: Any, code: str, call: Any, *args: Any, **options: Any) -> tidelock.Error:
        with self.assertRaises(kind) as caught:
            call(*args, **options)
        error: tidelock.Error = caught.exception
        self.assertEqual(error.code, code)
        return error


class WatchesOfKeys(Mocked):
    def connect_stream(self, stream: "tidelock.Stream[Any]") -> None:
        def is_online() -> bool:
            self.assertRaises(TimeoutError, stream.next, 0.01)
            return stream.online

        eventually(is_online)

    def test_stay_at_their_nodes_on_few_connections(self) -> None:
        names, streams = NAMES[:40], []
        for i, name in enumerate(names):
            streams.append(self.client.on(name).watch_keys(""))
            if i % 2:
                self.client.on(name).call("f")
            self.connect_stream(streams[-1])
        self.assertEqual(sorted(m for node in self.cluster.nodes for m in node.watched),
                         sorted(names))
        self.assertLess(len(self.client._engine().hub._groups), 12)

    def test_are_spread_and_resume_at_the_nodes_that_have_placed_them(self) -> None:
        for name in NAMES[:12]:
            view = self.client.on(name)
            with view.watch_keys(""):
                view.call("f")
            with view.watch_keys("", after="1.1") as resumed:
                self.connect_stream(resumed)
        watched = [node.watched for node in self.cluster.nodes]
        self.assertEqual((sum(map(len, watched)), all(watched)), (12, True))

    def test_stay_when_calls_move_and_leave_a_node_that_fails(self) -> None:
        first, second, _ = self.cluster.nodes
        engine, changes = self.client._engine(), self.client.watch_keys("")
        self.client.call("f")
        engine.nodes.leave(engine.nodes.current, engine.machines.own)
        self.connect_stream(changes)
        self.assertEqual((first.watched, second.watched), ({"default"}, set()))
        changes = self.client.watch_keys("")
        self.client.call("f")
        second.is_dead = True
        self.connect_stream(changes)


class Views(Mocked):
    def test_a_bad_name_is_refused_at_once(self) -> None:
        for name in "", "..", "a/b", "a?b", "a%2fb", "A", "7", "a\n", "é", "a" * 64:
            self.assertRaises(ValueError, self.client.on, name)
            self.assertRaises(ValueError, self.client.drop_machine, name)
            self.assertRaises(ValueError, self.client.create_machine, name, like="template")
            self.assertRaises(ValueError, self.client.create_machine, "a", like=name)
        self.assertRaises(TypeError, self.client.on, None)
        self.assertEqual(self.cluster.most_open, 0)

    def test_a_view_has_its_own_machine_and_index(self) -> None:
        client = self.connect(*self.cluster.urls, machine="shop")
        view = client.on("a")
        self.assertEqual((view.call("f"), view.on("b").query("f")), ("a", "b"))
        self.assertEqual((client.on("a").index, client.on("c").index, client.index), (7, 0, 0))
        self.assertEqual((client.query("f"), view.on("default").query("f")), ("shop", "default"))
        with pickle.loads(pickle.dumps(view)) as copy:
            self.assertEqual((copy.urls, copy.query("f")), (view.urls, "a"))

    def test_a_view_has_the_options_of_its_client(self) -> None:
        view = self.client.on("a")
        self.client.token = "t"
        self.assertEqual(view.token, "t")
        self.assertRaises(AttributeError, setattr, view, "token", "other")

    def test_closing_a_view_ends_only_its_streams(self) -> None:
        kept = self.client.on("a").follow("f")
        with self.client.on("a") as view:
            ended = view.follow("f")
            self.assertEqual((next(ended), next(kept)), ("a", "a"))
        self.assertEqual((list(ended), list(view.follow("f")), kept.online), ([], [], True))
        self.ends(tidelock.Refused, "cancelled", view.call, "f")
        self.assertEqual(self.client.on("a").call("f"), "a")
        self.client.close()
        self.assertEqual(list(kept), [])

    def test_idle_machines_are_forgotten(self) -> None:
        kept = self.client.on("kept")
        kept.call("f")
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        for i in range(100000):
            self.client.on(f"m{i}")
        gc.collect()
        self.assertLess(tracemalloc.get_traced_memory()[0], 4 << 20)
        self.assertEqual(self.client.on("kept").index, 7)


class Calls(Mocked):
    def test_tasks_write_to_all_machines_on_few_connections(self) -> None:
        async def write() -> None:
            async with tidelock.AsyncClient(self.cluster.urls[0], attempt=PATIENCE,
                                            timeout=PATIENCE) as client:
                for _ in range(2):
                    got = await asyncio.gather(*(client.on(name).call("f") for name in NAMES))
                    self.assertEqual(got, NAMES)
                lanes = client._engine().dispatcher._lanes
                eventually(lambda: not (lanes._lanes or lanes._counts or lanes._behind))

        asyncio.run(write())
        self.assertLess(self.cluster.most_open, 2 * (_lanes.MAX_FLIGHTS + _lanes.SPARE_FLIGHTS))
        self.assertEqual(self.cluster.sessions, len(NAMES))

    def test_threads_spread_machines_over_the_nodes(self) -> None:
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            calls = [pool.submit(self.client.on(name).call, "f") for name in NAMES]
        self.assertEqual([call.result() for call in calls], NAMES)
        self.assertGreater(min(len(node.called) for node in self.cluster.nodes), len(NAMES) / 10)

    def test_a_dead_node_is_found_once_and_used_again(self) -> None:
        node = self.cluster.nodes[1]
        node.is_dead = True
        self.assertEqual([self.client.on(n).call("f") for n in NAMES[:100]], NAMES[:100])
        self.assertEqual(node.unanswered, 1)
        node.is_dead = False
        eventually(lambda: all(self.client.on(n).query("f") for n in NAMES[:9])
                   and bool(node.called))

    def test_stuck_machines_hold_up_no_other(self) -> None:
        async def call(client: tidelock.AsyncClient, name: str, i: int) -> Any:
            user.set(f"tl.user{i}.1")
            return await client.on(name).query("f")

        async def run() -> None:
            async with tidelock.AsyncClient(self.cluster.urls[0], token=user.get, attempt=PATIENCE,
                                            timeout=2 * PATIENCE) as client:
                stuck = asyncio.gather(*(call(client, n, i) for n in names for i in range(50)))
                while self.cluster.waiting < _lanes.MAX_FLIGHTS:
                    await asyncio.sleep(0.01)
                others = asyncio.gather(*(call(client, n, i) for n in NAMES[:50] for i in range(3)))
                await asyncio.wait_for(others, PATIENCE / 2)
                self.cluster.released.set()
                self.assertEqual(set(await stuck), set(names))

        names = ["default", "a", "b"]
        self.cluster.stuck.update(names)
        asyncio.run(run())


class Streams(Mocked):
    def follow_all(self, names: List[str]) -> "tidelock.StreamSet[str, Any]":
        streams = tidelock.StreamSet({name: self.client.on(name).follow("f") for name in names})
        self.addCleanup(streams.close)
        self.assertEqual(dict(streams.next(PATIENCE) for _ in names), dict(zip(names, names)))
        return streams

    def test_one_thread_follows_all_machines_on_few_connections(self) -> None:
        threads = client_threads()
        streams = self.follow_all(NAMES)
        self.assertRaises(TimeoutError, streams.next, 0)
        eventually(lambda: self.cluster.open <= 8)
        self.assertLessEqual(client_threads(), threads + 1)
        self.assertGreater(sum(node.streams > 0 for node in self.cluster.nodes), 1)
        streams.close()
        self.assertEqual(list(streams), [])
        eventually(lambda: self.cluster.open == 0)

    def test_a_stream_that_joins_runs_few_others_again(self) -> None:
        streams = []
        for name in NAMES:
            streams.append(self.client.on(name).follow("f"))
            self.assertEqual(streams[-1].next(PATIENCE), name)
        runs = sum(self.cluster.runs.values())
        print(f"{len(NAMES)} streams, begun one by one, have run {runs} times")
        self.assertLess(runs, 12 * len(NAMES))
        eventually(lambda: self.cluster.open <= 8)

    def test_a_failing_stream_runs_no_other_again(self) -> None:
        streams = self.follow_all(NAMES[:3])
        self.cluster.leaderless.add("a")
        streams.add("a", self.client.on("a").follow("f"))
        while self.cluster.runs["a"] < 4:
            self.assertRaises(TimeoutError, streams.next, 0.05)
        self.cluster.leaderless.clear()
        self.assertEqual(streams.next(PATIENCE), ("a", "a"))
        self.assertEqual([self.cluster.runs[name] for name in NAMES[:3]], [1, 1, 1])

    def test_a_proxy_may_demand_a_request_for_each_machine(self) -> None:
        for node in self.cluster.nodes:
            node.hidden = "/v1/streams"
        self.follow_all(NAMES[:20])

    def test_a_node_without_such_a_proxy_is_preferred(self) -> None:
        for node in self.cluster.nodes[:2]:
            node.hidden = "/v1/streams"
        self.follow_all(NAMES[:50])
        eventually(lambda: self.cluster.open <= 8)

    def test_another_thread_ends_the_loop_of_a_set(self) -> None:
        streams = self.follow_all(NAMES[:2])
        streams.discard(NAMES[0])
        threading.Thread(target=self.client.close).start()
        self.assertRaises(StopIteration, streams.next, PATIENCE)


class MissingRoutes(Mocked):
    def check(self, kind: str, code: str, remedy: str) -> None:
        node = self.cluster.nodes[0]
        uses: Dict[str, Callable[[tidelock.Client], object]] = {
            "/v1/sessions": lambda client: client.call("add"),
            "/v1/batch": lambda client: client.query("count"),
            "/v1/streams": lambda client: client.follow("count").next(PATIENCE),
            "/v1/machines/a": lambda client: client.drop_machine("a"),
        }
        for path, use in uses.items():
            setattr(node, kind, path)
            client = self.connect(self.cluster.urls[0], attempt=1, timeout=0)
            self.assertIn(remedy, self.ends(tidelock.Refused, code, use, client).message)
        self.assertEqual(node.called, set())

    def test_a_node_is_said_to_be_too_old(self) -> None:
        self.check("lacks", "no_route", "0.9 or later")

    def test_a_proxy_is_told_to_pass_them(self) -> None:
        self.check("hidden", "no_answer", "must pass all routes")

    def test_a_stream_with_on_status_keeps_trying(self) -> None:
        node, errors = self.cluster.nodes[0], []
        node.hidden = "/v1/streams"
        client = self.connect(self.cluster.urls[0], attempt=0.1, timeout=0)
        stream = client.follow("count", on_status=lambda _, error: errors.append(error))
        self.assertRaises(TimeoutError, stream.next, 1)
        node.hidden = None
        self.assertEqual(stream.next(PATIENCE), "default")
        self.assertIn("must pass all routes", str(errors[0]))


class OldKeys(Mocked):
    def jumping(self, clock: str, seconds: float) -> tidelock.Client:
        """Returns a client for which a clock jumps between its first two attempts."""
        clocks = mock.Mock(time=time.time, monotonic=time.monotonic)
        patch, tokens = mock.patch("tidelock._outcomes.time", clocks), mock.Mock(return_value="t")
        setattr(clocks, clock, lambda: getattr(time, clock)() + seconds * (tokens.call_count > 1))
        patch.start()
        self.addCleanup(patch.stop)
        return self.connect(self.cluster.urls[0], token=tokens, attempt=PATIENCE)

    def test_a_command_is_not_repeated(self) -> None:
        for clock in "time", "monotonic":
            self.cluster.plan = ["lose", "answer"]
            call = self.jumping(clock, 3450).call
            error = self.ends(tidelock.Unknown, "key_forgotten", call, "f", key="k")
            self.assertEqual((error.key, self.cluster.plan), ("k", ["answer"]))

    def test_a_creation_is_not_repeated(self) -> None:
        self.cluster.lose.append("PUT")
        create = self.jumping("time", 3450).create_machine
        self.ends(tidelock.Unknown, "key_forgotten", create, "a", like="template")
        self.assertEqual(len(self.cluster.changes), 1)

    def test_a_younger_key_a_session_and_a_drop_are_repeated(self) -> None:
        for seconds, key in (3300, "k"), (9999, None):
            self.cluster.plan = ["lose"]
            self.assertEqual(self.jumping("time", seconds).call("f", key=key), "default")
        self.cluster.lose.append("DELETE")
        self.assertTrue(self.jumping("time", 9999).drop_machine("a", key="tidelock:drop:1"))

    def test_the_age_counts_from_an_attempt_that_may_be_applied(self) -> None:
        self.cluster.plan = ["wait", "answer", "lose", "answer"]
        self.assertEqual(self.jumping("time", 3500).call("f", key="k", wait=3600), "default")
        self.assertEqual(self.cluster.plan, [])


class Changes(Mocked):
    def test_create_and_drop_say_whether_they_have(self) -> None:
        client = self.client
        self.assertTrue(client.create_machine("a", like="template", max_size=9, replicas=1))
        self.assertEqual(self.cluster.changes[0][3],
                         {"like": "template", "max_size": 9, "replicas": 1})
        self.assertFalse(client.create_machine("a", like="template"))
        self.ends(tidelock.Refused, "exists", client.create_machine, "a", like="other")
        self.ends(tidelock.Refused, "no_machine", client.create_machine, "b", like="other")
        self.assertEqual((client.drop_machine("a"), client.drop_machine("a")), (True, False))
        self.assertRaises(ValueError, client.drop_machine, "a", key="own")

    def test_a_lost_answer_is_asked_for_again(self) -> None:
        self.cluster.lose += "PUT", "GET", "DELETE"
        self.assertTrue(self.client.create_machine("a", like="template"))
        self.assertTrue(self.client.drop_machine("a"))
        self.assertEqual((self.cluster.lose, self.cluster.created), ([], {}))

    def test_an_unknown_is_repeated_with_its_key(self) -> None:
        create, drop = self.client.create_machine, self.client.drop_machine
        self.cluster.lose.append("PUT")
        key = self.ends(tidelock.Unknown, "no_answer", create, "a", like="template", timeout=0).key
        self.assertTrue(create("a", like="template", key=key))
        self.cluster.lose.append("DELETE")
        key = self.ends(tidelock.Unknown, "no_answer", drop, "a", timeout=0).key
        self.assertTrue(create("a", like="template"))
        self.assertTrue(drop("a", key=key))
        self.assertIn("a", self.cluster.created)

    def test_a_repeated_creation_leaves_no_session_open(self) -> None:
        client = self.connect(self.cluster.urls[0], attempt=PATIENCE)
        for _ in range(3):
            client.create_machine("a", like="template")
            client.on("a").call("f")
        self.assertEqual((self.cluster.sessions, self.cluster.replaced), (3, 2))

    def test_a_new_machine_gets_a_new_session_and_index(self) -> None:
        async def run() -> None:
            async with tidelock.AsyncClient(self.cluster.urls[0], timeout=PATIENCE) as client:
                view = client.on("a")
                for sessions in 1, 2:
                    self.assertTrue(await client.create_machine("a", like="template"))
                    self.assertEqual((view.index, await view.call("f")), (0, "a"))
                    self.assertEqual(self.cluster.sessions, sessions)
                    self.assertTrue(await client.drop_machine("a"))

        asyncio.run(run())
