package script

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// stepsLanguage is the first version of the language that has plans, trials and builds.
const stepsLanguage = 7

// pollEvery is the time between two questions about builds or conversions.
const pollEvery = 100 * time.Millisecond

// change is a push or a rollback, with the work that comes before its entry.
type change struct {
	session
	src      scripting.Source // zero: a rollback
	language uint32
	options  connect.Options // progress is written to Err

	skipsChecks   bool  // --skip-checks: a check that fails only warns
	skipsFunction bool  // --skip-function
	leaves        int64 // the version that a rollback goes back from; zero: it is no rollback
	// verify may refuse a rollback, after the indexes are built and before any warning of what the
	// rollback does. It is nil for a push.
	verify func() error

	// For a rollout:
	isPlanned     bool                          // a plan has checked the services, and has warned
	keepsBuilds   bool                          // a plan continues the builds, and leaves them
	checkServices func(services []string) error // replaces the function of that name

	from       [sha256.Size]byte // the hash of the running script
	converts   int64             // the number of rows to convert
	conversion reserved.Writes   // of the functions of convert, by the pages of the trial
	onCopy     string            // the outcome of the invariant on a copy of the state; empty: none
	misfits    []*misfits
	converting []string // the maps whose conversion by the running script goes on
	isPrepared bool     // builds may exist
	meter      *progress.Meter
	recheck    *recheck        // of a rollback that verify has passed; nil: there are no typed rows
	notes      []any           // see withNotes
	risks      []string        // the warnings about the data; see gate
	writes     reserved.Writes // that the gate has announced
	checked    string          // what warnOfSource has printed

	hasMigratedNote bool // the push may harm data that a rollback has left migrated
}

// run tries the conversions on all rows, has the new indexes built, and calls last. If that fails,
// or only plans, it drops the builds.
func (c *change) run(
	ctx context.Context, isPlan bool, last func() (answer, error),
) (a answer, err error) {
	c.meter = progress.New(c.options.Err)
	defer func() {
		c.meter.Clear()
		if c.isPrepared && (isPlan || err != nil) {
			if n, err := c.cancel(context.WithoutCancel(ctx)); err != nil {
				quote.Fprintf(c.options.Err, "warning: the builds remain; drop them with tidelock script "+
					"cancel: %v\n",
					err)
			} else if n > 0 && ctx.Err() != nil {
				fmt.Fprintln(c.options.Err, "interrupted: the new indexes were discarded")
			}
		}
	}()
	tried, err := c.tryRows(ctx)
	c.meter.Clear()
	migrates := tried["migrates"] == true
	if err == nil && !migrates { // otherwise it needs a plan, which needs the builds
		err = c.judgeMisfits(ctx, false)
	}
	if err == nil {
		err = c.guardInvariant(ctx, tried)
	}
	switch {
	case err != nil:
	case tried.number("builds") == 0:
	case tried.number("language") < stepsLanguage:
		fmt.Fprintln(c.options.Err, "warning: commands wait while the new orders are sorted; after "+
			"tidelock script upgrade, they are built in steps")
	case isPlan && tried["building"] == true:
		err = &core.Failure{Code: scripting.Outdated, Message: "a push or rollback is building " +
			"indexes, and this plan would drop them; wait for it, or run tidelock script cancel"}
	default:
		err = c.build(ctx)
	}
	c.meter.Clear()
	if err == nil && migrates {
		err = c.judgeMisfits(ctx, true)
	}
	if err == nil && c.verify != nil {
		err = c.verify()
	}
	if err == nil {
		err = c.warnOfLosses(ctx)
	}
	if err != nil {
		return nil, err
	}
	return last()
}

// tryRows checks the services, tries the functions of convert on all rows, and compares the rows
// with their types. It returns the answer for the last page.
func (c *change) tryRows(ctx context.Context) (page answer, err error) {
	var read int64
	for cursor, more := "", true; more; cursor, more = page["next"].(string) {
		data, err := scripting.EncodeTrial(c.src, c.language, cursor)
		if page, err = c.query(ctx, data, err); err != nil {
			return nil, err
		}
		from, err := page.hash("replaces")
		if err != nil {
			return nil, err
		}
		if cursor == "" {
			c.from = from // the last entry fails if it has changed
			services, _ := page["services"].(string)
			if err := c.needServices(ctx, strings.Fields(services)); err != nil {
				return nil, err
			}
		}
		c.converts += page.number("rows")
		writes, err := page.writes()
		if err != nil {
			return nil, err
		}
		c.conversion.Add(writes...)
		c.addMisfits(page)
		read += page.number("read")
		if page["all"] != nil {
			c.meter.Step("checking rows", page.number("all"), progress.Rows)
			c.meter.Set(read)
		} else {
			c.meter.Step("trying convert", page.number("total"), progress.Rows)
			c.meter.Set(c.converts)
		}
	}
	return page, nil
}

