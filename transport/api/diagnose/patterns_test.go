package diagnose

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestOneCommandIsAdvisedForManyMachinesWithOneFault(t *testing.T) {
	// after returns crashes after a change that is a previous version and a language, by machine.
	after := func(changes ...[2]int) func(*directory.Replica) {
		return func(r *directory.Replica) {
			r.Crashing = []core.CrashingFunction{{Name: "get", Kind: "query", Calls: 5, Crashes: 5}}
			c := changes[int(r.Group)%len(changes)]
			r.PreviousVersion, r.UpgradedFrom = c[0], uint32(c[1])
		}
	}
	push, upgrade, unknown := [2]int{1, 0}, [2]int{2, 11}, [2]int{}
	crashes, byName := after(push), "rollback --on-machine t-1"
	losesTimers := func(r *directory.Replica) { r.Timers.Lost = 1 }
	for name, c := range map[string]struct {
		fault    func(*directory.Replica)
		faulty   int    // the first machines, which run shop2
		last     string // the script of t-4
		findings int
		want     string // the distinct commands that change a script
	}{
		"crashes":         {crashes, 3, shop1, 1, "rollback --to 1 --on-machine t-*"},
		"lost timers":     {losesTimers, 3, shop1, 3, "upgrade --on-machine t-*"},
		"one machine":     {crashes, 1, shop1, 1, "rollback --on-machine t-1"},
		"another script":  {crashes, 3, "kv v4 sha256:44", 1, "rollback --on-machine t-1"},
		"a later version": {crashes, 3, "shop v3 sha256:33", 1, "rollback --on-machine t-1"},
		"an upgrade": {after(upgrade, unknown), 3, shop1, 1,
			"rollback --to-language 11 --on-machine t-*"},
		"a push and a sign-up": {after(push, unknown), 3, shop1, 1, "rollback --to 1 --on-machine t-*"},
		"different changes":    {after(push, upgrade), 3, shop1, 1, byName},
		"the same version":     {after([2]int{2, 0}), 3, shop1, 1, byName},
		"nodes of 0.7":         {after(unknown), 3, shop1, 1, byName},
		"two faulty scripts": {crashes, 4, shop1, 2,
			"rollback --to 1 --on-machine t-*; rollback --on-machine t-4"},
	} {
		h := fleetOf("t-1 t-2 t-3 t-4")
		for m := range c.faulty {
			h.run(m, shop2, 0)
			c.fault(h.replica(m, 1))
		}
		h.run(3, c.last, 0)
		v := NewView(h.nodes)
		v.setCensus(&h.Census)
		findings := v.Findings()
		var commands []string
		for _, f := range findings {
			for _, r := range f.Remedies {
				for _, s := range r.Steps {
					if s.Act == actRun && s.Command[1] == "script" {
						commands = append(commands, strings.Join(s.Command[2:], " "))
					}
				}
			}
		}
		got := strings.Join(slices.Compact(commands), "; ")
		if got != c.want || len(findings) != c.findings {
			t.Errorf("%s: got %q in %d findings, want %q in %d", name, got, len(findings), c.want,
				c.findings)
		}
	}
}
