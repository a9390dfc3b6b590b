package e2e

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// The jobs of docs/operate/monitor.md, troubleshoot.md and recover.md.

// monitorJob checks that the commands which report on nodes reach all of them.
func monitorJob(s *site) {
	for _, c := range []*computer{s.entrance, s.desk} {
		if got := c.statusIDs(""); !slices.Equal(got, []core.NodeID{1, 2, 3, 4}) {
			s.t.Errorf("%s: status is that of the nodes %d, want 1 to 4", c.name, got)
		}
		c.run("raft-client cluster status").is(`(?m)^1 .*\n2 .*\n3 .*\n4 `)
		c.run("raft-client cluster why --check-files --output json | %s", listFindings).is(noFinding)
		c.run("tidelock diag report.tar.gz --profile 0s").is(`^OK file=report.tar.gz nodes=4 `)
		c.run("tar tf report.tar.gz").is(`node1/`, `node2/`, `node3/`, `node4/`)
	}
	s.desk.run("raft-client status --output json | jq -c 'map(.status.files.checks > 0)'").
		is(`^\[true,true,true,true]`)
	h := s.entrance
	h.run("%s call place 1 tea", onShop).ok()
	h.run("%s call deposit", onShop).exits(exit.Failed, `"error":"error"`)
	h.await(`(?m)^deposit +command +1 +1 `, "%s script stats", onShop)
	h.run("%s script logs", onShop).is(`placed.1`, `command deposit: error`)
	for _, each := range s.hosts {
		s.desk.run("%s %s https://db.example.org:8101/metrics", each.curl(8101), asRoot).
			is(`(?m)^tidelock_has_leader 1$`, `tidelock_findings{cause="down",severity="error"} 0`)
	}
}

// tracesJob has the nodes send the spans of a call to a collector.
func tracesJob(s *site) {
	var spans collector
	url := s.serve(&spans)
	for _, h := range s.hosts {
		h.program = "OTEL_EXPORTER_OTLP_CERTIFICATE=/etc/tidelock/ca.pem raft-node"
	}
	s.restartAll(same("--trace-endpoint " + url))
	const trace, parent = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
	s.desk.writeBy(fmt.Sprintf("%s -H 'traceparent: 00-%s-%s-01' -d [$n] %s/commands/add",
		curlAsRoot, trace, parent, shopAtNodes))
	Eventually(s.t, "the spans of the call", func() bool { return spans.tree(trace, parent) != "" })
}

// benchJob tests disks, network and clocks. The limits are wide, because the job judges no speed.
func benchJob(s *site) {
	h := s.entrance
	h.run("raft-client machine create bench --script kv").ok()
	h.run("tidelock bench --on-machine bench --duration 500ms --warm-up 100ms --clients 2 --keys " +
		"10").ok()
	p := h.run("tidelock bench check --on-machine bench --duration 1s --warm-up 100ms --rate 20 " +
		"--max-p99 10s --max-sync 10s --max-skew 10s --output json")
	var report struct {
		Run struct{ Nodes []struct{ Node core.NodeID } }
	}
	p.decode(&report)
	if want := len(s.replicas("bench")); len(report.Run.Nodes) != want {
		s.t.Errorf("%v\nwant the figures of %d nodes", p, want)
	}
	h.run("raft-client machine drop bench --confirm bench").ok()
}

// downJob kills a node, follows cluster why, and reads the node's files meanwhile.
func downJob(s *site) {
	h := s.founder
	entry := h.run("%s call place 1 tea", onShop).find(`index=(\d+)`)
	s.awaitReplica(h)
	h.node.Kill(s.t)
	finding := s.entrance.awaitFinding("down")
	if !strings.HasPrefix(finding, "error down: node 1 ") {
		s.t.Errorf("got %s, want that node 1 is down", finding)
	}
	s.desk.run("raft-client cluster status").exits(exit.Unhealthy, `(?m)^1 +unreachable`)
	line := s.entrance.run("raft-client cluster why").
		find(`on the host of node 1.*: (tidelock cluster why .*)`)
	h.run("%s", strings.Replace(line, "DIR", h.data(), 1)).exits(exit.Unhealthy, `error down: node 1 `)
	h.run("tidelock wal verify %s", h.data()).ok()
	h.run("tidelock wal dump %s | wc -l", h.data()).is(`^[1-9]`)
	h.run("tidelock log show %s", h.data()).is(`put greeting hello`)
	h.run("tidelock log blame %s greeting", h.data()).is(`put greeting hello`)
	h.run("tidelock log explain %s %s --on-machine shop", h.data(), entry).is(`place\(1, "tea"\)`)
	h.run("tidelock log replay %s --on-machine shop --to-end --query order 1", h.data()).is(`tea`)
	h.start()
	s.awaitNoFinding()
}

// awaitReplica waits until the replica of shop on a host has applied a new write of the ledger.
func (s *site) awaitReplica(h *computer) {
	s.t.Helper()
	index := s.desk.run("raft-client cluster health --on-machine shop").find(`index=(\d+)`)
	s.desk.run("%s %s -H 'Raft-Read: stale' -H 'Raft-At-Least: %s' %s/queries/funds",
		h.curl(8101), asRoot, index, shopAtNodes).ok()
}

// olderCopyJob puts an older copy of a node's directory back.
func olderCopyJob(s *site) {
	h := s.founder
	h.stop()
	h.run("cp -a %s copy", h.data()).ok()
	h.start()
	h.awaitProbe("readyz")
	s.awaitHealth()
	s.desk.run("raft-client put greeting hello").ok()
	s.awaitReplica(h)
	h.stop()
	h.run("rm -r %s && mv copy %[1]s", h.data()).ok()
	h.start()
	if code := h.node.Wait(s.t); code != exit.Corrupt {
		s.t.Fatalf("the node on an older copy has ended with code %d, want 4", code)
	}
	s.entrance.awaitFinding("set_back")
	h.run("tidelock rejoin %s", h.data()).is(`^OK`)
	h.start()
	s.awaitNoFinding()
}

