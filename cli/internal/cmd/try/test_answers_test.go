package try

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestAnswerThatNoNodeGivesPassesWithOneWarning(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"shop.lua": `local bank = service("bank")
return { name = "shop", version = 1, internal = { paid = function(answer) end },
  commands = { pay = function() bank:request({ json = 1 }, "paid") end } }`,
		"shop_test.lua": `return { tests = { trouble = function(t)
  for _ = 1, 2 do t.answer(t.call("pay") or t.calls()[1], 500) end end } }`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const want = "shop_test.lua:2: t.answer: a node does not give the status 500"
	for _, flags := range [][]string{nil, {"--output", "json"}} {
		code, out, _ := command(t.Context(), append(flags, dir)...)
		if code != exit.OK || strings.Count(out, want) != 1 {
			t.Errorf("%v: got %d %s\nwant %q once", flags, code, out, want)
		}
	}
}
