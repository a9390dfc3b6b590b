"""Runs the features that need Python. Reads a request from each line, and prints a number.

usage: features.py TIDELOCK_URL POSTGRES_URL

A request is ["sql", TEXT], ["rows"], or ["rate" or "delay", "tidelock" or "postgres", SECONDS] for
a job queue. The queue of Tidelock is examples/queue on the machine queue. That of PostgreSQL also
leases a job, and then deletes it.
"""

import asyncio
import importlib
import json
import statistics
import sys
import time
from typing import Any, Awaitable, Callable, Dict, List, Tuple

import tidelock

URL, POSTGRES = sys.argv[1:3]
WORKERS, PRODUCERS = 50, 25

PUSH = """with job as (insert into jobs (payload) values ($1) returning id)
          select pg_notify('jobs', '') from job"""
TAKE = """update jobs set due = now() + interval '30 s', attempts = attempts + 1
          where id = (select id from jobs where due is null order by priority desc, id
                      for update skip locked limit 1) returning id, attempts, payload"""
DONE = "delete from jobs where id = $1 and attempts = $2"

Push = Callable[[float], Awaitable[Any]]
Report = Callable[[float], None]  # is told the payload of each job that a worker gets
Work = Callable[[Report], Awaitable[None]]
Queue = Tuple[List[Push], List[Work], Callable[[], Awaitable[None]]]


async def tidelock_queue(producers: int) -> Queue:
    client = tidelock.AsyncClient(URL, machine="queue")

    async def work(report: Report) -> None:
        while True:
            job = await client.call("take", [], wait=60)
            if job:
                report(job["payload"])
                await client.call("done", [job["id"], job["token"]])

    return [lambda at: client.call("push", [at])] * producers, [work] * WORKERS, client.close


async def postgres_queue(producers: int) -> Queue:
    connect = importlib.import_module("asyncpg").connect
    connections = [await connect(POSTGRES) for _ in range(producers + WORKERS + 1)]
    pushed = asyncio.Semaphore(0)  # one listener wakes one worker for each job
    await connections[-1].add_listener("jobs", lambda *_: pushed.release())

    def pusher(connection: Any) -> Push:
        async def push(at: float) -> None:
            await connection.execute(PUSH, at)

        return push

    def worker(connection: Any) -> Work:
        async def work(report: Report) -> None:
            while True:
                job = await connection.fetchrow(TAKE)
                if job:
                    report(job["payload"])
                    await connection.execute(DONE, job["id"], job["attempts"])
                else:
                    await pushed.acquire()
        return work

    async def close() -> None:
        for connection in connections:
            connection.terminate()

    pushes = [pusher(c) for c in connections[:producers]]
    return pushes, [worker(c) for c in connections[producers:-1]], close


async def run_queue(what: str, system: str, seconds: float) -> float:
    """Returns the seconds for each job, or from a push to a blocked worker."""
    is_rate = what == "rate"
    make = tidelock_queue if system == "tidelock" else postgres_queue
    pushes, works, close = await make(PRODUCERS if is_rate else 1)
    delays: List[float] = []
    workers = [asyncio.ensure_future(w(lambda at: delays.append(time.time() - at))) for w in works]
    await asyncio.sleep(0.5)  # the workers block
    delays.clear()
    began = time.monotonic()

    async def produce(push: Push) -> int:
        count = 0
        while count == 0 or time.monotonic() < began + seconds:
            await push(time.time())
            await asyncio.sleep(0 if is_rate else 0.03)
            count += 1
        return count

    total: int = sum(await asyncio.gather(*map(produce, pushes)))
    while len(delays) < total:
        await asyncio.sleep(0.002)
    took = time.monotonic() - began
    await asyncio.sleep(0.2)  # the last jobs are done
    for worker in workers:
        worker.cancel()
    await asyncio.gather(*workers, return_exceptions=True)
    await close()
    return took / total if is_rate else statistics.median(delays)


def main() -> None:
    client, connection = tidelock.Client(URL), importlib.import_module("psycopg2").connect(POSTGRES)
    connection.autocommit = True
    cursor = connection.cursor()

    def sql(text: str) -> float:
        cursor.execute(text)
        return len(cursor.fetchall()) if cursor.description else 0

    handlers: Dict[str, Callable[..., float]] = {
        "sql": sql, "rows": lambda: len(client.query("rows", [1000])),
        "rate": lambda *args: asyncio.run(run_queue("rate", *args)),
        "delay": lambda *args: asyncio.run(run_queue("delay", *args)),
    }
    for line in sys.stdin:
        kind, *args = json.loads(line)
        print(handlers[kind](*args), flush=True)


main()
