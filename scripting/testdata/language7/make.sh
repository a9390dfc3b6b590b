#!/usr/bin/env bash
# make.sh PROGRAMS: records switches.lua with the programs of commit b96e3fc, and of no other.
#
#   results.jsonl   what tidelock run printed for each call: result, steps, bytes and digest
#   node.tar.gz     the data directory of a node that carried out the calls
#   replayed        what tidelock log replay printed for it
set -euo pipefail
PATH=$(cd "$1" && pwd):$PATH
cd "$(dirname "$0")"
tidelock version | grep -q b96e3fc

tidelock run switches.lua <calls.jsonl >results.jsonl

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
raft-node --id 1 --data "$dir/node" --script switches.lua --store.wal.segment 256KiB 2>/dev/null &
for call in $(tr -d '[]"' <calls.jsonl); do raft-client call "$call" --timeout 20s || true; done
raft-client call none || true # makes the node store that the last call is committed
kill $!
wait
tidelock log replay "$dir/node" >replayed
tar -czf node.tar.gz --owner 0 --group 0 -C "$dir" node
