#!/usr/bin/env bash
# test.sh [COMMIT]: runs docker-compose.yml under writes while nodes stop, move and are cut off. Then
# it follows docs/operate/fixed-ids.md, and upgrades a cluster of the released version, COMMIT. Before
# that, it grows and shrinks the cluster of discover.yml; ONLY=discovery ends there, and ONLY=flags
# after the first test, of the health check. Needs Docker with Compose, curl, jq and haproxy, but no
# registry. It uses a project and images of its own, and removes them. GATEWAY_PORT= chooses a free
# port instead of 8001.
set -euo pipefail
cd "$(dirname "$0")/../.."
. .ci/checks

released=${1:-$(sed -n 's/^RELEASED := .* //p' Makefile)}
project=tidelock-test-$$
work=$(mktemp -d)
nodes=(1 2 3 4 5)
writers=()
export TIDELOCK_IMAGE=$project:new COMPOSE_HTTP_TIMEOUT=300
export NODE1_PORT='' NODE2_PORT='' NODE3_PORT='' NODE4_PORT='' NODE5_PORT='' NODE6_PORT=''
export HAPROXY_IMAGE=$project:haproxy BALANCER_PORT='' TIDELOCK_CERTS=$work/certs
files=(-f docker-compose.yml -f examples/docker/isolated.yml)
scheme=http
tool=(docker compose)
docker compose version &>/dev/null || tool=(docker-compose)

compose() { "${tool[@]}" -p $project "${files[@]}" "$@"; }

