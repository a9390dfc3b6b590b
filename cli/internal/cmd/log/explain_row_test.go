package log

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/logtest"
)

func TestExplainFindsTheEntryOfExactlyOneRow(t *testing.T) {
	l := logtest.New(t, `
local carts, other = state.map("carts"), state.map("other")
local lines, total = state.map("lines", { of = carts }), state.value("total", 0)
return { name = "s", version = 1, commands = {
  cart = function(key) carts:set(key, 1) end,
  other = function(key) other:set(key, 1) end,
  line = function(cart, key) lines:of(cart):set(key, 1) end,
  move = function(from, to) carts:rename(from, to) end,
  total = function() total:set(5) end,
} }`)
	call := func(name string, args ...any) string {
		l.Call(name, args...)
		return fmt.Sprintf("entry %d at ", l.Player.At.Index)
	}
	want := map[string]string{}
	want["carts --key 7"] = call("cart", 7)
	want[`carts --key "7"`] = call("cart", "7")
	want["carts --key=-5"] = call("cart", -5)
	want[`carts --key {"@bytes":"/wA="}`] = call("cart", "\xff\x00")
	want["other --key 7"] = call("other", 7)
	snapshot := l.Player.At.Index
	want["lines --owner 7 --key tea"] = call("line", 7, "tea")
	want[`lines --owner "7" --key tea`] = call("line", "7", "tea")
	call("cart", "a")
	call("line", "a", "tea")
	call("cart", "b")
	call("line", "b", "tea")
	want["lines --owner b --key tea"] = call("move", "a", "b")
	want["total"] = call("total")
	dir := l.Dir(logtest.Layout{})
	for row, entry := range want {
		code, got := run(dir, "log explain DIR --collection "+row)
		if code != exit.OK || !strings.HasPrefix(got, entry) {
			t.Errorf("%s: got code %d, %s\nwant %s", row, code, got, entry)
		}
	}
	dir = l.Dir(logtest.Layout{Snapshot: snapshot, Compact: snapshot})
	for flags, want := range map[string]string{
		"--collection carts --key 7":           "and the log has no earlier ones",
		"--collection none --key 7":            "the script has no collection none",
		"--collection carts --key 1.5":         "--key must be an integer or a string",
		"--collection carts --key 7 --owner 7": "have no owner",
		"--collection lines --key tea":         "name one with --owner",
		"--key 7":                              "need --collection",
	} {
		if code, got := run(dir, "log explain DIR "+flags); code == exit.OK ||
			!strings.Contains(got, want) {
			t.Errorf("%s: got code %d, %s\nwant %s", flags, code, got, want)
		}
	}
}
