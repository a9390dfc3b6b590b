package monitor

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/scripting"
)

// withMachines gives a monitor the machines m0, m1, … in the groups from 10 on, which its node
// leads. It returns their directory.
func withMachines(t *testing.T, m *Monitor, n int) *directory.Directory {
	d, h := &directory.Directory{Index: 1}, directory.Holding{Node: 1}
	for i := range n {
		id := core.GroupID(10 + i)
		d.Groups = append(d.Groups,
			&directory.Group{ID: id, Name: fmt.Sprint("m", i), State: directory.Ready})
		h.Replicas = append(h.Replicas, directory.Replica{
			Backup: &core.BackupStatus{Last: 7e9},
			GroupStatus: core.GroupStatus{
				Group: id, Role: "leader", Leader: 1, FirstIndex: 1, LastIndex: 9,
				Members: []core.MemberStatus{
					{ID: 1, Role: "voter"}, {ID: 2, Role: "voter", Match: 5}, {ID: 3, Role: "joining"},
				},
			},
		})
	}
	const script = `return { name = "m", version = 1, commands = { f = function() end } }`
	lua, err := scripting.NewEmpty(scripting.Source{Name: "m.lua", Text: []byte(script)},
		scripting.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lua.Close() })
	m.MeterMachine(10, lua)
	current, holding := func() *directory.Directory { return d }, func() directory.Holding { return h }
	if m.machines.directory == nil {
		m.AttachMachines(current, holding)
	}
	m.machines.directory, m.machines.holding = current, holding
	m.Measure(discarding{}).Submit([]core.Request{
		{Group: 10, Kind: core.RequestCommand}, {Group: 10, Kind: core.RequestCommand}, {Group: 5},
	})
	return d
}

// discarding is a service that answers nothing.
type discarding struct{ core.Service }

func (discarding) Submit([]core.Request) {}

func TestSeriesOfMachineEndWithItsDrop(t *testing.T) {
	m := newMonitor(t, Config{Node: 1})
	d := withMachines(t, m, 3)
	d.Groups[1].Epoch, d.Plan = 2, make([]directory.Move, 2)
	wantMetrics(t, m, `machine_requests_total{kind="command",machine="m0"} 2`, "moves_pending 3\n",
		`machine_voters_down{machine="m2"} 1`, `machine_lag_entries{machine="m2"} 4`,
		`machine_script_commands_total{machine="m0"} 0`, `machines{state="ready"} 3`)
	if n := len(m.machines.counts()); n != 1 {
		t.Errorf("%d groups have counters, want only the one that exists", n)
	}

	d.Groups[0].State, d.Groups = directory.Dropped, d.Groups[:2]
	d.Groups[1].Name = "m0" // created again
	wantMetrics(t, m, `machines{state="dropped"} 1`, "replicas 3\n", "unknown_replicas 1\n")
	text, _ := m.Metrics()
	for _, gone := range []string{`"m2"`, "machine_requests_total", "machine_script"} {
		if strings.Contains(string(text), gone) {
			t.Errorf("%s is still in\n%s", gone, text)
		}
	}
}

func TestNodeMetricsLeaveOutOtherMachines(t *testing.T) {
	m := newMonitor(t, Config{Node: 1})
	withMachines(t, m, 1000)
	text, err := m.NodeMetrics()
	if got := string(text); err != nil || strings.Contains(got, `machine="m`) ||
		!strings.Contains(got, "tidelock_request_duration_seconds_bucket") {
		t.Errorf("got %v:\n%s", err, text)
	}
}

func TestCountersOfDeletedMachinesAreFreedWithoutScrapes(t *testing.T) {
	m := newMonitor(t, Config{Node: 1})
	d := withMachines(t, m, 10)
	for id := core.GroupID(20); id < 4000; id++ {
		d.Groups = append(d.Groups[1:], &directory.Group{ID: id})
		m.machines.count(id, 0)
	}
	if counts := m.machines.counts(); len(counts) > 20 || counts[3990][0].Load() != 1 {
		t.Errorf("got %d counters for 10 machines", len(counts))
	}
}

func TestStagesOfNamedMachinesAreMeasured(t *testing.T) {
	m := newMonitor(t, Config{})
	m.stages.register(m.histogram("write_stage_duration_seconds"))
	withMachines(t, m, 1)
	m.Passed(10, node.StageDiskWait, 5, 7, 1e9)
	m.Passed(core.DefaultGroup, node.StageDiskWait, 5, 7, 2e9) // the same indexes
	m.Passed(10, node.StageDisk, 5, 7, 4e9)
	m.Passed(10, node.StageCommit, 5, 7, 6e9)
	m.MeterMachine(10, nil)
	m.Passed(10, node.StageApplyWait, 5, 7, 7e9)
	const name = "write_stage_duration_seconds_"
	wantMetrics(t, m, name+`sum{stage="disk"} 3`, name+`sum{stage="commit"} 2`,
		name+`count{stage="apply_wait"} 0`)
}
