package monitor

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
)

// collector reads the metrics of a node at each scrape.
type collector struct {
	stats  func() (node.Stats, bool)
	status func() core.NodeStatus
	meter  *scripting.Meter // nil: the machine is not a script
}

func (c *collector) collect(s scrape) {
	if stats, ok := c.stats(); ok {
		s.stats(&stats)
	}
	status := c.status()
	s.put("node_info", 1, fmt.Sprint(status.Node), status.ClusterName)
	if g, ok := status.Group(core.DefaultGroup); ok {
		s.group(&g)
		s.members(&g, status.Node)
		s.timers(core.DefaultMachine, &status.Timers)
	}
	if w := status.Work; w != nil {
		s.put("applied_entries_total", float64(w.AppliedEntries))
		s.put("disk_writes_total", float64(w.Writes))
		s.put("disk_written_entries_total", float64(w.WrittenEntries))
	}
	if status.Disk != nil {
		s.disk(status.Disk)
	}
	if m := status.Memory; m != nil {
		s.memory(m)
	}
	if status.Files != nil {
		s.files(status.Files)
	}
	s.certificates(status.Certificates)
	for _, i := range status.Issuers {
		if i.Keys != nil {
			s.put("issuer_keys", float64(i.Keys.Usable), i.Name)
			s.put("issuer_failing_seconds", float64(i.Keys.FailingMS)/1e3, i.Name)
		}
	}
	if b := status.Backup; b != nil {
		s.put("backup_last_success_timestamp_seconds", seconds(b.Last))
		s.put("backup_interval_seconds", float64(b.EveryMS)/1e3)
		s.put("backup_size_bytes", float64(b.Bytes))
		s.put("backup_failures_total", float64(b.Failures))
		s.putBool("backup_lost", b.Lost != "", core.DefaultMachine)
	}
	if c.meter != nil {
		s.script(c.meter)
	}
}

func seconds[T ~int64](ns T) float64 { return float64(ns) / 1e9 }

func (s scrape) stats(n *node.Stats) {
	for _, q := range n.Queues {
		if q.MaxLength > 0 {
			s.put("queue_length", float64(q.Length), q.Name)
			s.put("queue_length_limit", float64(q.MaxLength), q.Name)
		}
		if q.MaxBytes > 0 {
			s.put("queue_bytes", float64(q.Bytes), q.Name)
			s.put("queue_limit_bytes", float64(q.MaxBytes), q.Name)
		}
	}
	s.put("refused_messages_total", float64(n.RefusedMessages))
	s.put("leader_changes_total", float64(n.DefaultLeaderChanges))
	s.put("sessions", float64(n.MostSessions))
	s.put("sessions_limit", session.MaxSessions)
	s.put("idempotency_keys", float64(n.MostCommandKeys))
	s.put("idempotency_keys_limit", session.MaxKeys)
	s.put("kept_bytes", float64(n.KeyBytes), "keys")
	s.put("kept_bytes", float64(n.SessionBytes), "sessions")
	s.put("snapshots_total", float64(n.Snapshots), "taken")
	s.put("snapshots_total", float64(n.SnapshotFailures), "failed")
	s.put("snapshots_total", float64(n.SnapshotsSent), "sent")
	s.put("snapshots_total", float64(n.SnapshotsRestored), "restored")
	s.put("snapshot_seconds_total", seconds(n.SnapshotNS))
	s.put("snapshot_size_bytes", float64(n.SnapshotBytes))
}

func (s scrape) group(g *core.GroupStatus) {
	s.putBool("is_leader", g.Role == "leader")
	s.putBool("has_leader", g.Leader != 0)
	s.putBool("quarantined", g.Quarantined != nil)
	s.putBool("snapshot_failing", g.SnapshotFailure != nil)
	s.putBool("growth_refused", g.FullNode != 0)
	s.put("disk_used_bytes", float64(g.DiskBytes))
	s.put("term", float64(g.Term))
	s.put("last_index", float64(g.LastIndex))
	s.put("commit_index", float64(g.CommitIndex))
	s.put("applied_index", float64(g.AppliedIndex))
	s.put("snapshot_index", float64(g.SnapshotIndex))
	s.put("log_entries", float64(g.LastIndex+1-g.FirstIndex))
}

