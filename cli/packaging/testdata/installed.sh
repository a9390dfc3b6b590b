# shellcheck shell=bash
# Installs, runs and removes the package. ../test.sh runs it under systemd, in a root of its own.
set -euo pipefail
. ./checks
trap '(($? == 0)) || journalctl -u tidelock -n 50' EXIT
export RAFT_TIMEOUT=1m RAFT_ENDPOINTS=127.0.0.1:8101
config=/etc/tidelock/tidelock.ini

unit() { systemctl show tidelock --value -p "$1"; }
differs() { [ "$(unit "$1")" != "$2" ]; }

# links DIR: checks that the targets of all relative links in the pages below DIR exist.
links() {
	local page link count=0
	while IFS=: read -r page link; do
		[ -e "${page%/*}/$link" ] || fail "$page: dead link to $link"
		count=$((count + 1))
	done < <(grep -roP --include='*.md' '\]\(\K[\w./-]+(?=[)#])' "$1")
	((count > 100)) || fail "only $count links below $1"
}

# programs DIR: checks that the three programs in DIR are one file, and answer by their names.
programs() {
	local name
	for name in tidelock raft-node raft-client; do
		[ "$1/$name" -ef "$1/tidelock" ] || fail "$1/$name is not a link to tidelock"
		prints "^$name $version$" "$1/$name" --version
	done
}

# completed PROGRAM WORD: prints what bash offers for the first word after a program.
completed() (
	set +eu
	# shellcheck disable=SC1090
	. "/usr/share/bash-completion/completions/$1"
	COMP_WORDS=("$1" "$2") COMP_CWORD=1
	_tidelock "$1" "$2" "$1"
	echo "${COMPREPLY[*]}"
)

prints '\.rpm: OK' sha256sum --check SHA256SUMS
tar -xzf ./*.tar.gz --wildcards --no-wildcards-match-slash '*/tidelock' # it needs no other file
prints 'commit +[0-9a-f]{40}.formats .*wal=' tidelock_*/tidelock version
tar -xzf ./*.tar.gz
version=$(tidelock_*/tidelock version | awk 'NR == 1 { print $2 }')
[[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]] || fail "the version is $version"
links "tidelock_${version}_linux_$(dpkg --print-architecture)"
prints 'passed' tidelock_*/tidelock test tidelock_*/examples/bank
programs tidelock_*/
mv tidelock_*/raft-client .
prints "^raft-client $version$" ./raft-client --version
pass "the archive of $version: checksums, programs, links and an example"

