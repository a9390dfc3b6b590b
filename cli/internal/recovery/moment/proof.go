package moment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// maxPresent bounds how often Verify asks running replicas for a digest. Each may stop before its
// entries are read.
const maxPresent = 3

// maxReadAhead bounds the entries that Verify plays with Options.MayBeUnverified. The next digest
// of a running cluster is that of the present, which may be an hour of busy log away.
const maxReadAhead = 100_000

// ErrDiffers is returned by Replay.Verify and Save for a replay that does not have the digest of
// its source.
var ErrDiffers = errors.New("moment: the replay differs from its source")

// ErrUnverified is returned by Replay.Verify and Save for a replay that nothing shows to be right
// or wrong. It is also exit.ErrUsage.
var ErrUnverified = errors.New("moment: the replay cannot be verified")

// UnverifiedFlag is the flag that sets Options.MayBeUnverified.
const UnverifiedFlag = "unverified"

// Digest is the digest that a replica had after an entry.
type Digest struct {
	Index core.Index
	Sum   uint64
	// Kind says what a digest of a data directory covers. Zero: the whole machine, as in a status.
	Kind DigestKind
}

// DigestKind is nodedir.Digest.Kind. Any other than these covers the whole machine.
type DigestKind uint8

// The kinds of digest that leave out the sessions, the keys, the users and the directory.
const (
	DigestOwn   DigestKind = 1 // a new version of the program may change it
	DigestState DigestKind = 2 // no allowed change of the program does
)

// proof compares a replay with the digests that it passes.
type proof struct {
	digests []Digest   // after the state, ascending
	matched Digest     // the last one that was equal
	last    core.Index // the last entry after which they were compared
	differs error      // the first difference that counts
	isFinal bool       // differs cannot be due to an allowed change of the program
	isOpen  bool       // the replay has reached its moment
}

// newProof returns a proof with the digests of some spans from an index on.
func newProof(spans []Span, from core.Index) (p proof) {
	for _, s := range spans {
		p.digests = append(p.digests, s.Digests...)
	}
	p.digests = slices.DeleteFunc(p.digests, func(d Digest) bool { return d.Index < from })
	slices.SortStableFunc(p.digests, func(a, b Digest) int { return cmp.Compare(a.Index, b.Index) })
	return p
}

// compare compares the state of a player with the digest of its index, if there is one. Up to the
// moment, a match cancels an earlier difference: the replica that has given that digest may have
// been repaired since. After the moment it does not, because a wrong row may have been deleted.
//
// A difference is final for a script, whose log fixes its state. Another machine may have changed
// its digest since, unless the kind of the digest rules that out. A difference is also final once
// the replay has passed the first list of commands, because a call before that list may have been
// refused then, and have run now.
func (p *proof) compare(at *Player) {
	for ; len(p.digests) > 0 && p.digests[0].Index <= at.At.Index; p.digests = p.digests[1:] {
		want := p.digests[0]
		got := at.digestOf(want.Kind)
		if want.Index < at.At.Index || got == 0 {
			continue
		}
		p.last = want.Index
		if !p.isOpen {
			p.differs = nil
		}
		if got == want.Sum {
			p.matched = want
		} else if p.differs == nil {
			next, hasUnchecked := "use the binary and the libraries of its nodes", at.CheckedFrom() != 0
			if hasUnchecked {
				next = fmt.Sprintf("this binary may have run a call that the cluster refused before it "+
					"checked commands; use the binary that the nodes ran at entry %d", at.CheckedFrom())
			}
			p.differs = exit.Mark(fmt.Errorf("the replay has the digest %d after entry %d, but the "+
				"cluster had %d; %s", got, want.Index, want.Sum, next), ErrDiffers)
			isFixedByLog := at.lua != nil && want.Kind != DigestOwn
			p.isFinal = want.Kind == DigestState || isFixedByLog || hasUnchecked
		}
	}
}

// failure returns the difference if it is final.
func (p *proof) failure() error {
	if !p.isFinal {
		return nil
	}
	return p.differs
}

// digestOf returns a digest of the state; zero: the machine has none.
func (p *Player) digestOf(kind DigestKind) uint64 {
	inner := session.ContractOf(p.Inner()).Digester
	if inner != nil && (kind == DigestOwn || kind == DigestState) {
		return inner.Digest()
	}
	return p.Digest()
}

