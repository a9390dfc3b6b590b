package script

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	atLeast2  = `convert = { rows = function(n) return math.max(n, 2) end },`
	atLeast3  = `convert = { rows = function(n) return math.max(n, 3) end },`
	migration = `migrate = function(from) if from < 2 then rows:set("a", 2) end end,`
	takesBack = `rollback = function() rows:delete("a") rows:delete("b") end,`
)

// newLaggard returns the template model, which has run the sources in turn, and its tenant t-1,
// which runs own.
func newLaggard(t *testing.T, own string, sources ...string) tenants {
	t.Chdir(t.TempDir())
	f := newTenants(t, 0)
	f.Around = func(machine, call string, do func() error) error {
		if call == "@progress" { // the leader goes on with the conversion
			return errors.Join(f.Call(machine, "@fire"), do())
		}
		return do()
	}
	f.Add(t, "model", "", sources[0], directory.Ready)
	for _, source := range sources[1:] {
		f.mustRun("script", "push", script(t, source), "--on-machine=model")
	}
	f.Add(t, "t-1", "model", own, directory.Ready)
	return f
}

func (f tenants) runWords(words ...string) connecttest.Outcome {
	return f.Run(f.t.Context(), New, words...)
}

func (f tenants) mustRun(words ...string) {
	f.t.Helper()
	if got := f.runWords(words...); got.Code != exit.OK {
		f.t.Fatal(got)
	}
}

func TestPushNoticesASkippedVersion(t *testing.T) {
	v1, plain := app(1, ""), app(20, "")
	long := []string{v1}
	for version := 2; version < 4+scripting.MaxPast; version++ {
		long = append(long, app(version, ""))
	}
	for name, c := range map[string]struct {
		own, next        string
		template         []string
		refusal, warning string
	}{
		"convert": {v1, plain, []string{v1, app(2, atLeast2), app(3, "")},
			"would skip convert.rows of version 2;", ""},
		"two versions": {v1, plain, []string{v1, app(2, migration), app(3, ""), app(7, atLeast2)},
			"would skip migrate of version 2, convert.rows of version 7;", ""},
		"migrate for a later step": {v1, app(20, strings.Replace(migration, "< 2", "< 20", 1)),
			[]string{v1, app(2, migration)}, "would skip migrate of version 2;", ""},
		"covered": {v1, app(20, atLeast2+migration), []string{v1, app(2, atLeast2+migration)},
			"", ""},
		"numbers jump": {v1, plain, []string{v1, app(10, "")}, "", ""},
		"left in": {app(2, atLeast2), plain, []string{app(2, atLeast2), app(3, atLeast2)},
			"", ""},
		"another convert": {v1, app(20, atLeast3), []string{v1, app(2, atLeast2)},
			"", "version 20 must also handle data on which convert.rows of version 2 has not run"},
		"short history": {v1, plain, long, "", "the history of model begins with version 3"},
		"rolled back elsewhere": {app(2, atLeast2), plain, []string{v1, app(3, "")},
			"would keep the data changes made by convert.rows of version 2;", ""},
		"template has jumped": {app(2, atLeast2), plain, []string{v1, app(3, atLeast2)}, "", ""},
		"template has jumped by from": {app(2, `migrate = function() rows:set("b", 1) end`), plain,
			[]string{v1, app(3, migration)}, "would skip migrate of version 3;", ""},
		"template has come by from": {app(2, `migrate = function() rows:set("b", 1) end`),
			app(3, migration), []string{v1, app(3, migration)}, "", ""},
		"number used again": {app(2, ""), app(3, ""), []string{v1, app(2, atLeast2)},
			"would skip convert.rows of version 2;", ""},
		"number used again, and covered": {app(2, ""), app(3, atLeast2), []string{v1, app(2, atLeast2)},
			"", ""},
		"number used again, and tested by from": {app(2, ""), app(3, migration),
			[]string{v1, app(2, migration)}, "would skip migrate of version 2;", ""},
		"number used again for another migrate": {
			app(2, strings.Replace(migration, `"a"`, `"b"`, 1)+takesBack), plain,
			[]string{v1, app(2, migration)}, "would keep the data changes made by migrate of version 2,", "",
		},
		"hot fix": {app(2, ""), plain, []string{v1, app(3, "")}, "", ""},
		"canary":  {app(2, atLeast2), app(3, ""), []string{v1}, "", ""},
	} {
		for _, target := range []string{"t-1", "t-*"} {
			t.Run(name+" on "+target, func(t *testing.T) {
				f := newLaggard(t, c.own, c.template...)
				push := []string{"script", "push", script(t, c.next), "--on-machine", target}
				var got connecttest.Outcome
				for _, flag := range []string{"--plan", "--wait"} {
					got = f.runWords(append(push, flag)...)
					isNoticed := strings.Contains(got.Out, "skip") || skipWarning.MatchString(got.Err)
					if (got.Code == exit.Refused) != (c.refusal != "") ||
						isNoticed != (c.refusal+c.warning != "") ||
						!strings.Contains(got.Out, c.refusal) || !strings.Contains(got.Err, c.warning) {
						t.Fatalf("%s: got %v, want %q and %q", flag, got, c.refusal, c.warning)
					}
				}
				if c.refusal == "" {
					return
				}
				warning := "machine " + strings.Fields(c.refusal)[1] + "s" // skips, or keeps
				wantText(t, f.runWords(append(push, "--plan", "--skip-checks")...).Err, warning, 1)
				f.check(shell(advised(got)[0], f.runWords))
				f.mustRun(push...)
			})
		}
	}
}

