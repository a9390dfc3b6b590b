"""Adds the number of the first argument to the ledger of the recommended set-up."""
import os
import ssl
import sys

import tidelock

shop = tidelock.Client(["https://db.example.org:8101"], machine="shop", token=os.environ["TOKEN"],
                       tls=ssl.create_default_context(cafile="certs/ca.pem"))
print(shop.call("add", [int(sys.argv[1])]))
