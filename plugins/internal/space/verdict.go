package space

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// Judge refuses a command for which a disk or the memory of a node lacks room, or gives a bound to
// its entry, which would otherwise be of the given kind. q is the proposal that has the command.
// One goroutine calls Judge at a time.
func (k *Keeper) Judge(c Command, q *engine.Proposal, entry core.EntryKind) engine.Verdict {
	if q.Level < core.LevelBounds {
		return engine.VerdictOf(k.Admit(c))
	}
	held, _ := q.Standing.(*session.Bound)
	b, f := k.AdmitBounded(c)
	switch {
	case f != nil:
		return engine.VerdictOf(f)
	case q.Level >= core.LevelStandingBounds:
		if b = k.Renew(c, held, b); b != held { // a nil b ends the one that is held
			return engine.Verdict{Prefix: session.AppendStanding(nil, b, entry), Standing: b}
		}
	case b != nil && !MayOmit(c, b, k.config.Clock.Wall()):
		return engine.Verdict{Prefix: b.Append(nil, entry)}
	}
	return engine.Verdict{}
}
