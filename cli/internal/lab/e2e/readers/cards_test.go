//go:build released

package readers

import (
	"encoding/json"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestRollbacksAreReplayed applies commands that 0.8 has encoded: a rollback in languages 11 and
// 12, and one in a machine that began with the later script. It then goes on from the snapshot of
// the last machine, which records the migration.
func TestRollbacksAreReplayed(t *testing.T) {
	r := open(t, "632c112", "cards.tar.gz")
	var commands map[string][][]byte
	if err := json.Unmarshal(r.file("commands.json"), &commands); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"11", "12", "tenant"} {
		m, line := r.empty(), []any{name + ":"}
		m.SetLevel(core.FeatureLevel8)
		for _, command := range commands[name] {
			line = append(line, outcome(m.apply(second(0), command)), m.Digest())
		}
		r.print(append(line, asJSON([]any{m.query("card", "b"), m.query("total")}))...)
	}

	m := r.restored("migrated.snap", 100)
	m.SetLevel(core.FeatureLevel8)
	r.print("restored:", m.Digest(), outcome(m.apply(second(0), call("add", "b", 1))), m.Digest())
}
