# What the scripts share. Each runs in a network namespace of their own, in a temporary folder.
[ -n "${IN_NS:-}" ] || IN_NS=1 exec unshare -rnm --kill-child --pid --fork --mount-proc bash "$0" "$@"
ip link set lo up; for v in $(compgen -e | grep -iE '^RAFT_|_proxy$'); do unset "$v"; done
REAL_HOME=$HOME; HERE=$(cd "$(dirname "$0")" && pwd); D=$(mktemp -d); mount -t tmpfs -o size=8g none "$D"; declare -A PID
trap 'stop KILL "${!PID[@]}"; cd /; umount -l "$D"; rmdir "$D"' EXIT
export RAFT_TIMEOUT=60s AWS_EC2_METADATA_DISABLED=true HOME=$D
MACHINES='default plain stayed accepted reversed midway tenant-template tenant-new tenant-behind'

bad() { tail -n 2 "$D"/log* 2>/dev/null; echo "FAIL $*"; exit 1; }
# same FILE WHAT COMMAND… fails unless the command prints the file.
same() { diff "$1" <("${@:3}" 2>&1) >differs || bad "$2: $(head -n 4 differs | cut -c1-150 | xargs)"; }
stop() { for id in "${@:2}"; do kill "-$1" "${PID[$id]}"; wait "${PID[$id]}"; unset "PID[$id]"; done 2>/dev/null || true; }
eventually() { local end=$((SECONDS + 90)); until "$@" >said 2>&1; do [ $SECONDS -lt $end ] || { cat said; return 1; }; sleep 0.2; done; }
t() { "$B/tidelock" "$@"; }
on() { RAFT_ON_MACHINE=$1 t "${@:2}"; }
# node N [FLAGS…] starts one of the three nodes.
node() { "$B/tidelock" node --id "$1" --peers "$(seq 3 | grep -v "$1" | paste -sd,)" --config "$HERE/config.ini" "${@:2}" 2>>"log$1" & PID[$1]=$!; }
# stock starts the only node of the machine in Go.
stock() { "$STOCK" node --id 1 --cluster stock --machine stock --data stock --listen 127.0.0.1:9201 --api-listen 127.0.0.1:8201 \
  --store.wal.segment 256KiB --disk-reserve 8MiB "$@" 2>>log4 & PID[4]=$!; }
# build_stock CHECKOUT builds examples/stock, which has a machine in Go.
build_stock() { STOCK=$D/stock.bin; (cd "$1" && HOME=$REAL_HOME CGO_ENABLED=0 go build -trimpath -o "$STOCK" ./examples/stock); }
issuer() { python3 -m http.server 21700 --bind 127.0.0.1 -d issuer >/dev/null 2>&1 & PID[9]=$!; }

# levels prints the feature levels that the machines have.
levels() { t machine list --output json | jq -c 'map(.feature_level // 0) | unique'; }
# replays DIR… prints what the logs of each machine replay to. digests does so for nodes 1 and 2, and for the machine in Go.
replays() {
  for dir; do for machine in $MACHINES; do
    echo "$dir $machine $(t log replay $dir --on-machine "$machine" --output json 2>/dev/null | jq -c '{index, digest}')"
  done; done
}
digests() {
  replays data/node1 data/node2
  echo "stock $("$STOCK" log replay stock --output json 2>/dev/null | jq -c '{index, digest}')"
}
# answers prints the data of every machine, as its running script sees it.
answers() {
  echo "default $(t get greeting) $(t get visits)"
  for machine in ${MACHINES#default}; do echo "$machine $(on "$machine" query summary)"; done
}
