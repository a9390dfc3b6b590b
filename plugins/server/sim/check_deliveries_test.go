package sim

import (
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// routeRules are the rules that only worlds with machines/routes.lua can violate.
var routeRules = []string{ruleDeliveredOnce, ruleDeliveryKept, ruleRoutesCurrent}

// drawRoutes returns the first world from a seed on that runs machines/routes.lua.
func drawRoutes(seed uint64, base Options) Options {
	for ; ; seed++ {
		if o := Draw(seed, base); o.hasRoutes() {
			return o
		}
	}
}

// TestWorldsWithRoutesMeetEveryOutcome shows that deliveriesChecker has something to check.
func TestWorldsWithRoutesMeetEveryOutcome(t *testing.T) {
	missing := map[string]bool{
		"applied": true, "repeated": true, "later": true, "error": true, reserved.RoutesChanged: true,
	}
	for n, seed := 1, uint64(1); n <= 10 && len(missing) > 0; n++ {
		out := Run(drawRoutes(seed, Options{Nodes: 3, Span: 4 * Second}))
		seed = out.Options.Seed + 1
		if out.Failed() {
			t.Fatalf("seed %d: %v", out.Options.Seed, out.Err)
		}
		for _, op := range out.History {
			switch r := op.Reply.Result; {
			case op.Name != reserved.Route || op.Query || op.Fate != Acked:
			case r.Failure != nil:
				delete(missing, r.Failure.Code)
			case len(r.Value) == 1:
				delete(missing, "repeated")
			default:
				delete(missing, "applied")
			}
		}
	}
	if len(missing) > 0 {
		t.Errorf("no world has met %v", missing)
	}
}
