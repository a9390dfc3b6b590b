package engine

import "github.com/tidelock-raft/tidelock/core"

// CodeBusy is the code of a failure that VerdictOf turns into Verdict.IsBusy.
const CodeBusy = "@busy"

// prefixRoom is the length of a prefix that fits before the largest command: an entry may have
// 1 KiB more than that.
const prefixRoom = 768

// Proposal is a request that a leader is about to carry out; see Config.Judge.
type Proposal struct {
	Group core.GroupID
	Level core.FeatureLevel // of the newest membership in the log, which precedes the request
	Kind  core.RequestKind
	Data  []byte
	Term  core.Term // of the leader

	// Standing is the newest Verdict.Standing whose entry this leader has appended in its current
	// term, or nil. The entry of the request is committed only if that one is.
	Standing any
}

// Verdict says what becomes of a Proposal. The zero value admits it as it is.
type Verdict struct {
	Refusal *core.Failure // the reply to a request that must stay out of the log
	IsBusy  bool          // it gets core.ErrBusy instead

	// Prefix admits a command as an entry of kind core.EntrySession that has these bytes before the
	// data of the request.
	Prefix []byte
	// Standing describes a Prefix that also holds for the later entries of the term. The engine only
	// passes it on to Proposal.Standing. It is nil for any other prefix.
	Standing any
}

// VerdictOf returns the verdict that refuses a request with f. A nil f admits it.
func VerdictOf(f *core.Failure) Verdict {
	if f != nil && f.Code == CodeBusy {
		return Verdict{IsBusy: true}
	}
	return Verdict{Refusal: f}
}

// standing is a Verdict.Standing, and the term of its entry.
type standing struct {
	value any
	term  core.Term
}

// verdictOn returns what becomes of a request.
func (g *group) verdictOn(kind core.RequestKind, data []byte) Verdict {
	if g.config.Judge == nil {
		return Verdict{}
	}
	p := Proposal{Group: g.id, Level: g.level(), Kind: kind, Data: data, Term: g.raft.Term()}
	if g.standing.term == p.Term {
		p.Standing = g.standing.value
	}
	return g.config.Judge(p)
}

// proposeStanding proposes a command with a standing prefix at once, after the commands before it.
// Raft may refuse it, and the verdict on the next request depends on whether it did.
func (g *group) proposeStanding(value any, data []byte, wall int64, c Call, out *Effects) {
	g.offerBatch(out)
	before := g.calls.Len()
	g.command(core.EntrySession, data, wall, c)
	g.offerBatch(out)
	if g.calls.Len() > before {
		g.standing = standing{value, g.raft.Term()}
	}
}
