"""What the tests on a cluster of tenants share.

TIDELOCK_URLS are the nodes 1 to 3, and TIDELOCK_CLIENT is the command line for root.
TIDELOCK_ISSUER signs the claims that it is sent. Nodes pass on the claim tenant, and the claim org
opens a machine.
"""

import json
import os
import subprocess
import time
import urllib.request
import uuid

from support import PATIENCE, TOKENS, Case

URLS = os.environ["TIDELOCK_URLS"].split()


def login(**claims: object) -> str:
    issuer = os.environ["TIDELOCK_ISSUER"]
    usual = {"iss": issuer, "aud": "shop", "sub": "ann", "exp": int(time.time()) + 3600,
             "jti": uuid.uuid4().hex, "tenant": "a"}
    with urllib.request.urlopen(issuer, json.dumps({**usual, **claims}).encode()) as response:
        return str(response.read().decode())


def operate(*words: str) -> None:
    subprocess.run([os.environ["TIDELOCK_CLIENT"], *words, "--timeout", f"{PATIENCE}s"], check=True,
                   stdout=subprocess.DEVNULL, env={**os.environ, "RAFT_TOKEN": TOKENS["root"]})


class Tenants(Case):
    def setUp(self) -> None:
        super().setUp()
        self.root = self.connect(*URLS, token=TOKENS["root"])
        for name in "NEW_NODE_SECONDS", "KNOWN_NODE_SECONDS":  # however busy the host is
            self.patch(f"tidelock._nodes.{name}", PATIENCE)

    def new_machine(self) -> str:
        name = f"tenant-{uuid.uuid4().hex}"
        self.root.create_machine(name, like="tenant-0")
        return name
