package api

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Place is the position of a stream: before event Number of entry Index.
type Place struct {
	Index   core.Index // zero: unknown
	Number  uint32
	History core.HistoryID // the entry's history; zero: the cluster's current one
}

// ParsePlace reads INDEX, INDEX.NUMBER or INDEX.NUMBER.HISTORY. The error is an ErrMalformed.
func ParsePlace(text string) (Place, error) {
	index, rest, hasNumber := strings.Cut(text, ".")
	number, history, hasHistory := strings.Cut(rest, ".")
	var p Place
	i, err := strconv.ParseUint(index, 10, 53)
	n := uint64(0)
	if err == nil && hasNumber {
		n, err = strconv.ParseUint(number, 10, 32)
	}
	if err == nil && hasHistory {
		err = p.History.UnmarshalText([]byte(history))
	}
	if err != nil || i == 0 || hasHistory && (p.History == 0 || len(history) != historyDigits) {
		return Place{}, Malformed("a position must be INDEX, INDEX.NUMBER or the id of a message, "+
			"got %q", text)
	}
	p.Index, p.Number = core.Index(i), uint32(n)
	return p, nil
}

// historyDigits is the length of a core.HistoryID as text.
const historyDigits = 16

// String returns the position as ParsePlace reads it.
func (p Place) String() string {
	if p.History == 0 {
		return fmt.Sprintf("%d.%d", p.Index, p.Number)
	}
	return fmt.Sprintf("%d.%d.%v", p.Index, p.Number, p.History)
}

// follows reports whether a client at p has seen a part of the entries after index.
func (p Place) follows(index core.Index) bool {
	return p.Index > index+1 || p.Index == index+1 && p.Number > 0
}

// isBefore reports whether p is an earlier position than q, in the same history.
func (p Place) isBefore(q Place) bool {
	return p.Index < q.Index || p.Index == q.Index && p.Number < q.Number
}

// isIn reports whether all that precedes p belongs to a history, as far as p says.
func (p Place) isIn(h core.History) bool {
	return p.History == 0 || p.History == h.ID || p.History == h.After && !p.follows(h.From)
}