func (s scrape) members(g *core.GroupStatus, self core.NodeID) {
	roles := map[string]float64{"voter": 0, "learner": 0, "joining": 0, "outgoing": 0}
	for _, m := range g.Members {
		roles[m.Role]++
		if g.Role == "leader" && m.ID != self {
			s.putBool("peer_up", m.Alive, fmt.Sprint(m.ID))
			s.put("peer_lag_entries", float64(g.LastIndex-min(m.Match, g.LastIndex)), fmt.Sprint(m.ID))
		}
	}
	for role, n := range roles {
		s.put("members", n, role)
	}
}

func (s scrape) disk(d *core.DiskStatus) {
	for _, state := range []string{core.DiskOK, core.DiskHung, core.DiskFull} {
		s.putBool("disk_state", d.State == state, state)
	}
	s.put("disk_pending_seconds", float64(d.PendingMS)/1e3)
	if d.SizeBytes > 0 {
		s.put("disk_free_bytes", float64(d.FreeBytes))
		s.put("disk_size_bytes", float64(d.SizeBytes))
		s.put("disk_reserve_bytes", float64(d.ReserveBytes))
	}
}

func (s scrape) memory(m *core.MemoryStatus) {
	s.put("memory_used_bytes", float64(m.UsedBytes))
	s.put("memory_gap_bytes", float64(m.GapBytes))
	if m.LimitBytes > 0 {
		s.put("memory_limit_bytes", float64(m.LimitBytes))
	}
	if m.SoftLimitBytes > 0 {
		s.put("memory_soft_limit_bytes", float64(m.SoftLimitBytes))
	}
}

func (s scrape) files(f *core.FilesStatus) {
	s.put("file_checks_total", float64(f.Checks))
	s.put("file_check_age_seconds", float64(f.AgoMS)/1e3)
	s.putBool("file_check_incomplete", len(f.Unchecked) > 0)
	s.put("file_damage_total", float64(f.Found), "found")
	s.put("file_damage_total", float64(f.Repaired), "repaired")
	s.put("files_damaged", float64(f.Found-f.Repaired))
}

// certificates adds each file once for each use, although several transports may list it.
func (s scrape) certificates(files []core.CertificateStatus) {
	seen := map[[2]string]bool{}
	for _, c := range files {
		labels := [2]string{c.File, "peers"}
		if c.Clients {
			labels[1] = "clients"
		}
		if seen[labels] {
			continue
		}
		seen[labels] = true
		s.putBool("certificate_valid", c.Error == "", labels[:]...)
		if ends, err := time.Parse(time.RFC3339, c.Ends); err == nil {
			s.put("certificate_expiry_timestamp_seconds", float64(ends.Unix()), labels[:]...)
		}
	}
}

func (s scrape) script(m *scripting.Meter) {
	steps, bytes := m.Limits()
	s.put("script_steps_limit", float64(steps))
	s.put("script_memory_limit_bytes", float64(bytes))
	for _, c := range m.Commands() {
		s.put("script_commands_total", float64(c.Calls), c.Name)
		s.put("script_command_failures_total", float64(c.Failures), c.Name)
		s.put("script_command_max_steps", float64(c.Steps.Max), c.Name)
		s.put("script_command_max_memory_bytes", float64(c.Bytes.Max), c.Name)
		s.usage("script_command_steps", &c, &c.Steps)
		s.usage("script_command_memory_bytes", &c, &c.Bytes)
	}
}

// usage adds a histogram of a command.
func (s scrape) usage(name string, c *scripting.CommandUsage, h *scripting.Histogram) {
	buckets, total := map[float64]uint64{}, uint64(0)
	for i, n := range h.Counts {
		total += n
		buckets[float64(h.Bound(i))] = total
	}
	desc := defined(name).desc
	s <- prometheus.MustNewConstHistogram(desc, c.Calls, float64(h.Sum), buckets, c.Name)
}