// A tenant has version 2 in its history, which the others have rolled back.
func TestVersionThatWasPassedOverIsNotAdvised(t *testing.T) {
	for _, like := range []string{"t-0", ""} {
		f := newLaggard(t, app(1, ""), app(1, ""))
		f.Set("t-1", directory.Dropped)
		f.Add(t, "t-0", "", app(1, ""), directory.Ready)
		for _, name := range []string{"t-2", "t-3"} {
			f.Add(t, name, like, app(1, ""), directory.Ready)
		}
		force := func(machine, source string) {
			f.mustRun("script", "push", script(t, source), "--skip-checks", "--on-machine", machine)
		}
		force("t-2", app(2, migration))
		force("t-2", app(3, atLeast3))
		force("t-0", app(3, atLeast3))
		got := f.runWords("script", "push", script(t, app(4, "")), "--on-machine=t-*", "--plan")
		advice := strings.Join(advised(got), "\n")
		if got.Code != exit.Refused || strings.Contains(advice, "--version 2") ||
			strings.Contains(advice, "--version 3") != (like != "") {
			t.Errorf("like %q: got %v", like, got)
		}
	}
}

// A canary looks like a tenant that was restored with a version that all have rolled back.
func TestVersionThatTheTemplateHasNotRunIsFirstAdvisedToBeRolledBack(t *testing.T) {
	for _, target := range []string{"t-1", "model", "t-*", "*"} {
		for n, names := range map[int]string{1: "t-2", 2: "t-2, t-3", 5: "t-2, t-3, t-4 and 2 more"} {
			f := newLaggard(t, app(1, ""), app(1, ""))
			for i := range n {
				name := fmt.Sprint("t-", i+2)
				f.Add(t, name, "model", app(1, ""), directory.Ready)
				f.mustRun("script", "push", script(t, app(2, atLeast2)), "--on-machine", name)
			}
			push := []string{"script", "push", script(t, app(3, "")), "--on-machine", target, "--plan"}
			got := f.runWords(push...)
			if !strings.Contains(got.Out, "version 2 has run on "+names+", but not on the template model") ||
				strings.Contains(got.Out, ".lua --wait") {
				t.Fatalf("%s: got %v", target, got)
			}
			for range 2 { // a refusal by name lists a few machines at a time
				if _, first, ok := strings.Cut(got.Out, "first run: "); ok {
					first, _, _ = strings.Cut(first, "; ")
					wantText(t, first, "push", 0)
					f.check(shell(first, f.runWords))
					got = f.runWords(push...)
				}
			}
			if got.Code != exit.OK {
				t.Errorf("%s, after the rollback of %s: got %v", target, names, got)
			}
		}
	}
}

