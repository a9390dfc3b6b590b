"""Follows a query on each machine, and prints the most threads and connections that it has had.

Arguments: the URLs with commas, and the number of machines. The token is in RAFT_TOKEN. The
program ends when each stream has brought a later count than its first.
"""

import os
import sys
from typing import Dict, Set

import tidelock


def sockets() -> int:
    """Returns the number of TCP connections of this process."""
    with open("/proc/self/net/tcp", encoding="ascii") as table:
        inodes = {f"socket:[{line.split()[9]}]" for line in table}
    count = 0
    for entry in os.scandir("/proc/self/fd"):
        try:
            count += os.readlink(entry.path) in inodes
        except FileNotFoundError:  # it was closed meanwhile
            pass
    return count


def main() -> None:
    names = [f"tenant-{i + 1}" for i in range(int(sys.argv[2]))]
    first: Dict[str, int] = {}
    changed: Set[str] = set()
    threads = connections = 0
    with tidelock.Client(sys.argv[1].split(","), token=os.environ["RAFT_TOKEN"]) as client:
        with tidelock.StreamSet({n: client.on(n).follow("count") for n in names}) as streams:
            for items, (name, count) in enumerate(streams):
                if isinstance(count, tidelock.Refused):
                    raise count
                if count > first.setdefault(name, count):
                    changed.add(name)
                if items % 20 == 0:
                    threads = max(threads, len(os.listdir("/proc/self/task")))
                    connections = max(connections, sockets())
                if len(changed) == len(names):
                    break
    print(f"{threads} and {connections}")


main()
