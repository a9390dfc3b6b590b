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

// storeJob gives two nodes other stores than the rest.
func storeJob(s *site) {
	s.swapStore(s.voter, "bbolt")
	s.swapStore(s.founder, "pebble")
	s.awaitNoFinding()
}

// swap restarts each node once with other plugins, and waits for the gate in between.
func (s *site) swap(store, transport string) {
	s.t.Helper()
	for _, h := range s.hosts {
		h.flags = fmt.Sprintf("--store %s --transport %s", store, transport)
		h.restart()
		for _, each := range s.hosts {
			each.awaitProbe("safez")
		}
	}
	s.desk.await(fmt.Sprintf(`(?:.* %s +%s .*\n){%d}`, store, transport, len(s.hosts)),
		"raft-client cluster status")
	s.awaitNoFinding()
}

// swapJob takes all six directions between the transports, and between the stores. A host that
// runs another transport than the members joins meanwhile.
func swapJob(s *site) {
	s.swap("pebble", "grpc")
	s.swap("bbolt", "http")
	s.swap("wal", "tcp")
	s.swap("bbolt", "http")
	s.swap("pebble", "grpc")
	h := s.addHost()
	h.start()
	h.identify()
	h.awaitProbe("readyz")
	s.swap("wal", "tcp")
}

// pigeonJob moves the cluster to a program with the transport of examples/pigeon, which uses UDP.
// It goes there and back by one restart each, and then by the three steps for other addresses.
func pigeonJob(s *site) {
	s.desk.run("pigeon plugins describe pigeon").is(`^transport pigeon\n`)
	for _, h := range s.hosts {
		h.program = "pigeon node"
	}
	s.restartAll(same(""))
	s.swap("wal", "pigeon")
	s.swap("wal", "tcp")
	address := func(h *computer) string { return fmt.Sprintf("pigeon://%s:9101", h.ip) }
	s.desk.run("raft-client cluster address %d %s", s.founder.id, address(s.founder)).
		exits(exit.Failed, "pigeon")
	s.restartAll(func(h *computer) string { return "--transport tcp,pigeon --listen " + address(h) })
	for _, h := range s.hosts {
		s.desk.run("raft-client cluster address %d %s", h.id, address(h)).ok()
		s.awaitHealth()
	}
	s.restartAll(func(h *computer) string { return "--transport pigeon --listen " + address(h) })
	s.awaitNoFinding()
	members := s.desk.run("raft-client cluster members")
	if strings.Count(members.ok(), "pigeon://") != len(s.hosts) {
		s.t.Fatalf("%v\nwant pigeon:// for every node", members)
	}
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
