#!/usr/bin/env bash
# Types the commands of a first day, with the programs of `make build`. They use the default ports, so
# the script runs in a network namespace and a directory of its own. Needs curl, ip and unshare.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --map-root-user --net "$0" inside
ip link set lo up
cd "$(dirname "$0")/../../../.."
. .ci/checks

work=$(mktemp -d)
cp --parents Makefile examples/demo.sh tidelock raft-node raft-client "$work"
cd "$work"
PATH=$work:$PATH
unset MAKEFLAGS NODES
export no_proxy='*' RAFT_TIMEOUT=60s

clean_up() {
	local code=$?
	set +e
	((code == 0)) || tidelock up logs
	tidelock down >/dev/null
	jobs -p | xargs -r kill
	wait
	rm -rf "$work"
	echo "up: $passed passed, $((code != 0)) failed"
}
trap clean_up EXIT

make() { command make --no-print-directory --assume-old=build "$@"; }
pids() { { tidelock up status || true; } | awk '{ print $3 }'; }
# again PATTERN COMMAND…: prints, repeated if a busy machine has caused an election.
again() { eventually prints "$@"; }

prints 'up: the gateway is at 127.0.0.1:8001' make cluster
again '"value":"OK"' curl -X POST -d '{"key":"hello","value":"world"}' http://127.0.0.1:9002/set
again '"value":"world"' curl 'http://127.0.0.1:9002/get?key=hello'
again '"value":(true|false)' curl 'http://127.0.0.1:9002/del?key=hello'
again '"value":null' curl 'http://127.0.0.1:8001/get?key=hello'
pass "make cluster; /set, /get and /del on port 9002"

before=$(pids)
prints 'value-of-demo' make demo
[ "$(pids)" = "$before" ] || fail "make demo has replaced a process"
again '^0$' raft-client query len
again 'gateway' make status
quietly make stop
! make status &>/dev/null || fail "the cluster runs after make stop"
pass "make demo on that cluster kills nothing, and leaves no keys"

prints 'Nothing was lost' make demo
pass "make demo without a cluster"

printf 'base_address = 127.0.0.1\nbase_port = 9001\npersistent_state_path = raft_state/\n' >config.ini
prints '127.0.0.1:9001.*127.0.0.1:9005' tidelock up --config config.ini
again '^5 voters' raft-client cluster status
[ -d raft_state/node5 ] || fail "node 5 has no data in raft_state"
quietly tidelock down
pass "a file of three keys gives five nodes on 9001 to 9005"

rm -r raft_state
for id in 1 2 3; do raft-node --config config.ini --id $id --election 150ms 2>$id.log & done
for id in 1 2 3; do eventually tidelock ready 127.0.0.1:810$id; done
tidelock gateway --config config.ini --drain-delay 0s 2>gateway.log &
eventually grep 'WARN.*a cluster of its own' 3.log
eventually grep 'WARN.*a gateway does not mix' gateway.log
prints 'different clusters.* 503$' curl -sw ' %{http_code}' -d '["k",1]' 127.0.0.1:8001/set
pass "started singly, with --election 150ms, its nodes warn, and a gateway does not mix them"
