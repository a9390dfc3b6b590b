package script

import (
	"io"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// renames has a migration that moves a field.
const renames = `migrations = { { name = "mobile",
	convert = { rows = function(r) r.mobile, r.phone = r.phone, nil return r end },
	revert = { rows = function(r) r.phone, r.mobile = r.mobile, nil return r end } } },`

var bothWays = []string{"t-1", "t-*"}

// newPhoneBooks returns the machines t-1 and t-2, each of which has a row with a phone number.
func newPhoneBooks(t *testing.T) tenants {
	f := newTenants(t, 0)
	for _, name := range []string{"t-1", "t-2"} {
		f.Add(t, name, "", typedApp(1, "table", ""), directory.Ready)
		f.must(f.calls(name, "put", "a", `{"phone":"1"}`))
	}
	return f
}

// wantRunning checks the version that t-1 runs.
func (f tenants) wantRunning(want int) {
	f.t.Helper()
	if got, _ := f.Machine("t-1").Running(); got.Version != want {
		f.t.Errorf("got version %d, want %d", got.Version, want)
	}
}

// beforePush returns the group script. It sets printed to the standard error before the first push.
func (f tenants) beforePush(printed *string) func(connect.Env) *cli.Command {
	return func(env connect.Env) *cli.Command {
		f.Around = func(_, call string, do func() error) error {
			if call == "@push" && *printed == "" {
				*printed = "." + env.Err.(*strings.Builder).String()
			}
			return do()
		}
		return New(env)
	}
}

func TestPushPrintsItsEffectsFirst(t *testing.T) {
	erases := oneWay(`discards = { "rows.phone" },
		convert = { rows = function(r) r.phone = nil return r end }`)
	for target, want := range map[string]string{
		"t-1": "on 1 machine:\nconvert rows: 1 of 1 row changed\n  phone: removed in 1 row\n" +
			"the push cannot be rolled back: ",
		"t-*": "on 2 machines:\nconvert rows: 2 of 2 rows changed\n  phone: removed in 2 rows\n" +
			"the push cannot be rolled back on t-1 and 1 more: ",
	} {
		synctest.Test(t, func(t *testing.T) {
			f, printed, file := newPhoneBooks(t), "", script(t, typedApp(2, "table", erases))
			plan := f.must(f.on(target, "push", file, "--plan"))
			wantText(t, plan, "migrations to apply: m\n", 1)
			wantText(t, plan, "the push cannot be rolled back", 1)
			f.must(f.Run(t.Context(), f.beforePush(&printed), "script", "push", file,
				"--on-machine="+target))
			wantText(t, printed, "migrations to apply: m\nthe push will write "+want, 1)
		})
	}
}

func TestPushHasItsEffectsInJSON(t *testing.T) {
	for target, machines := range map[string]int{"t-1": 1, "t-*": 2} {
		synctest.Test(t, func(t *testing.T) {
			f := newPhoneBooks(t)
			got := f.on(target, "push", script(t, typedApp(2, "table", renames)), "--output=json")
			wantText(t, f.must(got), `"migrations":["mobile"],"writes":[{"by":"convert",`, machines)
			wantText(t, got.Out, "\n", machines)
			if target == "t-1" && got.Err != "" {
				t.Errorf("got %q on standard error, want nothing", got.Err)
			}
		})
	}
}

func TestPushWithoutANewMigrationPrintsNothingMore(t *testing.T) {
	f := newPhoneBooks(t)
	f.must(f.on("t-1", "push", script(t, typedApp(2, "table", renames))))
	got := f.on("t-1", "push", script(t, typedApp(3, "table", renames)), "--strict")
	f.must(got)
	if got.Err != "" {
		t.Errorf("got %q on standard error, want nothing", got.Err)
	}
}

// terminal is a stream that a person reads.
type terminal struct{ io.Writer }

func (terminal) IsTerminal() bool { return true }

func TestRefusalOfAMigrationHasTwoLines(t *testing.T) {
	edited := strings.Replace(renames, "r.phone, nil", "r.phone or 0, nil", 1)
	for target, want := range map[string]string{
		"t-1": `(?m)^error: migration 'mobile' differs .*\n  restore it, `,
		"t-*": `(?m)^t-2 +failed .* migration 'mobile' differs .*\nt-2 +failed +restore it, `,
	} {
		f := newPhoneBooks(t)
		f.must(f.push(t.Context(), typedApp(2, "table", renames)))
		got := f.Run(t.Context(), func(env connect.Env) *cli.Command {
			env.Out, env.UsesProse = terminal{env.Out}, true
			return New(env)
		}, "script", "push", script(t, typedApp(3, "table", edited)), "--on-machine", target)
		if got.Code != exit.Failed || !regexp.MustCompile(want).MatchString(got.Out+got.Err) {
			t.Errorf("on %s: got %+v, want %s", target, got, want)
		}
		f.wantRunning(2)
	}
}

func TestAssumeSkipsMigrationsOnOneMachine(t *testing.T) {
	f, file := newPhoneBooks(t), script(t, typedApp(2, "table", renames))
	if got := f.on("t-*", "push", file, "--assume=mobile"); got.Code != exit.Usage {
		t.Errorf("with a pattern: got %+v", got)
	}
	got := f.on("t-1", "push", file, "--assume=mobile")
	wantText(t, f.must(got)+got.Err, "migrations to apply", 0)
	wantText(t, f.must(f.on("t-1", "eval", `rows:get("a")`)), "phone", 1)
	shown := f.must(f.on("t-1", "show"))
	wantText(t, shown, "\nmigration mobile@", 1)
	wantText(t, shown, "before", 0)
}

func TestShowPrintsTheExactSourceOfAnEarlierVersion(t *testing.T) {
	f, second := newTenants(t, 1), app(2, "")+" -- \xff"
	f.must(f.push(t.Context(), second))
	f.must(f.push(t.Context(), app(3, "")))
	if got := f.must(f.on("t-1", "show", "--source", "--version=2")); got != second {
		t.Errorf("got %q, want %q", got, second)
	}
	wantText(t, f.on("t-1", "show", "--source", "--version=9").Out, "has not kept version 9", 1)
	if got := f.on("t-1", "show", "--version=2"); got.Code != exit.Usage {
		t.Errorf("--version without --source: got %v", got)
	}
}
