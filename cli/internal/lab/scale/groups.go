package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

// groupFigures are the figures of groups under load.
type groupFigures struct {
	figures
	relative float64 // the processor time with the fewest groups, in the same lap, divided by cpu
	messages float64 // per write
	batch    float64 // entries that share a sync
}

// measureGroups measures three nodes in this process with different numbers of groups, in turn.
// Each group runs the default machine, and clients write to its leader. The groups share one log,
// and one connection between two nodes.
func measureGroups(ctx context.Context, o options) (string, error) {
	laps := make([][]groupFigures, len(o.writers)*len(o.groups)) // by clients, then groups
	for lap := range o.laps {
		for i, n := range o.groups {
			all, err := groupsLap(ctx, o, n)
			if err != nil {
				return "", fmt.Errorf("%d groups: %w", n, err)
			}
			for k, f := range all {
				row := laps[k*len(o.groups):]
				row[i] = append(row[i], f)
				row[i][lap].relative = row[0][lap].cpu / f.cpu
			}
		}
	}
	t := o.newTable("groups", "clients", "writes/s", "+p50 ms", "p99 ms",
		"+CPU µs per write, with clients", "+the fewest groups' ÷ this", "+messages per write",
		"+entries per sync", "+processors busy (ours)", "limit")
	for i, l := range laps {
		f := make([]figures, len(l))
		for lap := range f {
			f[lap] = l[lap].figures
		}
		t.row(o.groups[i%len(o.groups)], o.writers[i/len(o.groups)], medianAndRange("%.0f", f, rate),
			number("%.2f", median(f, p50)), number("%.2f", median(f, p99)), medianAndRange("%.1f", f, cpu),
			medianAndRange("%.2f", l, func(c groupFigures) float64 { return c.relative }),
			number("%.2f", median(l, func(c groupFigures) float64 { return c.messages })),
			number("%.0f", median(l, func(c groupFigures) float64 { return c.batch })), used(f), limit(f))
	}
	return "One process; each write goes to a random group.\n\n" + t.String(), nil
}

// groupsLap measures n groups with each number of clients.
func groupsLap(ctx context.Context, o options, n int) (all []groupFigures, err error) {
	var members embeddedNodes
	defer func() { err = errors.Join(err, members.close()) }()
	leaders, err := members.open(ctx, o, n)
	if err != nil {
		return nil, err
	}
	for _, clients := range o.writers {
		ask := members.putTo(leaders, clients)
		if _, err := closedLoop(ctx, clients, min(warmUp, o.hold), ask); err != nil {
			return nil, err
		}
		var c groupFigures
		before, sent, w := members.work(), members.sent(), startMeter()
		if c.figures, err = closedLoop(ctx, clients, o.hold, ask); err != nil {
			return nil, err
		}
		s, after := w.read(), members.work()
		writes := c.rate * s.wall.Seconds()
		c.busy, c.own, c.cpu = s.busy, s.own, max(s.all, testcluster.Tick).Seconds()*1e6/writes
		c.disk = float64(after.WriteNS-before.WriteNS) / float64(s.wall) / float64(len(members))
		c.messages = float64(members.sent()-sent) / writes
		c.batch = float64(after.WrittenEntries - before.WrittenEntries)
		c.batch /= float64(after.Writes - before.Writes)
		all = append(all, c)
	}
	return all, nil
}
