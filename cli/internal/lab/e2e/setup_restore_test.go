package e2e

import (
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// The jobs of the section Restore of docs/operate/backups.md, and of undo.md.

// restoreLine begins a restore on a host, without the login that its other commands have.
const restoreLine = "RAFT_TOKEN= tidelock restore --config " + configFile

// restoreJob destroys all hosts, and restores the scheduled backups with one command.
func restoreJob(s *site) {
	const url = backupURL
	h := s.voter
	s.addWallet()
	s.stopWriting()
	h.run("%s call place 1 last", onShop).ok()
	h.await(`"last"`, "raft-client export orders --from %s --on-machine shop --at latest", url)
	h.await(`"hello"`, "raft-client export kv --from %s --at latest", url)
	h.await(`OK machines=3`, "tidelock restore %s --plan", url)
	s.destroyAll()
	h.run("%s %s", restoreLine, url).exits(exit.Usage, `start the nodes on all hosts`)
	s.startAll()
	h.run("%s %s", restoreLine, url).is(`^OK cluster=tidelock nodes=4 machines=3 `)
	h.run("%s query order 1", onShop).is(`^last\n`)
	h.run("raft-client call transfer first shop 5 --on-machine wallet").ok()
	h.await(`"paused":true`, "raft-client status --output json --on-machine wallet")
	h.run("raft-client calls resume --on-machine '*'").ok()
	h.await(`^200\n`, "raft-client query sent first --on-machine wallet")

	h.run("raft-client machine drop wallet --confirm wallet").ok()
	h.run("%s %s --output json | jq -c .machines", restoreLine, url).is(`^\["default","shop"]\n`)
	h.run("raft-client machine list --state ready,unrestored").lacks(`wallet +(ready|unrestored)`)
	h.run("ls /var/lib/tidelock/node1{,/restore}").lacks(`recovery-token|\d\.snap`)
	s.resumeWriting()
}

// drillJob restores the scheduled backups on other hosts while production writes: first with the
// configuration of production, and then as the refusals advise. Production then loses all hosts.
func drillJob(s *site) {
	const drillName, drillURL = "drill.example.org", "file:///mnt/drill"
	const owners = "cd /mnt/backups; ls owner; ls *.snap log | grep -oE '[0-9a-f]{16}' | sort -u"
	s.voter.await(`OK machines=2`, "tidelock restore %s --plan", backupURL)
	before := s.voter.run(owners).ok()
	var drill []*computer
	for range 3 {
		c := s.addComputer()
		c.run(`mkdir /etc/tidelock && cp "$DESK"/{tidelock.ini,certs/{ca.pem,node.*,gateway.*}} ` +
			`/etc/tidelock`).ok()
		drill = append(drill, c)
	}
	s.names.set(drillName, drill...)
	h := drill[0]
	startDrill := func(flags string) {
		for _, c := range drill {
			if c.node != nil {
				c.stop()
			}
			c.flags = flags
			c.start()
			c.awaitProbe("livez")
		}
	}
	h.run("%s %s --cluster drill", restoreLine, backupURL).exits(exit.Usage, `another --backup URL`)
	startDrill("")
	h.await(`is not among those of --discover`, "curl -sk https://%s:8101/readyz", h.ip)
	h.run("%s %s", restoreLine, backupURL).exits(exit.Failed, `needs a --discover of its own`)
	s.voter.run("raft-client cluster status").is(`^3 voters, tolerates 1 failure; 1 learner;`)
	startDrill("--discover " + drillName)
	h.run("%s %s %s", restoreLine, backupURL, h.flags).exits(exit.Usage, `another --backup URL`)
	startDrill("--discover " + drillName + " --backup " + drillURL)
	h.run("%s %s %s", restoreLine, backupURL, h.flags).is(`^OK cluster=tidelock nodes=3 machines=2 `)
	onDrill := "--endpoints " + h.ip + ":8101 --tls.ca /etc/tidelock/ca.pem --tls.name " +
		clusterName
	h.run("raft-client put greeting drill %s", onDrill).ok()
	h.await(`"drill"`, "raft-client export kv --from %s --at latest", drillURL)

	startDrill("--discover " + drillName)
	h.await(`another backup URL`, "raft-client cluster why %s || true", onDrill)
	for _, c := range drill {
		c.destroy()
	}
	if after := s.voter.run(owners).ok(); after != before {
		s.t.Errorf("got the histories %s at the URL of production, want %s", after, before)
	}

	s.stopWriting()
	s.voter.run("%s call place 1 last", onShop).ok()
	s.voter.await(`"last"`, "raft-client export orders --from %s --on-machine shop --at latest",
		backupURL)
	s.voter.await(`"hello"`, "raft-client export kv --from %s --at latest", backupURL)
	s.destroyAll()
	s.startAll()
	s.voter.run("%s %s", restoreLine, backupURL).is(`^OK cluster=tidelock nodes=4 machines=2 `)
	s.voter.await(`which continues`, "raft-client cluster snapshot inspect %s", backupURL)
	s.resumeWriting()
}

// repeatedRestoreJob types the restore on all hosts at once, and kills the one that goes on, and
// its node. It repeats the command after another node has become the leader.
func repeatedRestoreJob(s *site) {
	s.saveAll()
	s.desk.run("%s call place 1 later", onShop).ok()
	s.desk.run("raft-client cluster snapshot save /mnt/later.tar --all").ok()
	s.desk.run("raft-client cluster snapshot save /mnt/default.snap --on-machine default").ok()
	s.destroyAll()
	s.startAll()
	s.voter.run("%s /mnt/default.snap", restoreLine).
		exits(exit.Failed, `\(shop\).*Nothing was changed`)
	commands := map[*computer]*Process{}
	for _, h := range s.hosts {
		commands[h] = h.background(restoreLine + " /mnt/monday.tar")
	}
	var first *computer
	Eventually(s.t, "a restore that founds the cluster", func() bool {
		for h, p := range commands {
			if strings.Contains(p.Output(), "waiting for the cluster to form") {
				first = h
			}
		}
		return first != nil
	})
	commands[first].Kill(s.t)
	for h, p := range commands {
		if h != first && (p.Wait(s.t) != exit.Usage || !strings.Contains(p.Output(), first.name)) {
			s.t.Errorf("%s: got %s, want a refusal that names %s", h.name, p.Output(), first.name)
		}
	}
	first.node.Kill(s.t)
	first.start()
	s.awaitReadiness()
	s.desk.await(`(?m)^OK leader=[234] `, "raft-client cluster transfer "+
		`$(raft-client cluster members | awk '$1 > 1 && $2 == "voter" { id = $1 } END { print id }')`)
	first.run("%s /mnt/later.tar", restoreLine).exits(exit.Usage, `another source or moment`)
	first.run("%s - </mnt/monday.tar", restoreLine).is(`^OK cluster=tidelock nodes=4 machines=2 `)
	s.resumeWriting()
}

// restoreAgainJob restores an earlier moment, and loses the hosts before that has finished. The
// next restore keeps the moment. The job then takes that for the wrong one, and begins again.
func restoreAgainJob(s *site) {
	h := s.voter
	s.stopWriting()
	h.placeOrders()
	h.awaitArchived("shop", 3)
	h.run("date -u +%%FT%%T.%%NZ >/mnt/moment").ok()
	h.run(`echo '{"id":4,"order":{"total":5}}' | %s import - --command place`, onShop).ok()
	h.run("raft-client put after moment").ok()
	h.awaitArchived("shop", 4)
	h.await(`"moment"`, "raft-client export kv --from %s --at latest", backupURL)
	s.destroyAll()
	h.run("ls /mnt/backups/*.snap.sha256 | tail -1 | sed 's/.sha256$//' >/mnt/old").ok()
	s.startAll()
	first := h.background(restoreLine + " " + backupURL + " --at $(cat /mnt/moment) --assume-idle")
	Eventually(s.t, "a restore that founds the cluster", func() bool {
		return strings.Contains(first.Output(), "waiting for the cluster to form")
	})
	first.Kill(s.t)
	h.await(`which continues`, "raft-client cluster snapshot inspect %s", backupURL)

	for _, next := range []struct {
		source    string
		orders    int
		losesKeys bool // those of shop are from before two restores
	}{{backupURL, 3, true}, {"file://$(cat /mnt/old) --at latest", 4, false}} {
		s.destroyAll()
		s.startAll()
		if next.losesKeys {
			h.run("%s %s", restoreLine, next.source).exits(exit.Failed, `add --lose-keys`)
			next.source += " --lose-keys"
		}
		h.run("%s %s", restoreLine, next.source).is(`^OK cluster=tidelock `)
		h.run("raft-client export orders --on-machine shop").is(orderRows(next.orders))
	}
	h.await(`(?s)is left out, because it ended.*OK machines=2`, "tidelock restore %s --plan 2>&1",
		backupURL)
	h.awaitArchived("shop", 4)
	s.resumeWriting()
}

// offlineRestoreJob takes the steps of version 0.7: one stopped node under a new name, and then the
// named machines.
func offlineRestoreJob(s *site) {
	s.saveAll()
	s.destroyAll()
	s.voter.run("%s /mnt/monday.tar --cluster second", restoreLine).is(`^OK node=1 cluster=second `)
	for _, h := range s.hosts {
		h.flags = "--cluster second"
	}
	s.startAll()
	s.awaitReadiness()
	s.awaitHealth()
	s.desk.run("raft-client machine restore --all /mnt/monday.tar").is(`^OK restored=1 present=0\n`)
	s.resumeWriting()
}

// saveAll stops writing, and saves /mnt/monday.tar.
func (s *site) saveAll() {
	s.t.Helper()
	s.stopWriting()
	s.desk.run("raft-client cluster snapshot save /mnt/monday.tar --all").ok()
}

func (s *site) destroyAll() {
	s.t.Helper()
	for _, h := range s.hosts {
		h.destroy()
	}
}

func (s *site) startAll() {
	s.t.Helper()
	for _, h := range s.hosts {
		h.start()
	}
	s.awaitLife()
}

// resumeWriting notes the ids of the nodes in a restored cluster, and goes on with the ledger.
func (s *site) resumeWriting() {
	s.t.Helper()
	for _, h := range s.hosts {
		h.identify()
	}
	s.startWriting()
}
