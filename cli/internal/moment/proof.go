package moment

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Digest is the digest that a replica had after an entry.
type Digest struct {
	Index core.Index
	Sum   uint64
}

// prove compares the state of a player with the next digest of its span, and replays up to there.
// It returns the index of that digest, or zero if there is none or it cannot be reached.
//
// A difference is an error for a script, whose log fixes its state. Another machine may have
// changed its digest since.
func (r *replay) prove(p *Player, s *Span) (core.Index, error) {
	i, _ := slices.BinarySearchFunc(s.Digests, p.At.Index, func(d Digest, at core.Index) int {
		return cmp.Compare(d.Index, at)
	})
	if i == len(s.Digests) || s.Digests[i].Index > s.Last {
		return 0, nil
	}
	want := s.Digests[i]
	for e, err := range core.EachEntry(p.At.Index+1, want.Index+1, s.Entries) {
		if err != nil || p.Play(e) != nil || cmp.Or(r.ctx.Err(), r.memory.check()) != nil {
			return 0, r.ctx.Err() // that is after the moment
		}
	}
	got := p.Digest()
	if got == want.Sum {
		return want.Index, nil
	}
	err := fmt.Errorf("the replay has the digest %d after entry %d, but the cluster had %d; use the "+
		"program and the libraries of its nodes", got, want.Index, want.Sum)
	if _, isScript := p.Inner().(*scripting.Machine); isScript {
		return 0, err
	}
	if w := r.options.Warnings; w != nil {
		r.options.Meter.Clear()
		quote.Fprintf(w, "warning: %v\n", err)
	}
	return 0, nil
}

// Confirm returns an error unless the replay of a span has its last digest, and a script. It is for
// a base that is no backup, but was rebuilt.
func Confirm(ctx context.Context, s Span, o Options) error {
	if len(s.Digests) == 0 {
		return errors.New("the log has no digest to verify it with")
	}
	want := s.Digests[len(s.Digests)-1]
	o.Warnings = nil
	r, err := openWithin(ctx, []Span{s}, Moment{Before: want.Index + 1}, o, findHardLimit)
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
