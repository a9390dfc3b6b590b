package script

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// app returns a version of a script, with further fields.
func app(version int, fields string) string {
	return fmt.Sprintf(`local rows = state.map("rows")
return { name = "app", version = %d, commands = { put = function(k) rows:set(k, 1) end },
  queries = { version = function() return %[1]d end }, %s }`, version, fields)
}

// oneWay returns the field migrations with one migration m that has no reverse.
func oneWay(fields string) string {
	return `migrations = { { name = "m", rollback = false, ` + fields + ` } },`
}

// Fields for app.
const (
	// adds has a migration that adds the row "new" beside the row "a".
	adds = `migrations = { { name = "m",
		migrate = function() if rows:get("a") then rows:set("new", 1) end end,
		rollback = function() rows:delete("new") end } },`
	// scales has a migration that multiplies all rows by 100.
	scales = `migrations = { { name = "cents", convert = { rows = function(n) return n * 100 end },
		revert = { rows = function(n) return n / 100 end } } },`
	failing = `migrations = { { name = "m", migrate = function() fail("no") end,
		rollback = false } },`
	misspelled = `internal = { f = function() return undefined_name end },`
)

// newLarge returns the machine t-1, whose map is too large for one entry. Its conversions go on
// while a client asks about them.
func newLarge(t *testing.T) tenants {
	f := newTenants(t, 0)
	f.Add(t, "t-1", "", strings.Replace(app(1, ""), "rows:set(k, 1)",
		"for i = k, k + 1000 do rows:set(i, 1) end", 1), directory.Ready)
	for lo := 0; lo < deploy.MaxInEntry; lo += 1000 {
		f.check(f.Call("t-1", "put", lo))
	}
	f.at("t-1", "@progress", func(do func() error) error {
		return errors.Join(f.Call("t-1", "@fire"), do())
	})
	return f
}

// tenants is a fleet with the machines t-1 to t-N.
type tenants struct {
	*connecttest.Fleet
	t *testing.T
}

func newTenants(t *testing.T, n int) tenants {
	f := tenants{new(connecttest.Fleet), t}
	for i := n; i > 0; i-- {
		f.Add(t, fmt.Sprint("t-", i), "", app(1, ""), directory.Ready)
	}
	return f
}

// push pushes a source to t-*, one machine at a time.
func (f tenants) push(ctx context.Context, source string, flags ...string) connecttest.Outcome {
	return f.Run(ctx, New, append([]string{"script", "push", script(f.t, source), "--on-machine=t-*",
		"--observe=0s", "--parallel=1", "--output=json"}, flags...)...)
}

func (f tenants) rollback(ctx context.Context, flags ...string) connecttest.Outcome {
	return f.Run(ctx, New, append([]string{"script", "rollback", "--on-machine=t-*", "--parallel=1",
		"--output=json"}, flags...)...)
}

// want checks the exit code, and for each line its state and version, such as changed:2.
func (f tenants) want(got connecttest.Outcome, code exit.Code, want string) {
	f.t.Helper()
	var states []string
	for text := range strings.Lines(got.Out) {
		var l struct {
			State, Error string
			Result       struct{ Version json.Number }
		}
		if err := json.Unmarshal([]byte(text), &l); err != nil {
			f.t.Fatalf("%q: %v", text, err)
		}
		words := []string{l.State, string(l.Result.Version), l.Error}
		words = slices.DeleteFunc(words, func(w string) bool { return w == "" })
		states = append(states, strings.Join(words, ":"))
	}
	if all := strings.Join(states, " "); all != want || got.Code != code {
		f.t.Fatalf("got %s with code %d, want %s with %d\n%s%s", all, got.Code, want, code, got.Out,
			got.Err)
	}
}

// at replaces one kind of request to one machine, until the next call of at.
func (f tenants) at(machine, call string, instead func(do func() error) error) {
	f.Around = func(m, c string, do func() error) error {
		if m == machine && c == call {
			return instead(do)
		}
		return do()
	}
}

func wantText(t *testing.T, got, part string, times int) {
	t.Helper()
	if n := strings.Count(got, part); n != times {
		t.Errorf("got %q %d times, want %d, in:\n%s", part, n, times, got)
	}
}

