package replay

import (
	"crypto/sha256"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

// explainLast explains the last entry of a rig.
func (r *undoRig) explainLast() Explanation {
	m := r.newMachine()
	r.play(m, 0, r.last()-1)
	x, err := Explain(m, &r.entries[r.last()-1], Options{}, func() error {
		r.play(m, r.last()-1, r.last())
		return nil
	})
	r.check(err)
	if m.Digest() != r.node.Digest() {
		r.t.Errorf("the copy has %v, want %v", m.Digests(nil), r.node.Digests(nil))
	}
	return x
}

func TestExplainRollback(t *testing.T) {
	const head = `local kv = state.map("kv")
		return { name = "s", commands = { put = function() kv:set("b", 1) end }, `
	for body, rows := range map[string]int{
		`kv:set("a", 1)`: 1, `pcall(error, "x") kv:set("a", 1)`: 1, `kv:set("a", 1) fail("no")`: 0,
	} {
		r := newUndoRig(t, head+`version = 1 }`, scripting.NewestLanguage)
		r.push(head + `version = 2, migrations = { { name = "m", discards = { "kv" },
			migrate = function() kv:delete("a") end,
			rollback = function() if kv:has("b") then ` + body + ` end end } } }`)
		r.call("put")
		r.send(r.encoded(scripting.EncodeRollback(sha256.Sum256(r.source.Text))))
		got := r.explainLast().Calls
		if len(got) != rows || rows > 0 && (got[0].Kind != Migration || len(got[0].Lines) != rows) {
			t.Errorf("%s: got %+v, want a migration of %d rows", body, got, rows)
		}
	}
}
