"""Reads the seconds of a lap from each line, and prints its calls a second.

usage: rate.py threads tidelock|psycopg2 URL transfer|read CALLERS ACCOUNTS MACHINE TOKENS
       rate.py asyncio tidelock|asyncpg URL transfer|read CALLERS ACCOUNTS MACHINE TOKENS

Only Tidelock uses MACHINE, TOKENS and the load lease. TOKENS is empty, or a file with a token on
each line. If the file has several tokens, each call is made for a random one of their users.
"""

import asyncio
import importlib
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from pathlib import Path
from typing import Any, Awaitable, Callable, List, Type

import tidelock

KIND, DRIVER, URL, LOAD = sys.argv[1:5]
CALLERS, ACCOUNTS = map(int, sys.argv[5:7])
MACHINE, TOKENS_PATH = sys.argv[7:9]

TOKENS = Path(TOKENS_PATH).read_text().split() if TOKENS_PATH else []
USER_TOKEN: ContextVar[str] = ContextVar("user_token")
IS_READ = LOAD != "transfer"
SQL = "select n from balances where id = $1" if IS_READ else "select transfer($1, $2, 1)"


def account() -> int:
    return random.randint(1, ACCOUNTS)


def sql_args() -> List[int]:
    return [account()] if IS_READ else [account(), account()]


def check(result: object) -> None:
    if not (isinstance(result, int) if IS_READ else result == "OK"):
        raise ValueError(f"a {LOAD} through {DRIVER} returned {result!r}")


def tidelock_caller(kind: "Type[tidelock.Client | tidelock.AsyncClient]") -> Callable[[], Any]:
    if len(TOKENS) < 2:
        return load_of(kind(URL, machine=MACHINE, token=TOKENS[0] if TOKENS else None))
    call = load_of(kind(URL, machine=MACHINE, token=USER_TOKEN.get))

    def call_for_user() -> Any:
        USER_TOKEN.set(random.choice(TOKENS))
        return call()
    return call_for_user


def load_of(client: "tidelock.Client | tidelock.AsyncClient") -> Callable[[], Any]:
    if LOAD == "lease":
        return lambda: client.query("balance", [account()], read="lease")
    if IS_READ:
        return lambda: client.query("balance", [account()])
    return lambda: client.call("transfer", [account(), account(), 1])


def psycopg2_caller() -> Callable[[], object]:
    connection = importlib.import_module("psycopg2").connect(URL)
    connection.autocommit = True
    cursor = connection.cursor()
    cursor.execute(f"prepare load as {SQL}")  # psycopg2 prepares nothing by itself
    execute = "execute load(%s)" if IS_READ else "execute load(%s, %s)"

    def call() -> object:
        cursor.execute(execute, sql_args())
        return cursor.fetchone()[0]
    return call


async def asyncpg_caller() -> Callable[[], Any]:
    connection = await importlib.import_module("asyncpg").connect(URL)
    return lambda: connection.fetchval(SQL, *sql_args())  # prepares the statement once


def with_threads() -> None:
    if DRIVER == "tidelock":
        callers = [tidelock_caller(tidelock.Client)] * CALLERS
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
        callers = [tidelock_caller(tidelock.AsyncClient)] * CALLERS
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
