package machines

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/seeds"
)

// inquiryLife is how long an inquiry serves the recoveries of further machines.
const inquiryLife = 30 * time.Second

// inquiry is what a recovery learns of the nodes, whatever its machine. It takes seconds if a
// member is silent, so the recoveries of a pattern share one. It is never changed.
type inquiry struct {
	silent   []seeds.Report // of the members that have not answered
	searched []core.NodeID
	found    map[core.NodeID]reached
	facts    placement.Facts
	ended    time.Time
}

// inquire returns the reports of all members about a group, and the inquiry that belongs to them.
// With mayReuse, it does not wait again for the members that were silent in a recent inquiry.
func (rc *recoverer) inquire(
	ctx context.Context, g *directory.Group, mayReuse bool,
) ([]seeds.Report, *inquiry) {
	if last := rc.lastInquiry.Load(); mayReuse && last != nil && rc.stillHolds(last) {
		reports := rc.gatherReports(ctx, g.ID, last.silent)
		isSameNode := func(a, b seeds.Report) bool { return a.Node == b.Node }
		if slices.EqualFunc(silentIn(reports), last.silent, isSameNode) {
			return reports, last
		}
	}
	in := &inquiry{searched: slices.DeleteFunc(memberIDs(rc.cluster), func(id core.NodeID) bool {
		return !slices.Contains(g.Holders, id) && !rc.isDown(id)
	})}
	var asking sync.WaitGroup
	asking.Go(func() { in.found = rc.search(ctx, in.searched) }) // ends with searchTime
	asking.Go(func() { in.facts = rc.inventory.facts(ctx) })     // ends with factsTime
	reports := rc.gatherReports(ctx, g.ID, nil)
	asking.Wait()
	in.silent, in.ended = silentIn(reports), time.Now()
	if ctx.Err() == nil {
		rc.lastInquiry.Store(in)
	}
	return reports, in
}

// stillHolds reports whether an inquiry is recent, and the leader hears none of its silent members.
func (rc *recoverer) stillHolds(in *inquiry) bool {
	mayAnswer := func(r seeds.Report) bool {
		return !rc.isDown(r.Node) || !slices.Contains(in.searched, r.Node)
	}
	return time.Since(in.ended) < inquiryLife && !slices.ContainsFunc(in.silent, mayAnswer)
}

// isDown reports whether the directory lists a member as down, or not at all.
func (rc *recoverer) isDown(id core.NodeID) bool {
	n, ok := rc.cluster.Directory().Node(id)
	return !ok || n.Down
}

func silentIn(reports []seeds.Report) []seeds.Report {
	hasAnswered := func(r seeds.Report) bool { return r.Silent == "" }
	return slices.DeleteFunc(slices.Clone(reports), hasAnswered)
}
