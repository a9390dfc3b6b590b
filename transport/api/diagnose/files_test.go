package diagnose

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestReportNamesFilesThatWereNotChecked(t *testing.T) {
	w := healthyNodes()
	w[1].Status.Files = &core.FilesStatus{Unchecked: []string{"the log: no way"}}
	w[2].Status.Files = &core.FilesStatus{AgoMS: 2 * oldCheck.Milliseconds()}
	r := NewView(w).checkedReport()
	got := strings.Join(r.Unchecked, "\n")
	if o := NewView(w).checkedOverview(); strings.Join(o.Unchecked, "\n") != got {
		t.Errorf("the overview names %q, and the report %q", o.Unchecked, r.Unchecked)
	}
	for _, want := range []string{"1: it reports no", "2, the log", "3, for the last 2h"} {
		if !strings.Contains(got, want) || !r.Healthy {
			t.Errorf("got %+v, want %q", r, want)
		}
	}
}

func TestDamagedNodeIsEmptiedOnlyBesideAMajority(t *testing.T) {
	for _, isDown := range []bool{false, true} {
		w := healthyNodes()
		w[1].Status.Files = &core.FilesStatus{Damaged: []core.FileDamage{{IsPermanent: true}}}
		if isDown {
			w[2].Status, groupOf(&w[0]).Members[2].Alive = nil, false
		}
		v := NewView(w)
		next := strings.Join(damagedFiles(v, v.find(2)).Next, "\n")
		if !strings.Contains(next, "snapshot save") || strings.Contains(next, "--join") == isDown {
			t.Errorf("node 3 is down: %t: got %s", isDown, next)
		}
	}
}

func TestDamagedNodeWithAFullDiskGetsRoomFirst(t *testing.T) {
	w := healthyNodes()
	w[1].Status.Files = &core.FilesStatus{Damaged: []core.FileDamage{{}}}
	w[1].Status.Disk = &core.DiskStatus{SizeBytes: 64 << 20}
	v := NewView(w)
	all := damagedFiles(v, v.find(2)).Remedies
	for _, r := range []Remedy{all[0], all[len(all)-1]} {
		if len(r.Steps) < 2 || r.Steps[1].Act != actFreeSpace {
			t.Errorf("got %+v, want free_space after df", r.Steps)
		}
	}
}

func TestOnlyReplicaLeavesAnUnrepairableStoreByABackup(t *testing.T) {
	w := healthyNodes()
	w[1].Status.Files = &core.FilesStatus{Damaged: []core.FileDamage{{IsPermanent: true}}}
	v := NewView(w)
	v.census = &directory.Census{
		Directory: &directory.Directory{Nodes: []directory.Node{{ID: 1}, {ID: 2}, {ID: 3}}},
	}
	v.machines = []*machine{{group: &directory.Group{Name: "shop", Replicas: []core.NodeID{2}}}}
	remedies := damagedFiles(v, v.find(2)).Remedies
	for _, r := range remedies {
		_, first, _ := strings.Cut(strings.Join(r.Lines(), "\n"), "snapshot save ")
		if !strings.HasPrefix(first, "shop-from-node-2.snap --on-machine shop --from 2") {
			t.Errorf("got %q, want first the backup that writes no entry", r.Lines())
		}
	}
	rest := strings.Join(remedies[0].Lines(), "\n")
	if strings.Contains(rest, "--all") {
		t.Errorf("got %s, want no backup that writes an entry", rest)
	}
	for _, want := range []string{
		"stop the clients", "save shop-from-node-2.snap", "--join", "machine drop shop",
		"machine restore shop shop-from-node-2.snap --replicas 1",
	} {
		_, after, ok := strings.Cut(rest, want)
		if !ok {
			t.Fatalf("got %s, want %q next", rest, want)
		}
		rest = after
	}
}