// damageJob damages the log of a stopped node, and treats the node as lost.
func damageJob(s *site) {
	h := s.founder
	h.stop()
	h.run("printf damaged-damaged | dd of=$(ls %s/wal/*.wal | head -1) bs=1 seek=4200 conv=notrunc",
		h.data()).ok()
	h.start()
	if code := h.node.Wait(s.t); code != exit.Corrupt {
		s.t.Fatalf("the node with a damaged log has ended with code %d, want 4", code)
	}
	p := h.run("raft-client cluster why --data %s", h.data())
	p.exits(exit.Unhealthy, `error damaged: `)
	h.run("%s", p.find(`tidelock rejoin [^\s;,]+`)).is(`^OK`)
	h.start()
	s.awaitNoFinding()
}

// copiesJob makes a cluster of the directories on all hosts.
func copiesJob(s *site) {
	s.stopWriting()
	for _, h := range s.hosts {
		h.stop()
	}
	for _, h := range s.hosts {
		h.run("tidelock recover %s --describe >/mnt/node%d.json", h.data(), h.id).ok()
	}
	code := s.entrance.run("tidelock recover /mnt/node*.json --plan").find(`--confirm (\w+)`)
	for _, h := range s.hosts {
		h.run("tidelock recover %s /mnt/node*.json --confirm %s", h.data(), code).is(`OK recovered`)
		h.start()
	}
	s.awaitReadiness()
	s.awaitHealth()
	s.startWriting()
}

// lostMajorityJob destroys two of three voters, recovers the other nodes, and adds empty ones.
func lostMajorityJob(s *site) {
	s.stopWriting()
	s.awaitReplica(s.voter)
	for _, h := range []*computer{s.founder, s.entrance} {
		h.destroy()
	}
	s.voter.awaitFinding("no_quorum")
	s.voter.stop()
	s.spare.stop()
	survivors := []*computer{s.voter, s.spare}
	for _, h := range survivors {
		h.run("tidelock recover %s --describe >/mnt/survivor%d.json", h.data(), h.id).ok()
	}
	const recovery = "tidelock recover %s /mnt/survivor*.json %s"
	confirmation := s.voter.run(recovery, s.voter.data(), "--plan").
		find(`--destroyed \S+ --confirm \w+`)
	for _, h := range survivors {
		h.run(recovery, h.data(), confirmation).is(`OK recovered`)
	}
	for _, h := range s.hosts {
		h.start()
	}
	for _, h := range s.hosts {
		h.identify()
	}
	s.awaitReadiness()
	s.awaitHealth()
	s.startWriting()
}

// machineLostMajorityJob destroys two replicas of shop, while default keeps its majority.
func machineLostMajorityJob(s *site) {
	s.stopWriting()
	s.awaitReplica(s.voter)
	for _, h := range []*computer{s.founder, s.spare} {
		h.destroy()
		s.forget(h)
	}
	s.names.set(clusterName, s.hosts...)
	h := s.entrance
	h.awaitFinding("machine_no_quorum")
	const recovery = "raft-client cluster recover --on-machine shop --replicas 1" // two nodes are left
	confirmation := h.await(`--destroyed \S+ --confirm \w+`, "%s --plan", recovery)
	h.run("%s %s", recovery, confirmation).is(`(?m)^OK`)
	s.startWriting()
	fresh := s.join()
	h.await(fmt.Sprintf(`(?m)^%d +voter`, fresh.id), "raft-client cluster members")
	h.run("raft-client cluster remove %d %d", s.founder.id, s.spare.id).ok()
	h.await(`^NAME.*\nshop +ready +\d+ +\d+,\d+,\d+ .*\n$`, "raft-client machine list shop")
	s.wantReplicas("shop", s.entrance, s.voter, fresh)
}

// tenantsLostMajorityJob destroys two replicas of several machines, and recovers all at once.
func tenantsLostMajorityJob(s *site) {
	s.stopWriting()
	h := s.entrance
	for _, name := range []string{"tenant-1", "tenant-2"} {
		h.run("raft-client machine create %s --script kv", name).ok()
		h.run("raft-client machine set %s --nodes %d,%d,%d", name, s.founder.id, s.spare.id, h.id).ok()
	}
	s.awaitReplica(s.voter)
	for _, h := range []*computer{s.founder, s.spare} {
		h.destroy()
		s.forget(h)
	}
	s.names.set(clusterName, s.hosts...)
	const recovery = "raft-client cluster recover --on-machine '*'"
	h.await(`(?s)(replicas=1/3.*){3}`, "%s --plan", recovery) // two nodes are left
	h.await(`cluster recover --on-machine '\*' --plan`, "raft-client cluster why || true")
	confirmation := h.await(`--destroyed \S+ --confirm \w+`, "%s --plan", recovery)
	h.run("%s %s", recovery, confirmation).is(`(?m)^OK recovered=3`)
	s.startWriting()
	h.await(fmt.Sprintf(`(?m)^%d +voter`, s.join().id), "raft-client cluster members")
	h.run("raft-client cluster remove %d %d", s.founder.id, s.spare.id).ok()
	h.await(`^NAME.*\n(\S+ +ready +\d+ +\d+,\d+,\d+ .*\n){2}$`, "raft-client machine list 'tenant-*'")
}
