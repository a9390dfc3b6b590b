package behaviour

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
)

// Chunk files hold many small scripts, parted by lines of dashes. Comments say what is expected:
//
//	-- want: JSON              the result of the command
//	-- fails: code: text       its failure: the code, and a part of the message
//	-- refused: line: text     New's *ScriptError: the line, and a part of the message
//	-- loads: why              New takes the script, and it is not run
//
// A chunk that comes to something else in version 5 of the language says so as well, with "-- 5
// want:" and so on; likewise from version 7 to 13 on, with "-- 7 want:" and so on. The texts
// may leave out parts as " ... ". A chunk that is not a whole script (it has no line that begins
// with "return { ") is the body of a command, with the maps kv and other to write to.
const (
	wrapBefore = `local kv, other = state.map("kv"), state.map("other") ` +
		`return {name = "chunk", version = 1, commands = {run = function(...) `
	wrapAfter = "\nend}}"
)

type chunk struct {
	file, script string
	line         int
	whole        bool
	language     uint32
	want         map[string]string // in version 6 of the language
	old          map[string]string // in version 5, if that differs
	since7       map[string]string // from version 7 on, if that differs
	since8       map[string]string // from version 8 on, if that differs
	since9       map[string]string // from version 9 on, if that differs
	since10      map[string]string // from version 10 on, if that differs
	since13      map[string]string // from version 13 on, if that differs
}

// in returns the chunk with what is expected in a version of the language.
func (c chunk) in(language uint32) chunk {
	c.language = language
	if language == OldestLanguage && len(c.old) > 0 {
		c.want = c.old
	} else if language >= 13 && len(c.since13) > 0 {
		c.want = c.since13
	} else if language >= 10 && len(c.since10) > 0 {
		c.want = c.since10
	} else if language >= 9 && len(c.since9) > 0 {
		c.want = c.since9
	} else if language >= 8 && len(c.since8) > 0 {
		c.want = c.since8
	} else if language >= 7 && len(c.since7) > 0 {
		c.want = c.since7
	}
	return c
}

// languages are the versions of the language that tests run in.
var languages = []uint32{OldestLanguage, Language, 7, NewestLanguage}

func chunksOf(tb testing.TB, file string) (all []chunk) {
	tb.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		tb.Fatal(err)
	}
	line := 1
	for _, part := range strings.Split(string(b), "\n----\n") {
		c := chunk{file: file, line: line, script: part, want: map[string]string{},
			old: map[string]string{}, since7: map[string]string{}, since8: map[string]string{},
			since9: map[string]string{}, since10: map[string]string{}, since13: map[string]string{}}
		for _, l := range strings.Split(part, "\n") {
			c.whole = c.whole || strings.HasPrefix(l+" ", "return { ")
			for _, kind := range []string{"want", "fails", "refused", "loads"} {
				if rest, ok := strings.CutPrefix(strings.TrimSpace(l), "-- "+kind+": "); ok {
					c.want[kind] = rest
				}
				if rest, ok := strings.CutPrefix(strings.TrimSpace(l), "-- 5 "+kind+": "); ok {
					c.old[kind] = rest
				}
				if rest, ok := strings.CutPrefix(strings.TrimSpace(l), "-- 7 "+kind+": "); ok {
					c.since7[kind] = rest
				}
				if rest, ok := strings.CutPrefix(strings.TrimSpace(l), "-- 8 "+kind+": "); ok {
					c.since8[kind] = rest
				}
				if rest, ok := strings.CutPrefix(strings.TrimSpace(l), "-- 9 "+kind+": "); ok {
					c.since9[kind] = rest
				}
				if rest, ok := strings.CutPrefix(strings.TrimSpace(l), "-- 10 "+kind+": "); ok {
					c.since10[kind] = rest
				}
				if rest, ok := strings.CutPrefix(strings.TrimSpace(l), "-- 13 "+kind+": "); ok {
					c.since13[kind] = rest
				}
			}
		}
		all = append(all, c)
		line += strings.Count(part, "\n") + 2
	}
	return all
}

func TestChunks(t *testing.T) {
	files, err := filepath.Glob("../../testdata/*.lua")
	if err != nil || len(files) == 0 {
		t.Fatal("no chunk files", err)
	}
	for _, file := range files {
		for _, c := range chunksOf(t, file) {
			for _, v := range languages {
				t.Run(fmt.Sprintf("%s:%d/%d", filepath.Base(c.file), c.line, v), c.in(v).test)
			}
		}
	}
}

func (c chunk) test(t *testing.T) {
	text := c.script
	if !c.whole {
		text = wrapBefore + text + wrapAfter
	}
	m, err := New(Source{Name: "test.lua", Text: []byte(text)}, Config{
		Language: c.language, Seed: Seed{1},
	})
	if want, ok := c.want["refused"]; ok || err != nil {
		var refused *ScriptError
		if !errors.As(err, &refused) {
			t.Fatalf("got error %v, want refused: %s", err, want)
		}
		if got := fmt.Sprintf("%d: %s", refused.Line, refused.Message); !matches(got, want) {
			t.Fatalf("got refused: %s\nwant refused: %s", got, want)
		}
		return
	}
	if _, ok := c.want["loads"]; ok {
		return
	}
	before := m.Digest()
	results, err := m.Apply(nil, []core.Entry{commandEntry(7, encode(t, "run"))})
	if err != nil {
		t.Fatal(err)
	}
	if results[0].Failure != nil && m.Digest() != before {
		t.Error("the failed command left a trace")
	}
	c.judge(t, results[0])
}

// judge compares the result of a command with what the chunk expects.
func (c chunk) judge(t *testing.T, r core.Result) {
	t.Helper()
	if f := r.Failure; f != nil {
		if want, ok := c.want["fails"]; !ok || !matches(f.Error(), want) {
			t.Fatalf("got fails: %.300s\nwant fails: %s (or %s)", f, want, c.want["want"])
		}
		return
	}
	got := show(t, r.Value)
	if want, ok := c.want["want"]; !ok || got != want {
		t.Fatalf("got want: %s\nwant want: %s%s", got, want, c.want["fails"])
	}
}

// matches demands that got begins with the first word of want, and contains the others.
func matches(got, want string) bool {
	head, rest, _ := strings.Cut(want, " ")
	for _, part := range strings.Split(" "+rest, " ... ") {
		if !strings.Contains(got, strings.TrimSpace(part)) {
			return false
		}
	}
	return want != "" && strings.HasPrefix(got, head)
}

// named makes every key a string, as JSON wants them.
func named(v any) any {
	switch x := v.(type) {
	case []any:
		for i := range x {
			x[i] = named(x[i])
		}
	case map[string]any:
		for k := range x {
			x[k] = named(x[k])
		}
	case map[any]any:
		all := map[string]any{}
		for k, v := range x {
			all[fmt.Sprint(k)] = named(v)
		}
		return all
	}
	return v
}
