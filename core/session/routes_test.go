package session

import (
	"bytes"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// rerouted is a tape whose command "old" was matched by outdated routes.
type rerouted struct{ tape }

func (m *rerouted) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	all, err := m.tape.Apply(dst, entries)
	for i, e := range entries {
		if string(e.Data) == "old" {
			all[len(dst)+i] = failure("routes-changed", "")
		}
	}
	return all, err
}

func TestKeyOfARouteOutlastsAPushAndANewAddress(t *testing.T) {
	const here, there, reused = "@visitor:3fa1.07", "@visitor:0b22.10", " " + CodeKeyReused
	w := &writer{}
	visit := func(account, key, request, command string) core.Entry {
		e := w.in(Header{Op: OpKeyed, Key: core.CommandKey{User: request, Key: key}}, command)
		s := access.Stamp{Content: access.OfSession, User: access.NodeUser, Claims: account}
		e.Data = append(s.Append(nil), e.Data...)
		return e
	}
	entries := []core.Entry{
		visit(here, "k", "tea", "a"), visit(here, "k", "tea", "a"),
		visit(there, "k", "tea", "a"), visit(here, "k", "tea", "pushed"), visit(here, "k", "milk", "b"),
		visit(here, "raced", "tea", "old"), visit(here, "raced", "tea", "pushed"),
		visit(here, "failed", "tea", "f"), visit(here, "failed", "tea", "f"),
	}
	for level, want := range map[core.FeatureLevel]string{
		core.LevelRouteKeys: "1 1 1 1" + reused + " routes-changed 3 refused refused",
		core.LevelRouteKeys - 1: "1 1" + reused + reused + reused + " routes-changed" + reused +
			" refused refused",
	} {
		together, stepped := atLevel(level, &rerouted{}), atLevel(level, &rerouted{})
		if got := strings.Join(apply(t, together, entries...), " "); got != want {
			t.Errorf("level %d:\n got %s\nwant %s", level, got, want)
		}
		for _, e := range entries {
			apply(t, stepped, e)
			stepped = restored(t, stepped, &rerouted{})
			stepped.SetLevel(level)
		}
		if !bytes.Equal(body(t, together), body(t, stepped)) || together.Digest() != stepped.Digest() {
			t.Errorf("level %d: the state depends on batches or restores", level)
		}
	}
}
