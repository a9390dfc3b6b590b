"""Ships the orders that are paid. Several workers may run at once.

usage: RAFT_TOKEN=… python3 worker.py URL…
"""

import asyncio
import os
import sys

import tidelock
from shop import AsyncShopClient, Order


async def book_parcel(order: Order) -> str:
    """Ask your carrier here. An order can come twice, so make its id the key of the request."""
    return f"P{order['id']:06}"


async def ship(shop: AsyncShopClient, order: Order) -> None:
    parcel = await book_parcel(order)
    if await shop.ship(order["id"], parcel):
        print(f"shipped order {order['id']} as {parcel}", flush=True)


async def main() -> None:
    async with tidelock.AsyncClient(sys.argv[1:], token=os.environ["RAFT_TOKEN"]) as client:
        shop = AsyncShopClient(client)
        while True:
            try:
                # The list is state, so it also has what was paid while no worker ran.
                async for orders in shop.follow_to_ship():
                    await asyncio.gather(*(ship(shop, order) for order in orders))
            except Exception as error:  # of the cluster or the carrier
                print(f"{error}; reading the list again", file=sys.stderr)
                await asyncio.sleep(1)


if __name__ == "__main__":
    asyncio.run(main())
