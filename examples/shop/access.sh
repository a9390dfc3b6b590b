#!/usr/bin/env bash
# access.sh DIR: creates the users of a new cluster, writes their tokens into DIR, and turns access
# control on.
set -euo pipefail
umask 077

# Customers have the permissions of the user that is named after their issuer.
tidelock user add app --no-password
tidelock role grant app write --on command:place --on command:change --on command:pay \
	--on command:remove --on query:products --on query:order --on query:mine
tidelock user quota app --connections 32
tidelock machine set default --max-size 256MiB

tidelock user add worker --no-password
tidelock role grant worker write --on query:to_ship --on command:ship
tidelock token create worker >"$1/worker.token"

tidelock user add root --role admin --no-password
tidelock token create root >"$1/root.new"
tidelock access enable
mv "$1/root.new" "$1/root.token" # last, because start.sh takes it for the end of this script