func TestPushComparesTheHistoriesBelowACommonVersion(t *testing.T) {
	v1, v2, v3, bad := app(1, ""), app(2, atLeast2), app(3, ""), app(2, migration)
	for name, c := range map[string]struct {
		own, template []string
		want          string
	}{
		"number used again": {[]string{v1, bad, v3}, []string{v1, v2, v3},
			"keeps the data changes made by migrate of version 2, and has skipped " +
				"convert.rows of version 2;"},
		"rolled back": {[]string{v1, bad, v3}, []string{v1, v3},
			"keeps the data changes made by migrate of version 2;"},
		"skipped": {[]string{v1, v3}, []string{v1, v2, v3}, "has skipped convert.rows of version 2;"},
		"same":    {[]string{v1, v2, v3}, []string{v1, v2, v3}, ""},
		"hot fix": {[]string{v1, app(2, ""), v3}, []string{v1, v3}, ""},
		"covered": {[]string{v1, app(3, atLeast2)}, []string{v1, v2, app(3, atLeast2)}, ""},
		"made up for": {[]string{v1, v3, app(4, atLeast2)}, []string{v1, v2, v3, app(4, atLeast2)},
			""},
		"signed up later": {[]string{v3}, []string{v1, v2, v3}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newLaggard(t, c.own[0], c.template...)
			for _, source := range c.own[1:] {
				f.mustRun("script", "push", script(t, source), "--skip-checks", "--on-machine=t-1")
			}
			for _, source := range []string{c.own[len(c.own)-1], app(9, "")} {
				for _, target := range []string{"t-1", "t-*"} {
					got := f.runWords("script", "push", script(t, source), "--plan", "--on-machine", target)
					if !strings.Contains(got.Err, c.want) || skipWarning.MatchString(got.Err) != (c.want != "") {
						t.Fatalf("%s: got %v, want %q", target, got, c.want)
					}
				}
			}
		})
	}
}

func TestRestoredTenantIsAdvisedToGoBackFirst(t *testing.T) {
	v1, back := app(1, ""), "first run: tidelock script rollback --to 1 --on-machine t-1 "
	for name, c := range map[string]struct {
		own        []string
		next, want string
	}{
		"passed over":   {[]string{v1, app(3, migration+takesBack)}, app(7, ""), back},
		"higher number": {[]string{v1, app(6, "")}, app(7, ""), back},
		"same number":   {[]string{v1, app(5, atLeast3)}, app(5, ""), back},
		"no way back":   {[]string{app(4, migration)}, app(7, ""), "cannot go back"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newLaggard(t, c.own[0], v1, app(2, atLeast2), app(5, ""))
			for _, source := range c.own[1:] {
				f.mustRun("script", "push", script(t, source), "--skip-checks", "--on-machine=t-1")
			}
			push := []string{"script", "push", script(t, c.next), "--on-machine=t-1"}
			got := f.runWords(push...)
			wantText(t, got.Out, c.want, 1)
			for _, line := range advised(got) {
				f.check(shell(line, f.runWords))
				f.mustRun(push...)
			}
		})
	}
}

func TestConvertTakesOverNoUnfinishedConversionOfOtherFields(t *testing.T) {
	setting := func(version int, field string) string {
		return script(t, app(version, `convert = { rows = function(o) o.`+field+` = 1 return o end }`))
	}
	for _, target := range []string{"t-1", "t-*"} {
		f := newLaggard(t, app(1, ""), app(1, ""))
		f.mustRun("script", "push", script(t, app(2, `migrate = function() rows:set(1, {n = 1}) end`)),
			"--on-machine", target)
		f.mustRun("script", "push", setting(3, "a"), "--on-machine", target)
		push := []string{"script", "push", setting(4, "b"), "--on-machine", target}
		wantText(t, f.runWords(push...).Out, "the rest would skip convert.rows of version 3", 1)
		if err := f.Call("t-1", "@fire"); err != nil {
			t.Fatal(err)
		}
		f.mustRun(push...)
	}
}

