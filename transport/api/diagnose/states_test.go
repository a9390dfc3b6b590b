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
	findings := NewView(w).Findings()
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
