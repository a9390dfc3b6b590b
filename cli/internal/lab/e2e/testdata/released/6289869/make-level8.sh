#!/bin/bash
# make-level8.sh PROGRAMS EARLIER: makes level8.tar.xz with the programs of the release. EARLIER has those of 632c112, which begin the
# cluster. Nobody runs cluster upgrade, so it stays at feature level 8. Never run it with a later version.
. "$(dirname "$0")/lib.sh"; set -eE; RELEASE=$(cd "$1" && pwd); B=$(cd "$2" && pwd); MACHINES='default plain'; cd "$D"
trap 'echo "line $LINENO has failed"; tail -n 3 log*' ERR

# Node 1 takes snapshots; the others replay their whole logs.
start() { node 1 --snapshot-entries 20; node 2; node 3; }
# write WHO EUROS COUNT makes COUNT entries in each machine.
write() { for _ in $(seq "$3"); do t call incr visits; on plain call grant "$1" "$2"; done >/dev/null; }

mkdir secrets; start; eventually t put greeting hello
t user add root --role admin --no-password; t token create root --expires 0 >secrets/root; t access enable; export RAFT_TOKEN=$(cat secrets/root)
t machine create plain --script "$HERE/credit.lua"; write ann 30 25

# The nodes get the release one after the other.
B=$RELEASE; for n in 3 2 1; do stop TERM $n; node $n $([ $n != 1 ] || echo --snapshot-entries 20); eventually curl -sf 127.0.0.1:810$n/readyz; done
t user add reader --no-password; t role grant reader read --on-machine plain; t token create reader --expires 0 >secrets/reader
write bob 7 25; on plain call fill 9990 9999
t cluster snapshot save all.tar --all; answers >answers.backup
write bob 8 3; answers | tee answers

[ "$(levels)" = '[8]' ]
sleep 2 # the followers store the commit index
stop KILL 1 2 3; replays data/node{1,2,3} | tee digests; find data -name 'reserve*' -delete; find data -name '*.snap'
tar -cS --owner 0 --group 0 data all.tar secrets answers answers.backup digests | xz >"$HERE/level8.tar.xz"; ls -l "$HERE/level8.tar.xz"
