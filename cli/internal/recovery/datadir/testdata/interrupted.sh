#!/bin/bash
# This script has made interrupted.tar.gz: directories in which recover --survivors was killed. It is a record, and needs
# the programs of 0.1 and 0.10, strace, hardlink and user namespaces.
#
#   interrupted.sh TIDELOCK_0.1 TIDELOCK_0.10
#
# Of five nodes, 1 and 2 survive. One of them has missed the write of k = new. A state is SET/NAME/node{1,2}, where NAME
# is the file that the recovery was about to rename. The releases 0.2 to 0.9 write in the order of 0.10.
set -eu
[ -n "${IN_NS:-}" ] || IN_NS=1 exec unshare -rn --kill-child --pid --fork --mount-proc bash "$0" "$@"
ip link set lo up
OUT=$PWD/interrupted.tar.gz; OLD=$(realpath "$1"); NEW=$(realpath "$2"); WORK=$(mktemp -d); cd "$WORK"
retry() { for _ in $(seq 50); do "$@" > /dev/null 2>&1 && return; sleep 0.2; done; "$@"; }
client() { "$T" client "$@" --endpoints 127.0.0.1:$((8100 + AHEAD)); }
has() { [ "$("$T" client get k --read stale --endpoints 127.0.0.1:$((8100 + $1)) --target $1 "${@:3}")" = "$2" ]; }

# cluster leaves the directories of the survivors in base. Its arguments are named machines.
cluster() {
  rm -rf data base; mkdir base
  for i in 1 2 3 4 5; do
    "$T" node --id $i --peers "$(seq 5 | grep -v $i | paste -sd,)" --store.wal.segment 64KiB --snapshot-entries 8 2> log$i & pid[i]=$!
  done
  for n in $(seq 10); do retry client put k old; done
  for m; do
    retry client machine create $m --script kv --replicas 5; for n in $(seq 10); do retry client put k old --on-machine $m; done
    retry has $BEHIND old --on-machine $m
  done
  retry has $BEHIND old; kill ${pid[BEHIND]}; wait ${pid[BEHIND]} || true
  for m; do retry client put k new --on-machine $m; retry has $AHEAD new --on-machine $m; done
  retry client put k new; retry has $AHEAD new
  kill -9 ${pid[AHEAD]} ${pid[3]} ${pid[4]} ${pid[5]}; wait
  rm -f data/node?/reserve*; mv data/node1 data/node2 base
}
recover() { "${UNDER[@]}" "$T" client cluster recover "$@" --survivors 1,2 --timeout 200ms; }
confirmation() { UNDER=(env); recover "$@" --plan | grep -om1 -E -e '(--destroyed [0-9,]* )?--confirm [0-9a-f]+'; }

# interrupt kills a recovery at the first rename of each of some files, and lets one finish.
interrupt() {
  local set=$1 flags; shift; flags=$(confirmation base/node?); mkdir -p states/$set
  for file in "$@" finished; do
    local to=$WORK/states/$set/${file//\//-}; cp -a base $to
    UNDER=(strace -f -o /dev/null -P "$to/${file/CODE/${flags##* }}" -e inject=rename,renameat,renameat2:signal=KILL)
    if recover $to/node? $flags > /dev/null; then [ $file = finished ]; else [ $? = 137 ]; fi
  done
}

T=$OLD AHEAD=2 BEHIND=1; cluster
interrupt 0.1 node1/snapshots node{1,2}/recovered.json.tmp
T=$NEW AHEAD=2 BEHIND=1; cluster
interrupt 0.10 node1/snapshots node{1,2}/{identity,incarnation,recovered}.json.tmp
T=$NEW AHEAD=1 BEHIND=2; cluster shop
interrupt 0.10-shop node2/wal.before-CODE.new node{1,2}/{identity,incarnation}.json.tmp

# With the survivors on two hosts, only one of these has carried out the plan.
UNDER=(env)
for i in 1 2; do
  held=$("$T" recover base/node$((3 - i)) --survivors $((3 - i)) --plan | grep -om1 -e '--held [0-9=.]*')
  to=states/0.10-shop/only-host$i; cp -a base $to
  recover $to/node$i $held $(confirmation $to/node$i $held) > /dev/null
done
hardlink -qt states; tar -C states --sort=name --owner 0 --group 0 -c . | gzip -9n > "$OUT"; rm -r "$WORK"
