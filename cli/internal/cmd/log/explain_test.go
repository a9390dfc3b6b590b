package log

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/logtest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

func TestEveryKindOfEntryIsExplained(t *testing.T) {
	l := busyShop(t)
	var lines []string
	for i := range l.Player.At.Index {
		lines = append(lines, fmt.Sprint("log explain DIR ", i+1))
	}
	wantTranscript(t, l.Dir(logtest.Layout{}), "explain.txt",
		append(lines, "log explain DIR 5 --output json", "log explain DIR 13 --output json")...)
}

func TestExplanationIsTheSameFromASnapshot(t *testing.T) {
	l := busyShop(t)
	whole, cut := l.Dir(logtest.Layout{}), l.Dir(logtest.Layout{Snapshot: 22, Compact: 22})
	for i := core.Index(23); i <= l.Player.At.Index; i++ {
		line := fmt.Sprint("log explain DIR --output json ", i)
		_, want := run(whole, line)
		if code, got := run(cut, line); code != exit.OK || got != want {
			t.Errorf("%s: got code %d, %s\nwant %s", line, code, got, want)
		}
	}
}

// otherShop writes the script with one text replaced, and returns its path.
func otherShop(t *testing.T, old, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "shop.lua")
	err := os.WriteFile(path, []byte(strings.Replace(shopScript(), old, text, 1)), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestExplainTakesAnotherScriptAndRefusesMistakes(t *testing.T) {
	dir := busyShop(t).Dir(logtest.Layout{Snapshot: 3, Compact: 3, Uncommitted: 1})
	script := func(old, text string) string { return " --script " + otherShop(t, old, text) }
	for _, c := range []struct {
		line string
		code exit.Code
		want string
	}{
		{"4" + script("", "-- a comment\n"), exit.OK, "nothing differs from what really happened"},
		{"4" + script("add(item, count)", "add(item, -count)"), exit.OK, "differs: result: 5 -> -5"},
		{"5" + script("orders:get(id).cents", "0"), exit.OK, "returns 0 differs: "},
		{"25" + script("answer.status", "answer.body"), exit.OK, `status: 402 -> "declined"`},
		{"4" + script("return {", "return {{"), exit.Refused, `{"error":"refused"`},
		{"4 --script absent.lua", exit.Usage, "read script"},
		{"3", exit.Usage, "entry 3 is not retained; the entries that can run again are 4 to 39"},
		{"40", exit.Usage, "there is no entry 40; the last committed one is 39"},
		{"0", exit.Usage, "want the index of an entry"},
		{"last", exit.Usage, "want the index of an entry"},
		{"4 --limit 0", exit.Usage, "--limit must be from 1"},
		{"4 --target 2", exit.Usage, "--target is for running nodes"},
		{"4 --from a:1", exit.Usage, "--from takes one source"},
	} {
		code, out := run(dir, "log explain DIR "+c.line)
		if code != c.code || !strings.Contains(collapse(out), c.want) {
			t.Errorf("%s: got code %d, %s\nwant code %d, %s", c.line, code, out, c.code, c.want)
		}
	}
	if code, out := run(dir, "log explain DIR"); code != exit.Usage {
		t.Errorf("without an index: got code %d, %s", code, out)
	}
}

func TestLongTraceIsCutWithACount(t *testing.T) {
	l := logtest.New(t, shopScript())
	long := l.Call("fill", 1000)
	calls := make([][]byte, 300)
	for i := range calls {
		calls[i] = encoded("restock", "tea", 1)
	}
	many := l.Must(batchOf(false, append(calls, encoded("refuse", "last"))...), nil)
	dir := l.Dir(logtest.Layout{})
	for _, c := range []struct {
		line  string
		lines int // of the trace
		want  string
	}{
		{fmt.Sprint(long), 200, "... and 800 more lines; --limit shows more"},
		{fmt.Sprint(long, " --limit 3"), 3, "... and 997 more lines"},
		{fmt.Sprint(long, " --limit 1000"), 1000, `stock["item1000"]`},
		{fmt.Sprint(many), 200,
			"fails with refused: last\n    at shop.lua:26 in the function of line 26\n" +
				"... and 100 more calls"},
	} {
		code, out := run(dir, "log explain DIR "+c.line)
		n := strings.Count(out, " stock[")
		if code != exit.OK || n != c.lines || !strings.Contains(out, c.want) {
			t.Errorf("%s: got code %d and %d lines, want %d and %s in\n%s", c.line, code, n, c.lines,
				c.want, out[max(len(out)-500, 0):])
		}
	}
}

func TestExplanationInJSONIsCutOnlyByLimit(t *testing.T) {
	l := logtest.New(t, shopScript())
	line := fmt.Sprint("log explain DIR --output json ", l.Call("fill", 1000))
	dir := l.Dir(logtest.Layout{})
	for flag, want := range map[string]int{"": 1000, " --limit 200": 200} {
		_, out := run(dir, line+flag)
		if got := strings.Count(out, `"collection":"stock"`); got != want {
			t.Errorf("%s: got %d rows, want %d", line+flag, got, want)
		}
	}
}

func TestTextOfUsersForgesNoLine(t *testing.T) {
	for _, text := range []string{
		"a\nforged\x1b[2J\u009b\u202e", "\rforged\t\xff\u2028forged", strings.Repeat("é\nforged", 100),
	} {
		l := logtest.New(t, shopScript())
		l.Call("echo", text)
		l.Call("refuse", text)
		l.Call("crash", text)
		l.Must(scripting.Fire(), nil)
		l.Must(batchOf(false, encoded("echo", text), must(value.FromAny(nil, []any{text}))), nil)
		l.Add(core.EntryCommand, scripting.EncodeAnswer(text, 200, []byte(text)))
		l.Call("@push", text, text, 1, text)
		l.Call("@undo", "restore", text)
		dir, other := l.Dir(logtest.Layout{}), otherShop(t, "[text] = text", "[text] = { text }")
		lines := []string{"log show DIR"}
		for i := core.Index(3); i <= l.Player.At.Index; i++ {
			lines = append(lines, fmt.Sprint("log explain DIR ", i),
				fmt.Sprint("log explain DIR --script ", other, " ", i))
		}
		for _, line := range lines {
			code, out := run(dir, line)
			if code != exit.OK || !strings.Contains(out, "forged") || strings.Contains(out, "\nforged") ||
				strings.ContainsAny(out, "\r\t\x1b\u009b\u202e\u2028") || !utf8.ValidString(out) ||
				len(out) > 10_000 {
				t.Errorf("%s: got code %d, %q", line, code, out)
			}
			_, out = run(dir, line+" --output json")
			for object := range strings.Lines(out) {
				if !json.Valid([]byte(object)) || strings.ContainsAny(object, "\x1b\u009b\u202e") {
					t.Errorf("%s as JSON: got %q", line, object)
				}
			}
		}
	}
}
