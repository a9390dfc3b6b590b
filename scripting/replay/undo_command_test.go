package replay

import (
	"crypto/sha256"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The tests of this file send the reserved command itself.

func undoKeyOf(text string) string { return string(state.StringKey(nil, text)) }

// guard guards all aspects of some rows, and returns the index.
func (r *undoRig) guard(rows ...journal.Row) core.Index {
	var touches []journal.Touch
	for _, row := range rows {
		for _, aspect := range []journal.Aspect{journal.Value, journal.Existence, journal.Inner} {
			touches = append(touches, journal.Touch{Row: row, Aspect: aspect})
		}
	}
	return r.succeed(undo.EncodeGuard(touches))
}

// stepOfX returns a step that sets the row x of kv to 1.
func stepOfX(guard core.Index) *undo.Step {
	return &undo.Step{Name: "7 --by ann", Guard: guard, Rows: []undo.Row{{
		Row: journal.Row{Collection: "kv", Key: undoKeyOf("x")}, Content: journal.Content{Value: "\x01"},
	}}}
}

func (r *undoRig) wantFailure(data []byte, code, text string) {
	r.t.Helper()
	if f := r.send(data).Failure; f == nil || f.Code != code || !strings.Contains(f.Message, text) {
		r.t.Errorf("got %v, want %s with %q", f, code, text)
	}
}

func TestUndoIsUnknownInOlderLogs(t *testing.T) {
	for language, level := range map[uint32]core.FeatureLevel{
		scripting.NewestLanguage: core.LevelUndo - 1, scripting.OldestLanguage: core.LevelUndo,
	} {
		r := newUndoRig(t, string(scripting.Default().Text), language)
		r.node.SetLevel(level)
		digest := r.node.Digest()
		want := r.send(r.encoded(scripting.EncodeCall("@ando", "guard", "12345678"))).Failure
		r.wantFailure(r.encoded(scripting.EncodeCall(reserved.Undo, "guard", "12345678")), want.Code,
			strings.ReplaceAll(want.Message, "@ando", reserved.Undo))
		if r.node.Digest() != digest {
			t.Errorf("level %d, language %d: the digest has changed", level, language)
		}
	}
}

func TestUndoGuardEnds(t *testing.T) {
	x := stepOfX(0).Rows[0].Row
	for name, end := range map[string]func(*undoRig){
		"after a minute": func(r *undoRig) { r.now++ },
		"by another":     func(r *undoRig) { r.guard(x) },
		"by its client":  func(r *undoRig) { r.succeed(EndGuard()) },
		"by its step":    func(r *undoRig) { r.succeed((&undo.Step{Guard: r.last()}).Encode()) },
		"by a push":      func(r *undoRig) { r.push(strings.Replace(undoScript, "n = 1,", "n = 2,", 1)) },
		"":               func(*undoRig) {},
	} {
		r := newUndoRig(t, undoScript, scripting.NewestLanguage)
		step := stepOfX(r.guard(x)).Encode()
		r.now += 60_000
		end(r)
		if name == "" {
			r.succeed(step)
			continue
		}
		r.wantFailure(step, undo.Unguarded, "has ended")
		r.wantRows("")
	}
}

func TestUndoGuardIsEqualAfterAFailedPush(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.guard(stepOfX(0).Rows[0].Row)
	next := r.source
	next.Text = []byte(strings.Replace(undoScript, "version = 1,",
		`version = 2, migrations = { { name = "m", rollback = false,
		  migrate = function() kv:delete("x") fail("no") end } },`, 1))
	r.wantFailure(r.encoded(scripting.EncodePushIn(next, sha256.Sum256(r.source.Text),
		scripting.NewestLanguage)), "no", "")
	replica := r.restored(r.node)
	r.node.SetMaxSize("m", 1<<20) // it commits between two entries
	replica.SetMaxSize("m", 1<<20)
	if replica.Digest() != r.node.Digest() {
		t.Errorf("the replica has %v, want %v", replica.Digests(nil), r.node.Digests(nil))
	}
}

func TestUndoRefusesBadArguments(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	x := undoKeyOf("x")
	for want, args := range map[string][]any{
		"cannot":             {"other"},
		"missing":            {"guard"},
		"8 bytes":            {"guard", "123"},
		"more arguments":     {"guard", "", 1},
		"at most 1600000":    {"guard", strings.Repeat("12345678", undo.MaxHashes+1)},
		"at most 1024":       {"restore", strings.Repeat("n", undo.MaxName+1), 1, true, []any{}},
		"not an integer":     {"restore", "n", 1.5, true, []any{}},
		"than it takes":      {"restore", "n", 1, true, []any{"kv"}},
		"want a string":      {"restore", "n", 1, true, []any{"kv", "", x, 1, 0}},
		"arguments are miss": {"restore", "n", 1, true},
	} {
		r.wantFailure(r.encoded(scripting.EncodeCallIn(scripting.NewestLanguage, reserved.Undo, args...)),
			scripting.BadArguments, want)
	}
	for _, c := range []struct{ collection, owner, key, value, want string }{
		{"none", "", x, "", "no collection"}, {"kv@expires", "", x, "\x01", "no collection"},
		{"kv", x, x, "", "another kind"}, {"items", "", x, "", "another kind"},
		{"count", "", x, "", "another kind"}, {"kv", "", "", "", "not valid"},
		{"kv", "", string(state.AppendRow(nil, make([]byte, state.RowIDSize))) + x, "", "not valid"},
		{"kv", "", x, "\xc1", "row 1"}, {"kv", "", x, "\x01\x01", "row 1"},
	} {
		row := journal.Row{Collection: c.collection, Owner: c.owner, Key: c.key}
		step := undo.Step{
			Guard: r.guard(row), Rows: []undo.Row{{Row: row, Content: journal.Content{Value: c.value}}},
		}
		r.wantFailure(step.Encode(), scripting.BadArguments, c.want)
	}
	other := r.guard(journal.Row{Collection: "users", Key: x})
	r.wantFailure(stepOfX(other).Encode(), undo.Touched, "")
	r.wantRows("")
}

// FuzzUndoCommand demands that any step leaves a state that a snapshot can carry.
func FuzzUndoCommand(f *testing.F) {
	u, x := undoKeyOf("u"), undoKeyOf("x")
	f.Add("kv", "", x, "\x01", int64(0), []byte{})
	f.Add("users", "", u, "\x82\xa1n\x0b\xa1u\x01", int64(-1), []byte{})
	f.Add("items", u, x, "\x81\xa1u\x90", int64(1<<53), []byte{})
	f.Add("count", "", undoKeyOf(""), "", int64(5), stepOfX(3).Encode())
	f.Fuzz(func(t *testing.T, collection, owner, key, val string, expires int64, raw []byte) {
		r := newUndoRig(t, undoScript, scripting.NewestLanguage)
		r.ops("set users u 11", "set items u/x 11", "set users v 21", "set kv x 1")
		row := journal.Row{Collection: collection, Owner: owner, Key: key}
		step := undo.Step{
			Guard: r.guard(row, journal.Row{Collection: "users", Key: owner}),
			Rows:  []undo.Row{{Row: row, Content: journal.Content{Value: val, Expires: expires}}},
		}
		for _, data := range [][]byte{raw, step.Encode(), scripting.Fire()} {
			r.node.ActionOf(data, false)
			replica := r.restored(r.node)
			r.send(data)
			r.play(replica, r.last()-1, r.last())
			if replica.Digest() != r.node.Digest() {
				t.Fatalf("the replica has %v, want %v", replica.Digests(nil), r.node.Digests(nil))
			}
		}
	})
}

func TestUndoIsForAdminsAndAudited(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	admin, _ := r.node.ActionOf(r.encoded(scripting.EncodeRollback([32]byte{})), false)
	for want, data := range map[string][]byte{
		"": EndGuard(), "log undo 7 --by ann: rows=1": stepOfX(1).Encode(),
	} {
		if action, note := r.node.ActionOf(data, false); action != admin || note != want {
			t.Errorf("got %+v, %q, want %+v, %q", action, note, admin, want)
		}
	}
}

func TestSnapshotHasTheUndoGuardBeforeTheSizeLimit(t *testing.T) {
	r := newUndoRig(t, undoScript, scripting.NewestLanguage)
	r.node.SetMaxSize("m", 1<<20)
	r.guard(stepOfX(0).Rows[0].Row)
	if r.restored(r.node).Digest() != r.node.Digest() {
		t.Error("a snapshot with a guard and a size limit gives another digest")
	}
}
