package whole

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// withPrograms runs a test on three nodes. DIR/2.lua is a script with the library.
func withPrograms(t *testing.T, p *Programs, script string, test func(operator)) {
	o := Options{Nodes: 3, Script: script, Adjust: p.Configure}
	withHosting(t, o, func(_ *testing.T, h hosting) {
		h.Check(os.WriteFile(h.Dir+"/2.lua", []byte(Stamping(2, true)), 0o600))
		h.Pass(3 * time.Second)
		test(operator(h))
	})
}

// replace restarts a node with another program.
func (p *Programs) replace(h *Host, program Program) {
	h.Stop()
	p.Set(h.ID, program)
	h.Start()
	h.cluster.Pass(3 * time.Second)
}

func TestMembersAreAskedForLibraries(t *testing.T) {
	const lacks = "the library stamp v1, which the binary of node 3 lacks"
	p := new(Programs)
	withPrograms(t, p, Stamping(1, false), func(o operator) {
		o.says("1", "machine create m --script DIR/2.lua --replicas 1", "machine=m")
		if g := o.Directory().Find("m", directory.Ready); g.Leader == 3 {
			o.t.Fatal("the machine is on the node that is to lose its library")
		}
		o.says("1", "cluster snapshot save DIR/m.backup --on-machine m", "m.backup")
		p.replace(o.Host(3), OtherLibrary)
		o.says("1", "script push DIR/2.lua", "the binary of node 3 has it with the hash")
		p.replace(o.Host(3), WithoutLibrary)
		for _, at := range []string{"1", "2", "3"} {
			o.says(at, "script push DIR/2.lua --plan", lacks)
			o.says(at, "machine create n --script DIR/2.lua", lacks)
		}
		o.says("1", "machine restore n DIR/m.backup", lacks)
		o.Host(3).Stop()
		o.says("12", "script push DIR/2.lua", "node 3 has not answered whether it has it")
		p.Set(3, WithLibrary)
		o.Host(3).Start()
		o.Pass(3 * time.Second)
		o.says("1", "script push DIR/2.lua", "OK")
		o.says("1", "machine restore n DIR/m.backup", "machine=n")
	})
}

func TestFirstScriptWaitsForLibraries(t *testing.T) {
	p := new(Programs)
	p.Set(3, WithoutLibrary)
	withPrograms(t, p, Stamping(1, true), func(o operator) {
		p.replace(o.Host(3), WithLibrary)
		must(o.CallOn(3, core.DefaultMachine, "add"))
	})
}

func TestOnlyNodesWithLibrariesVoteAndGetReplicas(t *testing.T) {
	p := new(Programs)
	withPrograms(t, p, Stamping(1, false), func(o operator) {
		o.CreateMachine("m", Stamping(1, true), 3)
		join := func(id core.NodeID, program Program) {
			p.Set(id, program)
			h := o.Host(id)
			h.Peers, h.Join = []core.NodeID{1, 2, 3}, true
			h.Start()
			o.Pass(5 * time.Second)
		}
		o.says("1", "cluster add 4 "+o.Host(4).PeerAddr(), "--join")
		join(4, WithoutLibrary)
		o.says("1", "cluster drain 3", "not known to have the library stamp v1")
		o.says("1", "machine rebalance", "")
		if g := o.Settle().Find("m", directory.Ready); slices.Contains(g.Replicas, 4) {
			t.Errorf("the replicas are on the nodes %v", g.Replicas)
		}
		p.replace(o.Host(4), WithLibrary)
		o.says("1", "script push DIR/2.lua", "OK")
		o.says("1", "cluster add 5 "+o.Host(5).PeerAddr(), "add node 5 with --learner")
		o.says("1", "cluster add 5 --learner "+o.Host(5).PeerAddr(), "--join")
		o.says("1", "cluster promote 5", "node 5 has not answered whether it has it")
		join(5, WithLibrary)
		o.says("1", "cluster promote 5", "OK")
	})
}

func TestNewReplicasNeedTheLibrariesOfEarlierScripts(t *testing.T) {
	p := new(Programs)
	withPrograms(t, p, Stamping(1, false), func(o operator) {
		o.Check(os.WriteFile(o.Dir+"/plain.lua", []byte(Stamping(2, false)), 0o600))
		o.CreateMachine("m", Stamping(1, true), 3)
		o.says("1", "script push DIR/plain.lua --on-machine m", "OK")
		o.says("1", "cluster add 4 "+o.Host(4).PeerAddr(), "--join")
		p.Set(4, WithoutLibrary)
		h := o.Host(4)
		h.Peers, h.Join = []core.NodeID{1, 2, 3}, true
		h.Start()
		o.Pass(5 * time.Second)
		o.says("1", "cluster drain 3 --plan", "not known to have the library stamp v1")
		p.replace(h, WithLibrary)
		o.says("1", "script push DIR/2.lua --plan", "OK")
		o.Pass(time.Second)
		o.says("1", "cluster add 5 "+o.Host(5).PeerAddr(), "add node 5 with --learner")
	})
}

func TestSilentMemberDoesNotUseUpTheTimeOfAPush(t *testing.T) {
	withPrograms(t, new(Programs), Stamping(1, false), func(o operator) {
		o.CreateMachine("m", Stamping(1, true), 3)
		for _, other := range []core.NodeID{1, 2} {
			o.Cut(o.Host(3).IP, o.Host(other).IP)
			o.Cut(o.Host(other).IP, o.Host(3).IP)
		}
		o.Pass(2 * time.Second)
		o.says("12", "script push DIR/2.lua --timeout 4s", "node 3 has not answered whether it has it")
		o.says("12", "script push DIR/2.lua --timeout 4s --on-machine m", "OK version=2")
	})
}
