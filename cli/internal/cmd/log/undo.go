package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	rerun "github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// maxFilter bounds --command and --by, in bytes.
const maxFilter = 400

// undoOptions are the options of undo.
type undoOptions struct {
	connect.Options
	selection      rerun.Selection
	confirm, skips bool
	isUnverified   bool   // see moment.Options.MayBeUnverified
	suffix         string // see connect.HintSuffix
	source         source.Source
	again          again
}

func newUndo(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "undo", Usage: "give the rows that entries have changed their earlier values",
		ArgsUsage: "[SOURCE] INDEX|FIRST-LAST",
		Description: "Replays the log in this process to find the rows that an entry or a range has\n" +
			"changed, and prints a plan. With --confirm it writes their earlier values, beside the\n" +
			"writes of other clients. It never overwrites a later write. If it is interrupted,\n" +
			"repeat it. Events, outgoing requests and timers are not undone, nor is a push,\n" +
			"a rollback or a conversion. Rows of a collection that was migrated since are refused.\n" +
			"SOURCE has the entries that the cluster no longer retains: the URL of scheduled\n" +
			"backups that archive the log, or the data directory of a stopped node.\n\n" +
			"  tidelock log undo 1090\n" +
			"  tidelock log undo 1090 --confirm\n" +
			"  tidelock log undo s3://bucket/prefix 1090 --confirm\n" +
			"  tidelock log undo 1090-1400 --command del_prefix --by ann --skip-changed --confirm",
		Flags: flags(
			&cli.GenericFlag{Name: "command", DefaultText: "all", Value: new(once),
				Usage: "undo only the calls of this `FUNCTION` or route"},
			&cli.GenericFlag{Name: "by", DefaultText: "all", Value: new(once),
				Usage: "undo only the calls of this `USER`"},
			&cli.StringSliceFlag{Name: "keep",
				Usage: "leave this `COLLECTION` as it is, such as a counter; repeatable"},
			&cli.BoolFlag{Name: "skip-changed", DisableDefaultText: true,
				Usage: "leave out the rows that were written since, and restore the others"},
			&cli.BoolFlag{Name: "force", DisableDefaultText: true,
				Usage: "undo even if that breaks the invariant of the script, or loses moved data"},
			source.UnverifiedFlag(),
			&cli.BoolFlag{Name: "confirm", DisableDefaultText: true, Usage: "carry out the plan"}),
		Action: connect.Action(env, 1, 2, func(c *cli.Context, common connect.Options) (err error) {
			o := undoOptions{Options: common, confirm: c.Bool("confirm"), skips: c.Bool("skip-changed")}
			o.suffix, o.isUnverified = connect.HintSuffix(c, common), c.Bool(moment.UnverifiedFlag)
			o.source, o.again = source.OfCluster(common), againOf(c)
			if c.NArg() == 2 {
				o.source = source.OfPath(c.Args().First(), common)
			}
			if o.selection, err = parseSelection(c); err != nil {
				return err
			}
			// The error of a step is never moment.ErrTrimmed; see stopped.
			return report(o.Options, source.Retry(func() error { return undo(c.Context, o) }))
		}),
	}
}

// once is the value of a flag that must not be repeated, since the user would mean both values.
type once struct {
	text  string
	isSet bool
}

// Set implements flag.Value.
func (o *once) Set(text string) error {
	if o.isSet {
		return errors.New("the flag takes one value; run one undo for each, the later calls first")
	}
	*o = once{text, true}
	return nil
}

// String implements flag.Value.
func (o *once) String() string { return o.text }

func parseSelection(c *cli.Context) (s rerun.Selection, err error) {
	s.Command, s.User, s.Keep = c.String("command"), c.String("by"), c.StringSlice("keep")
	s.Force = c.Bool("force")
	first, last, isRange := strings.Cut(c.Args().Get(c.NArg()-1), "-")
	if !isRange {
		last = first
	}
	if s.From, err = parseIndex(first); err != nil {
		return s, err
	}
	if s.To, err = parseIndex(last); err == nil && s.To < s.From {
		err = exit.Usagef("the range %d-%d ends before it begins", s.From, s.To)
	}
	for _, flag := range []string{"command", "by"} { // an empty one would undo every call
		if n := len(c.String(flag)); c.IsSet(flag) && (n == 0 || n > maxFilter) {
			err = exit.Usagef("--%s must have 1 to %d bytes, got %d", flag, maxFilter, n)
		}
	}
	return s, err
}

// undoing is a run of undo.
type undoing struct {
	undoOptions
	session *connect.Session
	meter   *progress.Meter
	replay  *moment.Replay
	undo    *rerun.Undo
	opened  *source.Log
	spans   []moment.Span // from which the replay has begun
	log     *connect.Log  // that catchUp has read last; nil: none

	steps    int  // that this run has written
	isUnsure bool // a step may have written rows beyond the entries that were played
}

func undo(ctx context.Context, o undoOptions) (err error) {
	u := &undoing{undoOptions: o, meter: progress.New(o.Err)}
	defer u.meter.Clear()
	if u.session, err = o.Open(); err != nil {
		return err
	}
	defer u.session.Close()
	if err := u.checkCluster(ctx); err != nil {
		return u.withRemedy(err)
	}
	options := moment.Options{Meter: u.meter, Warnings: o.Err, MayBeUnverified: o.isUnverified}
	log, err := u.openLog(ctx, options)
	if _, isRefused := errors.AsType[*rerun.RefusalError](err); isRefused {
		u.findRows(ctx)
	}
	if err != nil {
		return u.withRemedy(err)
	}
	defer log.Close()
	u.opened, u.spans = log, log.Spans
	before := moment.Moment{Before: max(o.selection.From, 2)}
	if u.replay, err = moment.Open(ctx, u.spans, before, options); err != nil {
		return err
	}
	defer u.replay.Close() // nothing of it lasts
	plan, err := u.plan(ctx)
	if err != nil {
		return u.withRemedy(err)
	}
	if !o.confirm {
		return o.Print(&undoPlan{plan, u}, nil)
	}
	return u.carryOut(ctx, plan)
}

