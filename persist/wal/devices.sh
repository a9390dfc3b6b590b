#!/usr/bin/env bash
# Lets the block device under a node's log hang, and then fail, with both kinds of sync. A hung sync
# must be reported and acknowledge nothing; a failed one must end the node. Needs root.
#
# Usage: devices.sh TIDELOCK
set -euo pipefail
if [ -z "${INSIDE:-}" ]; then
	INSIDE=1 exec unshare --mount --net "$0" "$@"
fi
ip link set lo up
tidelock=$1 work=$(mktemp -d) pid=
trap 'release; rm -rf "$work"' EXIT
mkdir "$work/below" "$work/disk"

release() {
	fsfreeze --unfreeze "$work/below" 2>/dev/null || true
	[ -z "$pid" ] || { kill -9 "$pid" && wait "$pid"; } 2>/dev/null || true
	umount "$work/disk" "$work/below" 2>/dev/null || true
}

fail() {
	echo "FAIL: $*"
	tail "$work/log"
	exit 1
}

client() { "$tidelock" client --endpoints 127.0.0.1:8101 "$@"; }

# The node's device is a file in another file system. Freezing that one blocks the device's writes.
for blocking in false true; do
	rm -f "$work/below.img"
	truncate -s 1G "$work/below.img" && mkfs.ext4 -q "$work/below.img"
	mount -o loop "$work/below.img" "$work/below"
	truncate -s 800M "$work/below/disk.img" && mkfs.ext4 -q "$work/below/disk.img"
	mount -o loop "$work/below/disk.img" "$work/disk"
	"$tidelock" node --id 1 --data "$work/disk/node" --store.wal.blocking-sync=$blocking \
		>"$work/log" 2>&1 &
	pid=$!
	client put --timeout 30s first 1 >/dev/null || fail "the first write"
	if grep -q '/\[aio\]' "/proc/$pid/maps"; then used=false; else used=true; fi
	[ $used = $blocking ] || fail "blocking-sync is $blocking, but the node's sync is not"

	fsfreeze --freeze "$work/below"
	! client put --timeout 15s hung 1 &>/dev/null || fail "a write was acknowledged by a hung device"
	grep disk_hung <(client cluster why 2>&1) || fail "cluster why does not report the hung device"
	fsfreeze --unfreeze "$work/below"
	client put --timeout 30s resumed 1 >/dev/null || fail "the write after the hang"

	# A device without sectors fails every write.
	truncate -s 0 "$work/below/disk.img"
	losetup --set-capacity "$(findmnt -no SOURCE "$work/disk")"
	! client put --timeout 5s failed 1 &>/dev/null || fail "a write was acknowledged by a failed device"
	timeout 20 tail --pid "$pid" -f /dev/null || fail "the node still runs"
	! wait "$pid" || fail "the node ended with code 0"
	pid=
	grep -m1 'sync the log' "$work/log" || fail "the node does not name the failed sync"
	release
	echo "PASS: blocking-sync=$blocking"
done
