package source

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// presentPause is the pause before the replicas are asked for a digest again.
	presentPause = 20 * time.Millisecond
	// maxBlanks bounds the answers of a replica without a digest. A script lacks one only for a
	// moment, and a machine in Go as long as it is busy.
	maxBlanks = 5
)

// replicas are the running replicas of a machine, the leader first.
type replicas struct {
	ctx     context.Context
	logs    []connect.NodeLog
	timeout time.Duration
	of      *Log
}

// present implements moment.Span.Present. It waits until some replica has applied the entry.
func (r replicas) present(after core.Index) (moment.Span, bool) {
	blanks := make([]int, len(r.logs))
	isAsked := func(n int) bool { return n < maxBlanks }
	for end := time.Now().Add(r.timeout); ; {
		for i, log := range r.logs {
			if !isAsked(blanks[i]) {
				continue
			}
			status, err := log.Refresh()
			switch d := digestIn(status); {
			case err != nil || historyIn(status).ID != historyIn(log.Status).ID:
				blanks[i] = maxBlanks
			case d.Sum == 0:
				blanks[i]++
			case d.Index >= after:
				s := moment.Span{Last: d.Index, Digests: []moment.Digest{d}}
				s.Entries = r.of.Follow(log.Log)
				s.Meta.Snapshot.Index = after
				return s, true
			}
		}
		if !slices.ContainsFunc(blanks, isAsked) || time.Now().After(end) {
			return moment.Span{}, false
		}
		if sleep.For(r.ctx, presentPause) != nil {
			return moment.Span{}, false
		}
	}
}

// digestIn returns the digest in a status. It is zero if the replica doubts its own state.
func digestIn(s core.NodeStatus) moment.Digest {
	g, _ := s.Group(core.DefaultGroup)
	if g.AppliedIndex == 0 || g.Quarantined != nil || g.Replay != nil {
		return moment.Digest{}
	}
	return moment.Digest{Index: g.AppliedIndex, Sum: g.Digest}
}

func historyIn(s core.NodeStatus) core.History { return *cmp.Or(s.History, new(core.History)) }
