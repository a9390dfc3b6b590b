package capacity_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// Package diagnose and the alerts cannot import the table, so these tests hold them to it.

const warningsLimit = 960 << 20

// warningsOf returns the findings about a cluster of one node with this memory and disk, as text.
func warningsOf(m *core.MemoryStatus, d *core.DiskStatus) string {
	status := core.NodeStatus{
		Node: 1, Cluster: 9, Version: "1", Time: 1, Memory: m, Disk: d,
		Groups: []core.GroupStatus{{
			Group: core.DefaultGroup, Role: "leader", Term: 1, Leader: 1,
			Members: []core.MemberStatus{{ID: 1, Role: "voter", Addr: "h:1"}},
		}},
	}
	view := diagnose.NewView([]diagnose.Node{{Endpoint: "e:1", ID: 1, Status: &status}})
	return fmt.Sprintf("%+v", view.Findings())
}

func warningsAt(used int64) string {
	return warningsOf(&core.MemoryStatus{UsedBytes: used, LimitBytes: warningsLimit}, nil)
}

func TestWarningsOfMemoryBeginAtTheThreshold(t *testing.T) {
	at := capacity.Warning.Of(warningsLimit)
	if got := warningsAt(at); strings.Contains(got, "memory_low") {
		t.Errorf("at the threshold: got %s, want no warning", got)
	}
	if got := warningsAt(at + 1); !strings.Contains(got, "memory_low") {
		t.Errorf("above the threshold: got %s, want memory_low", got)
	}
}

func TestWarningsNameTheUseAtWhichGrowthStops(t *testing.T) {
	var full int64 // the size of a machine that fills a node alone
	for full < capacity.GrowthCeiling(warningsLimit, full) {
		full += 1 << 20
	}
	want := fmt.Sprintf("about %d%%", (full*100/warningsLimit+2)/5*5)
	if got := warningsAt(full - 1<<20); !strings.Contains(got, want) {
		t.Errorf("just before growth stops: got %s, want %q", got, want)
	}
}

func TestWarningsOfTheDiskPrecedeRefusals(t *testing.T) {
	const needed = 10 << 30
	d := core.DiskStatus{
		State: core.DiskOK, SizeBytes: 100 << 30, NeededBytes: needed, FreeBytes: needed + 1,
	}
	if got := warningsOf(nil, &d); !strings.Contains(got, "disk_low") {
		t.Errorf("got %s, want disk_low", got)
	}
}

func TestWarningsReachTheAlertsOnlyAsFindings(t *testing.T) {
	rules, err := os.ReadFile("../../../../../examples/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	const warnings = `tidelock_findings{severity="warning", cause!="learner_gone"}) > 0`
	if !strings.Contains(string(rules), warnings) {
		t.Error("no alert passes on the warnings of the nodes")
	}
	own := regexp.MustCompile(`tidelock_(memory_(used|limit)|disk_(free|reserve))_bytes`)
	if metric := own.Find(rules); metric != nil {
		t.Errorf("an alert has a threshold of its own for %s: compare it with the table here", metric)
	}
}
