package main

import (
	"errors"
	"io"
	"maps"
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
		v := judge(replayed(c.got, c.released), c.allowed)
		differ := slices.Sorted(maps.Keys(v.differ))
		if !slices.Equal(differ, c.differ) || !slices.Equal(v.stale, c.stale) {
			t.Errorf("%s: got %q and stale %q, want %q and %q", name, differ, v.stale, c.differ, c.stale)
		}
		err := summarize(io.Discard, list{"guides"}, []verdict{v})
		if want := len(c.differ)+len(c.stale) > 0; (err != nil) != want {
			t.Errorf("%s: got the error %v", name, err)
		}
	}
}

func TestPartThatRanNothingFails(t *testing.T) {
	for _, output := range []string{"", "ok - a # SKIP it is not public", "not ok - a", "crash"} {
		v := judge(replayed([]string{output}, []string{output}), nil)
		if summarize(io.Discard, []string{"guides"}, []verdict{v}) == nil {
			t.Errorf("%q passes", output)
		}
	}
	if summarize(io.Discard, parts, nil) == nil {
		t.Error("a run without programs passes")
	}
}

func TestEntryNeedsAReasonAndAProgram(t *testing.T) {
	const commit, line = "62a67c0123", "62a67c0 guides/a.md: command 1\n"
	for _, text := range []string{
		line, "#\n" + line, "# why\n\n" + line, "# why\nguides/a.md: command 1", "1234567 a/b: c",
	} {
		if _, err := parseAllowed(text, commit); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
	allowed, err := parseAllowed("# why\n"+line+"1234567 guides/b.md: command 2\n", commit)
	want := []string{"command 1"}
	if err != nil || len(allowed) != 1 || !slices.Equal(allowed["guides/a.md"], want) {
		t.Fatalf("got %q and %v", allowed, err)
	}
	if err := allowed.checkPrograms([]program{replayed(nil, nil)}); err != nil {
		t.Error(err)
	}
	if allowed.checkPrograms(nil) == nil {
		t.Error("an entry without its program is accepted")
	}
}
