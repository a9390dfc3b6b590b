package script

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/replay"
)

func replayFlag() cli.Flag {
	return &cli.StringFlag{Name: "replay",
		Usage: "only compare: run the calls of this `PERIOD`, such as 1h, or since a time, in FILE"}
}

// replayOptions are the options of push --replay.
type replayOptions struct {
	connect.Options
	file   string
	source source.Source
	period string // a duration before the end of the log, or a time
	suffix string // see connect.HintSuffix
}

func replayAction(env connect.Env, c *cli.Context) (err error) {
	o := replayOptions{file: c.Args().First(), period: c.String("replay")}
	if o.Options, o.source, err = source.OfCommand(env, c, 1); err != nil {
		return err
	}
	o.suffix = connect.HintSuffix(c, o.Options)
	if o.Pattern != "" && c.NArg() > 1 {
		return exit.Usagef("a pattern is for a running cluster, so it cannot be used with SOURCE")
	}
	parallel, err := fleet.Parallel(c, o.Options, 1) // a replay holds two states in memory
	if err != nil {
		return err
	}
	for _, flag := range strings.Fields("plan wait force observe skip-checks except strict assume") {
		if program.Said(c, flag) {
			return exit.Usagef("--replay pushes nothing, so it cannot be used with --%s", flag)
		}
	}
	if _, _, err := moment.ParseTime(o.period, time.Now()); err != nil {
		return exit.Usagef("--replay: %w", err)
	}
	src, err := scripting.ReadSource(o.file)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	if err := checkLoads(src); err != nil { // spare the replay
		return o.Report(err, 0)
	}
	if o.Pattern != "" {
		return replayAll(c.Context, o, src, parallel)
	}
	r, err := compare(c.Context, o, src)
	if exit.Of(err) == exit.Usage {
		return err
	}
	switch err := o.Print(r, err); {
	case err != nil:
		return err
	case r.Differ > 0:
		return exit.Reported(errors.New("calls differ"))
	case r.Refusal != "":
		return exit.Reported(r.refusal())
	}
	return nil
}

// replayed is the result of push --replay.
type replayed struct {
	replay.Report
	To    core.Index `json:"to"`    // the last entry
	Since string     `json:"since"` // the time of the first
	// IsShort: the log does not reach as far back as was asked.
	IsShort bool `json:"short,omitempty"`
	// Gap describes the gap in the log that is the reason for IsShort; empty: the log begins there.
	Gap string `json:"gap,omitempty"`

	options replayOptions
}

// refusal returns Report.Refusal as an error.
func (r *replayed) refusal() error {
	return exit.WithCode(&core.Failure{Code: scripting.Refused, Message: r.Refusal}, exit.Refused)
}

// checkLoads returns an error if a script loads in neither the newest nor the oldest language.
func checkLoads(src scripting.Source) error {
	if _, err := describe(src, scripting.NewestLanguage); err != nil {
		if _, old := describe(src, scripting.OldestLanguage); old != nil {
			return exit.WithCode(&core.Failure{Code: scripting.Refused, Message: err.Error()}, exit.Refused)
		}
	}
	return nil
}

// compare runs the calls of a period in the real script and in src.
func compare(ctx context.Context, o replayOptions, src scripting.Source) (r *replayed, err error) {
	err = source.Retry(func() (err error) {
		r, err = compareOnce(ctx, o, src)
		return err
	})
	return r, err
}

func compareOnce(ctx context.Context, o replayOptions, src scripting.Source) (*replayed, error) {
	options := moment.Options{Meter: progress.New(o.Err), Warnings: o.Err, Copies: 2}
	options.MayBeUnverified = true // a comparison writes nothing
	defer options.Meter.Clear()
	request := source.Request{
		Source: o.source, Moment: moment.Moment{IsLatest: true}, NeedsEntries: true,
	}
	log, err := request.Open(ctx, source.Machine{Name: o.OnMachine}, options)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	spans := log.Spans
	out := &replayed{To: moment.Last(spans), options: o}
	start, err := out.start(ctx, spans, o.period)
	if err != nil {
		return nil, err
	}
	r, err := moment.Open(ctx, spans, start, options)
	if err != nil {
		return nil, err
	}
	defer r.Close() // nothing of it lasts
	m, ok := r.Inner().(*scripting.Machine)
	if !ok {
		return nil, exit.Usagef("--replay needs a Lua machine")
	}
	c := replay.Compare(m, src)
	options.Meter.Step("comparing", int64(out.To-r.At.Index), progress.Entries)
	play := func(e *core.Entry) error {
		c.Next(e)
		return r.Play(e)
	}
	if err := r.PlayTo(out.To, play); err != nil {
		return nil, err
	}
	if err := r.Verify(play); err != nil {
		return nil, err
	}
	out.To = r.At.Index
	next := core.Entry{Position: core.Position{Term: r.At.Term, Index: out.To + 1}, Time: r.At.Time}
	out.Report, err = c.End(&next)
	out.Since, out.IsShort = moment.Format(out.Report.Since), out.IsShort && out.Push == 0
	if out.IsShort {
		out.Gap = moment.GapAt(spans, start.Before-1)
	}
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code != scripting.NoScript {
		message := fmt.Sprintf("%s (on the state before entry %d, where the replay begins)", f.Message,
			out.From)
		err = exit.WithCode(&core.Failure{Code: f.Code, Message: message}, exit.Refused)
	}
	return out, err
}