func TestVersionThatWasRolledBackEverywhereIsNotSkipped(t *testing.T) {
	f := newLaggard(t, app(1, ""), app(1, ""), app(2, atLeast2))
	f.mustRun("script", "rollback", "--on-machine=model")
	got := f.push(t.Context(), app(3, ""))
	f.want(got, exit.OK, "changed:3")
	wantText(t, got.Err, "skip", 0)
}

func TestUnfinishedPushGetsOneAdviceAndFewReads(t *testing.T) {
	const n = 30
	t.Chdir(t.TempDir())
	f := newTenants(t, n)
	f.mustRun("script", "push", script(t, app(2, atLeast2)), "--on-machine=t-7")
	var reads atomic.Int64
	f.Around = func(_, call string, do func() error) error {
		if call == "@script" {
			reads.Add(1)
		}
		return do()
	}
	push := []string{"script", "push", script(t, app(3, "")), "--on-machine=t-*"}
	got := f.runWords(push...)
	if most := int64(3*n + 2); reads.Load() > most { // the check, the history, and after the refusal
		t.Errorf("got %d reads of scripts, want at most %d", reads.Load(), most)
	}
	advice := advised(got)
	if len(advice) != 1 {
		t.Fatalf("got %v, want the same advice for all", got)
	}
	err := shell(advice[0], func(words ...string) connecttest.Outcome {
		if words[1] == "push" {
			words = append(words, "--observe=0s")
		}
		return f.runWords(words...)
	})
	if err != nil {
		t.Fatal(err)
	}
	f.mustRun(append(push, "--observe=0s")...)
}

func TestPushWarnsOfAHistoryThatItCannotRead(t *testing.T) {
	for _, answered := range []int{0, 1} { // the second is a node that shows no earlier source
		f := newLaggard(t, app(1, ""), app(1, ""), app(2, atLeast2), app(3, ""))
		left := answered
		f.at("model", "@script", func(do func() error) error {
			switch left--; {
			case left == -1 && answered == 0:
				return client.ErrUnavailable
			case left == -1:
				return &core.Failure{Code: scripting.BadArguments}
			}
			return do()
		})
		got := f.runWords("script", "push", script(t, app(4, "")), "--on-machine=t-1", "--plan")
		wantText(t, got.Err, "could not be read", 1)
	}
}

