package moment

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// Saved describes the state that Save has written.
type Saved struct {
	Meta      backup.Meta
	Digest    uint64               // as a replica has reported it at that index
	Until     time.Time            // for Moment.Before: the last time at which this was the state
	Proof     core.Index           // where the digest was verified, from the state on; zero: nowhere
	IsLatest  bool                 // the source has no later state
	Directory *directory.Directory // the other machines, if this is the default one
	Bypassed  error                // why a newer span could not be read; nil: none has failed
}

// String returns the index, the time and the digest of the state.
func (s Saved) String() string {
	text := fmt.Sprintf("machine %s after entry %d of %s, digest=%d", cmp.Or(s.Meta.Name,
		core.DefaultMachine), s.Meta.Snapshot.Index, Format(s.Meta.Snapshot.Time), s.Digest)
	if s.Proof != 0 {
		text += fmt.Sprintf("; the replay has the cluster's digest at entry %d", s.Proof)
	}
	return text
}

// Save writes the state at a moment to w as a backup file; see Open. It writes nothing before it
// has the state. It verifies the replay afterwards, so w must be discarded after an error.
func Save(ctx context.Context, w io.Writer, spans []Span, m Moment, o Options) (Saved, error) {
	o.MaySwap = true
	r, err := Open(ctx, spans, m, o)
	if err != nil {
		return Saved{}, err
	}
	defer r.Close() // nothing of it lasts
	p, s := r.Player, r.span
	saved := Saved{Meta: p.Describe(s.Meta), Digest: p.Digest(), Directory: p.Directory()}
	saved.Until, saved.Bypassed = time.Unix(0, s.Until), r.failure
	if r.moment.Before != 0 && p.At.Index < s.Last {
		saved.Until = time.Unix(0, max(s.timeOf(p.At.Index+1, 0)-1, p.At.Time))
	}
	saved.Meta.Taken = min(p.At.Time, time.Now().UnixNano())
	saved.IsLatest = IsLastState(ctx, r.spans, p.At.Index)
	if err = p.WriteBackup(w, saved.Meta); err == nil {
		err = r.Verify(nil)
	}
	if r.proof.differs == nil && r.proof.matched.Index >= saved.Meta.Snapshot.Index {
		saved.Proof = r.proof.matched.Index
	}
	return saved, err
}
