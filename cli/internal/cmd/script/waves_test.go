package script

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// shop returns a version of app whose command put(n, tenant) begins with some statements.
func shop(version int, statements string) string {
	return strings.Replace(app(version, "migrations = {}"), "function(k) rows:set(k, 1)",
		"function(n, tenant) "+statements+" rows:set(n, 1)", 1)
}

const (
	alwaysCrashes    = `error("broken")`
	sometimesCrashes = `if (n + tenant) % 7 == 0 then error("unlucky") end`
)

// withTraffic runs a test in virtual time, on a template and tenants with version 1 of shop.
// Every busy one has called put for 20 s, once in each interval, and goes on.
func withTraffic(
	t *testing.T, n int, statements string, busy func(tenant int) bool, interval time.Duration,
	test func(f tenants),
) {
	synctest.Test(t, func(t *testing.T) {
		f := newTenants(t, 0)
		f.Add(t, "t-template", "", shop(1, statements), directory.Ready)
		for i := range n {
			f.Add(t, fmt.Sprint("t-", i+1), "t-template", shop(1, statements), directory.Ready)
		}
		go func() { // ends with the test
			for call := 0; pause(t.Context(), interval); call++ {
				for i := 1; i <= n; i++ {
					if busy(i) {
						_ = f.Call(fmt.Sprint("t-", i), "put", call, i) // the push judges the failures
					}
				}
			}
		}()
		pause(t.Context(), 20*time.Second+time.Millisecond)
		test(f)
	})
}

func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func everyTenant(int) bool { return true }

// deploy pushes a source with the default times.
func (f tenants) deploy(source string, flags ...string) connecttest.Outcome {
	return f.push(f.t.Context(), source, append(flags, "--observe=2s")...)
}

// wantReached checks the exit code, and the number of machines that run version 2.
func (f tenants) wantReached(got connecttest.Outcome, code exit.Code, reached int) {
	f.t.Helper()
	if n := strings.Count(got.Out, `"version":2`); got.Code != code || n != reached {
		f.t.Fatalf("got code %d and %d machines, want %d and %d\n%.2000s%s", got.Code, n, code, reached,
			got.Out, got.Err)
	}
}

func TestPushStopsIfTheShareOfCrashesRises(t *testing.T) {
	const n = 40
	lastOne := func(i int) bool { return i == n }
	for name, c := range map[string]struct {
		before, after string
		busy          func(int) bool
		interval      time.Duration
		code          exit.Code
		reached       int
	}{
		"good":            {"", "", everyTenant, time.Second, exit.OK, n + 1},
		"always":          {"", alwaysCrashes, everyTenant, time.Second, exit.Unhealthy, 3},
		"one busy tenant": {"", alwaysCrashes, lastOne, time.Second, exit.Unhealthy, 1},
		"few calls":       {"", alwaysCrashes, lastOne, 7 * time.Second, exit.Unhealthy, 1},
		"rare calls":      {"", alwaysCrashes, everyTenant, 14 * time.Second, exit.Unhealthy, 9},
		"refusals":        {"", `fail("closed", "today")`, everyTenant, time.Second, exit.OK, n + 1},
		"now and then": {sometimesCrashes, sometimesCrashes, everyTenant, time.Second,
			exit.OK, n + 1},
		"then always": {sometimesCrashes, alwaysCrashes, everyTenant, time.Second,
			exit.Unhealthy, 3},
		"new now and then": {"", sometimesCrashes, everyTenant, time.Second, exit.Unhealthy, 9},
		"only in the last wave": {"", `if tenant > 36 then error("broken") end`, everyTenant,
			time.Second, exit.Unhealthy, n + 1},
		"a tenant has always failed": {`if tenant == 5 then error("bad row") end`,
			`if tenant == 5 then error("bad row") end`, everyTenant, time.Second, exit.OK, n + 1},
	} {
		t.Run(name, func(t *testing.T) {
			withTraffic(t, n, c.before, c.busy, c.interval, func(f tenants) {
				for range 3 { // a repetition gets no further
					got := f.deploy(shop(2, c.after))
					f.wantReached(got, c.code, c.reached)
					wantText(f.t, got.Err, "no call has tried", 0)
				}
			})
		})
	}
}

