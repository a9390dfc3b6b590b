"""crowd.py URL FILE: each token in a file follows the query mine, all with one client.

cli/internal/lab/e2e/sdk_crowd_test.go runs it, and describes its output.
"""

import asyncio
import contextlib
import contextvars
import os
import sys
import uuid
from typing import Any, List, Optional

import tidelock

PATIENCE = 60
URL, FILE = sys.argv[1:]
RUN = uuid.uuid4().hex

token: "contextvars.ContextVar[str]" = contextvars.ContextVar("token")


class User:
    def __init__(self, client: tidelock.AsyncClient, secret: str) -> None:
        self.client, self.secret, self.name = client, secret, secret.split(".")[1]
        self.outages: "asyncio.Queue[str]" = asyncio.Queue()
        token.set(secret)
        self.stream = client.follow("mine", [RUN], on_status=self.note)

    def note(self, is_online: bool, error: Optional[tidelock.Error]) -> None:
        if error:
            self.outages.put_nowait(error.code)

    async def expect(self, count: int) -> None:
        token.set(self.secret)
        if count:
            await self.client.call("add", [RUN])
        got = await self.stream.next(PATIENCE)
        assert got == f"{self.name} {count}" and self.outages.empty(), (self.name, got)

    async def reconnect(self) -> None:
        """A stream that has had its item, and then lost a shared request, connects when read."""
        token.set(self.secret)
        while not self.stream.online:
            with contextlib.suppress(TimeoutError):
                await self.stream.next(0.05)


def files() -> int:
    return len(os.listdir("/proc/self/fd"))


async def main(secrets: List[str]) -> None:
    async with tidelock.AsyncClient(URL, token=token.get, attempt=PATIENCE, timeout=PATIENCE,
                                    silence=PATIENCE) as client:
        before = files()
        *others, revoked = users = [User(client, secret) for secret in secrets]
        await asyncio.gather(*(user.expect(0) for user in users))
        await asyncio.gather(*(user.reconnect() for user in users))
        print(files() - before, flush=True)
        token.set(revoked.secret)
        reading: "asyncio.Future[Any]" = asyncio.ensure_future(revoked.stream.next())
        print(await revoked.outages.get(), flush=True)
        await asyncio.get_running_loop().run_in_executor(None, sys.stdin.readline)
        await asyncio.gather(*(user.expect(1) for user in others))
        assert reading.cancel(), "the revoked user has got an item"
        print(len(others), "served", flush=True)


with open(FILE) as file:
    asyncio.run(main(file.read().split()))