func TestFailedPlanChangesNoMachine(t *testing.T) {
	for fields, code := range map[string]string{
		oneWay(`migrate = function() if rows:get("bad") then fail("no", "bad row") end end`): "no",

		`invariant = function() return not rows:get("bad") end`: "refused",
	} {
		f := newTenants(t, 3)
		f.Run(t.Context(), call.New, "call", "put", "bad", "--on-machine=t-2")
		got := f.push(t.Context(), app(2, fields))
		f.want(got, exit.Refused, "pending:1 failed:1:"+code+" pending:1")
		wantText(t, got.Err, "no machine was changed", 1)
	}
}

func TestSkipChecksWarnsOfTheInvariant(t *testing.T) {
	f := newTenants(t, 3)
	got := f.push(t.Context(), app(2, `invariant = function() return false end`), "--skip-checks")
	f.want(got, exit.OK, "changed:2 changed:2 changed:2")
	wantText(t, got.Err, "the invariant fails", 1)
	wantText(t, got.Err, "(on t-1 and 2 more)", 1)
}

func TestInterruptedPushIsRepeated(t *testing.T) {
	f := newTenants(t, 6)
	ctx, interrupt := context.WithCancel(t.Context())
	f.at("t-4", "@push", func(do func() error) error { interrupt(); return do() })
	got := f.push(ctx, app(2, ""))
	f.want(got, exit.Unavailable,
		"changed:2 changed:2 changed:2 changed:2 pending:1 pending:1 cancelled")
	wantText(t, got.Err, "script rollback --to 1 --on-machine 't-*'", 1)

	f.want(f.push(t.Context(), app(2, "")), exit.OK,
		"unchanged:2 unchanged:2 unchanged:2 unchanged:2 changed:2 changed:2")
	if got := f.Calls("t-4"); got != "@script" {
		t.Errorf("a machine that runs the source got %s", got)
	}
}

func TestRepeatedPushContinuesTheBuildOfAKilledOne(t *testing.T) {
	f := newTenants(t, 0)
	f.Add(t, "t-1", "", strings.Replace(app(2, ""), "rows:set(k, 1)",
		"for i = 1, 5000 do rows:set(i, { n = i }) end", 1), directory.Ready)
	f.check(f.Call("t-1", "put"))
	indexed := strings.Replace(app(3, ""), `"rows"`, `"rows", { indexes = { n = { "n" } } }`, 1)
	f.Around = func(_, call string, do func() error) error {
		if call == "@progress" || call == "@cancel" { // the client is gone, and the build stays
			return client.ErrUnavailable
		}
		return do()
	}
	for range 2 { // a plan that refused to touch the build would fail with outdated
		f.want(f.push(t.Context(), indexed), exit.Unavailable, "failed:2:unavailable")
		wantText(t, f.Calls("t-1"), "@prepare", 1)
	}
}

func TestCostOfAPushForOneMachineIsConstant(t *testing.T) {
	f := newTenants(t, 40)
	if got := f.push(t.Context(), app(2, ""), "--parallel=16"); got.Code != exit.OK {
		t.Fatal(got)
	}
	for machine, want := range map[string]string{
		"":     "status directory" + strings.Repeat(" survey", 5) + " directory", // waves: 3, 6, 27, 4
		"t-40": "@script @trial @push(plan) @losses @trial @push",
	} {
		if got := f.Calls(machine); got != want {
			t.Errorf("requests to %q: got %s, want %s", machine, got, want)
		}
	}
}

func TestAdvisedRollbackCoversTheMachinesOfAnEarlierRun(t *testing.T) {
	f := newTenants(t, 3)
	f.Add(t, "t-1", "", app(2, ""), directory.Ready)
	for _, failing := range []string{"t-2", "t-3"} {
		f.at(failing, "@push", func(func() error) error { return client.ErrUnavailable })
		got := f.push(t.Context(), app(3, "migrations = {}"))
		wantText(t, got.Err, "script rollback --to 1 ", 1)
		wantText(t, got.Err, "if that version works, use --to 2\n", 1)
	}
}

func TestPushWithoutAnAnswerStillWaitsForConversions(t *testing.T) {
	f := newLarge(t)
	f.Around = func(_, call string, do func() error) error {
		switch call {
		case "@progress":
			return client.ErrUnavailable
		case "@push":
			_ = do()
			return &client.UnknownOutcome{Err: context.DeadlineExceeded}
		}
		return do()
	}
	got := f.push(t.Context(), app(3, scales), "--wait")
	f.want(got, exit.Unhealthy, "unhealthy:3:unhealthy")
}

