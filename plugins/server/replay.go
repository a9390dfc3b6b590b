package server

import (
	"context"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/background"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/scripting"
)

// agreementTicks limits the wait of a stopping node for the digests of its last writes.
const agreementTicks = 30

// digestKeeper implements node.DigestKeeper.
type digestKeeper struct{ digests *records.Digests }

// Keep implements node.DigestKeeper.
func (k digestKeeper) Keep(d engine.Digest) {
	k.digests.Keep(nodedir.Digest{
		Group: d.Group, Term: d.At.Term, Index: d.At.Index, Time: d.Time, Kind: uint8(d.Kind), Sum: d.Sum,
	})
}

// Kept implements node.DigestKeeper.
func (k digestKeeper) Kept(g core.GroupID) engine.Digest {
	d := k.digests.Kept(g)
	return engine.Digest{
		Group: d.Group, At: core.Position{Term: d.Term, Index: d.Index}, Time: d.Time,
		Kind: engine.DigestKind(d.Kind), Sum: d.Sum,
	}
}

// KindOf implements node.DigestKeeper.
//
// All that a script does is fixed by its log, including the replies. That does not hold for a
// script that the program has installed. The replies of a machine of package gomachine may change
// with a new version: the error for an unknown command lists the known ones.
func (digestKeeper) KindOf(m core.StateMachine) engine.DigestKind {
	if lua, ok := m.(*scripting.Machine); ok && !lua.Ready() {
		return engine.DigestWhole
	}
	if g := session.ContractOf(m).StableDigester; g != nil && g.IsDigestStable() {
		return engine.DigestState
	}
	return engine.DigestOwn
}

// saveDigests writes the digests in the background. It passes a fatal error to end.
func saveDigests(digests *records.Digests, end func(error)) (stop func()) {
	return background.Go(func(ctx context.Context) {
		if err := digests.Run(ctx); err != nil {
			end(err)
		}
	})
}

// awaitDigests waits until the replicas have agreed on digests that cover the entries applied so
// far, so that the next start compares the last writes too. It gives up after agreementTicks.
func awaitDigests(digests *records.Digests, groups []core.GroupStatus, tick time.Duration) {
	isCovered := func(g core.GroupStatus) bool {
		kept := digests.Kept(g.Group)
		return g.Leader == 0 || g.Quarantined != nil || kept.Sum == 0 || kept.Index >= g.AppliedIndex
	}
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	waiting := slices.DeleteFunc(groups, isCovered)
	for n := 0; n < agreementTicks && len(waiting) > 0; n++ {
		<-ticker.C
		waiting = slices.DeleteFunc(waiting, isCovered)
	}
}
