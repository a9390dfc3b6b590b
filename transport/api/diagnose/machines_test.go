package diagnose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// hosting is a cluster of three nodes that has the machines m0 to m6 on all, led by node 1.
type hosting struct {
	nodes []Node
	directory.Census
	outside []directory.Holding // of node 4, which is no member
}

func newHosting() *hosting { return hostingOf(7) }

// hostingOf is newHosting for any number of machines.
func hostingOf(machines int) *hosting {
	h := &hosting{nodes: healthyNodes()}
	h.Directory = &directory.Directory{Index: 1}
	for _, n := range h.nodes {
		n.Status.Groups[0].FeatureLevel = core.FeatureLevel3
		for i := range n.Status.Groups[0].Members {
			n.Status.Groups[0].Members[i].FeatureLevel = core.FeatureLevel3
		}
		h.Directory.Nodes = append(h.Directory.Nodes, directory.Node{ID: n.ID})
		h.Nodes = append(h.Nodes, directory.Holding{Node: n.ID})
	}
	for i := range machines {
		g := &directory.Group{
			ID: core.GroupID(10 + i), Name: fmt.Sprint("m", i), State: directory.Ready,
			Replicas: []core.NodeID{1, 2, 3},
		}
		h.Directory.Groups = append(h.Directory.Groups, g)
		for k, n := range healthyNodes() {
			r := directory.Replica{GroupStatus: n.Status.Groups[0]}
			r.Group, r.Name = g.ID, g.Name
			h.Nodes[k].Replicas = append(h.Nodes[k].Replicas, r)
		}
	}
	return h
}

func (h *hosting) replica(machine int, node core.NodeID) *directory.Replica {
	return &h.Nodes[node-1].Replicas[machine]
}

// unsurveyed makes a node miss the survey.
func (h *hosting) unsurveyed(id core.NodeID) {
	h.Nodes[id-1] = directory.Holding{Node: id, Error: "no answer"}
}

func (h *hosting) kill(id core.NodeID) { silent(h.nodes, id); h.unsurveyed(id) }

// schedule gives some nodes scheduled backups.
func (h *hosting) schedule(ids ...core.NodeID) {
	for _, id := range ids {
		h.nodes[id-1].Status.Backup = &core.BackupStatus{Destination: "file:///b"}
	}
}

// only moves a machine to one node, which leads it. The others have yet to delete their replicas.
func (h *hosting) only(machine int, id core.NodeID) {
	g, r := h.Directory.Groups[machine], h.replica(machine, id)
	g.Replicas, r.Role, r.Members = []core.NodeID{id}, "leader", r.Members[id-1:id]
	g.Removed = []directory.Removal{{Node: id%3 + 1}, {Node: (id+1)%3 + 1}}
}

// changed gives a group a state that it has had for some time.
func (h *hosting) changed(machine int, s directory.State, ago time.Duration) *directory.Group {
	g := h.Directory.Groups[machine]
	g.State, g.Epoch, g.Changed = s, 2, -int64(ago)
	return g
}

func (h *hosting) view() *View {
	v := NewView(h.nodes)
	v.Survey(context.Background(), func(endpoint string, _ []byte) ([]byte, error) {
		if endpoint == "e:4" {
			return directory.Encode(directory.Census{Directory: h.Directory, Nodes: h.outside}), nil
		}
		return directory.Encode(h.Census), nil
	})
	return v
}

// removed adds node 4, which was removed, with a replica.
func (h *hosting) removed(g core.GroupID, name string) {
	gone := healthyNodes()[2]
	gone.ID, gone.Status.Node, gone.Endpoint = 4, 4, "e:4"
	groupOf(&gone).Role, groupOf(&gone).FeatureLevel = "removed", core.FeatureLevel3
	h.nodes = append(h.nodes, gone)
	h.outside = []directory.Holding{{Node: 4, Replicas: []directory.Replica{
		{GroupStatus: core.GroupStatus{Group: g, Name: name, LastIndex: 9, AppliedIndex: 9}},
	}}}
}