func TestPushWaitsForTheCallOfAFunctionInSteadyUse(t *testing.T) {
	withTraffic(t, 20, "", everyTenant, 9*time.Second, func(f tenants) {
		f.AdjustReplica = func(r *directory.Replica) { // the time of the log stands still
			for i := range r.Calls.Functions {
				r.Calls.Functions[i].Periods *= steadyPeriods
			}
		}
		f.wantReached(f.deploy(shop(2, alwaysCrashes)), exit.Unhealthy, 3)
	})
}

func TestPushStopsIfANewFunctionCrashesInMostCalls(t *testing.T) {
	source := strings.Replace(app(2, ""), "put =", "pay = function(ok) assert(ok) end, put =", 1)
	for successes, want := range map[int]struct {
		code    exit.Code
		reached int
	}{1: {exit.Unhealthy, 3}, 8: {exit.OK, 12}} {
		f := newTenants(t, 12)
		f.Around = func(machine, call string, do func() error) error {
			err := do()
			for i := 0; call == "@push" && i < 9; i++ { // too few for the verdict of one machine
				_ = f.Call(machine, "pay", i < successes) // the push judges the failures
			}
			return err
		}
		f.wantReached(f.push(t.Context(), source), want.code, want.reached)
	}
}

func TestPushSaysThatAFunctionStillCrashesInAllCalls(t *testing.T) {
	withTraffic(t, 20, "", func(i int) bool { return i == 1 }, time.Second, func(f tenants) {
		f.wantReached(f.deploy(shop(2, alwaysCrashes), "--skip-checks"), exit.OK, 21)
		got := f.deploy(shop(3, alwaysCrashes))
		wantText(f.t, got.Err, "warning: the command put had script errors in all", 1)
	})
}

func TestPushStopsIfNoReplicaReports(t *testing.T) {
	for silent, want := range map[string]string{
		"t-":  "changed:2 changed:2 pending:1 pending:1 unavailable",
		"t-1": "changed:2 changed:2 changed:2 changed:2",
	} {
		f := newTenants(t, 4)
		f.AdjustReplica = func(r *directory.Replica) {
			if strings.HasPrefix(r.Name, silent) {
				r.Error = "it is closed"
			}
		}
		got := f.push(t.Context(), app(2, ""))
		if silent == "t-" {
			f.want(got, exit.Unavailable, want)
			f.want(f.push(t.Context(), app(2, "")), exit.Unavailable,
				"unchanged:2 unchanged:2 pending:1 pending:1 unavailable")
			got = f.push(t.Context(), app(2, ""), "--skip-checks")
			want = "unchanged:2 unchanged:2 changed:2 changed:2"
		}
		f.want(got, exit.OK, want)
		wantText(t, got.Err, "no replica has reported", 1)
	}
}

func TestPushSaysThatNoCallHasTriedIt(t *testing.T) {
	withTraffic(t, 20, "", func(int) bool { return false }, time.Second, func(f tenants) {
		began := time.Now()
		got := f.deploy(shop(2, alwaysCrashes))
		f.wantReached(got, exit.OK, 21)
		wantText(f.t, got.Err, "no call has tried the new version", 1)
		if took := time.Since(began); took != defaultObserve {
			f.t.Errorf("the push took %v of virtual time, want %v", took, defaultObserve)
		}
	})
}

func TestFailingTenantIsLeftOutAsAdvised(t *testing.T) {
	withTraffic(t, 20, "", everyTenant, time.Second, func(f tenants) {
		source := shop(2, `if tenant == 2 then error("bad row") end`)
		got := f.deploy(source)
		f.wantReached(got, exit.Unhealthy, 3)
		wantText(f.t, got.Err, "repeat the command with: --except t-2\n", 1)
		f.wantReached(f.deploy(source, "--except=t-99"), exit.Failed, 0)
		f.wantReached(f.deploy(source, "--except=t-*"), exit.Failed, 0)
		f.wantReached(f.deploy(source, "--except="), exit.Usage, 0)
		f.wantReached(f.deploy(source, "--except=t-2"), exit.OK, 20)
		got = f.rollback(f.t.Context(), "--to=1", "--except=t-1*,t-3")
		wantText(f.t, got.Out, `"changed"`, 9)
		wantText(f.t, got.Err, "leaves out t-1 and 11 more", 1)
	})
}