clean_up() {
	local code=$?
	set +e
	((${#writers[@]} == 0)) || kill "${writers[@]}"
	((code == 0)) || compose logs --no-color --tail 30
	{
		docker ps -aq -f label=$project | xargs -r docker rm --force --volumes
		COMPOSE_PROFILES=node6,balancer,five compose down --volumes --timeout 0
		docker network rm ${project}_minority
		docker rmi $project:new $project:old $project:haproxy
	} &>/dev/null
	rm -rf "$work"
	echo "docker: $passed passed, $((code != 0)) failed"
}

# container SERVICE: prints the id of its container, faster than Compose does.
container() {
	docker ps -aq -f label=com.docker.compose.project=$project -f "label=com.docker.compose.service=$1"
}
inspect() { docker inspect --format "$2" "$(container "$1")"; }
address() { inspect "node$1" '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}'; }
client() { docker exec "$(container gateway)" tidelock client "$@"; }

# ask SERVICE PATH [FLAG…]: prints the body and the status of an answer.
ask() {
	local at=$gateway
	case $1 in
	node*) at=$(docker port "$(container "$1")" "810${1#node}") || return ;;
	balancer) at=$(docker port "$(container "$1")" 8000) || return ;;
	esac
	curl -sS --noproxy '*' --max-time 90 -w ' %{http_code}' "${@:3}" "$scheme://$at$2" | tr -d '\n'
}

# call PATH [FLAG…]: asks the gateway, with enough time for a busy machine.
call() { ask gateway "$@" -H 'Raft-Timeout: 60s'; }

# statuses FILTER: applies a filter of jq to the list of the statuses of the nodes that answer.
statuses() { client status --output json | jq -er "[.. | objects | select(.groups?)] | $1"; }

# remember COMMAND…: repeats a command until it succeeds, and prints its last output.
remember() { eventually record "$@" && cat "$work/output"; }
record() { "$@" >"$work/output"; }

leader() { remember statuses 'first(.[] | select(.groups[0].role == "leader")).node'; }

# digest: waits until five nodes have the same state at the same index.
digest() {
	remember statuses 'select(length == 5) | map(.groups[0] | {applied_index, digest}) | unique |
		select(length == 1)[0] | select(.digest != "0") | "digest \(.digest) at index \(.applied_index)"'
}

settled() { eventually prints '^5 voters, tolerates 2' client cluster status; }

# serving: waits for all nodes, and for the gateway, whose port may be new.
serving() {
	gateway=$(docker port "$(container gateway)" 8001)
	settled
	eventually prints ' 200$' ask gateway /readyz
}

# start_writes: starts two clients that increment a counter. They never repeat a request.
start_writes() {
	rm -f "$work/stop"
	: >>"$work/answers"
	for _ in 1 2; do
		for _ in {1..20000}; do
			[ ! -e "$work/stop" ] || break
			printf '%s\n' "$(call /v1/commands/incr -d '["n"]' 2>&1)" >>"$work/answers"
			sleep 0.05
		done &
		writers+=($!)
	done
	writes_go_on
}

acknowledged() { grep -c ' 200$' "$work/answers" || true; }
has_acknowledged() { (($(acknowledged) >= $1)); }
writes_go_on() { eventually has_acknowledged $(($(acknowledged) + 10)); }
counted_once() { prints "^\{\"value\":$(acknowledged)," call '/get?key=n'; }

# stop_writes: checks that every write was acknowledged and carried out once, and no node has crashed.
stop_writes() {
	touch "$work/stop"
	wait "${writers[@]}"
	writers=()
	! grep -v ' 200$' "$work/answers" || fail "writes have failed"
	counted_once
	for n in "${nodes[@]}"; do prints '^0$' inspect "node$n" '{{.RestartCount}}'; done
}

# move NODE FROM TO: moves a node to another network.
move() {
	docker network disconnect "${project}_$2" "$(container "node$1")"
	docker network connect --alias "node$1" "${project}_$3" "$(container "node$1")"
}

test_start() {
	quietly compose up -d
	serving
	prints ' 200$' call /set -d '{"key":"hello","value":"world"}'
	prints '"value":"world"' call '/get?key=hello'
	prints ' 200$' call /ui --location --output /dev/null
	for service in gateway "${nodes[@]/#/node}"; do
		eventually prints '^healthy 65532' inspect "$service" '{{.State.Health.Status}} {{.Config.User}}'
	done
	quietly docker cp "$(container node1):/etc/ssl/certs/ca-certificates.crt" "$work/roots.pem"
	quietly cmp cli/packaging/roots.pem "$work/roots.pem"
	for name in raft-node raft-client; do
		prints "^$name " docker exec "$(container node1)" $name --version
	done
	pass "six containers are healthy; $gateway answers $(call '/get?key=hello')"
}

# test_leader_ends stop|kill EXIT_CODE
test_leader_ends() {
	local n
	n=$(leader)
	quietly compose "$1" "node$n"
	eventually prints "^exited $2$" inspect "node$n" '{{.State.Status}} {{.State.ExitCode}}'
	writes_go_on
	quietly docker start "$(container "node$n")"
	settled
	pass "$1 the leader, node $n: writes go on"
}

# Docker gives a container the lowest free address, so one of the two orders changes that of node 1.
test_new_address() {
	local before first
	before=$(address 1)
	for first in 2 1; do
		quietly compose stop node1 node2
		quietly docker start "$(container node$first)" "$(container node$((3 - first)))"
		settled
		[ "$(address 1)" = "$before" ] || break
	done
	[ "$(address 1)" != "$before" ] || fail "node 1 has kept its address"
	writes_go_on
	pass "node 1 moves from $before to $(address 1), and is found again"
}

test_partition() {
	local n minority state
	n=$(leader)
	minority=("$n" $((n % 5 + 1)))
	quietly docker network create ${project}_minority
	for n in "${minority[@]}"; do move "$n" default minority; done
	writes_go_on
	for n in "${minority[@]}"; do
		eventually prints 'no leader is known.* 503$' ask "node$n" /readyz --max-time 5
	done
	for n in "${minority[@]}"; do # stop_writes would notice an increment that was carried out
		eventually prints '"error":"unavailable".* 503$' \
			ask "node$n" '/v1/commands/incr?@timeout=2s' -d '["n"]'
	done
	pass "nodes ${minority[*]} are cut off: the majority writes, the minority answers 503 unavailable"
	for n in "${minority[@]}"; do move "$n" minority default; done
	settled
	stop_writes
	state=$(digest)
	pass "healed: $(acknowledged) writes, none failed; five nodes have $state"
}

test_restart() {
	quietly compose down
	quietly compose up -d
	serving
	counted_once
	pass "all containers are stopped, removed and started: the counter is still $(acknowledged)"
}

test_backup_and_restore() {
	local n restoring=()
	compose exec -T gateway tidelock client cluster snapshot save - --timeout 60s >"$work/monday.snap"
	quietly compose down --volumes --timeout 0
	chmod 644 "$work/monday.snap"
	export TIDELOCK_CLUSTER=second
	for n in "${nodes[@]}"; do
		quietly compose run --rm -T -v "$work/monday.snap:/backup:ro" "node$n" restore /backup &
		restoring+=($!)
		((n > 1)) || wait $! # the first creates the network and the volumes
	done
	for n in "${restoring[@]:1}"; do wait "$n"; done
	pass "a backup is restored into five new volumes"
}

test_tls() {
	local n
	quietly ./tidelock certs init --dir "$TIDELOCK_CERTS"
	for n in "${nodes[@]}" 6; do
		quietly ./tidelock certs node "$n" --hosts "node$n" --dir "$TIDELOCK_CERTS"
	done
	quietly ./tidelock certs gateway --dir "$TIDELOCK_CERTS"
	chmod 700 "$TIDELOCK_CERTS" && chmod 644 "$TIDELOCK_CERTS"/{ca.pem,node-*,gateway.*}
	files+=(-f examples/docker/tls.yml)
	scheme=https
	export CURL_CA_BUNDLE=$TIDELOCK_CERTS/ca.pem
	quietly compose up -d
	serving
	counted_once
	scheme=http prints 'tls_required.* 400$' ask node1 /readyz
	eventually prints '^5$' statuses \
		'map(select(.cluster_name == "second" and .peer_ports[0].tls == "required")) | length'
	pass "the restored cluster runs with TLS: the counter is still $(acknowledged)"
}

test_further_node_and_balancer() {
	local n
	quietly client cluster add 6 node6:9006 --timeout 60s
	quietly compose up -d node6 balancer
	eventually prints '^6 voters, tolerates 2' client cluster status
	pass "node 6 has joined"
	quietly docker stop "$(container node1)"
	eventually prints 'start node 1' explanation
	for n in 1 2 3 4 5 6; do # a connection for each node
		prints "^\{\"value\":$(acknowledged)," ask balancer '/get?key=n' -H 'Raft-Timeout: 60s'
	done
	pass "without node 1, why says to start it, and the load balancer answers from the others"
	COMPOSE_PROFILES=node6,balancer quietly compose down --volumes --timeout 0
	files=("${files[@]:0:4}") scheme=http
	unset TIDELOCK_CLUSTER CURL_CA_BUNDLE
}

explanation() { client cluster why || true; }

# build_balancer: makes an image of this machine's haproxy, in place of that of the registry.
build_balancer() {
	local program
	program=$(PATH=$PATH:/usr/sbin command -v haproxy) || fail "haproxy is not installed"
	{ echo "$program" && ldd "$program" | grep -o '/[^ ]*'; } | tar -chP --files-from - |
		docker import - $project:haproxy \
			--change "CMD [\"$program\", \"-db\", \"-f\", \"/usr/local/etc/haproxy/haproxy.cfg\"]"
}

test_upgrade() {
	local n state old='map(select(.version == "released")) | length'
	rm "$work/answers"
	TIDELOCK_IMAGE=$project:old quietly compose up -d "${nodes[@]/#/node}" gateway
	serving
	start_writes
	for n in "${nodes[@]}"; do
		eventually prints "^$((6 - n))$" statuses "$old"
		quietly compose up -d "node$n"
		settled
		writes_go_on
	done
	eventually prints '^0$' statuses "$old"
	eventually client cluster upgrade
	eventually client script upgrade
	writes_go_on
	stop_writes
	state=$(digest)
	pass "rolling upgrade from $released: $(acknowledged) writes, none failed; five nodes have $state"
}

inside() { docker exec -e RAFT_TOKEN "$(container node1)" "$@"; }
voters() { eventually prints "^$1 voters, tolerates $(($1 / 2))" inside raft-client cluster status; }
health() { inspect "node$1" '{{.State.Health.Status}} {{.RestartCount}}'; }

# waits NODE: checks that a node has failed its health check because it waits, and is left running.
waits() {
	eventually prints 'waiting for its cluster' inspect "node$1" '{{json .State.Health.Log}}'
	prints '^(starting|unhealthy) 0$' health "$1"
	prints '^OK .* is live' docker exec "$(container "node$1")" tidelock ready --live
}

# form_by_discovery: switches to discover.yml, and follows the guide up to the first write.
form_by_discovery() {
	local n
	quietly ./tidelock certs init --dir "$TIDELOCK_CERTS"
	quietly ./tidelock certs node --shared --hosts node1,node2,node3,node4,node5 --dir "$TIDELOCK_CERTS"
	chmod 700 "$TIDELOCK_CERTS" && chmod 644 "$TIDELOCK_CERTS"/{ca.pem,node.*}
	{ # as isolated.yml, which also names other services
		echo services:
		printf '  node%s: {dns: 127.0.0.1, dns_search: .}\n' "${nodes[@]}"
	} >"$work/isolated.yml"
	files=(-f examples/docker/discover.yml -f "$work/isolated.yml")
	quietly compose up -d
	for n in 1 2 3; do waits $n; done
	RAFT_TOKEN=$(inside tidelock node init)
	! inside tidelock put hello stranger 2>/dev/null || fail "a stranger has written"
	export RAFT_TOKEN
	for n in 1 2 3; do eventually prints '^healthy 0$' health $n; done
	prints '^OK' inside raft-client put hello world --timeout 60s
	pass "discovery: three containers wait, and are healthy after init"
}

test_discovery() {
	local usual=("${files[@]}")
	form_by_discovery
	quietly compose up -d node4 node5
	voters 5
	quietly inside raft-client cluster remove 4 5 --timeout 60s
	quietly compose rm --stop --force node4 node5
	voters 3
	quietly compose up -d node4 node5
	voters 5
	pass "discovery: from three nodes to five, three and five, with the same volumes"

	export COMPOSE_PROFILES=five
	quietly compose down
	quietly compose up -d
	voters 5
	prints '^world$' inside raft-client get hello --timeout 60s
	pass "discovery: all containers are removed and created again, and have their data"

	inside raft-client cluster snapshot save - --all --timeout 60s >"$work/monday.tar"
	chmod 644 "$work/monday.tar"
	quietly compose down --volumes --timeout 0
	unset COMPOSE_PROFILES
	quietly compose up -d
	docker exec -i "$(container node1)" tidelock restore - <"$work/monday.tar" >/dev/null
	prints '^world$' inside raft-client get hello --timeout 60s
	pass "discovery: a backup is restored beside three waiting nodes"

	quietly compose down --volumes --timeout 0
	export TIDELOCK_CLUSTER=second
	quietly compose run --rm -T -v "$work/monday.tar:/backup:ro" node1 restore /backup
	quietly compose up -d
	voters 3
	prints '^world$' inside raft-client get hello --timeout 60s
	pass "discovery: a backup is restored into one volume, and two empty nodes join"

	quietly compose down --volumes --timeout 0
	rm -r "$TIDELOCK_CERTS"
	files=("${usual[@]}")
	unset TIDELOCK_CLUSTER RAFT_TOKEN
}

# by_flags NAME NETWORK WORD…: starts a container that has no configuration but its command line.
by_flags() {
	quietly docker run -d --name "$project-$1" --label $project --network "$2" --read-only \
		--health-interval 1s -e RAFT_INSECURE=true -v "$work/flags:/flags:ro" "$TIDELOCK_IMAGE" "${@:3}"
}
is_healthy() { prints '^healthy$' docker inspect --format '{{.State.Health.Status}}' "$project-$1"; }

# The containers share one network, as on that of a host. The first has the default port.
test_flags() {
	local shared=container:$project-usual name
	quietly ./tidelock certs init --dir "$work/flags"
	quietly ./tidelock certs node 1 --dir "$work/flags"
	echo 'api-listen = :7102' >"$work/flags/node.ini"
	chmod -R a+rX "$work/flags"
	! docker run --rm --network none "$TIDELOCK_IMAGE" node --id 1 &>"$work/output" ||
		fail "a node has started without TLS"
	prints 'TLS must be required' cat "$work/output"
	by_flags usual none node --id 1
	quietly docker exec $project-usual tidelock node init --id 1
	by_flags tls $shared node --id 1 --auto-init --listen :7001 --api-listen :7101 --data /data/other \
		--api.tls.{cert=/flags/node-1.pem,key=/flags/node-1.key,ca=/flags/ca.pem,mode=mutual}
	by_flags file $shared node --id 1 --auto-init --listen :7002 --config /flags/node.ini \
		--api.http.listen :7202
	by_flags gateway $shared gateway --listen :7103 --nodes 127.0.0.1:8101
	by_flags alone $shared node --id 4 --peers 5,6 --advertise 127.0.0.1:9004
	for name in usual tls file gateway; do eventually is_healthy $name; done
	eventually prints '8104 is not ready' docker inspect --format '{{json .State.Health.Log}}' $project-alone
	prints '8104 is live' docker exec $project-alone tidelock ready --container --live
	docker ps -aq -f label=$project | quietly xargs docker rm --force --volumes
	pass "the health check follows flags, and asks only the server of its own container"
}

trap clean_up EXIT
quietly make build # Compose builds the image
quietly docker build --tag "$TIDELOCK_IMAGE" .
test_flags
[ "${ONLY-}" != flags ] || exit 0
test_discovery
[ "${ONLY-}" != discovery ] || exit 0
quietly build_balancer
mkdir "$work/released"
flags=$(.ci/released "$released" "$work/released")
GOFLAGS=$flags quietly cli/packaging/image.sh $project:old "$work/released" \
	"-s -w -X $(go list -m)/cli/internal/program/build.version=released"
pass "the programs are built"

test_start
start_writes
test_leader_ends stop 0
test_leader_ends kill 137
test_new_address
test_partition
test_restart
test_backup_and_restore
test_tls
test_further_node_and_balancer
test_upgrade
