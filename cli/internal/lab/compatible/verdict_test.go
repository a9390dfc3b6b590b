package main

import (
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// replayed returns a program whose sides print these outputs in turn, and then repeat the last.
// An output that ends in "crash" ends with an error.
func replayed(got, released []string) program {
	outputs := map[string][]string{newSide: got, oldSide: released}
	return program{"guides", "a.md", func(side string, _ attempt) checks {
		output := outputs[side][0]
		if len(outputs[side]) > 1 {
			outputs[side] = outputs[side][1:]
		}
		if strings.HasSuffix(output, "crash") {
			return parseChecks(output, errors.New("exit status 1"))
		}
		return parseChecks(output, nil)
	}, nil}
}

func TestDifferenceIsWhatRepeatsAndTheReleaseLacks(t *testing.T) {
	const good, bad, worse = "ok 1 - a\nok 2 - b", "not ok 1 - a\nok 2 - b", "ok - a\nnot ok - b"
	type list = []string
	for name, c := range map[string]struct {
		got, released, allowed list
		differ, stale          list
	}{
		"passes, without the release": {got: list{good}},
		"fails":                       {got: list{bad}, released: list{good}, differ: list{"a"}},
		"fails twice":                 {got: list{bad, bad, good}, released: list{good}},
		"fails here and there":        {got: list{bad, worse}, released: list{good}},
		"fails on both":               {got: list{bad}, released: list{bad}},
		"same exit code":              {got: list{"ok - a # exit 5"}, released: list{"ok - a # exit 5"}},
		"other exit code": {
			got: list{"ok - a # exit 0"}, released: list{"ok - a # exit 5"}, differ: list{"a"},
		},
		"crashes":      {got: list{"crash"}, released: list{good}, differ: list{completion}},
		"crashes once": {got: list{"crash", good}, released: list{good}},
		"crash before a failure": {
			got: list{"crash", bad}, released: list{good}, differ: list{"a"},
		},
		"crash after a failure": {got: list{bad, "crash"}, released: list{good}, differ: list{"a"}},
		"release crashes": {
			got: list{"ok - a # exit 0"}, released: list{"crash"}, differ: list{completion},
		},
		"both crash":          {got: list{"crash"}, released: list{"crash"}, differ: list{completion}},
		"release fails once":  {got: list{bad}, released: list{good, bad, good}, differ: list{"a"}},
		"release fails first": {got: list{bad}, released: list{bad, good}, differ: list{"a"}},
		"allowed":             {got: list{bad}, released: list{good}, allowed: list{"a"}},
		"allowed, seen late":  {got: list{good, bad}, released: list{good}, allowed: list{"a"}},
		"another is allowed": {
			got: list{bad}, released: list{good}, allowed: list{"b"}, differ: list{"a"}, stale: list{"b"},
		},
		"allowed, but passes": {got: list{good}, allowed: list{"a"}, stale: list{"a"}},
	} {
		p := replayed(c.got, c.released)
		var entries list
		for _, check := range c.allowed {
			entries = append(entries, p.idOf(check))
		}
		v := judge(p, entries, nil)
		differ := slices.Sorted(maps.Keys(v.differ))
		if !slices.Equal(differ, c.differ) || !slices.Equal(v.stale, c.stale) {
			t.Errorf("%s: got %q and stale %q, want %q and %q", name, differ, v.stale, c.differ, c.stale)
		}
		err := summarize(io.Discard, list{"guides"}, []verdict{v}, entries)
		if want := len(c.differ)+len(c.stale) > 0; (err != nil) != want {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}

func TestPartThatRanNothingFails(t *testing.T) {
	for _, output := range []string{"", "ok - a # SKIP it is not public", "not ok - a", "crash"} {
		v := judge(replayed([]string{output}, []string{output}), nil, nil)
		if summarize(io.Discard, []string{"guides"}, []verdict{v}, nil) == nil {
			t.Errorf("%q passes", output)
		}
	}
	if summarize(io.Discard, parts, nil, nil) == nil {
		t.Error("a run without programs passes")
	}
}

func TestOnlyEntriesOfProgramsThatDoNotRunAreIgnored(t *testing.T) {
	all := []program{{part: "guides", name: "a.md"}, {part: "guides", name: "b.md"}}
	entries := []string{"guides/a.md: x", "guides/b.md: x", "guides/gone.md: x"}
	chosen, got := choose(regexp.MustCompile("a.md"), all, entries)
	want := []string{"guides/a.md: x", "guides/gone.md: x"}
	if len(chosen) != 1 || chosen[0].name != "a.md" || !slices.Equal(got, want) {
		t.Errorf("got %v and %q, want a.md and %q", chosen, got, want)
	}
}

func TestReleaseRunsOnlyIfTheRecordDisagrees(t *testing.T) {
	const released = "ok - a # exit 0\nok - b # exit 5"
	file, guide := filepath.Join(t.TempDir(), "exits"), replayed(nil, []string{"crash", released})
	if err := record([]program{guide}, file, options{commit: "c1", jobs: 1}); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		commit, got string
		runs        bool
	}{
		"as recorded":     {"c1", released, false},
		"allowed":         {"c1", released + "\nnot ok - c", false},
		"another release": {"c2", "ok - a # exit 0", true},
		"now fails":       {"c1", "ok - a # exit 1\nok - b # exit 5", true},
		"now succeeds":    {"c1", "ok - a # exit 0\nok - b # exit 0", true},
		"other output":    {"c1", "not ok - a # exit 0\nok - b # exit 5", true},
	} {
		p := replayed([]string{c.got}, []string{released})
		_, old := p.runBoth(attempt{}, []string{p.idOf("c")}, parseExits(string(text), c.commit))
		if (old != nil) != c.runs {
			t.Errorf("%s: got the checks %v of the release", name, old)
		}
	}
	if record([]program{replayed(nil, []string{"not ok - a"})}, file, options{jobs: 1}) == nil {
		t.Error("a guide that fails is recorded")
	}
}