func TestShowPrintsTheSourceOfAnEarlierVersion(t *testing.T) {
	f := newLaggard(t, app(1, ""), app(1, ""))
	for name, text := range map[string]string{
		"two.lua": `local util = require("util") ` + app(2, ""), "util.lua": "return {}",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f.mustRun("script", "push", "two.lua", "--on-machine=model")
	f.mustRun("script", "push", script(t, app(3, "")), "--on-machine=model")
	err := shell("tidelock script show --source --version 2 --on-machine model > kept.lua && "+
		"tidelock script push kept.lua --on-machine t-1", f.runWords)
	if err != nil {
		t.Fatal(err)
	}
	running, _ := f.Machine("t-1").Running()
	shown := f.runWords("script", "show", "--on-machine=model").Out
	wantText(t, shown, fmt.Sprintf("%x", running.Hash), 1)
	got := f.runWords("script", "show", "--source", "--version=9", "--on-machine=model")
	wantText(t, got.Out, "has not kept version 9", 1)
	if got := f.runWords("script", "show", "--version=2"); got.Code != exit.Usage {
		t.Errorf("--version without --source: got %v", got)
	}
}

// The template gets a version last, so after an unfinished push only other tenants show it.
func TestPushByNameNoticesTheVersionOfOtherTenants(t *testing.T) {
	for _, target := range []string{"t-1", "model"} {
		f := newLaggard(t, app(1, ""), app(1, ""))
		f.Add(t, "t-2", "model", app(1, ""), directory.Ready)
		f.mustRun("script", "push", script(t, app(2, atLeast2)), "--on-machine=t-2")
		push := []string{"script", "push", script(t, app(3, "")), "--on-machine", target}
		got := f.runWords(push...)
		if !strings.Contains(got.Out, "would skip convert.rows of version 2;") {
			t.Fatalf("%s: got %v", target, got)
		}
		f.check(shell(advised(got)[0], f.runWords))
		f.mustRun(push...)
	}
}

// The second convert repeats a statement of the first, so it has no new one, and other results.
func TestPushNoticesASkippedConvertThatRepeatsAStatement(t *testing.T) {
	const there = `convert = { rows = function(n) n = 1 n = 2 return n end },`
	back := strings.Replace(there, "return", "n = 1 return", 1)
	f := newLaggard(t, app(2, there), app(2, there), app(3, back))
	got := f.on("t-1", "push", script(t, app(4, "")))
	if got.Code != exit.Refused || !strings.Contains(got.Out, "skip convert.rows of version 3") {
		t.Errorf("got %+v, want a refusal that names version 3", got)
	}
}

// The template lags at version 2. Version 4 has its convert, but version 3 had another.
func TestPushNoticesASkippedConvertThatAnEarlierVersionHad(t *testing.T) {
	f := newLaggard(t, app(2, atLeast2), app(2, atLeast2))
	f.Add(t, "t-2", "model", app(2, atLeast2), directory.Ready)
	f.must(f.on("t-*", "push", script(t, app(3, atLeast3)), "--observe=0s"))
	f.must(f.on("t-2", "push", script(t, app(4, atLeast2))))
	got := f.on("t-*", "push", script(t, app(5, "")), "--observe=0s")
	if got.Code != exit.Refused || !strings.Contains(got.Out, "skip convert.rows of version 4") {
		t.Errorf("got %+v, want a refusal that names version 4", got)
	}
}

func TestNoRollbackIsAdvisedThatLeavesDataMigrated(t *testing.T) {
	for name, next := range map[string]string{"unfinished push": "", "number used again": app(2, "")} {
		for function, isAdvised := range map[string]bool{"": false, takesBack: true} {
			f := newLaggard(t, app(1, ""), app(1, ""))
			f.Add(t, "t-2", "model", app(1, ""), directory.Ready)
			f.mustRun("script", "push", script(t, app(2, migration+function)), "--on-machine=t-2")
			if next != "" {
				f.mustRun("script", "push", script(t, next), "--on-machine=model")
			}
			got := f.on("t-*", "push", script(t, app(3, "")), "--plan")
			if got.Code != exit.Refused || strings.Contains(got.Out, "script rollback") != isAdvised ||
				strings.Contains(got.Out, leavesMigrated) == isAdvised {
				t.Errorf("%s, with %q: got %v", name, function, got)
			}
		}
	}
}

func TestPushNoticesABackupAtTheEndOfTheHistory(t *testing.T) {
	for name, c := range map[string]struct {
		template, own    string
		refusal, warning string
	}{
		"same script":       {app(2, atLeast2), app(2, atLeast2), "", ""},
		"same functions":    {app(2, atLeast2), app(2, atLeast2) + "\n", "", ""},
		"number used again": {app(2, ""), app(2, atLeast2), "has kept no earlier version", ""},
		"older":             {app(3, ""), app(2, atLeast2), "", "whether version 2 of the backup"},
	} {
		f := newLaggard(t, c.own, c.template)
		f.MarkRestored(100)
		got := f.on("t-1", "push", script(t, app(4, "")), "--plan")
		if (got.Code == exit.Refused) != (c.refusal != "") || !strings.Contains(got.Out, c.refusal) ||
			skipWarning.MatchString(got.Err) != (c.warning != "") || !strings.Contains(got.Err, c.warning) {
			t.Errorf("%s: got %v, want %q and %q", name, got, c.refusal, c.warning)
		}
	}
}