// machineCases have the causes that a change gives, and parts of the report. A part that begins
// with ! must be absent.
var machineCases = map[string]struct {
	change func(h *hosting)
	causes string
	spare  int
	texts  []string
}{
	"healthy": {func(*hosting) {}, "", 1, []string{
		"3 voters, tolerates 1 failure; 7 more machines, the weakest tolerates 1 failure"}},
	"a dead node is one finding": {func(h *hosting) { h.kill(3) }, "down", 0, []string{
		"; that weakens 7 machines (m0, m1, m2, m3, m4, …)"}},
	"a machine with one replica": {func(h *hosting) {
		h.Directory.Groups[2].Replicas = []core.NodeID{3}
		h.Directory.Groups[2].Removed = []directory.Removal{{Node: 1}, {Node: 2}}
		h.kill(3)
	}, "machine_no_quorum down", -1, []string{
		"machine m2 cannot commit", "m2: no voter is", "start node 3 as before",
		"restore BACKUP --plan   then give up the replicas of all machines on node 3: tidelock " +
			"cluster remove 3 --force", "!cluster recover"}},
	"a damaged replica beside a stopped one": {func(h *hosting) {
		h.only(0, 1)
		g := h.Directory.Groups[0]
		g.Replicas, g.Removed = []core.NodeID{1, 3}, g.Removed[:1]
		h.replica(0, 1).Error, h.replica(0, 1).Damaged = "a wrong sum", true
		h.kill(3)
	}, "machine_no_quorum down replica_fails", -2, []string{
		"what is intact, and the data of node 3 is lost for good"}},
	"no leader": {func(h *hosting) { h.replica(1, 1).Role = "candidate" },
		"machine_no_leader", -1, []string{"no leader for machine m1", "node 1 is candidate in term 4"}},
	"replicas that do not open": {func(h *hosting) {
		for m := range 2 {
			h.replica(m, 2).Error, h.replica(m, 1).Members[1].Alive = "damaged", false
		}
	}, "replica_fails", 0, []string{"node 2 does not participate in 2 machines",
		"m1: its replica is not"}},
	"a follower that runs is not surveyed": {func(h *hosting) { h.unsurveyed(2) },
		"survey_failed", 1, []string{"warning", "node 2: no answer"}},
	"a leader that runs is not surveyed": {func(h *hosting) { h.unsurveyed(1); h.unsurveyed(2) },
		"survey_failed", -1, []string{"error", "7 machines (m0, m1, m2, m3, m4, …) cannot be reached"}},
	"quarantine": {func(h *hosting) { h.replica(4, 2).Quarantined = &core.Quarantine{} },
		"quarantined", 1, []string{"machine m4: the state of node 2",
			"resync 2 --timeout 1m --on-machine m4"}},
	"long commands stay apart": {func(h *hosting) {
		for m := range 2 {
			h.replica(m, 1).LongCommands = []core.LongCommand{{Function: "f", Running: true}}
		}
	}, "long_command long_command", 1, []string{`machine m1: the command "f" is slow`}},
	"a service and a destination fail for all": {func(h *hosting) {
		for m := range 7 {
			h.replica(m, 1).Services = []core.ServiceStatus{{Name: "mail", FailingMS: 60_000}}
			h.replica(m, 1).Backup = &core.BackupStatus{Destination: fmt.Sprint(m), Error: "denied"}
		}
	}, "backup_fails calls_fail", 1, []string{"7 machines (m0, ", "details are of machine m0"}},
	"changes in time": {func(h *hosting) {
		h.changed(0, directory.Ready, time.Minute)
		h.changed(1, directory.Creating, time.Minute)
		h.changed(2, directory.Dropped, time.Minute).Removed = []directory.Removal{{Node: 3}}
	}, "", 1, []string{"5 more machines"}},
	"changes that take too long": {func(h *hosting) {
		h.changed(0, directory.Ready, time.Hour)
		h.changed(1, directory.Creating, time.Hour)
		h.changed(2, directory.Dropped, time.Hour).Removed = []directory.Removal{{Node: 3}}
	}, "move_stuck create_stuck drop_stuck", 1, []string{"m0: moving to the nodes [1 2 3] for 1h"}},
	"a move to a dead node": {func(h *hosting) {
		h.changed(0, directory.Ready, time.Minute)
		h.Directory.Plan, h.Directory.Nodes[2].Down = []directory.Move{{Group: 11, To: 3}}, true
		h.kill(3)
	}, "down move_stuck", 0, []string{"1m0s; node 3 does not answer", "m1: waits for node 3"}},
	"a cancelled move from a dead node": {func(h *hosting) {
		g := h.changed(0, directory.Ready, time.Minute)
		g.From, g.Replicas, g.Cancelled = g.Replicas, g.Replicas[:2], true
		h.kill(3)
	}, "down move_stuck", 0, []string{"returning to the nodes [1 2 3] for 1m0s; node 3 does not"}},
	"a removed node has the only replica": {func(h *hosting) {
		h.removed(30, "s")
		h.Directory.Groups = append(h.Directory.Groups,
			&directory.Group{ID: 30, Name: "s", State: directory.Ready, Replicas: []core.NodeID{4}})
	}, "machine_no_quorum replica_fails removed", -1, []string{"the only copy of machine s",
		"node 4 was removed from the cluster", "!start ", "!cluster recover", "!delete its",
		"stop node 4, and keep", "!gives up", "snapshot save s-from-node-4.snap", "!why again"}},
	"a removed node has nothing that is needed": {func(h *hosting) { h.removed(10, "m0") },
		"removed", 1, []string{"delete its data directory if you wish"}},
	"a node is removed from a cluster without machines": {func(h *hosting) {
		h.removed(10, "m0")
		h.Census, h.outside = directory.Census{Directory: &directory.Directory{}}, nil
	}, "removed", 1, []string{"delete its data directory if you wish", "!cluster why"}},
	"a removed node has an unlisted replica": {func(h *hosting) { h.removed(30, "s") },
		"removed", 1, []string{"machine s that the cluster does not list", "!delete its"}},
	"a removed node does not name its replicas": {func(h *hosting) {
		h.removed(10, "m0")
		h.outside = nil
	}, "removed", 1, []string{"keep its data directory"}},
	"a removed node makes the survey": {func(h *hosting) {
		h.removed(10, "m0")
		h.Nodes = append(h.Nodes, h.outside...)
	}, "survey_failed removed", 1, []string{"is no member", "keep its data directory"}},
	"the only replica is not open yet": {func(h *hosting) {
		h.only(0, 1)
		h.replica(0, 1).Error = "not yet"
	}, "machine_no_quorum replica_fails", -1, []string{"!machine drop", "!gives up"}},
	"the only replica is damaged": {func(h *hosting) {
		h.only(0, 1)
		h.replica(0, 1).Error, h.replica(0, 1).Damaged = "a wrong sum", true
	}, "machine_no_quorum replica_fails", -1, []string{"gives up all data of machine m0",
		"node 1 is damaged", "machine restore m0 FILE --replicas 1"}},
	"the only replica has no log": {func(h *hosting) {
		h.only(0, 1)
		h.replica(0, 1).Error, h.replica(0, 1).Damaged = directory.NoLog, true
	}, "machine_no_quorum replica_fails", -1, []string{"!damaged file", "put back the newest copy",
		"gives up all data of machine m0"}},
	"empty replicas": {func(h *hosting) {
		for id := core.NodeID(1); id <= 3; id++ {
			h.replica(1, id).Role, h.replica(1, id).LastIndex = "follower", 0
		}
	}, "machine_no_leader", -1, []string{"machine m1 that answer are empty", "machine restore"}},
	"the directory was set back": {func(h *hosting) { h.Directory.Groups = h.Directory.Groups[1:] },
		"unknown_replica", 1, []string{"m0: node 3 has group 10"}},
	"a damaged replica was replaced": {func(h *hosting) { h.replica(0, 3).Replaced = "a wrong sum" },
		"replica_replaced", 1, []string{"m0: node 3: a wrong sum"}},
	"a leader lacks --backup":   {func(h *hosting) { h.schedule(2, 3) }, "", 1, nil},
	"a follower lacks --backup": {func(h *hosting) { h.schedule(1, 2) }, "", 1, nil},
	"all have --backup":         {func(h *hosting) { h.schedule(1, 2, 3) }, "", 1, nil},
	"a node without replicas lacks --backup": {func(h *hosting) {
		h.schedule(1)
		h.Census = directory.Census{Directory: &directory.Directory{}}
	}, "", 1, nil},
	"a node without a zone is no free zone": {func(h *hosting) {
		h.Directory.Nodes = []directory.Node{
			{ID: 1, Zone: "a"}, {ID: 2, Zone: "a"}, {ID: 3, Zone: "b"}, {ID: 4},
		}
	}, "", 1, nil},
	"an earlier data directory has a replica that was moved": {func(h *hosting) {
		h.only(0, 1)
		h.Directory.Groups[0].Removed = nil
	}, "", 0, nil}, // the node is about to delete it
	"the directory was set back to before a move": {func(h *hosting) {
		h.Directory.Groups[0].Replicas = []core.NodeID{1, 2}
	}, "replica_fails unknown_replica", 1, []string{"may have rolled the list of machines back"}},
	"the node of the only replica was started empty": {func(h *hosting) {
		h.only(6, 2)
		h.Nodes[1].Replicas = h.Nodes[1].Replicas[:6]
	}, "machine_no_quorum replica_fails", -1, []string{"node 2 runs, but has no replica",
		"stop node 2, put back the newest copy", "!start node 2 as"}},
	"default has no majority": {func(h *hosting) {
		h.Directory.Nodes = []directory.Node{
			{ID: 1, Zone: "a"}, {ID: 2, Zone: "a"}, {ID: 3, Zone: "b"}, {ID: 4, Zone: "c"},
		}
		h.kill(1)
		h.kill(2)
	}, "no_quorum down down machine_no_quorum", -1, []string{
		"; 7 machines (m0, m1, m2, m3, m4, …) cannot commit", "start nodes 1 and 2 as",
		"!recover --on-machine"}},
	"the backup directory is gone": {func(h *hosting) {
		h.schedule(1, 2, 3)
		for i, n := range h.nodes {
			n.Status.Backup.Error = "gone"
			h.only(i, n.ID)
			h.replica(i, n.ID).Backup = &core.BackupStatus{Destination: fmt.Sprint(i), Error: "gone"}
		}
	}, "backup_fails", 0, []string{
		"backups of nodes 1, 2 and 3 to file:///b fail, also for 3 machines (m0, m1, m2) [gone]"}},
	"too few zones": {func(h *hosting) {
		h.Directory.Nodes = []directory.Node{
			{ID: 1, Zone: "a"}, {ID: 2, Zone: "a"}, {ID: 3, Zone: "b"}, {ID: 4, Zone: "b"},
			{ID: 5, Zone: "c", Draining: true},
		}
	}, "", 1, nil},
	"a zone is free": {func(h *hosting) {
		h.Directory.Nodes = []directory.Node{
			{ID: 1, Zone: "a"}, {ID: 2, Zone: "a"}, {ID: 3, Zone: "b"}, {ID: 4, Zone: "c"},
		}
	}, "shared_zone", 1, []string{"the nodes [1 2] are in zone a, and node 4 is not"}},
	"a machine is near its size limit": {func(h *hosting) {
		for id := range core.NodeID(3) {
			h.replica(0, id+1).Size, h.replica(0, id+1).MaxSize = 899, 1000
			h.replica(1, id+1).Size, h.replica(1, id+1).MaxSize = 900, 1000
		}
	}, "machine_full", 1, []string{"m1: its state has 900 bytes", "machine set m1 --max-size SIZE"}},
	"the log of a machine is ahead": {func(h *hosting) {
		for id := range core.NodeID(3) {
			h.nodes[id].Status.Time = 1
		}
		h.replica(0, 2).AppliedTime, h.replica(1, 2).AppliedTime = 30e9, 3601e9
		h.replica(2, 1).LogTime = 3601e9 // by the clock of its leader alone
	}, "log_ahead", 1, []string{"the log of machine m1 is ahead", "timedatectl"}},
	"a schedule is stalled": {func(h *hosting) {
		h.replica(3, 1).Timers = core.TimerStatus{Stalled: "bill", StalledUntil: 86_400_000}
	}, "schedule_stalled", 1, []string{"until 1970-01-02", "timers skip bill --on-machine m3"}},
	"visitors can fill a machine": {func(h *hosting) {
		h.serve("", "", "")
		h.nodes[2].Status.Memory = &core.MemoryStatus{LimitBytes: 800 << 20}
		for i := range 4 {
			h.replica(i, 1).Size, h.replica(i, 1).HasPublicCommands = 100<<20, i > 0
		}
		h.replica(1, 1).Size, h.replica(2, 1).MaxSize = 99<<20, 200<<20
	}, "visitors_unlimited", 1, []string{"bounds machine m3", "machine set m3 --max-size SIZE"}},
	"a machine has not followed the upgrade": {func(h *hosting) {
		for id := range core.NodeID(3) {
			h.replica(2, id+1).FeatureLevel = core.FeatureLevel3
			g := &h.nodes[id].Status.Groups[0]
			g.FeatureLevel = core.FeatureLevel4
			for i := range g.Members {
				g.Members[i].FeatureLevel = core.FeatureLevel4
			}
		}
	}, "machine_not_upgraded", 1, []string{"m2: it is at feature level 3, and the cluster at 4"}},
}