func TestSkipChecksWarnsOfCrashes(t *testing.T) {
	withTraffic(t, 20, "", everyTenant, time.Second, func(f tenants) {
		got := f.deploy(shop(2, alwaysCrashes), "--skip-checks")
		f.wantReached(got, exit.OK, 21)
		wantText(f.t, got.Err, "put keeps failing with script errors: in 6 of 6 calls", 1)
	})
}

func TestPushStopsIfItCannotCheck(t *testing.T) {
	f := newTenants(t, 4)
	f.at("", "survey", func(do func() error) error {
		if strings.Contains(f.Calls("t-1"), "@push ") {
			return client.ErrUnavailable
		}
		return do()
	})
	f.wantReached(f.push(t.Context(), app(2, "")), exit.Unavailable, 2)
}

// problems are those that a replica reports apart from its calls.
var problems = map[string]func(*directory.Replica){
	"keeps failing": func(r *directory.Replica) {
		r.Crashing = []core.CrashingFunction{{Name: "put"}}
	},
	"conversion": func(r *directory.Replica) { r.StoppedConversions = []string{"rows"} },
}

func TestPushStopsIfAMachineHasANewProblem(t *testing.T) {
	for name, add := range problems {
		f := newTenants(t, 4)
		f.AdjustReplica = func(r *directory.Replica) { // t-1 has had it before
			if r.Name == "t-1" || r.Name == "t-2" && r.Installed > 0 {
				add(r)
			}
		}
		got := f.push(t.Context(), app(2, ""))
		f.want(got, exit.Unhealthy, "changed:2 unhealthy:2:unhealthy pending:1 pending:1")
		wantText(t, got.Out, name, 1)
		got = f.push(t.Context(), app(2, ""))
		f.want(got, exit.Unhealthy, "unhealthy:2:unhealthy unhealthy:2:unhealthy pending:1 pending:1")
		wantText(t, got.Err, "--skip-checks", 1)
		f.want(f.push(t.Context(), app(2, ""), "--skip-checks"), exit.OK,
			"unchanged:2 unchanged:2 changed:2 changed:2")
	}
}

func TestProblemsOfManyUnchangedMachinesCountOnlyIfCommon(t *testing.T) {
	for troubled, code := range map[string]exit.Code{"t-7": exit.OK, "t-1": exit.Unhealthy} {
		f := newTenants(t, maxRechecked+1)
		f.push(t.Context(), app(2, ""))
		f.Add(t, "t-99", "", app(1, ""), directory.Ready)
		f.AdjustReplica = func(r *directory.Replica) {
			if strings.HasPrefix(r.Name, troubled) {
				problems["conversion"](r)
			}
		}
		if got := f.push(t.Context(), app(2, "")); got.Code != code {
			t.Errorf("%s*: got %+v, want code %d", troubled, got, code)
		}
	}
}

func TestHealthCountsEachCallOnce(t *testing.T) {
	replica := func(node core.NodeID, installed core.Index, now, earlier uint64) directory.Holding {
		calls := &core.ScriptCalls{Installed: installed}
		for _, kind := range []string{"command", "query"} {
			calls.Functions = append(calls.Functions, core.FunctionCalls{Name: "f", Kind: kind,
				Now: core.CallCount{Calls: now, Crashes: 1}, Earlier: core.CallCount{Calls: earlier}})
		}
		return directory.Holding{Node: node, Replicas: []directory.Replica{{Calls: calls}}}
	}
	h := healthsOf(&directory.Census{Nodes: []directory.Holding{
		replica(1, 4, 900, 900), // it lags behind the push
		replica(2, 9, 10, 0),    // it has restarted before the push
		replica(3, 9, 8, 50),
	}})[0]
	for kind, want := range map[string]string{
		"command": "{10 1 0} {50 0 0}", "query": "{18 2 0} {50 0 0}",
	} {
		if c := h.calls[function{kind: kind, name: "f"}]; fmt.Sprint(c.Now, c.Earlier) != want {
			t.Errorf("%s: got %+v, want %s", kind, c, want)
		}
	}
}

func TestPushWatchesMoreMachinesThanOneSurveyHas(t *testing.T) {
	const n = directory.MaxCallsOf + 5
	withTraffic(t, n, "", func(tenant int) bool { return tenant > n-3 }, time.Second,
		func(f tenants) { f.wantReached(f.deploy(shop(2, alwaysCrashes)), exit.Unhealthy, 3) })
}