func TestRollbackToAVersionRefusesDifferentScripts(t *testing.T) {
	f := newTenants(t, 1)
	f.push(t.Context(), app(2, ""))
	other := func(version int) string {
		return strings.Replace(app(version, "migrations = {}"), "app", "other", 1)
	}
	f.Add(t, "t-x", "", other(1), directory.Ready)
	f.Run(t.Context(), New, "script", "push", script(t, other(7)), "--on-machine=t-x")
	f.want(f.rollback(t.Context(), "--to=1"), exit.Refused, "pending:2 pending:7 refused")
}

func TestRollbackToALanguageUndoesNoPush(t *testing.T) {
	f := newTenants(t, 0)
	f.AddIn(t, "t-1", app(1, ""), 9)
	f.push(t.Context(), app(2, ""))
	got := f.rollback(t.Context(), "--to-language=9")
	f.want(got, exit.Failed, "failed:2:refused")
	wantText(t, got.Out, "use --to 1", 1)
	f.want(f.rollback(t.Context(), "--to-language=9", "--to=1"), exit.OK, "changed:1")
}

func TestPushWithoutAnAnswer(t *testing.T) {
	lost := &client.UnknownOutcome{Err: context.DeadlineExceeded}
	f := newTenants(t, 4)
	f.at("t-3", "@push", func(func() error) error { return lost })
	f.want(f.push(t.Context(), app(2, "")), exit.Unavailable,
		"changed:2 changed:2 unknown:timeout pending:1")

	f.at("t-3", "@push", func(do func() error) error { _ = do(); return lost })
	f.want(f.push(t.Context(), app(2, "")), exit.OK, "unchanged:2 unchanged:2 changed:2 changed:2")

	f.at("t-3", "@push(plan)", func(func() error) error { return lost })
	f.want(f.push(t.Context(), app(3, "")), exit.Unavailable,
		"pending:2 pending:2 failed:2:unavailable pending:2")
}

func TestPushFollowsCreationsAndDrops(t *testing.T) {
	f := newTenants(t, 4)
	f.Add(t, "t-0", "", app(1, ""), directory.Ready)
	f.Add(t, "t-5", "t-0", app(1, ""), directory.Ready)
	var order []string
	var listings int
	f.Around = func(machine, call string, do func() error) error {
		if call == "@push" {
			order = append(order, machine)
		}
		switch {
		case machine == "t-0" && call == "@push":
			f.Add(t, "t-10", "t-0", app(1, ""), directory.Creating)
			f.Add(t, "t-1", "t-0", app(1, ""), directory.Ready) // another machine of that name
			f.Set("t-4", directory.Dropped)
		case machine == "t-5" && call == "@push":
			f.Set("t-5", directory.Dropped)
			return client.ErrUnavailable
		case call == "directory":
			if listings++; listings == 4 { // the first, one for t-5, and one that shows the creation
				f.Set("t-10", directory.Ready)
			}
		}
		return do()
	}
	f.want(f.push(t.Context(), app(2, "")), exit.OK,
		"changed:2 changed:2 changed:2 changed:2 dropped dropped changed:2")
	if got, want := strings.Join(order, " "), "t-1 t-2 t-3 t-0 t-5 t-1 t-10"; got != want {
		t.Errorf("order of the pushes: got %s, want %s", got, want)
	}
}

func TestPushFailsIfOutdatedMachinesKeepComing(t *testing.T) {
	f := newTenants(t, 1)
	f.Add(t, "model", "", app(1, ""), directory.Ready)
	n := 1
	f.at("", "directory", func(do func() error) error {
		n++
		f.Add(t, fmt.Sprint("t-", n), "model", app(1, ""), directory.Ready)
		return do()
	})
	got := f.push(t.Context(), app(2, ""))
	f.want(got, exit.Failed, strings.Repeat("changed:2 ", maxRounds+1)+"pending outdated")
	wantText(t, got.Err, "next.lua --on-machine model", 1)
}

func TestPatternDoesNotReplaceAnotherScriptWithoutForce(t *testing.T) {
	f := newTenants(t, 1)
	other := strings.Replace(app(2, ""), `"app"`, `"other"`, 1)
	f.want(f.push(t.Context(), other), exit.Refused, "failed:1:refused")
	f.want(f.push(t.Context(), other, "--force"), exit.OK, "changed:2")
}

