"""Restocks and sells items. TIDELOCK_URLS lists the nodes, with commas."""

import argparse
import os

import tidelock

from client import CLASS

LOCAL = "http://127.0.0.1:8101,http://127.0.0.1:8102,http://127.0.0.1:8103"


def sell(shop: CLASS, item: str, count: int) -> str:
    """Sells an item, and returns a message for the customer."""
    try:
        left = shop.buy(item, count)
    except tidelock.Refused as refusal:
        if refusal.code != "sold_out":
            raise
        return f"sorry, only {shop.left(item)} {item} left"
    return f"sold {count} {item}, {left} left"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["restock", "sell"])
    parser.add_argument("item")
    parser.add_argument("count", type=int)
    args = parser.parse_args()

    urls = os.environ.get("TIDELOCK_URLS", LOCAL).split(",")
    with tidelock.Client(urls) as client:
        shop = CLASS(client)
        if args.action == "restock":
            print(shop.restock(args.item, args.count), args.item, "in stock")
        else:
            print(sell(shop, args.item, args.count))


if __name__ == "__main__":
    main()
