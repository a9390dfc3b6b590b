#!/usr/bin/env bash
# Checks that the last commit of this clone can be fetched as a module: installs its programs with Go,
# and then writes and reads with them, and with tidelock alone. Git reads the clone in place of the
# module's URL.
# The node has the ports 21701 and 21702.
set -euo pipefail
cd "$(dirname "$0")/../.."
module=$(go list -m) commit=$(git rev-parse HEAD)
work=$(mktemp -d) node=
trap '[ -z "$node" ] || kill $node; wait; chmod -R u+w "$work"; rm -rf "$work"' EXIT

# prints PATTERN COMMAND…
prints() {
	local output
	output=$("${@:2}" 2>&1) && grep -qE "$1" <<<"$output" && return
	printf '%s printed\n%s\nwant %s\n' "${*:2}" "$output" "$1" >&2
	exit 1
}

git clone -q --bare --shared --single-branch --no-tags . "$work/origin" # a tag would be the latest

# The module cache is a new one, so that this commit does not stay in yours, which supplies the
# dependencies that it has.
proxy=file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)
cd "$work"
GOBIN=$work/bin GOMODCACHE=$work/modules GOPROXY=$proxy GONOPROXY=${module%/*} GOSUMDB=off \
	GIT_ALLOW_PROTOCOL=file GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=url.file://$work/origin.insteadOf \
	GIT_CONFIG_VALUE_0=https://$module \
	go install "$module"/cli/{tidelock,raft-node,raft-client}@latest 2> >(grep -v '^go: downloading' >&2)

PATH=$work/bin:$PATH
export RAFT_ENDPOINTS=127.0.0.1:21702 RAFT_TIMEOUT=1m
prints "^commit +${commit:0:12}" tidelock version
prints '^next: ' tidelock new shop
raft-node --id 1 --listen 127.0.0.1:21701 --api-listen $RAFT_ENDPOINTS 2>node.log &
node=$!
prints '^OK' raft-client put greeting hello
prints '^hello$' raft-client get greeting

rm bin/raft-*
alone() { PATH=$work/bin "$@"; }
prints '^OK' alone tidelock client put greeting again
prints '^again$' alone tidelock client get greeting
prints 'tidelock cluster why' alone tidelock cluster --help
tidelock version
echo 'install: 1 passed, 0 failed'
