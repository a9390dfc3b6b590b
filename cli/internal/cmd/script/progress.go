package script

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// pollEvery is the time between two questions about builds or conversions.
const pollEvery = 100 * time.Millisecond

// build has the new indexes built, and waits until they are complete.
func (c *change) build(ctx context.Context, isPlan bool) error {
	switch {
	case c.trial.Builds == 0:
		return nil
	case c.trial.Language < stepsLanguage:
		fmt.Fprintln(c.options.Err, "warning: commands wait while the new orders are sorted; after "+
			"tidelock script upgrade, they are built in steps")
		return nil
	case isPlan && c.trial.IsBuilding:
		return &core.Failure{Code: scripting.Outdated, Message: "a push or rollback is building " +
			"indexes, and this plan would drop them; wait for it, or run tidelock script cancel"}
	}
	c.isPrepared = true
	status, err := command[deploy.Progress](ctx, c.session, c.next.Prepare)
	for begun := status.Builds; err == nil && len(begun) > 0; status, err = c.poll(ctx) {
		if len(status.Builds) == 0 || status.Builds[0].Target != begun[0].Target {
			c.isPrepared = false // those that exist now belong to another push
			return &core.Failure{Code: scripting.Outdated,
				Message: "the build was cancelled, or another push has replaced it. A node that lacks the " +
					"memory for the index also cancels it"}
		}
		at := slices.IndexFunc(status.Builds, isIncomplete)
		if at < 0 {
			return nil
		}
		b := status.Builds[at]
		c.show(fmt.Sprintf("building %q of %s", b.Order, b.Collection), b.Work)
	}
	return err
}

func isIncomplete(b deploy.Build) bool { return !b.IsComplete }

// poll returns the progress after a pause.
func (c *change) poll(ctx context.Context) (deploy.Progress, error) {
	if err := sleep.For(ctx, pollEvery); err != nil {
		return deploy.Progress{}, err
	}
	return query[deploy.Progress](ctx, c.session, scripting.EncodeProgress)
}

// show shows how far a build or a conversion has come.
func (c *change) show(what string, w deploy.Work) {
	c.meter.Step(what, w.Rows, progress.Rows)
	c.meter.Set(w.Done)
}

// dropBuilds drops what build has begun, also after an interrupt.
func (c *change) dropBuilds(ctx context.Context) {
	if !c.isPrepared {
		return
	}
	c.isPrepared = false
	if dropped, err := c.cancel(context.WithoutCancel(ctx)); err != nil {
		quote.Fprintf(c.options.Err, "warning: the builds remain; drop them with tidelock script "+
			"cancel: %v\n", err)
	} else if dropped.Builds > 0 && ctx.Err() != nil {
		fmt.Fprintln(c.options.Err, "interrupted: the new indexes were discarded")
	}
}

// awaitConversions waits until all rows are converted. It fails with the code if a conversion has
// stopped. An error begins with state, which says whether the script has changed.
func (c *change) awaitConversions(ctx context.Context, code, state string) error {
	ctx, cancel := connect.Within(ctx, c.rollout.waitLimit)
	defer cancel()
	defer c.meter.Clear()
	status, err := query[deploy.Progress](ctx, c.session, scripting.EncodeProgress)
	for ; err == nil && len(status.Conversions) > 0; status, err = c.poll(ctx) {
		for _, one := range status.Conversions {
			step := "overwrite or delete that row"
			if one.Failure == reserved.ShownLackOfMemory {
				step = "give the nodes more capacity"
			}
			if one.Failure != "" {
				return &core.Failure{Code: code, Message: fmt.Sprintf("%s, and the conversion of %s has "+
					"stopped at the row %s: %s\n  %s", state, one.Collection, one.Key, one.Failure, step)}
			}
		}
		c.show("converting "+status.Conversions[0].Collection, status.Conversions[0].Work)
	}
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%s, and its rows are still being converted; tidelock script show prints the "+
			"progress: %w", state, ctx.Err())
	}
	return err
}

// cancelled is the answer to scripting.EncodeCancel.
type cancelled struct {
	Builds int `json:"builds"`
}

func (s session) cancel(ctx context.Context) (cancelled, error) {
	return command[cancelled](ctx, s, scripting.EncodeCancel)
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
				dropped, err := s.cancel(c.Context)
				switch {
				case err != nil:
					return err
				case o.JSON:
					return connect.PrintJSON(o.Out, dropped)
				}
				_, err = fmt.Fprintf(o.Out, "OK builds=%d\n", dropped.Builds)
				return err
			})
		}),
	}
}

// printProgress prints a line for each build and conversion.
func printProgress(w io.Writer, status deploy.Progress) {
	for _, b := range status.Builds {
		quote.Fprintf(w, "building %q of %s: %d of %d rows, for the script %.12s\n", b.Order,
			b.Collection, b.Done, b.Rows, b.Target)
	}
	if len(status.Builds) > 0 && !slices.ContainsFunc(status.Builds, isIncomplete) {
		fmt.Fprintln(w, "the build is complete and waits for its push or rollback; if that was killed, "+
			"repeat it, or run tidelock script cancel")
	}
	for _, c := range status.Conversions {
		quote.Fprintf(w, "converting %s: %d of %d rows\n", c.Collection, c.Done, c.Rows)
		if c.Failure != "" {
			quote.Fprintf(w, "  stopped at the row %s: %q\n", c.Key, c.Failure)
		}
	}
}
