#!/usr/bin/env bash
# What the whole is for, in half a minute: a leader that is killed, a cluster that goes on, and not a
# write lost, on three nodes of its own. If a cluster runs already, the script only writes and reads
# a few keys there. Exits with 0 only if all of it is so.
#
# CLUSTER_DIR is the directory of a cluster of `tidelock up`, and RAFT_ENDPOINTS names another. Its
# own nodes listen on PEER_PORT and API_PORT plus their ids, and their gateway on API_PORT.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
dir=${CLUSTER_DIR:-$root/cluster}
[ -x "$root/tidelock" ] || { echo "first: make" >&2; exit 1; }

up() { "$root/tidelock" up "$@" --dir "$dir"; }
client() { "$root/tidelock" "$@" --endpoints "$endpoints"; }
leader() { client status --timeout 500ms 2>/dev/null | awk '$2 == "leader" { print $1 }' | tail -1; }

# addresses prints where the nodes of the cluster serve clients; nothing if it does not run.
addresses() {
	{ up status 2>/dev/null || true; } | awk '$1 + 0 > 0 { printf "%s%s=%s", n++ ? "," : "", $1, $5 }'
}

# until_true SECONDS COMMAND…: tries until the command succeeds.
until_true() {
	local deadline=$((SECONDS + $1))
	shift
	until "$@"; do
		[ $SECONDS -lt $deadline ] || return 1
		sleep 0.05
	done
}

bold='' plain=''
[ ! -t 1 ] || bold=$'\033[1m' plain=$'\033[0m'
say() { printf '\n%s%s%s\n' "$bold" "$*" "$plain"; }
fail() { printf '\nFAILED: %s\n' "$*" >&2; up logs --lines 5 >&2; exit 1; }

# show COMMAND…: prints a client's command and what it prints.
show() {
	echo "$ tidelock $*"
	client "$@"
}

# expect WANT COMMAND…: fails unless the client prints just this.
expect() {
	local want=$1 got
	shift
	got=$(client "$@") || true
	echo "$ tidelock $*"
	echo "$got"
	[ "$got" = "$want" ] || fail "want $want"
}

# write PREFIX: puts 100 keys, and fails unless every one is acknowledged.
write() {
	local acknowledged
	acknowledged=$(seq 100 | sed "s/.*/put $1& value-of-$1&/" | client batch - | grep -c '^OK') || true
	echo "100 writes, $acknowledged acknowledged"
	[ "$acknowledged" = 100 ] || fail "a write was not acknowledged"
}

# other_leader: sets now to the leader, and succeeds if there is one that has not been killed.
other_leader() {
	now=$(leader)
	[ -n "$now" ] && [ "$now" != "$killed" ]
}

# same: all nodes have applied the same entries and come to the same state.
same() {
	client status --output json --timeout 500ms | tr ',' '\n' |
		awk -F: -v n=3 '/"applied_index"/ { i[$2]++ } /"digest"/ { d[$2]++ }
			END { for (k in i) for (s in d) if (i[k] == n && d[s] == n) exit 0; exit 1 }'
}

endpoints=$(addresses)
if [ -z "$endpoints" ]; then # nodes that were started by hand, or by Compose
	endpoints=${RAFT_ENDPOINTS:-127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103}
	client status --timeout 1s &>/dev/null || endpoints=
fi
if [ -n "$endpoints" ] && [[ $(client get demo 2>&1) = *unknown_query* ]]; then
	say "The cluster that runs is not a key-value store; the demo starts its own"
	endpoints=
fi
if [ -n "$endpoints" ]; then
	say "The cluster that runs already"
	show status
	say "A write goes to the leader, wherever it is sent, and is read back"
	for key in "demo-$$-"{a,b,c}; do
		show put "$key" "value-of-$key" || fail "a write was not acknowledged"
		expect "value-of-$key" get "$key"
		client del "$key" >/dev/null
	done
	say "The keys are deleted again. Without a cluster, the demo starts and kills nodes of its own."
	exit
fi

dir=$(mktemp -d)
trap 'up down >/dev/null; rm -rf "$dir"' EXIT
say "Three nodes, each a process of its own"
up --nodes 3 --base-port "${PEER_PORT:-29000}" --api-port "${API_PORT:-28100}" \
	--gateway "127.0.0.1:${API_PORT:-28100}" >/dev/null
endpoints=$(addresses)
show status

say "A write goes to the leader, wherever it is sent, and is read back"
show put greeting hello
expect hello get greeting
write before

killed=
until_true 15 other_leader || fail "no node leads"
killed=$now
say "The leader, node $killed, is killed (SIGKILL)"
up stop "$killed" --kill
begin=$(date +%s%N)
until_true 15 other_leader || fail "no other node has taken over"
echo "node $now leads $((($(date +%s%N) - begin) / 1000000)) ms later"
show status

say "Those that are left go on, and nothing is lost"
expect hello get greeting
write after
expect 201 query len

say "Node $killed comes back and catches up"
up start "$killed"
until_true 15 same || fail "the nodes do not come to the same state"
show status
expect value-of-after100 get after100 --read stale --target "$killed"

say "All nodes are killed, and started again"
for id in 1 2 3; do up stop $id --kill; done
up >/dev/null || fail "no leader"
expect 201 query len
expect value-of-before1 get before1

say "Nothing was lost."
