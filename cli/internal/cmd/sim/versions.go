package sim

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server/sim"
)

// ruleUpgrade is the rule that is violated if the upgrade from an earlier version fails.
const ruleUpgrade = "upgrade"

// upgradeCalls is the number of calls after the push, in the upgrade of each seed.
const upgradeCalls = 200

// loadEarlier loads the earlier version that a path names, or else the test file, if either does.
func (m *machine) loadEarlier(path string) (err error) {
	switch {
	case m.tests == nil && path != "":
		return exit.Usagef("sim: --from needs a workload in the test file of the script")
	case m.tests == nil || cmp.Or(path, m.tests.From) == "":
		return nil
	}
	if m.upgrade, err = m.tests.After(cmp.Or(path, m.tests.From)); err != nil {
		return exit.Mark(err, exit.ErrRefused)
	}
	return nil
}

// tryUpgrade fails the outcome of a world if the upgrade with its seed fails. That runs without a
// cluster.
func (m *machine) tryUpgrade(out *sim.Outcome) {
	if m.upgrade == nil || out.Failed() {
		return
	}
	if _, err := m.upgrade.Random(upgradeCalls, out.Options.Seed); err != nil {
		out.Err = &sim.Violation{Rule: ruleUpgrade, At: out.Report.Virtual, What: err.Error()}
		out.History, out.Schedule = nil, nil
	}
}
