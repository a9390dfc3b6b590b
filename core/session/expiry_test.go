package session

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestExpiryRemovesResultsWithoutAClient(t *testing.T) {
	for name, entries := range map[string]func(*writer) []core.Entry{
		"a session": func(w *writer) []core.Entry { return []core.Entry{w.open(), w.call(1, 1, 0, "a")} },
		"a key":     func(w *writer) []core.Entry { return []core.Entry{w.keyed("k", "a")} },
	} {
		m, w := Wrap(new(tape)), new(writer)
		apply(t, m, entries(w)...)
		if _, ok := m.Expiry(IdleTime); ok {
			t.Errorf("%s expires within the hour", name)
		}
		const later = IdleTime + 60e9
		r, ok := m.Expiry(later)
		e := w.entry(core.EntrySession, r.Data)
		e.Time = later
		apply(t, m, e)
		if _, again := m.Expiry(2 * later); !ok || again || m.Len()+m.Keys() > 0 {
			t.Errorf("%s: got %t, then %t, and %d results", name, ok, again, m.Len()+m.Keys())
		}
	}
}
