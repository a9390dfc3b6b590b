package rules

import (
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// Confirms reports whether the disks or the logs bear out a finding of a report that has just
// ended. It is for the causes that outlast their faults, and that no Truth determines. It returns
// false for all others. No replica may have been created since the report began.
func (w *Workload) Confirms(ctx context.Context, f diagnose.Finding) bool {
	switch f.Cause {
	case "disk_low":
		return len(f.Nodes) == 1 && w.config.WasDiskLow(f.Nodes[0])
	case "history_short":
		return !slices.ContainsFunc(machinesOf(f), func(machine string) bool {
			isWhole := func(id core.NodeID) bool { return w.hasWholeLog(ctx, id, machine) }
			return slices.ContainsFunc(f.Nodes, isWhole)
		})
	}
	return false
}

// IsRealDiskLow reports whether the file system of a directory may count as almost full. Other
// programs use it too, so the limit is at least twice that of cluster why.
func IsRealDiskLow(dir string) bool {
	free, size := vfs.Space(dir)
	return free < min(size/2, 1<<30)
}

func machinesOf(f diagnose.Finding) []string {
	if len(f.Machines) == 0 {
		return []string{core.DefaultMachine}
	}
	return f.Machines
}

// hasWholeLog reports whether a node offers the log of a machine from its creation or its restore
// on, without a gap. A node that does not answer offers none.
func (w *Workload) hasWholeLog(ctx context.Context, id core.NodeID, machine string) bool {
	n, isMember := w.period().node(id)
	if !isMember {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, callTime+w.config.Slack)
	defer cancel()
	l := nativeLink{w: w, address: n.API}
	defer l.close()
	r := Request{Token: w.config.Users.Admin}
	if machine != core.DefaultMachine {
		r.machine = machine
	}
	c, err := l.clientFor(r)
	if err != nil {
		return false
	}
	history, ok := historyAt(ctx, c, n, machine)
	if !ok {
		return false
	}
	reply, err := c.Do(ctx, native.Request{Kind: core.RequestLog, Data: []byte("{}"), Target: n.API})
	if err != nil {
		return false
	}
	page, err := core.DecodeLogPage(reply.Value, 0)
	return err == nil && reachesBack(page, max(history.From, 1))
}

// historyAt returns the history of a machine according to a node.
func historyAt(ctx context.Context, c *native.Client, n Node, machine string) (core.History, bool) {
	if machine == core.DefaultMachine {
		if s, err := c.Status(ctx, n.API); err == nil && s.History != nil {
			return *s.History, true
		}
	} else if d, err := c.Machines(ctx); err == nil {
		if g := d.Find(machine, directory.Ready); g != nil {
			return g.History, true
		}
	}
	return core.History{}, false
}

// reachesBack reports whether a log has entries, and can be replayed from an index to its end.
func reachesBack(p core.LogPage, first core.Index) bool {
	newest := p.State.Snapshot.Index
	return p.State.Last.Index > 0 && (newest <= first ||
		slices.ContainsFunc(p.Retained, func(r core.LogRange) bool {
			return r.Snapshot.Index <= first && r.Last == newest
		}))
}