func TestPlanChangesNothingAndWarnsOnce(t *testing.T) {
	f := newTenants(t, 3)
	source := app(2, misspelled)
	got := f.push(t.Context(), source, "--plan")
	f.want(got, exit.OK, "ok:2 ok:2 ok:2")
	wantText(t, got.Err, "undefined_name", 1)
	wantText(t, f.Calls("t-1")+" ", "@push ", 0)
	f.want(f.push(t.Context(), "return {"), exit.Refused, "refused")
}

func TestRollbackByPatternIsRepeatable(t *testing.T) {
	f := newTenants(t, 4)
	f.push(t.Context(), app(2, ""))
	f.at("t-4", "@push", func(func() error) error { return client.ErrUnavailable })
	f.want(f.push(t.Context(), app(3, "")), exit.Unavailable,
		"changed:3 changed:3 changed:3 failed:2:unavailable")

	ctx, interrupt := context.WithCancel(t.Context())
	f.at("t-1", "@push", func(do func() error) error { interrupt(); return do() })
	f.want(f.rollback(ctx, "--to=2"), exit.Unavailable,
		"changed:2 pending:3 pending:3 unchanged:2 cancelled")
	f.want(f.rollback(t.Context(), "--to=2"), exit.OK, "unchanged:2 changed:2 changed:2 unchanged:2")
	f.want(f.rollback(t.Context(), "--to=2"), exit.OK,
		"unchanged:2 unchanged:2 unchanged:2 unchanged:2")
	f.want(f.rollback(t.Context()), exit.Usage, "")
}

func TestRollbackByPatternGoesOnAfterAFailedEntry(t *testing.T) {
	f := newTenants(t, 2)
	f.push(t.Context(), app(2, ""))
	f.at("t-1", "@push", func(func() error) error { return client.ErrUnavailable })
	got := f.rollback(t.Context(), "--to=1")
	f.want(got, exit.Unavailable, "failed:2:unavailable changed:1")
	wantText(t, got.Err, "to continue, repeat the command", 1)
}

func TestRollbackByPatternChangesNothingIfOneMachineHasNoTarget(t *testing.T) {
	f := newTenants(t, 2)
	f.push(t.Context(), app(2, ""))
	f.Add(t, "t-3", "", app(4, ""), directory.Ready)
	got := f.rollback(t.Context(), "--to=3")
	f.want(got, exit.Failed, "unchanged:2 unchanged:2 failed:4:no_history")
	wantText(t, got.Err, "no machine was changed", 1)

	got = f.rollback(t.Context(), "--to-language=9")
	wantText(t, got.Err, "has kept no script for --to-language 9", 1)
	wantText(t, got.Out+got.Err, "push", 0)
}

func TestUpgradeByPatternAndItsRollback(t *testing.T) {
	f := newTenants(t, 2)
	f.AddIn(t, "t-3", app(1, ""), 8)
	f.AddIn(t, "t-4", app(5, ""), 9)
	upgrade := func(flags ...string) connecttest.Outcome {
		return f.Run(t.Context(), New, append([]string{"script", "upgrade", "--on-machine=t-*",
			"--observe=0s", "--output=json"}, flags...)...)
	}
	f.want(upgrade("--plan"), exit.OK, "unchanged:1 unchanged:1 ok:1 ok:5")
	f.want(upgrade(), exit.OK, "unchanged:1 unchanged:1 changed:1 changed:5")
	f.want(upgrade(), exit.OK, "unchanged:1 unchanged:1 unchanged:1 unchanged:5")
	f.Set("t-1", directory.Dropped)
	f.Set("t-2", directory.Dropped)
	f.want(f.rollback(t.Context(), "--to-language=9"), exit.OK, "changed:1 changed:5")
	f.want(f.rollback(t.Context(), "--to-language=9"), exit.OK, "unchanged:1 unchanged:5")
}

func TestPushByPatternChecksServicesOnce(t *testing.T) {
	f := newTenants(t, 2)
	f.Adjust = func(_ string, s *core.NodeStatus) {
		s.Services = []core.ServiceStatus{{Name: "mail", Machines: "t-1"}}
	}
	got := f.push(t.Context(), `local mail = service("mail") `+app(2, ""))
	f.want(got, exit.Refused, "pending:1 failed:1:refused")
	wantText(t, f.Calls(""), "status", 2) // for the language, and for the services
}