func TestFindingsAboutMachines(t *testing.T) {
	for name, c := range machineCases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHosting()
				c.change(h)
				o := h.view().checkedOverview()
				var causes []string
				for _, f := range o.Findings {
					causes = append(causes, f.Cause)
				}
				text := fmt.Sprint(o.Headline, o.Findings)
				lacks := func(part string) bool {
					part, isUnwanted := strings.CutPrefix(part, "!")
					return strings.Contains(text, part) == isUnwanted
				}
				if strings.Join(causes, " ") != c.causes || o.Spare != c.spare ||
					slices.ContainsFunc(c.texts, lacks) {
					t.Errorf("got spare %d, %s\nwant %d, %s, %q", o.Spare, text, c.spare, c.causes, c.texts)
				}
			})
		})
	}
}

func TestFailedSurveyIsAnError(t *testing.T) {
	for _, reply := range []string{"", "{}", `{"directory":{"groups":[null]}}`} {
		var asked []string
		v := NewView(newHosting().nodes)
		v.Survey(t.Context(), func(endpoint string, _ []byte) ([]byte, error) {
			asked = append(asked, endpoint)
			if reply == "" {
				return nil, errors.New("busy")
			}
			return []byte(reply), nil
		})
		r := v.checkedReport()
		if r.Healthy || r.Findings[0].Cause != "survey_failed" || fmt.Sprint(asked) != "[e:1 e:2]" {
			t.Errorf("asked %v, got %+v", asked, r)
		}
	}
}

func TestElectionDuringSurveyIsNoFinding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHosting()
		v, roles := NewView(h.nodes), []string{"candidate", "leader"}
		v.Survey(t.Context(), func(string, []byte) ([]byte, error) {
			h.replica(0, 1).Role, roles = roles[0], roles[1:]
			return directory.Encode(h.Census), nil
		})
		if f := v.checkedFindings(); len(f) > 0 {
			t.Errorf("got %+v", f)
		}
	})
}

func TestClusterWithoutMachinesShowsNothingNew(t *testing.T) {
	NewView(healthyNodes()).Survey(t.Context(), func(string, []byte) ([]byte, error) {
		t.Error("a node of an earlier feature level was asked")
		return nil, nil
	})
	h := newHosting()
	h.Census = directory.Census{Directory: &directory.Directory{}}
	r := h.view().checkedReport()
	if r.Headline != "3 voters, tolerates 1 failure" || len(r.Findings) > 0 {
		t.Errorf("got %+v", r)
	}
}
