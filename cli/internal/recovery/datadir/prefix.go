package datadir

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Overlap says whether the log of a survivor is a prefix of the log that a recovery keeps.
type Overlap string

// The values of Overlap. It is empty for the log that is kept.
const (
	Prefix     Overlap = "prefix"
	Differs    Overlap = "differs" // it has entries that the kept log lacks
	Uncompared Overlap = "unknown" // one of the logs is on another host, compacted or unreadable
)

// overlap compares the log of a survivor with the one that is kept. It compares the contents of the
// entries, because nodes on older copies can elect a second leader of the same term.
func (s *Survivor) overlap(kept *Survivor) Overlap {
	switch {
	case s.Last.Index == 0:
		return Prefix
	case s.Last.Index > kept.Last.Index,
		s.Last.Index == kept.Last.Index && s.Last.Term != kept.Last.Term:
		return Differs
	case s.Dir == "" || kept.Dir == "":
		return Uncompared
	}
	lo, hi := max(s.state.Start.Index, kept.state.Start.Index)+1, s.Last.Index+1
	if lo >= hi {
		return Uncompared
	}
	const pageBytes = 1 << 20
	for lo < hi {
		own, err := s.data.Store.Entries(nil, core.DefaultGroup, lo, hi, pageBytes)
		other, otherErr := kept.data.Store.Entries(nil, core.DefaultGroup, lo, hi, pageBytes)
		n := min(len(own), len(other))
		if err != nil || otherErr != nil || n == 0 {
			return Uncompared // a damaged log that is set aside must not prevent the recovery
		}
		for i, e := range own[:n] {
			if o := other[i]; e.Term != o.Term || e.Time != o.Time || !bytes.Equal(e.Data, o.Data) {
				return Differs
			}
		}
		lo += core.Index(n)
	}
	return Prefix
}

// lossOfSurvivors continues LossText with the survivors that may lose entries.
func (r *Recovery) lossOfSurvivors() string {
	var b strings.Builder
	for _, s := range r.Survivors {
		switch s.Overlap {
		case Differs:
			fmt.Fprintf(&b, "; node %d loses entries that node %d lacks, which may be acknowledged writes",
				s.Node, r.Start)
		case Uncompared:
			fmt.Fprintf(&b, "; node %d loses any entries that node %d lacks (their logs could not be "+
				"compared)", s.Node, r.Start)
		}
	}
	return b.String()
}
