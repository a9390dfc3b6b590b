package e2e

import (
	"regexp"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// oldHostsReturnJob restores the cluster on new hosts, and then starts a majority of the old ones.
func oldHostsReturnJob(s *site) {
	s.stopWriting()
	s.desk.run("raft-client cluster snapshot save monday.tar --all").ok()
	old := []*computer{s.founder, s.entrance}
	for _, h := range s.hosts {
		h.node.Kill(s.t)
	}
	s.hosts = nil
	s.names.set(clusterName)
	for range 3 {
		s.addHost()
	}
	for _, h := range s.hosts {
		h.start()
	}
	s.awaitLife()
	s.hosts[0].run(`%s "$DESK"/monday.tar`, restoreLine).is(`^OK`)
	for _, h := range s.hosts {
		h.identify()
	}
	s.desk.run("raft-client put era new").ok()

	for _, h := range old {
		s.names.add(clusterName, h)
		h.start()
	}
	for _, h := range old {
		h.awaitProbe("livez")
		s.desk.await(`restored or recovered without it`, "%s https://db.example.org:8101/readyz || true",
			h.curl(8101))
	}
	address := s.founder.name + "|" + regexp.QuoteMeta(s.founder.ip)
	remedy := `1\. stop node 1 at \S*(` + address + "):"
	for _, h := range []*computer{s.hosts[0], s.founder} {
		ask := "RAFT_TOKEN=$TOKEN raft-client cluster %s --tls.ca certs/ca.pem --endpoints %s@%s:8101"
		s.desk.await(`(?s)old hosts have returned.*`+remedy, ask+" || true", "why", clusterName, h.ip)
		s.desk.run(ask, "status", clusterName, h.ip).exits(exit.Unhealthy, `other_history`)
	}
	s.desk.run("raft-client get era").is(`^new\n`)

	for _, h := range old {
		h.stop()
	}
	s.names.set(clusterName, s.hosts...)
	s.awaitHealth()
	s.startWriting()
}