// start returns the moment at which a period begins, or else the earliest from which the spans
// reach their end without a gap.
func (r *replayed) start(
	ctx context.Context, spans []moment.Span, period string,
) (moment.Moment, error) {
	base, end := r.To, int64(0)
	for _, s := range slices.SortedFunc(slices.Values(spans), func(a, b moment.Span) int {
		return cmp.Compare(b.Last, a.Last)
	}) {
		if s.Last >= base {
			base, end = min(base, s.Meta.Snapshot.Index), max(end, s.Until)
		}
	}
	since, _, _ := moment.ParseTime(period, time.Unix(0, end)) // the caller has checked it
	if since.UnixNano() > end {
		return moment.Moment{}, exit.Usagef("--replay: the log ends at %s", moment.Format(end))
	}
	first := max(base, 1) + 1
	for e, err := range moment.Entries(ctx, spans, first, r.To) {
		if err != nil || e.Time != 0 && e.Time <= since.UnixNano() {
			return moment.Moment{At: since}, err
		}
		if e.Time != 0 { // a log begins without a time
			break
		}
	}
	r.IsShort = base > 1 && !slices.ContainsFunc(spans, func(s moment.Span) bool {
		return s.Meta.Snapshot.Index == base && s.Meta.Snapshot.Time <= since.UnixNano()
	})
	return moment.Moment{Before: first}, nil
}

// Text implements connect.Result.
func (r *replayed) Text(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s. Nothing was pushed.\n", r.counts())
	r.writeGroups(&b)
	printWrites(&b, r.Writes)
	for _, note := range r.notes() {
		quote.Fprintf(&b, "%s\n", note)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// counts says how many calls ran, and how many differ.
func (r *replayed) counts() string {
	return fmt.Sprintf("%d %s ran again; %d %s", r.Calls, english.PluralWord(r.Calls, "call", ""),
		r.Differ, english.PluralWord(r.Differ, "differs", "differ"))
}

// maxGroups is the number of groups in the text of a report. JSON has all.
const maxGroups = 100

// writeGroups describes the calls that differ.
func (r *replayed) writeGroups(b *strings.Builder) {
	o, width := r.options, len(fmt.Sprint(r.Differ))
	for _, g := range r.Groups[:min(len(r.Groups), maxGroups)] {
		indent := strings.Repeat(" ", width+4)
		quote.Fprintf(b, "  %s  %s  %s\n", fmt.Sprintf("%*d", width, g.Calls), g.Function, g.Summary())
		quote.Fprintf(b, "%s%s\n", indent, g.Example[0])
		quote.Fprintf(b, "%stidelock log explain%s %d --script %s%s\n", indent,
			o.source.Suffix(), g.Index, quote.Path(o.file), o.suffix)
	}
	if n := len(r.Groups) - maxGroups; n > 0 {
		fmt.Fprintf(b, "  ... and %d more; --output json lists all groups\n", n)
	}
}

// notes returns what the comparison has not covered.
func (r *replayed) notes() []string {
	notes := []string{fmt.Sprintf("Compared: entries %d to %d, since %s", r.From, r.To, r.Since)}
	if r.Calls == 0 {
		notes[0] = "warning: nothing was compared, as the log has no calls since " + r.Since
	}
	switch {
	case r.AwaitedConversion:
		notes[0] += ", when the running script had converted its rows"
	case r.Push != 0:
		notes[0] += fmt.Sprintf(", after entry %d has installed the running script", r.Push)
	case r.Gap != "":
		notes = append(notes, "warning: the earlier calls were not compared, as "+r.Gap+".")
	case r.IsShort:
		notes[0] += "; the log reaches back no further"
	}
	notes[0] += "."
	add := func(applies bool, note string) {
		if applies {
			notes = append(notes, note)
		}
	}
	add(r.Refusal != "",
		"warning: a push would be refused: "+strings.ReplaceAll(r.Refusal, "\n  ", "; "))
	add(len(r.NewHeaders) > 0,
		"The log lacks these headers, so no route got them: "+strings.Join(r.NewHeaders, ", ")+".")
	add(len(r.NotRun) > 0, "Never ran: "+strings.Join(r.NotRun, ", ")+".")
	add(true, "Queries are not in the log, so they were not compared.")
	add(r.Skipped > 0,
		fmt.Sprintf("Not compared, as the nodes had no free capacity for them: %d calls.", r.Skipped))
	add(r.OtherSchedules,
		"The schedules differ; their commands ran at the times of the running script.")
	add(r.Migrated,
		"migrate ran once, at the start. Later rows have their old form, and may differ falsely.")
	return notes
}
