package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// placed makes a cluster count votes by disk: node N has disk N.
func placed(w []Node) {
	for i := range w {
		w[i].Status.DiskID = core.DiskID(i + 1)
		groupOf(&w[i]).Placed = true
		for j := range groupOf(&w[i]).Members {
			groupOf(&w[i]).Members[j].Disk = core.DiskID(j + 1)
		}
	}
}

// withoutLeader removes the leader.
func withoutLeader(w []Node) {
	silent(w, 1)
	for i := range w[1:] {
		groupOf(&w[i+1]).Role, groupOf(&w[i+1]).Leader = "pre-candidate", 0
	}
}

// TestVotersWhoseDiskHasNoPlaceDoNotCount has clusters with and without a leader.
func TestVotersWhoseDiskHasNoPlaceDoNotCount(t *testing.T) {
	empty := func(w []Node) {
		for i := range w[:2] {
			m := &groupOf(&w[i]).Members[2]
			m.Disk, m.Place = 0, core.PlaceEmpty
		}
	}
	for name, c := range map[string]struct {
		wrong             func(w []Node)
		headline, finding string // empty: none is about it
		next              []string
	}{
		"all have theirs": {func([]Node) {}, "3 voters, tolerates 1 failure", "", nil},
		"nobody leads": {withoutLeader,
			"3 voters, 2 answer, no leader: nothing can be committed here", "",
			nil},
		"one was never there": {
			func(w []Node) { empty(w); withoutLeader(w); groupOf(&w[1]).LastIndex++ },
			"3 voters, 2 answer, no leader: nothing can be committed here",
			"error [3] no leader can be elected: of 3 voters, 2 answer, but only 1 of these may vote, " +
				"because the others have new disks; 2 votes are needed",
			[]string{"start node 1 as before, on the same data directory",
				"if node 3 has never had another disk than this one: tidelock cluster admit 3"},
		},
		"one has lost its disk": {
			func(w []Node) { withoutLeader(w); w[2].Status.DiskID = 9 },
			"3 voters, 2 answer, no leader: nothing can be committed here",
			"error [3] no leader can be elected: of 3 voters, 2 answer, but only 1 of these may vote, " +
				"because the others have new disks; 2 votes are needed",
			[]string{"start node 1 as before, on the same data directory",
				"if an earlier data directory of node 3 exists, from after the last recovery or restore " +
					"(this gives up the writes to machine default that only node 3 has):",
				"  stop node 3, put back the newest copy of the data directory, and start it; keep the " +
					"directory that this replaces",
				"if the data of nodes 1 and 3 is lost for good (this gives up the writes to machine " +
					"default that only nodes 1, 2 and 3 have):", "  stop nodes 2 and 3",
				"  then copy the data directories of nodes 2 and 3: " + onlyNewestLog,
				"  then on the host of nodes 2 and 3, save the output of this in a file, and copy these " +
					"files to each of the hosts: tidelock recover DIR --describe",
				"  then on the host of one of nodes 2 and 3, run this with all these files; it prints how " +
					"to carry the plan out: tidelock recover DIR FILES --plan"},
		},
		"one is being filled": {
			func(w []Node) { m := &groupOf(&w[0]).Members[2]; m.Disk, m.Place = 9, core.PlaceTaken },
			"3 voters, 2 answer, tolerates 0 failures",
			"warning [3] node 3 has a new disk, and counts once it has caught up",
			[]string{"run tidelock cluster why again later"},
		},
	} {
		w := healthyNodes()
		placed(w)
		c.wrong(w)
		v := NewView(w)
		if got := v.Summary(); got != c.headline {
			t.Errorf("%s: got %s", name, got)
		}
		got, next := "", []string(nil)
		for _, f := range v.checkedFindings() {
			if f.Cause == "not_counted" {
				got, next = fmt.Sprint(f.Severity, " ", f.Nodes, " ", f.Text), f.Next
			}
		}
		if got != c.finding || strings.Join(next, "\n") != strings.Join(c.next, "\n") {
			t.Errorf("%s: got %s, next %q", name, got, next)
		}
	}
}

func TestLevelBelowThatOfAllMembersIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		change func(w []Node)
		want   bool
	}{
		"all can":             {func([]Node) {}, true},
		"one does not answer": {func(w []Node) { silent(w, 3) }, false},
		"one cannot": {func(w []Node) {
			groupOf(&w[0]).Members[2].FeatureLevel = core.FeatureLevel3
		}, false},
		"done": {func(w []Node) { groupOf(&w[0]).FeatureLevel = core.FeatureLevel4 }, false},
	} {
		w := healthyNodes()
		placed(w)
		g := groupOf(&w[0])
		g.FeatureLevel = core.FeatureLevel3
		for i := range g.Members {
			g.Members[i].FeatureLevel = core.FeatureLevel4
		}
		c.change(w)
		findings := NewView(w).checkedFindings()
		got := slices.ContainsFunc(findings, func(f Finding) bool { return f.Cause == "not_upgraded" })
		if got != c.want {
			t.Errorf("%s: got %+v", name, findings)
		}
	}
}

func TestVotingDiskIsNotTakenFromTheNodeItself(t *testing.T) {
	w := healthyNodes()
	placed(w)
	withoutLeader(w)
	g := groupOf(&w[2])
	w[2].Status.DiskID, g.LastIndex = 9, 51
	g.Members[2].Disk, g.Members[2].Place = 9, core.PlaceTaken
	want := fmt.Sprint("belongs to disk ", core.DiskID(3), ": tidelock rejoin")
	if _, text := adviceOn(NewView(w), "not_counted"); !strings.Contains(text, want) {
		t.Errorf("got %s, want %q", text, want)
	}
}
