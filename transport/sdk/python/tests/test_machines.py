"""Views on real nodes. TIDELOCK_URLS serve the machines of TIDELOCK_MACHINES, which run app.lua."""

import asyncio
import os
import uuid

import tidelock
from support import PATIENCE, TOKENS, Case

URLS, MACHINES = os.environ["TIDELOCK_URLS"].split(), os.environ["TIDELOCK_MACHINES"].split()


class Views(Case):
    def test_each_machine_has_its_own_calls_and_streams(self) -> None:
        client = self.connect(*URLS, token=TOKENS["ann"])
        amounts = {machine: i + 1 for i, machine in enumerate(MACHINES)}
        counts = tidelock.StreamSet({m: client.on(m).follow("count", [self.name]) for m in amounts})
        self.assertEqual(dict(counts.next(PATIENCE) for _ in MACHINES), dict.fromkeys(MACHINES, 0))
        events = tidelock.StreamSet({m: client.on(m).watch(self.name) for m in MACHINES})
        for machine, amount in amounts.items():
            self.assertEqual(client.on(machine).call("add", [self.name, amount]), amount)
        self.assertEqual(dict(counts.next(PATIENCE) for _ in MACHINES), amounts)
        for _ in MACHINES:
            machine, event = events.next(PATIENCE)
            assert isinstance(event, tidelock.Event), event
            self.assertEqual(event.value, amounts[machine])
        self.assertEqual(client.query("count", [self.name]), 0)

    def test_a_missing_machine_ends_only_its_stream(self) -> None:
        client = self.connect(*URLS, token=TOKENS["ann"])
        counts = tidelock.StreamSet({m: client.on(m).follow("count", [self.name])
                                     for m in ("none", MACHINES[0])})
        got = {m: getattr(item, "code", item) for m, item in (counts.next(PATIENCE) for _ in "12")}
        self.assertEqual(got, {"none": "no_machine", MACHINES[0]: 0})
        client.on(MACHINES[0]).call("add", [self.name])
        self.assertEqual(counts.next(PATIENCE), (MACHINES[0], 1))

    def test_each_stream_needs_the_right_for_its_machine(self) -> None:
        client = self.connect(*URLS, token=TOKENS["bo"])  # who may use only the first
        counts = tidelock.StreamSet({m: client.on(m).follow("count", [self.name])
                                     for m in MACHINES[:2]})
        got = {m: getattr(item, "code", item) for m, item in (counts.next(PATIENCE) for _ in "12")}
        self.assertEqual(got, {MACHINES[0]: 0, MACHINES[1]: "forbidden"})

    def test_tasks_wait_on_each_machine(self) -> None:
        async def work(view: tidelock.AsyncClient, job: str) -> None:
            taken = asyncio.ensure_future(view.call("take", [self.name], wait=PATIENCE))
            async with view.watch(self.name) as events:
                await view.call("offer", [self.name, job])
                self.assertEqual(getattr(await events.next(PATIENCE), "value"), job)
            self.assertEqual(await taken, job)

        async def run() -> None:
            async with tidelock.AsyncClient(URLS, token=TOKENS["ann"], timeout=PATIENCE) as client:
                await asyncio.gather(*(work(client.on(m), m) for m in MACHINES))

        asyncio.run(run())


class Changes(Case):
    def new_machine(self) -> str:
        """Returns one of which no node keeps the changes of keys yet."""
        name = f"m{uuid.uuid4().hex}"
        self.connect(*URLS, token=TOKENS["root"]).create_machine(name, like=MACHINES[0])
        return name

    def test_a_watch_of_keys_has_the_next_change_whichever_node_leads(self) -> None:
        async def watch(machine: str) -> object:
            async with tidelock.AsyncClient(URLS, token=TOKENS["root"], machine=machine) as client:
                for _ in range(10):  # the client finds the leader
                    await client.call("add", ["earlier"])
                changes = client.watch_keys("n")
                await client.call("add", ["n"])
                return await changes.next(PATIENCE)

        for _ in range(3):
            self.assertIsInstance(asyncio.run(watch(self.new_machine())), tidelock.Change)

    def test_so_have_those_of_views_beside_later_watches_of_events(self) -> None:
        client = self.connect(*URLS, token=TOKENS["root"])
        views = [client.on(self.new_machine()) for _ in range(4)]
        changes = tidelock.StreamSet({view: view.watch_keys("n") for view in views})
        for view in views:
            events = view.watch("n")
            view.call("add", ["n"])
            self.assertIsInstance(events.next(PATIENCE), tidelock.Event)
        for _ in views:
            self.assertIsInstance(changes.next(PATIENCE)[1], tidelock.Change)

    def test_a_machine_is_created_and_dropped_again_and_again(self) -> None:
        client, name = self.connect(*URLS, token=TOKENS["root"]), f"m{self.name}"
        view = client.on(name)
        for _ in range(2):
            self.assertTrue(client.create_machine(name, like=MACHINES[0]))
            self.assertEqual(view.call("add", ["n"]), 1)
            self.assertFalse(client.create_machine(name, like=MACHINES[0]))
            self.assertEqual(view.call("add", ["n"]), 2)
            counts = view.follow("count", ["n"])
            self.assertEqual(counts.next(PATIENCE), 2)
            self.assertTrue(client.drop_machine(name))
            self.assertRaisesRegex(tidelock.Refused, "no_machine", counts.next, PATIENCE)
        self.assertFalse(client.drop_machine(name))
        self.assertRaisesRegex(tidelock.Refused, "no_machine", client.create_machine, name,
                               like="none")
