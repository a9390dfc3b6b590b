#!/bin/bash
# check-level8.sh PROGRAMS: opens a cluster that 0.9 has left at feature level 8. Exit code 0 if all is there, 1 if not.
. "$(dirname "$0")/lib.sh"; B=$(cd "$1" && pwd) || exit 1; MACHINES='default plain'
cd "$D"; tar -xJf "$HERE/level8.tar.xz" --no-same-owner || bad tar
export RAFT_TOKEN=$(cat secrets/root)

is_raised() { [ "$(levels | jq min)" -ge 9 ]; }
# write EUROS writes to both machines, and reads that back.
write() {
  t put credit "$1" && on plain call grant ann "$1" && [ "$(t get credit) $(on plain query summary | jq '.[2].amount')" = "$1 $1" ]
}

same digests "the logs replay to other digests" replays data/node{1,2,3}

node 1; node 2; eventually is_raised || bad "two of three voters do not raise the level: $(levels)"
same answers "the data directories" answers
RAFT_TOKEN=$(cat secrets/reader) on plain query summary >said 2>&1 || bad "the reader is refused: $(cat said)"
RAFT_TOKEN=$(cat secrets/reader) t get greeting 2>&1 | grep -q forbidden || bad "the reader is not limited to its machine"
write 1 >said 2>&1 || bad "two of three voters take no write: $(cat said)"

# Without node 1, a write needs node 3.
node 3; eventually t ready --safe 127.0.0.1:8101 || bad "node 3 does not count after its return"
stop KILL 1; write 2 >said 2>&1 || bad "nodes 2 and 3 take no write: $(cat said)"
stop KILL 2 3

second=(--id 1 --cluster second --data second); export RAFT_ENDPOINTS=127.0.0.1:8101
t restore all.tar "${second[@]}" >said 2>&1 || bad "restore: $(tail -n 1 said)"
"$B/tidelock" node "${second[@]}" --disk-reserve 8MiB 2>>log4 & PID[4]=$!
eventually curl -sf 127.0.0.1:8101/readyz || bad "the restored node is not ready"
t machine restore --all all.tar --replicas 1 >said 2>&1 || bad "machine restore: $(tail -n 1 said)"
eventually is_raised || bad "the level of the backup is not raised: $(levels)"
same answers.backup "the restored backup" answers
write 3 >said 2>&1 || bad "the restored cluster takes no write: $(cat said)"
echo "OK the data of 0.9 at level 8 is all there, and is raised without one of three voters"
