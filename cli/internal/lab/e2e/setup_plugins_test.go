package e2e

import (
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// The jobs of docs/operate/plugins.md and upgrade.md.

// swapStore restarts the node of a host with another store than wal.
func (s *site) swapStore(h *computer, store string) {
	s.t.Helper()
	h.flags = "--store " + store
	h.restart()
	h.run("test -d %s/%s -a ! -e %[1]s/wal", h.data(), store).ok()
}

func storeJob(s *site) {
	for i, h := range s.hosts {
		s.swapStore(h, []string{"pebble", "bbolt"}[i%2])
	}
	s.founder.restart()
	s.awaitNoFinding()
}

// swapTransport takes the three steps from tcp to another transport.
func (s *site) swapTransport(transport string) {
	s.t.Helper()
	address := func(h *computer) string { return fmt.Sprintf("%s://%s:9101", transport, h.ip) }
	s.desk.run("raft-client cluster address 1 %s", address(s.founder)).exits(exit.Failed, transport)
	s.restartAll(func(h *computer) string {
		return fmt.Sprintf("--transport tcp,%s --listen %s", transport, address(h))
	})
	for _, h := range s.hosts {
		s.desk.run("raft-client cluster address %d %s", h.id, address(h)).ok()
		s.awaitHealth()
	}
	wantAddresses := func() {
		s.t.Helper()
		s.awaitNoFinding()
		members := s.desk.run("raft-client cluster members")
		if strings.Count(members.ok(), transport+"://") != len(s.hosts) {
			s.t.Fatalf("%v\nwant %s:// for every node", members, transport)
		}
	}
	wantAddresses()
	s.restartAll(func(h *computer) string {
		return fmt.Sprintf("--transport %s --listen %s", transport, address(h))
	})
	wantAddresses()
}

// transportJob returns a job that swaps the transport, and then adds a host.
func transportJob(transport string) func(*site) {
	return func(s *site) {
		s.swapTransport(transport)
		h := s.addHost()
		h.flags = fmt.Sprintf("--transport %s --listen %[1]s://%s:9101", transport, h.ip)
		h.start()
		h.identify()
		h.awaitProbe("readyz")
	}
}

// pigeonJob moves the cluster to a program with the transport of examples/pigeon.
func pigeonJob(s *site) {
	s.desk.run("pigeon plugins describe pigeon").is(`^transport pigeon\n`)
	for _, h := range s.hosts {
		h.program = "pigeon node"
	}
	s.swapTransport("pigeon")
	s.voter.writeBy("pigeon call add $n --on-machine shop")
}

// sqliteJob moves the cluster to a program with the store of examples/sqlitestore.
func sqliteJob(s *site) {
	for _, h := range s.hosts {
		h.program = "sqlitestore node"
		s.swapStore(h, "sqlite")
	}
	s.founder.restart()
	s.awaitNoFinding()
}

// upgradeJob takes the steps of an upgrade, with the same program in place of a newer one.
func upgradeJob(s *site) {
	h := s.entrance
	h.run("raft-client cluster snapshot save before-upgrade.tar --all").is(`^OK .* machines=2 `)
	s.lead(s.founder)
	for _, each := range []*computer{s.entrance, s.voter, s.spare, s.founder} { // the leader last
		each.restart()
	}
	h.run("raft-client cluster upgrade --plan").ok()
	h.run("raft-client cluster upgrade").is(`^nothing to do`)
	h.run("raft-client script upgrade").is(`^OK .*language=`)
	h.run("raft-client script upgrade --on-machine shop").is(`^OK version=1 .*language=`)
	h.run("raft-client script suspects --on-machine shop").ok()
	s.awaitNoFinding()
}
