package diagnose

import (
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// hazards returns what /safez finds.
func (h *hosting) hazards() []Hazard {
	var answers []core.NodeStatus
	for _, n := range h.nodes {
		if n.Status != nil {
			answers = append(answers, *n.Status)
		}
	}
	return HazardsOf(answers, &h.Census)
}

// stalledMove begins a move of m1 to some nodes, which cannot go on.
func (h *hosting) stalledMove(to ...core.NodeID) {
	g := h.changed(1, directory.Ready, time.Hour)
	g.From, g.Holders, g.Replicas, g.Stalled = g.Replicas, g.Replicas, to, true
}

// behind gives m1 entries that node 3 lacks. They span some time, and have ended some time ago.
func (h *hosting) behind(span, ago time.Duration) {
	const last = int64(time.Hour)
	for _, id := range []core.NodeID{1, 2} {
		r := h.replica(1, id)
		r.CommitIndex, r.AppliedIndex, r.AppliedTime, r.LogTime = 5000, 5000, last, last+int64(ago)
	}
	h.replica(1, 3).AppliedTime = last - int64(span)
}

// hazardCases are changes of a cluster with the machines m0 and m1, and what /safez then finds.
type hazardCases map[string]struct {
	change func(h *hosting)
	want   []Hazard
}

func (cases hazardCases) check(t *testing.T) {
	for name, c := range cases {
		h := hostingOf(2)
		c.change(h)
		if got := h.hazards(); fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func hazardOf(reason string, names ...string) []Hazard { return []Hazard{{reason, names}} }

func TestVoterCountsOnlyByItsOwnAnswer(t *testing.T) {
	all, one := hazardOf(hazardWeak, "default", "m0", "m1"), hazardOf(hazardWeak, "m1")
	hazardCases{
		"healthy": {func(*hosting) {}, nil},
		"the leaders still count on a destroyed node": {func(h *hosting) {
			h.nodes[2].Status = nil
			h.unsurveyed(3)
		}, all},
		"a new disk has the id": {func(h *hosting) {
			h.nodes[2].Status.DiskID, h.Nodes[2].Replicas = 7, nil
		}, all},
		"damaged files": {func(h *hosting) {
			h.nodes[1].Status.Files = &core.FilesStatus{Damaged: []core.FileDamage{{}}}
		}, all},
		"a full disk":  {func(h *hosting) { h.nodes[1].Status.Disk.State = core.DiskFull }, all},
		"another disk": {func(h *hosting) { h.replica(1, 3).Members[2].Disk = 7 }, one},
		"not counted":  {func(h *hosting) { h.replica(1, 1).Members[2].Place = core.PlaceEmpty }, one},
		"empty":        {func(h *hosting) { h.replica(1, 3).LastIndex = 0 }, one},
		"closed":       {func(h *hosting) { h.replica(1, 3).Error = "damaged" }, one},
		"stalled":      {func(h *hosting) { h.replica(1, 3).Stalled = core.StalledDisk }, one},
		"quarantined":  {func(h *hosting) { h.replica(1, 3).Quarantined = new(core.Quarantine) }, one},
		"not ready":    {func(h *hosting) { h.replica(1, 3).Unready = "catching up" }, one},
		"a newer term": {func(h *hosting) { h.replica(1, 3).Term++ }, one},
		"far behind": {func(h *hosting) {
			h.replica(1, 1).CommitIndex, h.replica(1, 1).AppliedIndex = 5000, 5000
			h.replica(1, 2).AppliedIndex = 5000
		}, one},
		"awaits a snapshot": {func(h *hosting) {
			h.replica(1, 1).FirstIndex, h.replica(1, 3).LastIndex = 50, 40
		}, one},
		"no leader": {func(h *hosting) { h.replica(1, 1).Role = "candidate" },
			hazardOf(hazardNoLeader, "m1")},
		"one replica": {func(h *hosting) { h.only(1, 2) }, hazardOf(hazardFew, "m1")},
		"answers of a busy machine, 20 ms apart": {func(h *hosting) {
			h.behind(20*time.Millisecond, 0)
		}, nil},
		"behind by seconds": {func(h *hosting) { h.behind(3*time.Second, 0) }, one},
		"behind since an old burst": {func(h *hosting) {
			h.behind(20*time.Millisecond, time.Minute)
		}, one},
		"a removed node still runs": {func(h *hosting) {
			g := groupOf(&h.nodes[0])
			g.Members = g.Members[:2]
		}, append(hazardOf(hazardFew, "default"), hazardOf(hazardWeak, "m0", "m1")...)},
		"a drop": {func(h *hosting) { h.changed(1, directory.Dropped, 0) }, nil},
		"joint": {func(h *hosting) { h.nodes = joint(h.nodes) },
			hazardOf(hazardChanging, "default")},
		"a dead learner": {func(h *hosting) {
			g := groupOf(&h.nodes[0])
			g.Members = append(g.Members, core.MemberStatus{ID: 4, Role: "learner"})
		}, nil},
	}.check(t)
}

func TestChangeIsAHazardOnlyIfItMayWeakenAMachine(t *testing.T) {
	hazardCases{
		"a move": {func(h *hosting) { h.changed(1, directory.Ready, 0) },
			hazardOf(hazardChanging, "m1")},
		"a stalled move": {func(h *hosting) { h.stalledMove(1, 2, 4) }, nil},
		"a stalled move to one replica": {func(h *hosting) { h.stalledMove(4) },
			hazardOf(hazardChanging, "m1")},
		"a creation": {func(h *hosting) { h.changed(1, directory.Creating, 0) }, nil},
		"a long creation": {func(h *hosting) { h.changed(1, directory.Creating, time.Minute) },
			hazardOf(hazardCreating, "m1")},
		"a creation on a destroyed node": {func(h *hosting) {
			h.changed(1, directory.Creating, 0).Replicas = []core.NodeID{1, 2, 4}
		}, hazardOf(hazardCreating, "m1")},
		"a creation of one replica": {func(h *hosting) {
			h.changed(1, directory.Creating, 0).Replicas = []core.NodeID{1}
		}, hazardOf(hazardCreating, "m1")},
	}.check(t)
}
