package monitor

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
)

// machines holds the metrics of the machines other than core.DefaultMachine. They have separate
// names: an additional label on the others would change what existing rules and dashboards compute.
type machines struct {
	directory func() *directory.Directory
	holding   func() directory.Holding
	meters    sync.Map // core.GroupID to *scripting.Meter
	timelines sync.Map // core.GroupID to *timeline

	mu       sync.RWMutex
	requests map[core.GroupID]*requestCounts
}

type requestCounts [len(kindNames)]atomic.Uint64

// AttachMachines adds the metrics of the other machines of a node. It is called at most once, after
// Attach. The first function returns the node's copy of the directory, and must not block.
func (m *Monitor) AttachMachines(d func() *directory.Directory, holding func() directory.Holding) {
	m.machines.directory, m.machines.holding = d, holding
	m.registry.MustRegister(collectFunc(m.machines.collect))
}

// MeterMachine counts what the commands of a replica use, and times its writes, until it is called
// again for the group. It is called before the machine applies any, and with nil when the replica
// is deleted.
func (m *Monitor) MeterMachine(g core.GroupID, machine *scripting.Machine) {
	if machine == nil {
		m.machines.meters.Delete(g)
		m.machines.timelines.Delete(g)
		m.functions.remove(g)
	} else {
		m.machines.meters.Store(g, machine.Meter())
		m.machines.timelines.Store(g, newTimeline(keptNamedBatches))
		m.functions.add(g, machine.Recorder())
	}
}

// nameOf returns the name of a machine that is Ready, or else an empty string.
func (ms *machines) nameOf(id core.GroupID) string {
	if id == core.DefaultGroup {
		return core.DefaultMachine
	}
	if ms.directory == nil {
		return ""
	}
	if g := ms.directory().Group(id); g != nil && g.State == directory.Ready {
		return g.Name
	}
	return ""
}

// count counts a request. A group that the directory lacks gets no counter: clients can name any.
func (ms *machines) count(g core.GroupID, k kind) {
	ms.mu.RLock()
	counts := ms.requests[g]
	ms.mu.RUnlock()
	if counts != nil {
		counts[k].Add(1)
		return
	}
	if ms.directory == nil || ms.directory().Group(g) == nil {
		return
	}
	ms.mu.Lock()
	defer ms.mu.Unlock()
	// Waiting until half of the counters are of deleted groups keeps the cost for each constant.
	if d := ms.directory(); len(ms.requests) >= 2*len(d.Groups) {
		maps.DeleteFunc(ms.requests, func(g core.GroupID, _ *requestCounts) bool {
			return d.Group(g) == nil
		})
	}
	if ms.requests[g] == nil {
		ms.requests[g] = &requestCounts{}
	}
	ms.requests[g][k].Add(1)
}

// counts returns the counters in a map of the caller.
func (ms *machines) counts() map[core.GroupID]*requestCounts {
	ms.mu.RLock()
	defer ms.mu.RUnlock()
	return maps.Clone(ms.requests)
}

// collect adds the metrics of the machines that are Ready, no two of which have the same name.
func (ms *machines) collect(s scrape) {
	d := ms.directory()
	if !d.IsEnabled() {
		return
	}
	s.directory(d)
	for id, counts := range ms.counts() {
		if g := d.Group(id); g != nil && g.State == directory.Ready {
			for k, name := range kindNames {
				s.put("machine_requests_total", float64(counts[k].Load()), g.Name, name)
			}
		}
	}
	replicas, unknown := ms.holding().Replicas, 0
	d = ms.directory() // which is not older than the replicas
	for i := range replicas {
		switch g := d.Group(replicas[i].Group); {
		case g == nil:
			unknown++
		case g.State == directory.Ready:
			s.replica(g.Name, &replicas[i])
			if meter, ok := ms.meters.Load(g.ID); ok {
				s.machineScript(g.Name, meter.(*scripting.Meter))
			}
		}
	}
	s.put("replicas", float64(len(replicas)))
	s.put("unknown_replicas", float64(unknown))
}

func (s scrape) directory(d *directory.Directory) {
	states := map[directory.State]float64{
		directory.Creating: 0, directory.Ready: 0, directory.Dropped: 0,
	}
	moves := len(d.Plan)
	for _, g := range d.Groups {
		states[g.State]++
		if g.IsMoving() {
			moves++
		}
	}
	for state, n := range states {
		s.put("machines", n, string(state))
	}
	s.put("moves_pending", float64(moves))
}

func (s scrape) replica(name string, r *directory.Replica) {
	s.putBool("machine_has_leader", r.Leader != 0, name)
	s.putBool("machine_failing", r.Error != "" || r.Quarantined != nil || r.SnapshotFailure != nil,
		name)
	if r.Error != "" {
		return
	}
	s.putBool("machine_is_leader", r.Role == "leader", name)
	s.put("machine_term", float64(r.Term), name)
	s.put("machine_commit_index", float64(r.CommitIndex), name)
	s.put("machine_applied_index", float64(r.AppliedIndex), name)
	s.put("machine_log_entries", float64(r.LastIndex+1-r.FirstIndex), name)
	s.put("machine_disk_used_bytes", float64(r.DiskBytes), name)
	s.putBool("machine_growth_refused", r.FullNode != 0, name)
	s.timers(name, &r.Timers)
	if b := r.Backup; b != nil {
		s.put("machine_backup_last_success_timestamp_seconds", seconds(b.Last), name)
		s.putBool("backup_lost", b.Lost != "", name)
	}
	if r.Role != "leader" {
		return
	}
	away, lag := 0, core.Index(0)
	for _, m := range r.Members {
		if m.ID == r.Leader || m.Role != "voter" {
			continue
		}
		lag = max(lag, r.LastIndex-min(m.Match, r.LastIndex))
		if !m.Alive || m.Place != "" {
			away++
		}
	}
	s.put("machine_voters_down", float64(away), name)
	s.put("machine_lag_entries", float64(lag), name)
}

// timers adds the held timers and the skipped times of a machine.
func (s scrape) timers(name string, t *core.TimerStatus) {
	count := func(k *core.SkippedTimes) float64 {
		if k == nil {
			return 0
		}
		return float64(k.Count)
	}
	s.put("timers_held", float64(t.Held), name)
	s.put("schedule_runs_given_up", count(t.GivenUp), name)
	s.put("schedule_times_skipped", count(t.Skipped), name)
}

// machineScript adds sums over the commands of a machine: a series for each would be too many.
func (s scrape) machineScript(name string, m *scripting.Meter) {
	var calls, failures, nearest float64
	steps, bytes := m.Limits()
	for _, c := range m.Commands() {
		calls, failures = calls+float64(c.Calls), failures+float64(c.Failures)
		nearest = max(nearest, float64(c.Steps.Max)/float64(max(steps, 1)),
			float64(c.Bytes.Max)/float64(max(bytes, 1)))
	}
	s.put("machine_script_commands_total", calls, name)
	s.put("machine_script_command_failures_total", failures, name)
	s.put("machine_script_limit_ratio", nearest, name)
}
