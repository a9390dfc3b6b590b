package datadir

import (
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
)

// meteredStore counts the entries that are read from a store.
type meteredStore struct {
	core.Store
	meter *progress.Meter
}

// metered begins a step that reads all entries of a store once, from the store that it returns.
func metered(meter *progress.Meter, what string, s core.Store) core.Store {
	var total core.Index
	groups, _ := s.Groups() // the step reports errors
	for _, g := range groups {
		st, _ := s.State(g)
		total += st.Last.Index - st.Start.Index
	}
	meter.Step(what, int64(total), progress.Entries)
	return meteredStore{s, meter}
}

// Entries implements core.Store.
func (s meteredStore) Entries(
	dst []core.Entry, g core.GroupID, lo, hi core.Index, maxBytes int,
) ([]core.Entry, error) {
	entries, err := s.Store.Entries(dst, g, lo, hi, maxBytes)
	if err == nil {
		s.meter.Add(int64(len(entries) - len(dst)))
	}
	return entries, err
}
