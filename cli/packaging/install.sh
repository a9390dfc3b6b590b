#!/usr/bin/env bash
# install.sh PREFIX [DESTDIR]: copies the tidelock of make build into DESTDIR/PREFIX/bin, and links
# raft-node and raft-client to it. make install calls it.
set -euo pipefail
cd "$(dirname "$0")/../.."

fail() {
	echo "make install: $*" >&2
	exit 1
}

# expanded PATH: replaces the tilde that sh and zsh leave in PREFIX=~/.local.
expanded() { if [[ $1 = \~ || $1 = \~/* ]]; then echo "$HOME${1:1}"; else echo "$1"; fi; }

prefix=$(expanded "$1") destdir=$(expanded "${2:-}")
[[ $prefix = /* ]] || fail "PREFIX must be an absolute path, got '$1'"
[ -x tidelock ] || fail "there is no program to install; first run make"
if [ -n "${SUDO_USER:-}" ]; then # make install has not built it
	newer=$(find go.mod cli core persist plugins scripting transport -type f -newer tidelock -print -quit)
	[ -z "$newer" ] || fail "$newer is newer than the binary; first run make"
fi
bin=$destdir${prefix%/}/bin
{ mkdir -p "$bin" && [ -w "$bin" ]; } ||
	fail "cannot write to $bin; use sudo make install, or make install PREFIX=~/.local"

# Nodes may be running the old file, so the new one takes its name in one step.
trap 'rm -f "$bin/.tidelock.new"' EXIT
install -m 755 tidelock "$bin/.tidelock.new"
for name in tidelock raft-node raft-client; do
	[ ! -d "$bin/$name" ] || fail "$bin/$name is a directory"
done
mv -f "$bin/.tidelock.new" "$bin/tidelock"
ln -sf tidelock "$bin/raft-node"
ln -sf tidelock "$bin/raft-client"
echo "installed tidelock, raft-node and raft-client in $bin"

[ -z "$destdir" ] || exit 0
for name in tidelock raft-node raft-client; do
	found=$(command -v $name) || found=nothing
	[ ! "$found" -ef "$bin/tidelock" ] || continue
	echo "PATH finds $found for $name; put the directory first: export PATH=\"$bin:\$PATH\"" >&2
	break
done