// build begins the builds, and waits until they are complete.
func (c *change) build(ctx context.Context) error {
	c.isPrepared = true
	data, err := scripting.EncodePrepareIn(c.src, c.from, c.language)
	status, err := c.command(ctx, data, err)
	begun := status.list("builds")
	if c.src.Text == nil && len(begun) > 0 && len(status.list("conversions")) > 0 {
		fmt.Fprintln(c.options.Err, "warning: this rollback has to build an index, which waits for the "+
			"running conversion; it does not stop the conversion")
	}
	poll := time.NewTicker(pollEvery)
	defer poll.Stop()
	for err == nil && len(begun) > 0 {
		builds := status.list("builds")
		if len(builds) == 0 || builds[0]["target"] != begun[0]["target"] {
			c.isPrepared = false // those that exist now belong to another push
			return &core.Failure{Code: scripting.Outdated,
				Message: "the build was cancelled, or another push has replaced it. A node that lacks the " +
					"memory for the index also cancels it"}
		}
		for len(builds) > 0 && builds[0]["complete"] == true {
			builds = builds[1:]
		}
		if len(builds) == 0 {
			return nil
		}
		c.show(fmt.Sprintf("building %q of %v", builds[0]["order"], builds[0]["collection"]), builds[0])
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-poll.C:
		}
		data, err = scripting.EncodeProgress()
		status, err = c.query(ctx, data, err)
	}
	return err
}

// show shows how far a build or a conversion has come.
func (c *change) show(what string, work answer) {
	c.meter.Step(what, work.number("rows"), progress.Rows)
	c.meter.Set(work.number("done"))
}

// awaitConversionsFor is awaitConversions with a time limit, unless that is zero.
func (c *change) awaitConversionsFor(ctx context.Context, limit time.Duration) error {
	ctx, cancel := connect.Within(ctx, limit)
	defer cancel()
	err := c.awaitConversions(ctx)
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("the script is installed, and its rows are still being converted; "+
			"tidelock script show prints the progress: %w", ctx.Err())
	}
	return err
}

// awaitConversions waits until all rows are converted. It fails if a conversion has stopped.
func (c *change) awaitConversions(ctx context.Context) error {
	defer c.meter.Clear()
	for {
		data, err := scripting.EncodeProgress()
		status, err := c.query(ctx, data, err)
		left := status.list("conversions")
		if err != nil || len(left) == 0 {
			return err
		}
		for _, one := range left {
			if failure, ok := one["failure"]; ok {
				return &core.Failure{Code: scripting.Error, Message: fmt.Sprintf("the script is installed, "+
					"but the conversion of %v has stopped at the row %v: %v", one["collection"], one["key"],
					failure)}
			}
		}
		c.show(fmt.Sprint("converting ", left[0]["collection"]), left[0])
		if err := sleep.For(ctx, pollEvery); err != nil {
			return err
		}
	}
}

// cancel drops the builds, and returns their number.
func (s session) cancel(ctx context.Context) (int64, error) {
	data, err := scripting.EncodeCancel()
	dropped, err := s.command(ctx, data, err)
	return dropped.number("builds"), err
}

func cancelCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "cancel", Usage: "drop the indexes that a push or rollback is building",
		Description: "A push or a rollback builds new indexes before its entry, while the current\n" +
			"script keeps running. This command drops them, and the push fails. Use it also after a\n" +
			"push that was killed, unless you repeat the push, which continues the build.\n\n" +
			"  tidelock script cancel",
		Flags: connect.MachineFlags(),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, o connect.Options) error {
			return withSession(o, func(s session) error {
				n, err := s.cancel(c.Context)
				switch {
				case err != nil:
					return err
				case o.JSON:
					return connect.PrintJSON(o.Out, map[string]any{"builds": n})
				}
				_, err = fmt.Fprintf(o.Out, "OK builds=%d\n", n)
				return err
			})
		}),
	}
}

// printProgress prints a line for each build and conversion.
func printProgress(w io.Writer, status answer) {
	builds := status.list("builds")
	for _, b := range builds {
		quote.Fprintf(w, "%s, for the script %.12v\n", describeBuild(b), b["target"])
	}
	isRunning := func(b answer) bool { return b["complete"] != true }
	if len(builds) > 0 && !slices.ContainsFunc(builds, isRunning) {
		fmt.Fprintln(w, "the build is complete and waits for its push or rollback; if that was killed, "+
			"repeat it, or run tidelock script cancel")
	}
	for _, c := range status.list("conversions") {
		quote.Fprintf(w, "converting %v: %v of %v rows\n", c["collection"], c["done"], c["rows"])
		if failure, ok := c["failure"]; ok {
			quote.Fprintf(w, "  stopped at the row %v: %q\n", c["key"], failure)
		}
	}
}

func describeBuild(b answer) string {
	return fmt.Sprintf("building %q of %v: %v of %v rows", b["order"], b["collection"], b["done"],
		b["rows"])
}

// number returns a field with an integer, or zero.
func (a answer) number(field string) (n int64) {
	_, _ = fmt.Sscan(fmt.Sprint(a[field]), &n)
	return n
}

// list returns a field with a list of tables.
func (a answer) list(field string) (all []answer) {
	list, _ := a[field].([]any)
	for _, e := range list {
		if e, ok := e.(map[string]any); ok {
			all = append(all, e)
		}
	}
	return all
}
