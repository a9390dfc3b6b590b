package try

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// The names of the tests of an upgrade.
const (
	migrationsTest = "migrations" // on the rows that the tests of the earlier version leave
	upgradeTest    = "upgrade"    // a workload across the push
)

// upgrade tests the upgrade to the machine of a file, if an earlier version is given.
func (r *reporter) upgrade(ctx context.Context, o TestOptions, f *luatest.File) error {
	from := cmp.Or(o.from, f.From)
	migrates := o.Only == nil || o.Only.MatchString(migrationsTest)
	hasWorkload := o.Random > 0 && f.HasWorkload()
	if from == "" || !migrates && !hasWorkload {
		return nil
	}
	after, err := f.After(from)
	if err != nil {
		return r.add(row{File: f.Path, Test: upgradeTest, Outcome: refused, Message: err.Error()})
	}
	add := func(test string, tally luatest.Tally, err error) error {
		if tally["rollback:breaks_invariant"] > 0 {
			r.warn(o.Err, fmt.Sprintf("%s: after a rollback, the invariant of %s does not hold; add a "+
				"migration whose reverse restores it, or never roll back", f.Machine.Name, from))
		}
		return r.add(row{File: f.Path, Test: test, Tally: tally}.withResult(err))
	}
	if migrates {
		r.named++
		switch tally, failure := after.Migrate(); {
		case failure != nil || len(tally) > 0:
			err = add(migrationsTest, tally, failure)
		case !hasWorkload:
			err = r.skip(ctx, f, migrationsTest+": no test leaves rows in "+from)
		}
	}
	if err != nil || !hasWorkload {
		return err
	}
	tally, err := after.Random(o.Random, o.Seed)
	return add(upgradeTest, tally, err)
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
