package bench

import (
	"context"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// Stage is the work of one node during a run, including the warm-up. Times are measured by the
// node, and include waiting for a processor.
type Stage struct {
	Node            core.NodeID `json:"node"`
	Leads           bool        `json:"leads"`
	Writes          uint64      `json:"writes"`            // synced writes to the log
	EntriesPerWrite float64     `json:"entries_per_write"` // mean
	WriteMS         float64     `json:"write_ms"`          // mean time per write
	Applies         uint64      `json:"applies"`           // batches of entries
	EntriesPerApply float64     `json:"entries_per_apply"`
	ApplyMS         float64     `json:"apply_ms"` // mean time per batch
}

// survey holds the status of each endpoint, or nil for one that did not answer.
type survey []*core.NodeStatus

// atMembers returns o with an endpoint for each member, for surveys. That of a member that was not
// found has no address. If no node knows the members, the endpoints stay as they are.
func (o Options) atMembers(ctx context.Context) Options {
	o.Target = ""
	nodes, _ := o.AskAll(ctx) // the load reports a cluster that refuses
	var members []connect.Endpoint
	for _, r := range diagnose.NewView(nodes).Replicas {
		if r.Member != nil && r.Node != nil {
			members = append(members, connect.Endpoint{ID: r.ID, Address: r.Node.Endpoint})
		} else if r.Member != nil {
			members = append(members, connect.Endpoint{ID: r.ID})
		}
	}
	if members != nil {
		o.Endpoints = members
	}
	return o
}

// statusAt returns the status at an endpoint, if the node that is expected there answers.
func statusAt(ctx context.Context, c connect.Client, e connect.Endpoint) (core.NodeStatus, bool) {
	if e.Address == "" {
		return core.NodeStatus{}, false
	}
	s, err := c.Status(ctx, e.Address)
	return s, err == nil && (e.ID == 0 || s.Node == 0 || s.Node == e.ID)
}

func newSurvey(ctx context.Context, o Options, c connect.Client) survey {
	all := make(survey, len(o.Endpoints))
	for i, e := range o.Endpoints {
		if s, ok := statusAt(ctx, c, e); ok {
			all[i] = &s
		}
	}
	return all
}

// working returns the status of the nodes that have a replica and count their work.
func (v survey) working() []core.NodeStatus {
	var all []core.NodeStatus
	for _, s := range v {
		if s != nil && s.Work != nil && len(s.Groups) > 0 && s.Groups[0].Replica == 0 {
			all = append(all, *s)
		}
	}
	return all
}

// outages describes the nodes that failed between two surveys, and counts the endpoints that
// answered both. It detects a restart only if a work counter of the node has decreased.
func outages(o Options, before, after survey) (failed []string, answered int) {
	for i, b := range before {
		if b == nil {
			continue
		}
		a, node := after[i], fmt.Sprintf("node %d at %s", b.Node, o.Endpoints[i].Address)
		if a == nil {
			failed = append(failed, node+" stopped answering during the run")
			continue
		}
		answered++
		// A node that has run throughout has gained as much uptime as its clock has advanced; one that
		// has restarted has lost all that it had.
		lost := (a.Time-b.Time)/1e6 - (a.UptimeMS - b.UptimeMS)
		isYounger := a.UptimeMS > 0 && b.UptimeMS > 0 && lost > max(b.UptimeMS, minLostMS)
		if isYounger || a.Work != nil && b.Work != nil && a.Work.Writes < b.Work.Writes {
			failed = append(failed, node+" restarted during the run")
		}
	}
	return failed, answered
}

// minLostMS is more than a busy node takes between reading its wall clock and its uptime.
const minLostMS = 1000

// stages returns the work of the nodes between two surveys. It omits nodes that were
// restarted, because their counters begin at 0 again.
func stages(before, after []core.NodeStatus) []Stage {
	var all []Stage
	for _, b := range before {
		for _, a := range after {
			if a.Node == b.Node && a.Work.Writes >= b.Work.Writes {
				all = append(all, stage(a, b.Work))
			}
		}
	}
	return all
}

func stage(a core.NodeStatus, b *core.WorkStatus) Stage {
	g, _ := a.Group(core.DefaultGroup)
	s := Stage{
		Node: a.Node, Leads: g.Leader == a.Node,
		Writes: a.Work.Writes - b.Writes, Applies: a.Work.Applies - b.Applies,
	}
	if n := float64(s.Writes); n > 0 {
		s.EntriesPerWrite = float64(a.Work.WrittenEntries-b.WrittenEntries) / n
		s.WriteMS = float64(a.Work.WriteNS-b.WriteNS) / n / 1e6
	}
	if n := float64(s.Applies); n > 0 {
		s.EntriesPerApply = float64(a.Work.AppliedEntries-b.AppliedEntries) / n
		s.ApplyMS = float64(a.Work.ApplyNS-b.ApplyNS) / n / 1e6
	}
	return s
}
