package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestSnapshotsThatFailAreAFinding(t *testing.T) {
	w := healthyNodes()
	groupOf(&w[1]).SnapshotFailure = &core.SnapshotFailure{
		Error: "create: no room", Attempts: 3, Since: 60e9,
	}
	findings := NewView(w).checkedFindings()
	if len(findings) != 1 {
		t.Fatalf("got %+v, want one finding", findings)
	}
	f := findings[0]
	if f.Cause != "no_snapshots" || f.Severity != Warning || fmt.Sprint(f.Nodes) != "[2]" {
		t.Errorf("got %+v", f)
	}
	want := "3 attempts have failed since 1970-01-01T00:01:00Z; the latest: create: no room"
	if !strings.Contains(strings.Join(f.Evidence, "\n"), want) {
		t.Errorf("got %q, want %q", f.Evidence, want)
	}
}

func TestNoResyncIsAdvisedWithoutALeader(t *testing.T) {
	w := healthyNodes()
	for i := range w {
		groupOf(&w[i]).Role, groupOf(&w[i]).Leader = "candidate", 0
	}
	groupOf(&w[0]).CommitIndex = 5000
	if list, text := adviceOn(NewView(w), "lagging"); list == nil || strings.Contains(text, "resync") {
		t.Errorf("got %s", text)
	}
}

func TestNoResyncIsAdvisedOnAFullDisk(t *testing.T) {
	w := healthyNodes()
	groupOf(&w[0]).CommitIndex = 5000
	for i := range w {
		w[i].Status.Disk = &core.DiskStatus{SizeBytes: 48 << 20, ReserveBytes: 6 << 20}
	}
	_, text := adviceOn(NewView(w), "lagging")
	if strings.Contains(text, "resync") || !strings.Contains(text, "free some space") {
		t.Errorf("got %s", text)
	}
}

func TestKeptResultsAreNamed(t *testing.T) {
	for cause, lacksMemory := range map[string]bool{"no_room": false, "no_memory": true} {
		w := healthyNodes()
		g := groupOf(&w[0])
		g.FullNode, g.LacksMemory, g.Installed, g.KeptBytes = 2, lacksMemory, 1, 20<<20
		_, text := adviceOn(NewView(w), cause)
		if strings.Contains(text, "delete them") || !strings.Contains(text, "kept results") {
			t.Errorf("%s: got %s", cause, text)
		}
	}
}

func TestNoResyncIsAdvisedOnThinEvidence(t *testing.T) {
	for name, change := range map[string]func([]Node){
		"one entry": func(w []Node) {
			groupOf(&w[2]).AppliedIndex, groupOf(&w[0]).AppliedTime, w[0].Status.Time = 49, 11e9, 20e9
		},
		"a voter is down": func(w []Node) { groupOf(&w[0]).CommitIndex = 5000; silent(w, 2) },
	} {
		w := healthyNodes()
		change(w)
		list, text := adviceOn(NewView(w), "lagging")
		if list == nil || strings.Contains(text, "resync") {
			t.Errorf("%s: got %s", name, text)
		}
	}
}

func TestInvalidFileMayNotBeInUse(t *testing.T) {
	w := healthyNodes()
	w[1].Status.Certificates = []core.CertificateStatus{{File: "node.pem", Error: "expired"}}
	list, _ := adviceOn(NewView(w), "wrong_certificate")
	if len(list) != 1 || !strings.Contains(list[0].Text, "unless the node still runs with") {
		t.Errorf("got %+v", list)
	}
}