// Verify returns ErrDiffers unless the replay has the digests of its source: those that it has
// passed, and the next one from its state on. Whatever writes, or gives a verdict, from a replay
// calls it first. It returns ErrUnverified if there is no such digest, if that cannot be reached,
// or if another version of the machine would explain the difference.
//
// It plays the entries up to that digest, so the state may be a later one afterwards. A caller that
// goes on with that state passes a function that calls Play, and Verify returns its errors. Others
// pass nil.
func (r *Replay) Verify(play func(*core.Entry) error) error {
	defer r.options.Meter.Clear()
	r.isVerified = true
	at, p := r.At.Index, &r.proof
	// Entries that change nothing, such as the first of a new leader, need no later digest.
	isKnown := p.matched.Sum != 0 && r.digestOf(p.matched.Kind) == p.matched.Sum
	why := errors.New("the source has no digest (a checksum of the state) to compare it with")
	var stopped error // by play
	step := func(e *core.Entry) error {
		if play == nil {
			return r.Play(e)
		}
		stopped = play(e)
		return stopped
	}
	isPending := func() bool {
		return p.last < at && p.failure() == nil && stopped == nil && !r.isBroken
	}
	if isPending() && len(p.digests) > 0 {
		why = r.playToDigest(r.spans, step)
	}
	for n := 0; n < maxPresent && isPending() && r.span.Present != nil && r.Digest() != 0; n++ {
		present, ok := r.span.Present(r.At.Index)
		if !ok {
			break
		}
		p.digests = present.Digests
		p.compare(r.Player)
		if isPending() {
			why = r.playToDigest(append([]Span{present}, r.spans...), step)
		}
	}
	if err := cmp.Or(p.failure(), stopped, r.ctx.Err(), r.span.outage()); err != nil {
		return err
	}
	doubt := p.differs
	if unproven := max(p.last, r.span.Meta.Snapshot.Index); doubt == nil && unproven < at && !isKnown {
		doubt = fmt.Errorf("the replay of machine %s has reached entry %d, but is unchecked from entry "+
			"%d on: %v", cmp.Or(r.span.Meta.Name, core.DefaultMachine), at, unproven+1,
			cmp.Or(why, errors.New("the machine has no digest")))
	}
	return r.accept(doubt)
}

// accept returns ErrUnverified for a doubt, which may be nil, unless the options allow for that.
func (r *Replay) accept(doubt error) error {
	switch {
	case doubt == nil:
	case r.options.MayBeUnverified:
		r.warn("%v", doubt)
	default:
		return exit.Mark(exit.Usagef("%v; add --%s to accept the replay as it is", doubt,
			UnverifiedFlag), ErrUnverified)
	}
	return nil
}

// playToDigest plays the entries up to the next digest.
func (r *Replay) playToDigest(spans []Span, play func(*core.Entry) error) error {
	last := r.proof.digests[0].Index
	if ahead := last - r.At.Index; r.options.MayBeUnverified && ahead > maxReadAhead {
		return fmt.Errorf("the next digest is %d entries later, limit %d", ahead, maxReadAhead)
	}
	if reach := Reach(spans, r.At.Index); reach < last {
		return fmt.Errorf("the next digest (a checksum of the state) is at entry %d, and the log "+
			"lacks entry %d on the way there", last, reach+1)
	}
	r.options.Meter.Step("verifying the replay", int64(last-r.At.Index), progress.Entries)
	return r.playEach(spans, last, play)
}

// Confirm returns an error unless the replay of a span has its last digest, and a script. It is for
// a base that is no backup, but was rebuilt.
func Confirm(ctx context.Context, s Span, o Options) error {
	if len(s.Digests) == 0 {
		return errors.New("the log has no digest (a checksum of the state), and an unchecked state " +
			"is not used")
	}
	want := s.Digests[len(s.Digests)-1]
	o.Warnings, o.MaySwap = nil, true
	r, err := Open(ctx, []Span{s}, Moment{Before: want.Index + 1}, o)
	if err != nil {
		return err
	}
	defer r.Close() // nothing of it lasts
	if got := r.Digest(); got != want.Sum {
		return fmt.Errorf("the replay has the digest %d after entry %d, but the cluster had %d", got,
			want.Index, want.Sum)
	}
	if r.lua != nil && !r.lua.Ready() {
		return errors.New("the log ends before the machine got its script")
	}
	return nil
}

// Unreplayable returns the error for a moment that damage keeps some spans from covering.
func Unreplayable(m Moment, damage error, spans []Span) error {
	return fmt.Errorf("%v cannot be replayed: %w; without that, covered is %s", m, damage,
		Covered(spans))
}
