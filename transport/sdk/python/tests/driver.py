"""Carries out the tasks of the common cases, one for each line of its input.

It prints a line for each result, and "." after each task. With the argument asyncio, it uses
AsyncClient. cli/internal/lab/e2e/sdk_driver_test.go describes the tasks.
"""

import asyncio
import concurrent.futures
import json
import pathlib
import ssl
import sys
from typing import Any, AsyncIterator, Callable, Dict, List

import tidelock

Task = Dict[str, Any]

IS_ASYNC = sys.argv[1:] == ["asyncio"]


def show(item: object) -> None:
    if isinstance(item, tidelock.Event):
        print(item.topic, json.dumps(item.value), item.id)
    elif isinstance(item, tidelock.Change):
        print(item.op, item.key, json.dumps(item.value), item.id)
    elif isinstance(item, tidelock.Lost):
        print("lost", item.id)
    else:
        print(json.dumps(item, separators=(",", ":"), sort_keys=True))


def client_for(task: Task) -> Any:
    options = dict(task["Options"])
    if "token_file" in options:
        options["token"] = pathlib.Path(options.pop("token_file")).read_text
    if "ca" in options:
        options["tls"] = ssl.create_default_context(cafile=options.pop("ca"))
    return (tidelock.AsyncClient if IS_ASYNC else tidelock.Client)(task["URLs"], **options)


async def invoke(method: Callable[..., Any], *args: object, **options: object) -> Any:
    if IS_ASYNC:
        return await method(*args, **options)
    return await asyncio.get_running_loop().run_in_executor(None, lambda: method(*args, **options))


async def items(iterator: Any) -> AsyncIterator[Any]:
    if IS_ASYNC:
        async for item in iterator:
            yield item
        return
    end = object()
    while (item := await invoke(next, iterator, end)) is not end:
        yield item


async def crowd(client: Any, task: Task) -> None:
    async def caller() -> List[int]:
        return [await invoke(client.call, task["Name"], task["Args"]) for _ in range(task["Count"])]

    results = await asyncio.gather(*(caller() for _ in range(task["Callers"])))
    show(len({result for some in results for result in some}))


async def follow_many(client: Any, task: Task) -> None:
    async def follower(name: str) -> None:
        counts = client.follow(task["Name"], [name])
        async for count in items(counts):
            print(name, count)
            if count:
                counts.close()

    await asyncio.gather(*(follower(name) for name in task["Args"]))


async def stream(client: Any, task: Task) -> None:
    options, verb = dict(task["With"]), task["Verb"]
    if options.pop("status", False):
        options["on_status"] = lambda online, _: print("online" if online else "offline")
    args = [task["Args"]] if verb in ("follow", "pages") else []
    count = 0
    async for item in items(getattr(client, verb)(task["Name"], *args, **options)):
        show(item)
        count += 1
        if count == task["Count"]:
            break


async def carry_out(client: Any, task: Task) -> None:
    verb = task["Verb"]
    if task["On"]:
        client = client.on(task["On"])
    if verb == "index":
        show(client.index)
    elif verb in ("call", "query"):
        show(await invoke(getattr(client, verb), task["Name"], task["Args"], **task["With"]))
    else:
        run = {"crowd": crowd, "follow_many": follow_many}.get(verb, stream)
        await run(client, task)


async def main() -> None:
    loop = asyncio.get_running_loop()
    loop.set_default_executor(concurrent.futures.ThreadPoolExecutor(200))
    clients: Dict[str, Any] = {}
    while line := await loop.run_in_executor(None, sys.stdin.readline):
        task = json.loads(line)
        try:
            name = json.dumps([task["URLs"], task["Options"]])
            clients[name] = clients.get(name) or client_for(task)
            await carry_out(clients[name], task)
        except (TypeError, ValueError) as error:
            print("invalid", error)
        except tidelock.Error as error:
            print(type(error).__name__, error.code, error.key)
        print(".")


asyncio.run(main())
