"""Prints the calls a second of one lap.

usage: rate.py threads|asyncio tidelock|postgres HOST:PORT transfer|read CALLERS ACCOUNTS WARM LAP
"""

import asyncio
import importlib
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Awaitable, Callable, List

import tidelock

KIND, SYSTEM, ADDRESS, LOAD = sys.argv[1:5]
CALLERS, ACCOUNTS = map(int, sys.argv[5:7])
WARM_UP, LAP = map(float, sys.argv[7:9])

DATABASE = f"postgresql://postgres@{ADDRESS}"
IS_READ = LOAD == "read"
SQL = "select n from balances where id = %s" if IS_READ else "select transfer(%s, %s, 1)"


def account() -> int:
    return random.randint(1, ACCOUNTS)


def sql_args() -> List[int]:
    return [account()] if IS_READ else [account(), account()]


def tidelock_caller(client: "tidelock.Client | tidelock.AsyncClient") -> Callable[[], Any]:
    if IS_READ:
        return lambda: client.query("balance", [account()])
    return lambda: client.call("transfer", [account(), account(), 1])


def postgres_caller() -> Callable[[], object]:
    connection = importlib.import_module("psycopg").connect(DATABASE, autocommit=True)
    return lambda: connection.execute(SQL, sql_args()).fetchone()


async def async_postgres_caller() -> Callable[[], Awaitable[object]]:
    psycopg = importlib.import_module("psycopg")
    connection = await psycopg.AsyncConnection.connect(DATABASE, autocommit=True)

    async def call() -> object:
        return await (await connection.execute(SQL, sql_args())).fetchone()
    return call


def with_threads() -> float:
    if SYSTEM == "tidelock":
        callers = [tidelock_caller(tidelock.Client(f"http://{ADDRESS}"))] * CALLERS
    else:
        callers = [postgres_caller() for _ in range(CALLERS)]

    def lap(seconds: float) -> float:
        def repeat(call: Callable[[], object]) -> int:
            count = 0
            while count == 0 or time.monotonic() < begin + seconds:
                call()
                count += 1
            return count

        begin = time.monotonic()
        with ThreadPoolExecutor(CALLERS) as pool:
            return sum(pool.map(repeat, callers)) / (time.monotonic() - begin)

    lap(WARM_UP)
    return lap(LAP)


async def with_asyncio() -> float:
    if SYSTEM == "tidelock":
        callers = [tidelock_caller(tidelock.AsyncClient(f"http://{ADDRESS}"))] * CALLERS
    else:
        callers = [await async_postgres_caller() for _ in range(CALLERS)]

    async def lap(seconds: float) -> float:
        async def repeat(call: Callable[[], Awaitable[object]]) -> int:
            count = 0
            while count == 0 or time.monotonic() < begin + seconds:
                await call()
                count += 1
            return count

        begin = time.monotonic()
        counts: List[int] = await asyncio.gather(*map(repeat, callers))
        return sum(counts) / (time.monotonic() - begin)

    await lap(WARM_UP)
    return await lap(LAP)


print(asyncio.run(with_asyncio()) if KIND == "asyncio" else with_threads())
