package session

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// listed is a tape whose calls are their own names. A call that begins with @ has none.
type listed struct {
	tape
	names []string
}

func (m *listed) Commands() []string { return m.names }

func (m *listed) CommandName(call []byte) string {
	if bytes.HasPrefix(call, []byte("@")) {
		return ""
	}
	return string(call)
}

func (w *writer) enable(n uint64, enabled string, waiting map[string][]core.NodeID) core.Entry {
	return w.byNode(access.OfCommands, core.CommandList{
		Number: n, Machine: "bank", Enabled: strings.Fields(enabled), Waiting: waiting,
	})
}

// upgradeLog returns entries with their results. The command b runs only in the last four.
func upgradeLog() transcript {
	w, done := new(writer), show(core.Result{})
	var log transcript
	add := func(e core.Entry, want string) {
		log.entries, log.results = append(log.entries, e), append(log.results, want)
	}
	add(w.open(), "id1")
	add(w.plain("z"), "1") // there is no list yet
	add(w.enable(1, "a", nil), done)
	add(w.plain("a"), "2")
	add(w.plain("b"), "unknown_command")
	add(w.plain("@x"), "3")
	add(w.enable(2, "a", map[string][]core.NodeID{"b": {2, 3}}), done)
	add(w.call(1, 1, 0, "b"), core.CodeNotEnabled)
	add(w.keyed("k", "b"), core.CodeNotEnabled)
	add(w.enable(2, "a b", nil), access.CodeInvalid)
	add(w.enable(3, "b a", nil), access.CodeInvalid)
	add(w.plain("b"), core.CodeNotEnabled)
	add(w.enable(3, "a b", nil), done)
	add(w.call(1, 1, 0, "b"), core.CodeNotEnabled) // a late copy of a refused call
	add(w.keyed("k", "b"), core.CodeNotEnabled)
	add(w.plain("a"), "4")
	add(w.call(1, 2, 0, "b"), "5")
	add(w.enable(4, "a", map[string][]core.NodeID{"b": {1}}), done)
	add(w.call(1, 2, 0, "b"), "5") // it has run, so it is not refused
	add(w.call(1, 3, 0, "b"), core.CodeNotEnabled)
	return log
}

func TestOnlyEnabledCommandsRun(t *testing.T) {
	log, names := upgradeLog(), []string{"a", "b"}
	together, stepped := Wrap(&listed{names: names}), Wrap(&listed{names: names})
	if got := apply(t, together, log.entries...); !slices.Equal(got, log.results) {
		t.Errorf("in one batch:\n got %v\nwant %v", got, log.results)
	}
	for i, e := range log.entries {
		if got := apply(t, stepped, e); got[0] != log.results[i] {
			t.Errorf("entry %d: got %s, want %s", e.Index, got[0], log.results[i])
		}
		stepped = restored(t, stepped, &listed{names: names})
	}
	if !bytes.Equal(body(t, together), body(t, stepped)) {
		t.Error("the states differ")
	}
}

func TestOlderVersionAgreesUntilItLacksACommand(t *testing.T) {
	log := upgradeLog()
	before, after := log.entries[:16], log.entries[16:]
	older, newer := Wrap(&listed{names: []string{"a"}}), Wrap(&listed{names: []string{"a", "b"}})
	apply(t, older, before...)
	apply(t, newer, before...)
	if !bytes.Equal(body(t, older), body(t, newer)) || older.Digest() != newer.Digest() {
		t.Error("the versions differ before the new command has run")
	}
	_, err := older.Apply(nil, after)
	if want := `entry 17 calls the command "b" of bank`; !errors.Is(err, core.ErrLacksCommand) ||
		!strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
	if _, err := Wrap(new(tape)).Apply(nil, before); !errors.Is(err, core.ErrLacksCommand) {
		t.Errorf("a machine that lists no commands: got %v", err)
	}
}

func TestSnapshotWithCommandsKeepsItsFormat(t *testing.T) {
	w, m := new(writer), Wrap(new(listed))
	apply(t, m, w.enable(1, "a", map[string][]core.NodeID{"b": {2}}))
	want := `{"number":1,"machine":"bank","enabled":["a"],"waiting":{"b":[2]}}` + "\x00"
	got := string(body(t, m))
	if !strings.HasPrefix(got, "TLOCKSE7") || !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want TLOCKSE7 … %q", got, want)
	}
	m.stand(&Bound{Bytes: 7, Refusal: core.Failure{Code: "full"}}, 1)
	restored(t, m, new(listed))
	refusal := m.Commands().Refusal("b").Message
	want = `the command "b" of bank is not enabled yet; run node 2 with a binary that has it`
	if refusal != want {
		t.Errorf("got %q, want %q", refusal, want)
	}
}
