package sim

import (
	"fmt"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/server/sim"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// report is the result of all seeds. Its exported fields are the output in JSON.
type report struct {
	First    uint64            `json:"first_seed"`
	Seeds    int               `json:"seeds"`
	Failed   int               `json:"failed"`
	Trace    string            `json:"trace,omitempty"` // set for a single seed
	Events   uint64            `json:"events"`
	Virtual  float64           `json:"simulated_seconds"`
	Real     float64           `json:"seconds"`
	Ratio    float64           `json:"ratio"`
	Acked    uint64            `json:"acknowledged"`
	Unknown  uint64            `json:"unknown"`
	Refused  uint64            `json:"refused"`
	Elected  uint64            `json:"elected"`
	Faults   map[string]uint64 `json:"faults"`
	States   map[string]uint64 `json:"states"`
	Failures []failure         `json:"failures,omitempty"`
	Results  luatest.Tally     `json:"results,omitempty"`  // a script's calls, by code or "ok"
	Untested []string          `json:"untested,omitempty"` // why the seeds have not tested a script
	NotRun   []string          `json:"not_run,omitempty"`  // its functions that never ran

	NotReached []string `json:"not_reached,omitempty"` // the timers that never fired

	o        Options
	coverage sim.Coverage
	calls    tallies
	last     sim.Options
	refused  bool   // the workload failed, not the machine
	untested string // the subject of "… not tested"
	shown    time.Time
}

// failure is a seed that failed, with the smallest run found that has the same failure.
type failure struct {
	Seed     uint64   `json:"seed"`
	Rule     string   `json:"rule"`
	Message  string   `json:"message"`
	Options  string   `json:"options"`
	Trace    string   `json:"trace"`
	Faults   int      `json:"faults"` // faults in the run before shrinking
	Smallest string   `json:"smallest_options"`
	Smaller  string   `json:"smallest_message"`
	Schedule []string `json:"smallest_schedule"`
	History  []string `json:"smallest_history"`
}

func newReport(o Options) *report {
	return &report{o: o, First: o.Seed, Faults: map[string]uint64{}, States: map[string]uint64{},
		calls: newTallies()}
}

// add counts an outcome, and prints it if it is a failure. Its error ends the run: it is errFailed,
// or an error of the output.
func (r *report) add(seed outcome) error {
	out := seed.Outcome
	r.calls.add(seed.calls)
	r.Seeds++
	r.Events += out.Report.Events
	r.Virtual += inSeconds(out.Report.Virtual)
	r.Acked += out.Report.Acked
	r.Unknown += out.Report.Unknown
	r.Refused += out.Report.Refused
	r.Elected += out.Report.Elected
	r.coverage.Add(&out.Coverage)
	r.last, r.Trace = out.Options, trace(out)
	if !out.Failed() {
		r.progress()
		return nil
	}
	r.Failed++
	r.refused = r.refused || out.Rule() == ruleWorkload
	r.clear()
	f := r.o.explain(out)
	r.Failures = append(r.Failures, f)
	if !r.o.JSON {
		if err := f.print(r.o); err != nil {
			return err
		}
	}
	if r.o.KeepGoing && !r.refused {
		return nil
	}
	return errFailed
}

func trace(out *sim.Outcome) string { return fmt.Sprintf("%016x", out.Trace) }

// explain searches for a smaller run with the same failure.
func (o *Options) explain(out *sim.Outcome) failure {
	small := out
	if o.WithShrink && out.Rule() != ruleWorkload && out.Rule() != ruleUpgrade {
		small = sim.ShrinkHistory(sim.Shrink(out, play), play)
	}
	f := failure{
		Seed: out.Options.Seed, Rule: out.Rule(), Message: out.Err.Error(),
		Options: out.Options.String(), Trace: trace(out), Faults: len(out.Schedule),
		Smallest: small.Options.String(), Smaller: small.Err.Error(),
		Schedule: []string{}, History: []string{},
	}
	for _, fault := range small.Schedule {
		f.Schedule = append(f.Schedule, fault.String())
	}
	for _, op := range small.History {
		f.History = append(f.History, line(op))
	}
	return f
}

func inSeconds(t core.Instant) float64 { return float64(t) / float64(sim.Second) }

// callOf formats an operation as a call in a test.
func callOf(op *sim.Operation) string {
	call := luatest.Call{Command: op.Name, Args: op.Args}.String()
	if args, ok := strings.CutPrefix(call, "t.call"); ok && op.Query {
		call = "t.query" + args
	}
	return call
}

// line formats an operation as a call in a test, with its result.
func line(op *sim.Operation) string {
	call := callOf(op)
	if op.Query {
		call += levels[op.Level]
	}
	if op.User != "" {
		call += " as " + op.User
	}
	if op.AtLeast > 0 {
		call += fmt.Sprintf(" at least %d", op.AtLeast)
	}
	s := fmt.Sprintf("%.3f", inSeconds(op.Call))
	if op.Return != 0 {
		s += fmt.Sprintf("-%.3f", inSeconds(op.Return))
	}
	s += fmt.Sprintf(" s  client %d at host %d  %s", op.Client, op.Host, call)
	switch failed := op.Reply.Result.Failure; {
	case op.Fate == sim.Pending:
		return s + ": no answer yet"
	case op.Fate == sim.Unknown:
		return s + ": outcome unknown"
	case op.Fate == sim.Refused:
		return fmt.Sprintf("%s: not carried out, %v", s, op.Reply.Err)
	case failed != nil:
		return fmt.Sprintf("%s fails at index %d, %v", s, op.Reply.Index, failed)
	}
	return fmt.Sprintf("%s = %s at index %d", s, luatest.Show(op.Reply.Result.Value), op.Reply.Index)
}

// levels are the suffixes of reads that are not linearizable.
var levels = map[core.ReadLevel]string{
	core.Stale: " stale", core.Lease: " lease", core.Bounded: " bounded",
}

// maxListed is the number of operations that are printed as text, the newest ones.
const maxListed = 40

// describe prints the failure with its world.
func (f *failure) describe(b *strings.Builder) {
	fmt.Fprintf(b, "seed %d failed: %s\n  options: %s\n  trace=%s\n", f.Seed, f.Message,
		fold(f.Options, "    "), f.Trace)
	if f.Smallest != f.Options || len(f.Schedule) < f.Faults {
		fmt.Fprintf(b, "the smallest run found with the same failure: %s\n  options: %s\n", f.Smaller,
			fold(f.Smallest, "    "))
	}
	fmt.Fprintf(b, "  faults, %d of %d\n", len(f.Schedule), f.Faults)
	for _, fault := range f.Schedule {
		fmt.Fprintf(b, "    %s\n", fault)
	}
	history := f.History
	b.WriteString("  history:\n")
	if more := len(history) - maxListed; more > 0 {
		fmt.Fprintf(b, "    … %d earlier operations; --output json lists all\n", more)
		history = history[more:]
	}
	for _, line := range history {
		fmt.Fprintf(b, "    %s\n", line)
	}
}

func (f *failure) print(o Options) error {
	var b strings.Builder
	if f.Rule == ruleUpgrade { // which has no world
		fmt.Fprintf(&b, "seed %d failed: %s\n", f.Seed, f.Message)
	} else {
		f.describe(&b)
	}
	script := o.Script
	if script != "" {
		script = quote.Path(script) + " "
	}
	fmt.Fprintf(&b, "to repeat it: tidelock sim %s--seed %d --seeds 1%s\n",
		script, f.Seed, o.flags())
	_, err := fmt.Fprint(o.Out, quote.Lines(b.String()))
	return err
}

// flags returns the flags that are necessary to repeat a run.
func (o *Options) flags() string {
	text := ""
	if o.Least > 0 {
		text = fmt.Sprintf(" --nodes %d..%d", o.Least, o.Most)
	}
	if o.Language != 0 && (o.Script == "" || o.Language != scripting.NewestLanguage) {
		text += fmt.Sprintf(" --language %d", o.Language)
	}
	if o.from != "" {
		text += " --from " + quote.Path(o.from)
	}
	if o.Faults == nil {
		return text
	}
	var names []string
	for _, k := range o.Faults {
		names = append(names, strings.ReplaceAll(k.String(), " ", "-"))
	}
	if len(names) == 0 {
		names = []string{"none"}
	}
	return text + " --faults " + strings.Join(names, ",")
}

// width is the maximum width of folded lines.
const width = 98

// fold breaks a text at spaces, and indents all lines but the first.
func fold(text, indent string) string {
	var b strings.Builder
	column := len(indent) + 10
	for i, word := range strings.Fields(text) {
		switch {
		case i > 0 && column+1+len(word) > width:
			b.WriteString("\n" + indent)
			column = len(indent)
		case i > 0:
			b.WriteByte(' ')
			column++
		}
		b.WriteString(word)
		column += len(word)
	}
	return b.String()
}

// print prints the summary.
func (r *report) print(took time.Duration) error {
	r.clear()
	r.Real = took.Seconds()
	r.Ratio = r.Virtual / max(r.Real, 1e-9)
	for k, n := range r.coverage.AllFaults() {
		if n > 0 {
			r.Faults[sim.FaultKind(k).String()] = n
		}
	}
	for s, n := range r.coverage.States {
		if n > 0 {
			r.States[sim.State(s).String()] = n
		}
	}
	if r.Seeds != 1 {
		r.Trace = ""
	}
	r.Results = r.calls.sum()
	if fates := r.calls.fates; r.o.Script != "" {
		r.Acked, r.Unknown, r.Refused = fates[sim.Acked], fates[sim.Unknown], fates[sim.Refused]
	}
	if r.o.JSON {
		return connect.PrintJSON(r.o.Out, r)
	}
	var b strings.Builder
	if r.Seeds == 1 && r.Failed == 0 {
		fmt.Fprintf(&b, "%s\ntrace=%s\n", fold(r.last.String(), "  "), r.Trace)
	}
	for _, why := range r.Untested {
		fmt.Fprintf(&b, "failed: %s\n", why)
	}
	fmt.Fprintf(&b, "%d seeds from %d on, ", r.Seeds, r.First)
	if len(r.Untested) > 0 {
		fmt.Fprintf(&b, "but %s not tested\n", r.untested)
	} else {
		fmt.Fprintf(&b, "%d failed\n", r.Failed)
	}
	fmt.Fprintf(&b, "simulated %v in %v, %.3g times as fast; %d events, %.0f a second\n",
		duration(r.Virtual), duration(r.Real), r.Ratio, r.Events, float64(r.Events)/max(r.Real, 1e-9))
	fmt.Fprintf(&b, "calls: %d answered, %d of unknown outcome, %d refused by a node; leaders: %d\n",
		r.Acked, r.Unknown, r.Refused, r.Elected)
	if len(r.Results) > 0 {
		fmt.Fprintf(&b, "the script's answers: %s\n", fold(r.Results.String(), "  "))
	}
	if r.Failed == 0 {
		for _, crash := range r.calls.crashes() {
			fmt.Fprintf(&b, "warning: with generated arguments, %s\n", crash)
		}
	}
	list(&b, "never ran", r.NotRun)
	list(&b, "did not reach", r.NotReached)
	r.counts(&b)
	_, err := fmt.Fprint(r.o.Out, quote.Lines(b.String()))
	return err
}

func duration(seconds float64) time.Duration {
	return time.Duration(seconds * float64(time.Second)).Round(time.Second / 10)
}

// counts prints how often each fault and each rare state occurred.
func (r *report) counts(b *strings.Builder) {
	for _, group := range sim.Groups() {
		var all []string
		for k, n := range r.coverage.AllFaults() {
			if kind := sim.FaultKind(k); n > 0 && kind.Group() == group {
				all = append(all, fmt.Sprintf("%v %d", kind, n))
			}
		}
		list(b, group+" faults", all)
	}
	var all []string
	for s, n := range r.coverage.States {
		if n > 0 {
			all = append(all, fmt.Sprintf("%v %d", sim.State(s), n))
		}
	}
	list(b, "rare states", all)
}

func list(b *strings.Builder, what string, all []string) {
	if len(all) > 0 {
		fmt.Fprintf(b, "%s: %s\n", what, fold(strings.Join(all, ", "), "  "))
	}
}

// progress overwrites the line of progress once a second.
func (r *report) progress() {
	now := r.o.Clock()
	if !r.o.Progress || now.Sub(r.shown) < time.Second {
		return
	}
	r.shown = now
	of := ""
	if r.o.Seeds > 0 {
		of = fmt.Sprintf(" of %d", r.o.Seeds)
	}
	fmt.Fprintf(r.o.Err, "\r%d%s seeds, %d failed, %v simulated ", r.Seeds, of, r.Failed,
		duration(r.Virtual))
}

// clear ends the line of progress.
func (r *report) clear() {
	if !r.shown.IsZero() {
		fmt.Fprintln(r.o.Err)
		r.shown = time.Time{}
	}
}
