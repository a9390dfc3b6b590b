#!/usr/bin/env bash
# Types the README from top to bottom in a new clone of the last commit, except make test. Then it
# tries make install, and installs the clients from that clone. It has a home directory and a
# network of its own, so nothing can be downloaded. Needs curl, ip, unshare, Python and Node.
set -euo pipefail
cd "$(dirname "$0")/../.."
if [ "${1:-}" != inside ]; then
	go list -deps ./cli/tidelock >/dev/null # downloads the modules
	exec unshare --map-root-user --net --pid --fork --kill-child --mount-proc cli/packaging/clone_test.sh inside
fi
ip link set lo up
. .ci/checks

# typed: turns a page into a script. It has the commands of sh and console blocks. A block that
# follows the name of a file is saved before the next transcript, which uses the file.
typed() {
	awk '
		/^```/ && kind == "" {
			kind = substr($0, 4)
			if (file != "") saves = saves "cat >" file " <<\"END\"\n"
			if (kind == "console") { printf "%s", saves; saves = "" }
			next
		}
		/^```/ { if (file != "") saves = saves "END\n"; kind = file = ""; next }
		kind == "" && match($0, /`[a-z]+\.[a-z]+`:$/) { file = substr($0, RSTART + 1, RLENGTH - 3) }
		kind != "" && file != "" { saves = saves $0 "\n"; next }
		kind == "console" && sub(/^\$ /, "") || kind == "sh"
	'
}

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
eval "$(go env | grep -E '^GO(CACHE|MODCACHE|ENV)=' | sed 's/^/export /')"
mkdir "$work"/{home,tmp,tools}
for tool in go node npm tsc; do ln -s "$(command -v $tool)" "$work/tools"; done
export HOME=$work/home TMPDIR=$work/tmp PATH=$work/tools:/usr/sbin:/usr/bin:/sbin:/bin
export no_proxy='*' RAFT_TIMEOUT=60s
unset MAKEFLAGS MAKELEVEL SUDO_USER PREFIX DESTDIR
git clone --quiet --shared . ~/tidelock
cd ~/tidelock

# A reader repeats a request if a node is still starting. TestPagesAreTrue compares the exact output.
printf '%s\n' silent show-error fail retry-connrefused 'retry = 8' >~/.curlrc
grep -q '^make test ' README.md || fail "the README does not run the tests"
# cluster status exits with 5 while a node is down.
typed <README.md | sed '/^make test /d; / cluster status$/s/$/ || [ $? = 5 ]/' >"$work/readme"
timeout 15m bash -emx "$work/readme" &>"$work/output" || fail "$(tail -n 30 "$work/output")"
for line in 'Nothing was lost.' '{"value":\[\["/home",.*' '3 voters, tolerates 1 failure' 'hello 1'; do
	grep -qx "$line" "$work/output" || fail "the README does not print $line: $(<"$work/output")"
done
pass "the README, from top to bottom"

prints '^tidelock.tidelock$' readlink raft-node raft-client
pass "make builds one binary and its two links"

tested() { .ci/test quick ./scripting/definitions ./core/quote; }
tested >/dev/null
prints 'scripting/definitions.\(cached\).*core/quote.[0-9]' tested
touch docs/reference/functions.md
prints 'scripting/definitions.[0-9]' tested
pass "make test repeats the tests whose files have changed, and the tests that start programs"

make() { command make --no-print-directory --silent --assume-old=build "$@" 2>&1; }
refuses() { prints "$1" eval "! make install ${*:2}"; }
bin=$HOME/stage/usr/local/bin
# shellcheck disable=SC2088 # as zsh passes it
prints "^installed .* in $bin\$" make install DESTDIR='~/stage'
prints '^tidelock$' readlink "$bin/raft-node"
prints '^raft-client [0-9]' "$bin/raft-client" --version
# shellcheck disable=SC2088
prints "in $HOME/a b/bin.PATH finds nothing" make install PREFIX='~/a b'
PATH=$bin:$PATH:~/.local/bin prints "PATH finds $bin/tidelock" make install PREFIX=~/.local
PATH=~/.local/bin:$PATH prints "bin\$" make install PREFIX=~/.local
refuses 'must be an absolute path' PREFIX=local
refuses 'cannot write to /proc/bin' PREFIX=/proc
SUDO_USER=someone prints '^installed' make install PREFIX=~/.local
touch core/doc.go
SUDO_USER=someone refuses 'core/doc.go is newer than the binary' PREFIX=~/.local
pass "make install: DESTDIR, PREFIX, PATH, sudo and mistakes"

eventually prints '^$' ss -Hltn # the nodes of the README have stopped
cli/packaging/clients_test.sh "$PWD/docs" ~/.local/bin/tidelock 'a clone' 'a git URL'
cli/packaging/new_test.sh ~/.local/bin/tidelock 'a clone'
prints '^$' git status --porcelain
pass "the clients from the clone and its git URL, which stays unchanged"
echo "clone: $passed passed, 0 failed"
