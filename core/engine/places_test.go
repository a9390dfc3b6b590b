package engine

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/memory"
)

// restart replaces the engine of a node, and with wipe also its disk.
func (d *desk) restart(c Config, wipe bool, ids ...core.NodeID) {
	d.t.Helper()
	c.Node, c.Incarnation = d.engine.config.Node, d.engine.config.Incarnation+1
	c.Raft.Seed = uint64(c.Node)
	d.engine = New(c)
	d.in.Reset()
	if wipe {
		d.store = memory.New()
		d.open(core.DefaultGroup, members(ids...))
		return
	}
	state, err := d.store.State(core.DefaultGroup)
	if err != nil {
		d.t.Fatal(err)
	}
	log := groupLog{d.store, core.DefaultGroup}
	if err := d.engine.Open(core.DefaultGroup, state, log); err != nil {
		d.t.Fatal(err)
	}
}

// TestVotesBelongToDisksFromAnUpgradeOn: the upgrade is refused until all members have a disk ID.
func TestVotesBelongToDisksFromAnUpgradeOn(t *testing.T) {
	p := newPool(t, Config{}, 1, 2, 3)
	leader := p.lead()
	upgrade := core.Change{Places: true}
	for i, d := range p.desks {
		got := said(p.do(leader, asking(t, upgrade)))
		want := fmt.Sprintf("node %d reports no disk: it runs an earlier version", i+1)
		if !strings.HasSuffix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
		d.restart(Config{Disk: core.DiskID(i + 11)}, false)
		leader = p.lead()
	}
	var report core.ChangeReport
	r := p.do(leader, asking(t, core.Change{Places: true, Plan: true}))
	if err := json.Unmarshal(r.Result.Value, &report); err != nil || report.After.Answer != 3 ||
		report.Joint || leader.engine.Status()[0].Placed {
		t.Errorf("plan: got %s %+v, %v", said(r), report, err)
	}
	if got := said(p.do(leader, asking(t, upgrade))); got != "ok" {
		t.Fatalf("got %s", got)
	}
	if got := leader.membership(); got != "voters=1,2,3 places=1:b,2:c,3:d" {
		t.Errorf("got %s", got)
	}
	want := "invalid: voting by disk is already on"
	if got := said(p.do(leader, asking(t, upgrade))); got != want {
		t.Errorf("got %s", got)
	}
}

// TestStrengthCountsOnlyDisksThatHaveTheirPlace: a node that has lost its disk does not count until
// the new disk has the place.
func TestStrengthCountsOnlyDisksThatHaveTheirPlace(t *testing.T) {
	p := &pool{t: t, cut: map[core.NodeID]bool{}, paused: map[core.NodeID]bool{}}
	for id := core.NodeID(1); id <= 3; id++ {
		p.start(Config{Disk: core.DiskID(id)}, id, members(1, 2, 3))
	}
	leader := p.lead()
	lost := leader.engine.config.Node%3 + 1
	p.desk(lost).restart(Config{Disk: 9}, true, 1, 2, 3)
	member := func() core.MemberStatus { return leader.engine.Status()[0].Members[lost-1] }
	p.until("another disk", func() bool { return member().Disk == 9 })
	if m := member(); m.Place != core.PlaceTaken || !m.Alive {
		t.Errorf("got %+v", m)
	}
	r := p.do(leader, asking(t, core.Change{Plan: true, Steps: []core.ChangeStep{
		{Op: core.ChangeAddress, Node: lost, Addr: "elsewhere"},
	}}))
	var report core.ChangeReport
	if err := json.Unmarshal(r.Result.Value, &report); err != nil || report.Before.Answer != 2 {
		t.Errorf("got %s %+v, %v; want 2 that answer", said(r), report, err)
	}
	p.until("its place", func() bool { return member().Place == "" })
	if got := leader.membership(); !strings.Contains(got, fmt.Sprintf("%d:9", lost)) {
		t.Errorf("got %s", got)
	}
}

// TestAdmissionIsForTheNodeItself: the request is not forwarded, and works without a leader.
func TestAdmissionIsForTheNodeItself(t *testing.T) {
	p := &pool{t: t, cut: map[core.NodeID]bool{3: true}, paused: map[core.NodeID]bool{}}
	for id := core.NodeID(1); id <= 3; id++ {
		p.start(Config{Disk: core.DiskID(id)}, id, members(1, 2, 3))
	}
	leader := p.lead()
	admit := core.Request{
		Kind: core.RequestAdmit, Data: encoded(t, core.Admission{Node: 3, Disk: 3}),
	}
	for _, d := range p.desks[:2] {
		want := fmt.Sprintf("node %d is the leader, and admits disks itself", leader.engine.config.Node)
		if got := said(p.do(d, admit)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	other := 3 - leader.engine.config.Node
	p.cut = map[core.NodeID]bool{leader.engine.config.Node: true}
	p.until("end of the leader", func() bool { return p.desk(other).engine.Status()[0].Leader == 0 })
	if got := said(p.do(p.desk(other), admit)); got != "ok" {
		t.Errorf("got %s", got)
	}
	p.until("leader", p.desk(other).leads)
	if got := p.desk(other).membership(); !strings.Contains(got, "3:3") {
		t.Errorf("got %s", got)
	}
}

// TestForcedVoterWaitsForItsDisk: one disk of two is no majority, so the node joins first.
func TestForcedVoterWaitsForItsDisk(t *testing.T) {
	p := newPool(t, Config{Disk: 11}, 1)
	leader := p.lead()
	if !leader.engine.Status()[0].Placed {
		p.do(leader, asking(t, core.Change{Places: true}))
	}
	add := core.Change{Force: true, Steps: []core.ChangeStep{step(core.ChangeAdd, 2)}}
	if got := said(p.do(leader, asking(t, add))); got != "ok" {
		t.Fatalf("got %s", got)
	}
	if got := leader.engine.Status()[0].Members; len(got) != 2 || got[1].Role != "joining" {
		t.Errorf("got %+v, want node 2 joining", got)
	}
}
