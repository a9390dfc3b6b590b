package test

import (
	"cmp"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// upgradeTest is the name of the test that runs a workload across a push.
const upgradeTest = "upgrade"

// upgrade tests the upgrade to the machine of a file, if an earlier version is given.
func (r *reporter) upgrade(o Options, f *luatest.File) error {
	from := cmp.Or(o.from, f.From)
	if from == "" {
		return nil
	}
	x := row{File: f.Path, Test: upgradeTest}
	upgrade, err := f.After(from)
	if err != nil {
		x.Outcome, x.Message = refused, err.Error()
		return r.add(x)
	}
	x.Tally, err = upgrade.Random(o.Random, o.Seed)
	if x.Tally["rollback:breaks_invariant"] > 0 {
		quote.Fprintf(o.Err, "warning: %s: after a rollback, the invariant of %s does not hold; add a "+
			"function rollback that restores it, or never roll back\n", f.Machine.Name, from)
	}
	return r.add(x.withResult(err))
}

// nameNotRun reports the functions of a machine that the tests in the last rows have not run.
func (r *reporter) nameNotRun(f *luatest.File) error {
	names := f.Reach.NotRun()
	r.rows[len(r.rows)-1].NotRun = names
	if r.quiet || len(names) == 0 {
		return nil
	}
	_, err := quote.Fprintf(r.out, "note  %s: never ran %s\n", f.Machine.Name,
		strings.Join(names, ", "))
	return err
}