quietly dpkg --install ./*.deb
prints "^$version$" dpkg-query --show --showformat '${Version}' tidelock
programs /usr/bin
links /usr/share/doc/tidelock
prints '^inactive$' unit ActiveState
prints 'RAFT_PEERS' zcat /usr/share/man/man1/raft-node.1.gz
prints '_tidelock' bash -c '. /usr/share/bash-completion/completions/raft-node; complete -p raft-node'
prints '^--peers$' completed raft-node --peers
prints '^cluster$' completed raft-client clu
pass "installed with manual pages and completion, and not started"

quietly systemctl enable --now tidelock
eventually prints '^node 1 leads' unit StatusText
eventually tidelock ready --config $config
prints '^OK' raft-client put greeting hello
pid=$(unit MainPID)
prints '^tidelock 700$' stat -c '%U %a' /var/lib/tidelock/node1
prints 'CapBnd:.0{16}.*NoNewPrivs:.1' cat "/proc/$pid/status"
prints ' / ro,' cat "/proc/$pid/mountinfo"
eventually differs WatchdogTimestampMonotonic "$(unit WatchdogTimestampMonotonic)"
pass "runs without privileges, and resets the watchdog: $(unit StatusText)"

echo '# edited' >>$config
quietly dpkg --install ./*.deb
systemctl reload tidelock
prints '^hello$' raft-client get greeting
prints "^$pid$" unit MainPID
prints '# edited' cat $config
systemctl stop tidelock
prints '^success$' unit Result
pass "an upgrade and a reload keep process and configuration; it stops in order"

echo RAFT_TICK=soon >/etc/tidelock/environment
! systemctl start tidelock 2>/dev/null || fail "started with an invalid configuration"
eventually prints '^failed$' unit ActiveState
prints '^64$' unit ExecMainStatus
rm /etc/tidelock/environment
pass "is not restarted with an invalid configuration"

mkdir /etc/systemd/system/tidelock.service.d
printf '[Service]\nWatchdogSec=3s\n' >/etc/systemd/system/tidelock.service.d/short.conf
systemctl daemon-reload
systemctl start tidelock
pid=$(unit MainPID)
eventually systemctl kill --signal STOP tidelock
eventually prints 'Watchdog timeout' journalctl -u tidelock
eventually differs MainPID "$pid"
eventually prints '^hello$' raft-client get greeting
pass "the watchdog restarts a node that hangs, and its data are there"

quietly dpkg --purge tidelock
prints '^0$' unit MainPID
prints '^$' find /usr/bin -name tidelock -o -name 'raft-*'
test -s /var/lib/tidelock/node1/identity.json
pass "a purge stops the node, and keeps its data"

rm -r /var/lib/tidelock/node1 /etc/systemd/system/tidelock.service.d
quietly dpkg --install released/*.deb
quietly systemctl enable --now tidelock
eventually tidelock ready --config $config
prints '^OK' raft-client put greeting earlier
pid=$(unit MainPID)
quietly dpkg --install ./*.deb
programs /usr/bin
prints '^$' dpkg --verify tidelock
prints '^earlier$' raft-client get greeting
prints "^$pid$" unit MainPID
systemctl restart tidelock
eventually prints '^earlier$' raft-client get greeting
pass "the package replaces that of the last release, whose node keeps running and its data"

# The service and two more processes read the file, edited as its comments say. Addresses that
# exist only in this container stand for hosts.
systemctl stop tidelock
for n in 1 2 3; do ip address add "192.0.2.$n/32" dev lo; done
echo RAFT_BIND=192.0.2.1 >/etc/tidelock/environment
mv /var/lib/tidelock/node1 /var/lib/tidelock/single
quietly tidelock certs init
quietly tidelock certs node --shared --hosts 192.0.2.1,192.0.2.2,192.0.2.3
install -m 644 certs/{ca,node}.pem /etc/tidelock
install -m 640 -g tidelock certs/node.key /etc/tidelock
sed -i -E 's/^# (discover =|[a-z]+\.tls\.)/\1/; /^(id =|\[nodes\]|1 =)/d
	s/db.example.org/192.0.2.1,192.0.2.2,192.0.2.3/' $config
prints '^OK$' raft-node config check $config
unset RAFT_ENDPOINTS
quietly timeout 60 systemctl enable --now tidelock
eventually prints '^the node is not ready: it is waiting for its cluster' unit StatusText
pid=$(unit MainPID)
eventually differs WatchdogTimestampMonotonic "$(unit WatchdogTimestampMonotonic)"
pass "with discovery, the start returns while the node waits"

# other_hosts DIR: starts the nodes of the two other hosts, with their data below DIR.
other_hosts() {
	for n in 2 3; do
		systemd-run --quiet --collect --unit "host$n" \
			raft-node --config $config --bind "192.0.2.$n" --data "$1/$n"
	done
}

other_hosts /var/tmp/new
prints '^OK cluster=tidelock nodes=3' raft-node init --config $config
eventually prints '^node [0-9] (leads|follows)' unit StatusText
eventually prints '^3 voters' raft-client cluster status
prints '^root 600$' stat -c '%U %a' $config.admin-token
! runuser -u nobody raft-client get greeting 2>/dev/null || fail "a stranger has read"
prints "^$pid$" unit MainPID
pass "init forms a cluster, which raft-client finds in the file: $(unit StatusText)"

systemctl stop tidelock host2 host3
rm -r /var/lib/tidelock/node?
mv /var/lib/tidelock/single /var/lib/tidelock/node1
rm $config.admin-token
systemctl start tidelock
eventually prints 'access recover' unit StatusText
quietly runuser -u tidelock tidelock access recover /var/lib/tidelock/node1
way=(--token-file /var/lib/tidelock/node1/recovery-token --endpoints 192.0.2.1:8101
	--tls.ca /etc/tidelock/ca.pem)
quietly tidelock user add admin --role admin --password correct-horse "${way[@]}"
quietly tidelock access enable "${way[@]}"
export RAFT_USER=admin RAFT_PASSWORD=correct-horse
other_hosts /var/tmp/grown
eventually prints '^3 voters' raft-client cluster status
prints '^earlier$' raft-client get greeting
pass "with the same file, the single node of the earlier release grows to three"

echo "package: $passed passed, 0 failed"
