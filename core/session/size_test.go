package session

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// unsized notes its commands, and sized its limits too.
type (
	unsized struct {
		core.StateMachine
		calls []string
	}
	sized struct{ unsized }
)

func (m *unsized) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for _, e := range entries {
		dst, m.calls = append(dst, core.Result{}), append(m.calls, string(e.Data))
	}
	return dst, nil
}

func (m *sized) SetMaxSize(name string, n int64) { m.calls = append(m.calls, fmt.Sprint(name, n)) }
func (m *sized) Size() (bytes, limit int64)      { return 0, 0 }

func TestSizeLimitTakesEffectAtItsEntry(t *testing.T) {
	w, inner := new(writer), new(sized)
	entries := []core.Entry{
		w.entry(core.EntryCommand, []byte("before")),
		w.byNode(access.OfSizeLimit, SizeLimit{"shop", 4096}),
		w.byNode(access.OfSizeLimit, SizeLimit{"shop", -1}),
		w.entry(core.EntryCommand, []byte("after")),
	}
	results, err := Wrap(inner).Apply(nil, entries)
	if want := []string{"before", "shop4096", "after"}; err != nil || results[1].Failure != nil ||
		results[2].Failure == nil || !slices.Equal(inner.calls, want) {
		t.Errorf("got %q, %v, %v; want %q", inner.calls, results, err, want)
	}
	results, err = Wrap(new(unsized)).Apply(nil, entries)
	if err != nil || results[1].Failure == nil || *results[1].Failure != *NotSized() {
		t.Errorf("a machine without a size: got %v, %v", results, err)
	}
}
