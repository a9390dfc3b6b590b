package script

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	erases = `convert = { rows = function(r) return { mobile = r.fone } end },`
	adds   = `migrate = function() rows:set("new", {}) end,`
)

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

func TestPushPrintsItsWritesAndWarningsFirst(t *testing.T) {
	for target, want := range map[string]string{
		"t-1": "on 1 machine:\nconvert rows: 1 of 1 row changed\n  phone: removed in 1 row\n" +
			"migrate rows: 1 row added\n",
		"t-*": "on 2 machines:\nconvert rows: 2 of 2 rows changed\n  phone: removed in 2 rows\n" +
			"migrate rows: 2 rows added\n",
	} {
		synctest.Test(t, func(t *testing.T) {
			f, printed := newPhoneBooks(t), ""
			source := typedApp(2, "table", erases+adds+`invariant = function() end,`)
			f.must(f.Run(t.Context(), f.beforePush(&printed), "script", "push", script(t, source),
				"--on-machine", target, "--yes"))
			wantText(t, printed, want, 1)
		})
	}
}

func TestPushHasItsWritesInJSON(t *testing.T) {
	for target, machines := range map[string]int{"t-1": 1, "t-*": 2} {
		synctest.Test(t, func(t *testing.T) {
			f := newPhoneBooks(t)
			got := f.on(target, "push", script(t, typedApp(2, "table", adds)), "--output=json")
			wantText(t, f.must(got), `"writes":[{"by":"migrate","collection":"rows"`, machines)
			wantText(t, got.Out, "\n", machines)
			if target == "t-1" && got.Err != "" {
				t.Errorf("got %q on standard error, want nothing", got.Err)
			}
		})
	}
}

func TestPushThatWritesNothingPrintsNothingMore(t *testing.T) {
	f := newPhoneBooks(t)
	idle := script(t, typedApp(2, "table", "migrate = function() end,"))
	got := f.on("t-1", "push", idle, "--strict")
	f.must(got)
	if got.Err != "" {
		t.Errorf("got %q on standard error, want nothing", got.Err)
	}
}

func TestStrictPushRefusesRisks(t *testing.T) {
	deletes := `migrate = function() rows:delete("a") end,`
	hides := strings.Replace(typedApp(2, "table", ""), `"rows"`, `"others"`, 1)
	misfits := strings.Replace(typedApp(2, "integer", ""), "checked = true", "checked = false", 1)
	for source, want := range map[string]string{
		typedApp(2, "table", erases):  "convert removes phone in",
		typedApp(2, "table", deletes): "migrate deletes",
		hides:                         "keeps 1 row out of reach",
		misfits:                       "do not fit their type",
		typedApp(2, "table", adds):    "",
	} {
		for _, target := range bothWays {
			synctest.Test(t, func(t *testing.T) {
				f, version := newPhoneBooks(t), 2
				for _, flag := range []string{"--plan", "--output=json"} {
					got := f.on(target, "push", script(t, source), "--strict", flag)
					if want == "" {
						f.must(got)
						continue
					}
					version = 1
					if got.Code != exit.Refused || !strings.Contains(got.Out, want) {
						t.Errorf("on %s with %s: got %+v, want a refusal for %q", target, flag, got, want)
					}
				}
				f.wantRunning(version)
			})
		}
	}
}

func TestStrictPushReplacesTheScriptOfAnUnusedMachine(t *testing.T) {
	f := newTenants(t, 1)
	other := strings.Replace(app(1, ""), `"app"`, `"other"`, 1)
	got := f.on("t-1", "push", script(t, other), "--strict")
	f.must(got)
	wantText(t, got.Err, "the machine has stored no row", 1)
}

func TestPushByNameOnlyWarnsIfItCannotPlan(t *testing.T) {
	for flag, code := range map[string]exit.Code{"--yes": exit.OK, "--strict": exit.Refused} {
		f := newPhoneBooks(t)
		f.at("t-1", "@push(plan)", func(func() error) error { return client.ErrUnavailable })
		got := f.on("t-1", "push", script(t, typedApp(2, "table", adds)), flag)
		if got.Code != code || !strings.Contains(got.Err, "what the push writes is not known") {
			t.Errorf("with %s: got %+v, want a warning and code %d", flag, got, code)
		}
	}
}

// terminal is a stream that a person reads.
type terminal struct{ *strings.Builder }

func (terminal) IsTerminal() bool { return true }

func TestPushWithARiskWaitsOnATerminal(t *testing.T) {
	for name, c := range map[string]struct {
		fields, flag string
		isTerminal   bool
		patience     time.Duration // after which the person interrupts
		version      int
		waits        bool
	}{
		"left to go on": {erases, "--yes=false", true, time.Hour, 2, true},
		"interrupted":   {erases, "--yes=false", true, gateWait - time.Second, 1, true},
		"with --yes":    {erases, "--yes", true, gateWait - time.Second, 2, false},
		"no risk":       {adds, "--yes=false", true, gateWait - time.Second, 2, false},
		"no terminal":   {erases, "--yes=false", false, gateWait - time.Second, 2, false},
	} {
		for _, target := range bothWays {
			t.Run(name+" on "+target, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					f := newPhoneBooks(t)
					ctx, interrupt := context.WithCancel(t.Context())
					defer time.AfterFunc(c.patience, interrupt).Stop()
					got := f.Run(ctx, func(env connect.Env) *cli.Command {
						if c.isTerminal {
							env.Err = terminal{env.Err.(*strings.Builder)}
						}
						return New(env)
					}, "script", "push", script(t, typedApp(2, "table", c.fields)), "--on-machine", target,
						c.flag)
					f.wantRunning(c.version)
					waits := strings.Contains(got.Err, "press Ctrl-C")
					if waits != c.waits || (got.Code == exit.OK) != (c.version == 2) {
						t.Errorf("got %+v", got)
					}
				})
			})
		}
	}
}

func TestStrictPushOnlyWarnsOfAStepThatWasSkippedEarlier(t *testing.T) {
	f := newTenants(t, 0)
	version := func(n int, fields string) string { return script(t, typedApp(n, "integer", fields)) }
	f.Add(t, "t-0", "", typedApp(1, "integer", ""), directory.Ready)
	f.Add(t, "t-1", "t-0", typedApp(1, "integer", ""), directory.Ready)
	f.must(f.calls("t-1", "put", "a", "5"))
	f.must(f.on("t-0", "push", version(2, scales)))
	f.must(f.on("t-0", "push", version(3, "")))
	f.must(f.on("t-1", "push", version(3, ""), "--skip-checks"))
	got := f.on("t-*", "push", version(4, ""), "--strict", "--observe=0s")
	f.must(got)
	wantText(t, got.Err, "has not run the same scripts", 1)
	f.wantRunning(4)
}
