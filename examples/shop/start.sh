#!/usr/bin/env bash
# start.sh DIR: builds the shop with the packages in DIR, and runs it until it is interrupted. The
# data stays in ./cluster.
set -euo pipefail
if (: </dev/tcp/127.0.0.1/8000) 2>/dev/null; then
	echo 'port 8000 is in use; does the shop run already?' >&2
	exit 1
fi
"$(dirname "$0")/build.sh" "$1"
cd "$(dirname "$0")"
site=http://127.0.0.1:8000
export RAFT_ENDPOINTS=127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103

stop() {
	trap '' INT
	jobs -p | xargs kill 2>/dev/null || true
	# In a process group of its own, a second Ctrl-C does not interrupt it.
	(set -m; tidelock down 2>&1 & wait) 2>/dev/null
}
trap stop EXIT
node --eval "require('./build/mocks.js').serve('$site')" &
tidelock up --config config.ini

if [ ! -e cluster/root.token ]; then
	./access.sh cluster # a node with an issuer takes no command before that
	stock() { RAFT_TOKEN=$(<cluster/root.token) tidelock call stock "$@"; }
	stock tea 350 20
	stock cups 1200 3
	stock samovar 25000 1
fi >/dev/null

PYTHONPATH=build RAFT_TOKEN=$(<cluster/worker.token) \
	python3 worker.py http://127.0.0.1:8101 http://127.0.0.1:8102 http://127.0.0.1:8103 &
echo "The shop is at $site. Ctrl-C stops it."
wait
