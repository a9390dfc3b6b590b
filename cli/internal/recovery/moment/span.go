package moment

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// Span is a snapshot, its base, with the committed entries that follow it without a gap. The spans
// of one list are of one history of one machine, and may overlap.
type Span struct {
	// Meta describes the machine, and Meta.Snapshot the base.
	Meta backup.Meta
	// Last is the last entry, or the index of the base if none follows.
	Last core.Index
	// Until is a time in Unix ns such that no entry after Last is earlier. It is at least the time
	// of Last.
	Until int64
	// IsCut says that the log is known to go on after Last. The next entry may have the time Until,
	// so the span does not cover that time. It need not be set if another span ends later.
	IsCut bool
	// Body opens the body of the base; nil: the base is the empty state.
	Body func() (io.ReadCloser, error)
	// Convert, unless it is nil, changes the state of Body into that of the base.
	Convert func(*session.Machine)
	// Entries appends at least the first of the entries lo … hi-1 to dst. Errors: core.ErrCorrupt
	// for damage. It may be called with any lo in the span.
	Entries func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error)
	// Digests are some that are known of states of the history, also outside the span, ascending.
	Digests []Digest
	// Present, unless it is nil, returns the entries that a running replica has applied after an
	// index, with the digest after them. The result has no base. ok is false if no replica has both.
	Present func(after core.Index) (_ Span, ok bool)
	// Outage, unless it is nil, returns the error with which the source has failed to answer, or nil.
	// That is no damage, so neither another span nor an earlier moment would help.
	Outage func() error
	// Report is set if a running replica has the span.
	Report Report
}

// Base returns the moment of the base, which may be the empty state.
func (s *Span) Base() Moment { return Moment{Before: s.Meta.Snapshot.Index + 1, isBase: true} }

func (s *Span) outage() error {
	if s.Outage == nil {
		return nil
	}
	return s.Outage()
}

// covers reports whether the state at a moment other than the latest is in the span.
func (s *Span) covers(m Moment) bool {
	if m.Before != 0 {
		return s.Meta.Snapshot.Index < m.Before && m.Before-1 <= s.Last && (m.Before > 1 || m.isBase)
	}
	return s.Last > 0 && m.At.UnixNano() <= s.until() && s.since() <= m.At.UnixNano()
}

// until returns the last time that the span covers.
func (s *Span) until() int64 {
	if s.IsCut {
		return s.Until - 1
	}
	return s.Until
}

// withCuts returns a copy of some spans, with IsCut set for each span that ends early.
func withCuts(spans []Span) []Span {
	spans, last := slices.Clone(spans), Last(spans)
	for i := range spans {
		spans[i].IsCut = spans[i].IsCut || spans[i].Last < last
	}
	return spans
}

// since returns the time of the first state. If that cannot be read, it returns the last time.
func (s *Span) since() int64 {
	base := s.Meta.Snapshot
	for i := base.Index + 1; base.Time == 0 && i <= s.Last; i++ { // a log begins without a time
		base.Time = s.timeOf(i, s.Until)
	}
	return cmp.Or(base.Time, s.Until)
}

func (s *Span) timeOf(i core.Index, otherwise int64) int64 {
	if entries, err := s.Entries(nil, i, i+1); err == nil && len(entries) > 0 {
		return entries[0].Time
	}
	return otherwise
}

// endBefore shortens the span to what precedes an entry that cannot be read.
func (s *Span) endBefore(i core.Index) {
	base := s.Meta.Snapshot
	s.Last, s.Until, s.IsCut = i-1, base.Time, true
	if s.Last > base.Index {
		s.Until = s.timeOf(s.Last, base.Time)
	}
}

// Reach returns the last entry that follows an index in some spans without a gap, or that index.
func Reach(spans []Span, from core.Index) core.Index {
	for _, s := range slices.SortedFunc(slices.Values(spans), byBase) {
		if s.Meta.Snapshot.Index <= from {
			from = max(from, s.Last)
		}
	}
	return from
}

// GapAt describes the gap between two spans in which an entry is. It is empty if there is none.
func GapAt(spans []Span, index core.Index) string {
	var before, after core.Index // the last entry before the gap, and the base after it
	for _, s := range spans {
		switch base := s.Meta.Snapshot.Index; {
		case s.Last < index:
			before = max(before, s.Last)
		case base < index:
			return ""
		default:
			after = min(cmp.Or(after, base), base)
		}
	}
	if before == 0 || after == 0 {
		return ""
	}
	return fmt.Sprintf("the log has a gap from entry %d up to the snapshot at entry %d", before+1,
		after)
}

func byBase(a, b Span) int { return cmp.Compare(a.Meta.Snapshot.Index, b.Meta.Snapshot.Index) }

// maxListed bounds the ranges in a message, of which the newest are listed.
const maxListed = 8

// Covered describes the moments that some spans cover, for a message.
func Covered(spans []Span) string {
	type covered struct {
		first, last  core.Index
		since, until int64
	}
	var all []covered
	for _, s := range slices.SortedFunc(slices.Values(withCuts(spans)), byBase) {
		first := max(s.Meta.Snapshot.Index, 1)
		if n := len(all); n > 0 && first <= all[n-1].last {
			all[n-1].last, all[n-1].until = max(all[n-1].last, s.Last), max(all[n-1].until, s.until())
		} else if s.Last > 0 {
			all = append(all, covered{first, s.Last, s.since(), s.until()})
		}
	}
	var texts []string
	if n := len(all) - maxListed; n > 0 {
		all, texts = all[n:], []string{fmt.Sprintf("%d earlier ranges", n)}
	}
	for _, c := range all {
		indexes := fmt.Sprintf("--before %d to %d", c.first+1, c.last+1)
		text := fmt.Sprintf("--at %s to %s (%s)", Format(c.since), Format(c.until), indexes)
		if c.until < c.since {
			text = fmt.Sprintf("%s (of %s)", indexes, Format(c.since))
		}
		texts = append(texts, text)
	}
	return cmp.Or(strings.Join(texts, "; "), "nothing")
}