// checkCluster returns why the cluster cannot undo anything, or nil.
func (u *undoing) checkCluster(ctx context.Context) error {
	_, reply, err := u.session.Ask(ctx, core.RequestQuery, api.DescribeQuery())
	_, isRefused := errors.AsType[*core.Failure](err)
	if err != nil && (!isRefused || core.IsDenied(err)) {
		return err
	}
	if d, _ := api.DecodeDescription(reply.Value); d.Language == 0 {
		return &rerun.RefusalError{Reason: "the machine runs no Lua script"}
	}
	return nil
}

// withRemedy adds to a refusal the command that gets the earlier rows.
func (u *undoing) withRemedy(err error) error {
	refusal, ok := errors.AsType[*rerun.RefusalError](err)
	if !ok {
		return err
	}
	message := fmt.Sprintf("cannot undo: %s. %s", refusal.Reason, u.export(refusal.Collection, 0))
	return &core.Failure{Code: codeRefused, Message: message}
}

// export returns a sentence with the command that saves the earlier rows of a collection. Unless
// before names an entry, they are those to which the undo would return.
func (u *undoing) export(name string, before core.Index) string {
	first := u.selection.From
	if u.undo != nil {
		name, first = u.undo.Earlier(name)
	}
	before, name = max(cmp.Or(before, first), 2), cmp.Or(name, "COLLECTION")
	command := fmt.Sprintf("tidelock export %s %s --before %d", quote.Shell(name),
		quote.Path(fmt.Sprintf("%s-before-%d.jsonl", name, before)), before)
	if _, ok := spanOf(u.spans, before-1, before); !ok && before < u.selection.From {
		return fmt.Sprintf("This log lacks the push in entry %d. With the URL of an archive that has "+
			"it, this saves the earlier rows: %s --from URL%s", before, command,
			connect.MachineSuffix(u.Options))
	}
	return fmt.Sprintf("To save the rows as they were before entry %d: %s%s", before, command,
		u.pastSuffix())
}

// omitted returns a sentence about rows that the undo leaves out.
func (u *undoing) omitted(o rerun.Omission) string {
	return fmt.Sprintf("%s of %s: %s. %s", counted(o.Rows, "row"), o.Collection, o.Reason,
		u.export(o.Collection, o.Before))
}

// plan plays the log from the first selected entry to its end.
func (u *undoing) plan(ctx context.Context) (rerun.Plan, error) {
	m, ok := u.replay.Inner().(*scripting.Machine)
	if !ok {
		return rerun.Plan{}, errNoScript
	}
	u.undo = rerun.NewUndo(m, u.selection)
	first, last := u.replay.At.Index+1, moment.Last(u.spans)
	u.meter.Step("looking for later writes", int64(last-first+1), progress.Entries)
	if err := u.replay.PlayTo(last, u.play); err != nil {
		return rerun.Plan{}, err
	}
	if err := u.replay.Verify(u.play); err != nil {
		return rerun.Plan{}, err
	}
	if err := u.catchUp(ctx, 0); err != nil { // so that the first guard need not wait for them
		return rerun.Plan{}, err
	}
	u.meter.Clear()
	for _, name := range u.selection.Keep {
		if !u.undo.HasCollection(name) {
			return rerun.Plan{}, exit.Usagef("--keep: the script has no collection %.80q", name)
		}
	}
	plan, err := u.undo.Plan(time.Now().UnixNano())
	if err == nil && len(plan.Collections) == 0 {
		err = u.nothingToUndo(plan)
	}
	return plan, err
}

// nothingToUndo returns the error for a plan without rows.
func (u *undoing) nothingToUndo(plan rerun.Plan) error {
	s := u.selection
	var parts []string
	if len(plan.Pushes) > 0 && len(plan.Calls) == 0 && s.Command == "" && s.User == "" {
		parts = append(parts, "a push or a rollback; tidelock script rollback takes back a push")
	}
	for _, o := range plan.Omitted {
		parts = append(parts, u.omitted(o))
	}
	if len(parts) > 0 {
		return &core.Failure{Code: codeRefused, Message: "cannot undo " + strings.Join(parts, "\n  nor ")}
	}
	message := fmt.Sprintf("no call in %s has left a row changed", s)
	if len(plan.Calls) > 0 {
		message += ", or another undo has taken it back"
	}
	if h := u.spans[0].Meta.History; h.After != 0 && len(plan.Calls) == 0 && s.From > h.From {
		message += fmt.Sprintf("; the machine was restored or recovered after entry %d, and has other "+
			"entries since", h.From)
	}
	if s.Command != "" || s.User != "" {
		message += fmt.Sprintf("; this lists the functions and the users: tidelock log show "+
			"--from %d --to %d%s%s", s.From, s.To, u.source.Suffix(), u.suffix)
	} else if s.From == s.To {
		message += fmt.Sprint("; see tidelock log explain ", s.From, u.pastSuffix())
	}
	return &core.Failure{Code: "not_found", Message: message}
}

func (u *undoing) play(e *core.Entry) error {
	u.undo.Next(e)
	return u.replay.Play(e)
}
