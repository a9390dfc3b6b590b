package behaviour

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	. "github.com/tidelock-raft/tidelock/scripting"
)

func TestRollbackRecordsAMigrationFromVersion12(t *testing.T) {
	const text = `local m = state.map("m")
return { name = "x", version = %d, commands = { put = function(k) m:set(k, 5) end },
  migrate = function(v) if v < 2 then for k, n in m:pairs() do m:set(k, n * 100) end end end }`
	second := Source{Name: "x.lua", Text: fmt.Appendf(nil, text, 2)}
	for language, want := range map[uint32]bool{11: false, 12: true} {
		w := newWarned(t, language, fmt.Sprintf(text, 1))
		w.apply(EncodeCall("put", "a"))
		w.apply(EncodePushIn(second, scriptOf(w).Hash, language))
		w.apply(EncodeRollback(scriptOf(w).Hash))
		if got := slices.Contains(spaceOf(w).Live().Names(), migratedName); got != want {
			t.Errorf("language %d: got the collections %q", language, spaceOf(w).Live().Names())
		}
		for _, m := range []*Machine{w.Machine, restoredFrom(t, w.Machine, second)} {
			got := (&warned{Machine: m, t: t}).losses(string(second.Text))
			if strings.Contains(got, "version 2 was rolled back") != want {
				t.Errorf("language %d: got %s", language, got)
			}
		}
	}
}
