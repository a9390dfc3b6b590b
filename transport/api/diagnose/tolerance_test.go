package diagnose

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// greetingNodes returns the answers of n voters with leader 1 that have greeted for a minute.
func greetingNodes(n core.NodeID) (w []Node) {
	for id := core.NodeID(1); id <= n; id++ {
		node := healthyNodes()[min(id, 2)-1]
		node.ID, node.Status.Node, node.Status.Peers, groupOf(&node).Members = id, id, nil, nil
		for peer := core.NodeID(1); peer <= n; peer++ {
			groupOf(&node).Members = append(groupOf(&node).Members,
				core.MemberStatus{ID: peer, Role: "voter", Addr: "h:1", Alive: id == 1 && peer != 1})
			if peer != id {
				node.Status.Peers = append(node.Status.Peers,
					core.PeerStatus{Node: peer, HeardMS: 10, GreetedMS: 60_000})
			}
		}
		w = append(w, node)
	}
	return w
}

func TestToleranceHoldsForAnyNodes(t *testing.T) {
	cuts := func(ids ...core.NodeID) func([]Node) {
		return func(w []Node) {
			for pair := range slices.Chunk(ids, 2) {
				cut(w, pair[0], pair[1], "", "")
			}
		}
	}
	disks := func(state string, ids ...core.NodeID) func([]Node) {
		return func(w []Node) {
			for _, id := range ids {
				w[id-1].Status.Disk.State = state
			}
		}
	}
	for name, c := range map[string]struct {
		voters core.NodeID
		wrong  func([]Node)
		want   int
	}{
		"three":                      {3, cuts(), 1},
		"three, followers cut":       {3, cuts(2, 3), 0},
		"five":                       {5, cuts(), 2},
		"five, one cut":              {5, cuts(2, 3), 2},
		"five, one hears the leader": {5, cuts(2, 3, 2, 4, 2, 5), 1},
		"five, two hear the leader":  {5, cuts(2, 3, 2, 4, 2, 5, 3, 4, 3, 5), 0},
		"seventeen":                  {17, cuts(), 8},
		"seventeen, one cut":         {17, cuts(2, 3), 6},
		"a full disk":                {3, disks(core.DiskFull, 3), 0},
		"a disk that hangs":          {5, disks(core.DiskHung, 3), 1},
		"two full disks":             {3, disks(core.DiskFull, 2, 3), -1},
		"barred, and not asked": {3, func(w []Node) {
			hide(w, 3)
			groupOf(&w[0]).Members[2].Barred = true
		}, 0},
		"nobody else may lead": {3, func(w []Node) {
			groupOf(&w[1]).Quarantined, groupOf(&w[2]).Quarantined = &core.Quarantine{}, &core.Quarantine{}
		}, 0},
	} {
		w := greetingNodes(c.voters)
		c.wrong(w)
		if got := NewView(w).Tolerance(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestLinksBetweenFollowers(t *testing.T) {
	// link sets what node 2 says of node 3, and node 3 of node 2.
	link := func(of3, of2 core.PeerStatus) func([]Node) {
		return func(w []Node) {
			of3.Node, of2.Node = 3, 2
			w[1].Status.Peers[1], w[2].Status.Peers[1] = of3, of2
		}
	}
	type p = core.PeerStatus
	deaf, hears := p{HeardMS: 9000, GreetedMS: 9000}, p{HeardMS: 10, GreetedMS: 9000}
	refused := p{HeardMS: 9000, GreetedMS: 9000, Error: "another node has this address"}
	checkLinks(t, map[string]linkCase{
		"cut":     {link(deaf, deaf), "partition[2 3]", "they need each other to elect"},
		"one way": {link(hears, deaf), "one_way[2 3]", "node 2 sends does not reach node 3"},
		"refused": {link(refused, deaf), "wrong_address[3]", "cluster address 3"},

		"earlier versions":       {link(p{HeardMS: 9e5, Error: "EOF"}, p{HeardMS: -1}), "", ""},
		"one earlier version":    {link(deaf, p{HeardMS: 10}), "", ""},
		"cut from that":          {link(deaf, p{HeardMS: 9000}), "one_way[2 3]", ""},
		"one has just restarted": {link(deaf, p{HeardMS: -1, GreetedMS: 100}), "", ""},
	})
}

func TestAdviceFitsTheCause(t *testing.T) {
	late := &core.BackupStatus{Error: "backups are overdue"}
	checkLinks(t, map[string]linkCase{
		"a wrong port": {func(w []Node) {
			w[1].Status.PeerPorts = []core.PeerPort{{Addr: "h:9002"}}
			w[0].Status.Peers[0].Error, w[1].Status.Peers[0].HeardMS = "dial: connection refused", 9000
		}, "wrong_address[2]", "is expected at h:2, and listens at h:9002"},
		"removed while cut off": {func(w []Node) {
			groupOf(&w[0]).Members, groupOf(&w[2]).Leader = groupOf(&w[0]).Members[:2], 0
		}, "removed[3]", "has not learned that"},
		"backups of one that is cut off": {func(w []Node) {
			cut(w, 1, 3, "", "")
			groupOf(&w[2]).Leader, w[2].Status.Backup, w[1].Status.Backup = 0, late, &core.BackupStatus{}
		}, "partition[1 3]", ""},
	})
}
