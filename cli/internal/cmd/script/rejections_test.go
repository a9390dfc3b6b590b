package script

import (
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestPushStopsIfCallsAreRejected(t *testing.T) {
	const n = 40
	changed := func(statements string, pairs ...string) string {
		return strings.NewReplacer(pairs...).Replace(shop(2, statements))
	}
	const malformed = `if (n + tenant) % 3 == 0 then json.decode("{") end`
	for name, c := range map[string]struct {
		before, after string
		reached       int
	}{
		"lost parameter": {"", changed("", "n, tenant", "n"), 3},
		"lost function":  {"", changed("", "put =", "store ="), 3},
		"violated index": {"", changed(`seats:set(n, { seat = 1 })`, "local rows", `local seats = `+
			`state.map("seats", { indexes = { seat = { "seat", unique = true } } }) local rows`), 3},
		"as often as before":      {malformed, shop(2, malformed), n + 1},
		"never succeeded":         {`json.decode("{")`, changed("", "put =", "store ="), n + 1},
		"crashes in their place":  {malformed, shop(2, "assert((n + tenant) % 3 > 0)"), 3},
		"fail with bad_arguments": {"", shop(2, `fail("bad_arguments")`), n + 1},
		"fail with duplicate":     {"", shop(2, `fail("duplicate")`), n + 1},
	} {
		t.Run(name, func(t *testing.T) {
			withTraffic(t, n, c.before, everyTenant, time.Second, func(f tenants) {
				code := exit.Unhealthy
				if c.reached > n {
					code = exit.OK
				}
				for range 2 { // a repetition gets no further
					f.wantReached(f.deploy(c.after), code, c.reached)
				}
			})
		})
	}
}

func TestTyposStopNoPush(t *testing.T) {
	for name, c := range map[string]struct {
		function string
		times    int
	}{
		"a few in the arguments": {"put", leastOutage - 1},
		"many in the name":       {"putt", 50},
	} {
		t.Run(name, func(t *testing.T) {
			f := newTenants(t, 4)
			for range 100 {
				f.check(f.Call("t-1", "put", "a"))
			}
			f.at("t-1", "@push", func(do func() error) error {
				err := do()
				for range c.times {
					_ = f.Call("t-1", c.function, "a", "b") // the push judges the failures
				}
				return err
			})
			f.wantReached(f.push(t.Context(), app(2, "")), exit.OK, 4)
		})
	}
}

func TestHeldTimerAloneStopsNoPush(t *testing.T) {
	f := newTenants(t, 4)
	f.AdjustReplica = func(r *directory.Replica) {
		if r.Installed > 0 {
			r.Timers.Held = 1
		}
	}
	f.wantReached(f.push(t.Context(), app(2, "")), exit.OK, 4)
}

func TestTimerStopsAPushByAnErrorAndNotByFail(t *testing.T) {
	for body, code := range map[string]exit.Code{
		`fail("no_funds")`: exit.OK, `error("x")`: exit.Unhealthy,
	} {
		f := newTenants(t, 4)
		f.at("t-1", "@push", func(do func() error) error {
			defer f.Call("t-1", "@fire")
			defer f.Call("t-1", "put")
			return do()
		})
		source := strings.Replace(app(2, `internal = { charge = function() timer.at(1e9, "charge") `+
			body+` end }`), "rows:set(k, 1)", `timer.at(0, "charge")`, 1)
		if got := f.push(t.Context(), source); got.Code != code {
			t.Errorf("%s: got %+v, want code %d", body, got, code)
		}
	}
}
