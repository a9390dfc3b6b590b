#!/usr/bin/env bash
# test.sh COMMIT: builds the release for this machine and the one of an earlier commit, boots a new
# Debian root without a network, and runs testdata/installed.sh in it. That root has neither Python
# nor Node, so the clients are installed on this host. Needs root, debootstrap and systemd-nspawn.
set -euo pipefail
cd "$(dirname "$0")/../.."
. .ci/checks

work=$(mktemp -d)
root=$work/root
trap 'wait; rm -rf --one-file-system "$work"' EXIT

# bootstrap: makes the root. It repeats downloads that fail.
bootstrap() {
	mkdir "$work/cache"
	for _ in 1 2 3; do
		unshare --mount debootstrap --cache-dir="$work/cache" --variant=minbase \
			--include=systemd,iproute2 bookworm "$root" && return
		rm -rf --one-file-system "$root"
	done
	return 1
}

mkdir "$work/released"
flags=$(.ci/released "$1" "$work/released")
target=linux/$(go env GOHOSTARCH)

quietly bootstrap &
quietly make release TARGETS="$target" DIST="$work/test"
GOFLAGS=$flags quietly make -C "$work/released" release TARGETS="$target" DIST="$work/test/released" \
	COMMIT="$1"
wait $!

# The files of the .deb appear in /usr/share for this process only.
mkdir "$work/home"
tar -xzf "$work"/test/*.tar.gz -C "$work/home"
dpkg --extract "$work"/test/*.deb "$work/deb"
# shellcheck disable=SC2016 # for the inner shell
HOME=$work/home PATH=/usr/bin:$PATH no_proxy='*' unshare --mount --net bash -euc '
	ip link set lo up
	mount -t overlay overlay -o "lowerdir=$1/usr/share:/usr/share" /usr/share
	cli/packaging/clients_test.sh "$1"/usr/{share/doc/tidelock/docs,bin/tidelock} "an archive" "a .deb"
	cli/packaging/new_test.sh "$1"/usr/bin/tidelock "an archive" "a .deb"
' - "$work/deb"

cp .ci/checks cli/packaging/testdata/installed.sh "$work/test"
cp cli/packaging/testdata/test.service "$root/etc/systemd/system"
mv "$work/test" "$root"
timeout --kill-after 30 600 systemd-nspawn --directory "$root" --machine "tidelock-test-$$" \
	--register=no --keep-unit --link-journal=no --private-network --console=pipe \
	--boot systemd.unit=test.service </dev/null &>"$work/console" || true # the output decides
cat "$root/test/output" || true
grep -q ' passed, 0 failed$' "$root/test/output" || fail "$(cat "$work/console")"
