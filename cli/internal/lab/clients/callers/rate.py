"""Reads the seconds of a lap from each line, and prints its calls a second.

usage: rate.py threads tidelock|psycopg2 HOST:PORT transfer|read CALLERS ACCOUNTS
       rate.py asyncio tidelock|asyncpg HOST:PORT transfer|read CALLERS ACCOUNTS

Tidelock also takes several addresses with commas between them, and the load lease.
"""

import asyncio
import importlib
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Awaitable, Callable, List

import tidelock

KIND, DRIVER, ADDRESS, LOAD = sys.argv[1:5]
CALLERS, ACCOUNTS = map(int, sys.argv[5:7])

DATABASE = f"postgresql://postgres@{ADDRESS}?sslmode=disable"
URLS = [f"http://{address}" for address in ADDRESS.split(",")]
IS_READ = LOAD != "transfer"
SQL = "select n from balances where id = $1" if IS_READ else "select transfer($1, $2, 1)"


def account() -> int:
    return random.randint(1, ACCOUNTS)


def sql_args() -> List[int]:
    return [account()] if IS_READ else [account(), account()]


def check(result: object) -> None:
    if not (isinstance(result, int) if IS_READ else result == "OK"):
        raise ValueError(f"a {LOAD} through {DRIVER} returned {result!r}")


def tidelock_caller(client: "tidelock.Client | tidelock.AsyncClient") -> Callable[[], Any]:
    if LOAD == "lease":
        return lambda: client.query("balance", [account()], read="lease")
    if IS_READ:
        return lambda: client.query("balance", [account()])
    return lambda: client.call("transfer", [account(), account(), 1])


def psycopg2_caller() -> Callable[[], object]:
    connection = importlib.import_module("psycopg2").connect(DATABASE)
    connection.autocommit = True
    cursor = connection.cursor()
    cursor.execute(f"prepare load as {SQL}")  # psycopg2 prepares nothing by itself
    execute = "execute load(%s)" if IS_READ else "execute load(%s, %s)"

    def call() -> object:
        cursor.execute(execute, sql_args())
        return cursor.fetchone()[0]
    return call


async def asyncpg_caller() -> Callable[[], Any]:
    connection = await importlib.import_module("asyncpg").connect(DATABASE)
    return lambda: connection.fetchval(SQL, *sql_args())  # prepares the statement once


def with_threads() -> None:
    if DRIVER == "tidelock":
        callers = [tidelock_caller(tidelock.Client(URLS))] * CALLERS
    else:
        callers = [psycopg2_caller() for _ in range(CALLERS)]

    def repeat(call: Callable[[], object]) -> int:
        count = 0
        while count == 0 or time.monotonic() < begin + seconds:
            check(call())
            count += 1
        return count

    with ThreadPoolExecutor(CALLERS) as pool:
        for line in sys.stdin:
            begin, seconds = time.monotonic(), float(line)
            print(sum(pool.map(repeat, callers)) / (time.monotonic() - begin), flush=True)


async def with_asyncio() -> None:
    if DRIVER == "tidelock":
        callers = [tidelock_caller(tidelock.AsyncClient(URLS))] * CALLERS
    else:
        callers = [await asyncpg_caller() for _ in range(CALLERS)]

    async def repeat(call: Callable[[], Awaitable[object]]) -> int:
        count = 0
        while count == 0 or time.monotonic() < begin + seconds:
            check(await call())
            count += 1
        return count

    while line := await asyncio.get_running_loop().run_in_executor(None, sys.stdin.readline):
        begin, seconds = time.monotonic(), float(line)
        counts: List[int] = await asyncio.gather(*map(repeat, callers))
        print(sum(counts) / (time.monotonic() - begin), flush=True)


if KIND == "asyncio":
    asyncio.run(with_asyncio())
else:
    with_threads()
