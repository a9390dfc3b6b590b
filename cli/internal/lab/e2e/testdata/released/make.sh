#!/usr/bin/env bash
# make.sh PROGRAMS STORE RELEASE: makes the data set STORE-RELEASE.tar.gz with the raft-node,
# raft-client and tidelock in the directory PROGRAMS. Needs the ports 21301 to 21304 and 21401 to
# 21404 of 127.0.0.1 and about a minute. README.md says what is in a data set.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
programs=$(cd "$1" && pwd)
store=$2
release=$3
rounds=${ROUNDS:-700} # of 16 writes: logs are cut after 10,000 entries

dir=$(mktemp -d)
declare -A pids=()
finish() {
	kill "${pids[@]}" 2>/dev/null || true
	rm -rf "$dir"
}
trap finish EXIT
mkdir "$dir/$store"
cd "$dir"
cp "$here"/v[12].lua .
export RAFT_BASE_PORT=21300 RAFT_CLUSTER=corpus
export RAFT_ENDPOINTS=127.0.0.1:21401,127.0.0.1:21402,127.0.0.1:21404,127.0.0.1:21403

client() { "$programs/raft-client" "$@"; }

# node ID FLAG…: starts a node.
node() {
	local id=$1 flags=()
	shift
	[ "$store" != wal ] || flags=(--store.wal.segment 256KiB)
	"$programs/raft-node" --id "$id" --data "$store/node$id" --store "$store" --script v1.lua \
		--api-listen "127.0.0.1:2140$id" --snapshot-entries 1000 "${flags[@]}" "$@" >"log$id" 2>&1 &
	pids[$id]=$!
}

# stop SIGNAL ID: ends a node.
stop() {
	kill "-$1" "${pids[$2]}"
	wait "${pids[$2]}" || [ "$1" = KILL ]
	unset "pids[$2]"
}

# until_true COMMAND…: tries for ten seconds.
until_true() {
	for _ in {1..100}; do
		"$@" >/dev/null 2>&1 && return
		sleep 0.1
	done
	echo "not within ten seconds: $*" >&2
	return 1
}

votes() { client cluster members | grep -qE "^$1 +voter"; }
value() { sed 's/.*"value":"\{0,1\}\([^",]*\).*/\1/'; }

node 1 --peers 2,3
node 2 --peers 1,3
node 3 --peers 1,2
until_true client put a 1

writers=()
for w in {1..16}; do
	seq "$rounds" | sed "s/.*/put p$w &/" | client batch - >"written$w" &
	writers+=($!)
done
wait "${writers[@]}"
for k in {1..100}; do echo "put k$k value-of-$k"; done | client batch - >/dev/null
client put text 'ümläut "quotes"'
client put told later # emits an event
client call kinds
client call keep x kept
client del k100

now=$(client call now --output json | value)
client call remind $((now + 90000)) soon # is due when the data are next opened
client call remind 4102444800000 in2100 --output json | value >"$store/timer"
client script push v2.lua
client call keep y new

client cluster add 4 127.0.0.1:21304
node 4 --join 1,2,3
until_true votes 4
client cluster remove 3
sleep 0.5 # node 3 hears of it
stop TERM 3
client cluster snapshot save "$store/backup.snap"
client put after backup
client put last 'of all'
sleep 1.5 # the nodes compare their digests
stop TERM 1
stop TERM 2
stop KILL 4

rm -r "$store/node3"
echo "$rounds" >"$store/last"
for id in 1 2 4; do "$programs/tidelock" log replay "$store/node$id"; done | tee "$store/replayed"
tar -czSf "$here/$store-$release.tar.gz" "$store"
