package replay

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting"
)

func TestUndoRestoresFieldsThatARollbackHasLeft(t *testing.T) {
	const text = `---@class Patron
---@field name string
%s

---@type tidelock.Map<Patron>
local patrons = state.map("patrons", { checked = true, indexes = { name = { "name" } } })
return { name = "s", version = %d,
  commands = {
    put = function(k, v) patrons:set(k, v) end,
    rename = function(k) local p = patrons:get(k) p.name = "B" patrons:set(k, p) end,
    delete = function(k) patrons:delete(k) end,
  },
  queries = { get = function(k) return patrons:get(k) end } }`
	for _, command := range []string{"rename", "delete"} {
		r := newUndoRig(t, fmt.Sprintf(text, "", 1), scripting.NewestLanguage)
		r.push(fmt.Sprintf(text, "---@field at? integer", 2))
		r.call("put", "a", map[string]any{"name": "A", "at": 1})
		r.succeed(r.encoded(scripting.EncodeRollback(sha256.Sum256(r.source.Text))))
		at := r.call(command, "a")
		if _, err := r.begin(Selection{From: at, To: at}).finish(false); err != nil {
			t.Errorf("%s: %v", command, err)
		}
		if got, want := fmt.Sprint(r.query("get", "a")), "map[at:1 name:A]"; got != want {
			t.Errorf("%s: got %s, want %s", command, got, want)
		}
	}
}
