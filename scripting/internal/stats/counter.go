package stats

import (
	"math"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Kind says how a function was called.
type Kind string

// The kinds of calls.
const (
	Command     Kind = "command"
	Timer       Kind = "timer"
	Callback    Kind = "callback"     // with the answer to an outside call
	LoggedQuery Kind = "logged_query" // a query in a batch with commands
	Query       Kind = "query"
)

// IsLogged reports whether such calls are entries of the log, which every replica runs.
func (k Kind) IsLogged() bool { return k != Query }

const (
	// Other is the name for functions that the script lacks, and for those beyond MaxFunctions. It is
	// also the code of a function's refusals beyond maxCodes.
	Other = "@other"
	// MaxFunctions is the number of pairs of function and kind that are counted by name.
	MaxFunctions = 256

	// maxPending is the number of failures, lines and timings that wait in a Counter.
	maxPending = 256

	// A call is timed once the calls since the last timed one have probably taken timeEvery, but at
	// least one in maxUntimed. That keeps the cost of the clock below 0.2 %.
	timeEvery  = 50 * time.Microsecond
	maxUntimed = 127
)

// key names a row of the statistics.
type key struct {
	name string
	kind Kind
}

// tally has the calls of one function since the last flush of its Counter.
type tally struct {
	key
	calls, steps, maxSteps uint64
	streak                 uint64 // crashes since the last call that did not crash

	untimed int           // calls since the last timed one, including the current
	gap     int           // the value of untimed at which a call is timed
	began   time.Duration // of the current call, if it is timed
}

// event is something that only some calls lead to. It is a refusal, a line or a timing.
type event struct {
	of     *tally
	code   string // of a refusal
	line   *Line
	weight int // the calls that took stands for
	took   time.Duration
	isNote bool // line is no crash, although it has a code

	isRejection bool   // the script has not chosen the refusal; see core.CallCount
	unknown     string // the name that was called, if the script lacks it
}

// Script is what a Counter needs to know of a script.
type Script interface {
	// Declares reports whether the script has a function that can be called in this way.
	Declares(kind Kind, name string) bool
}

// Counter counts the calls of one interpreter. One goroutine uses it at a time. Its methods do not
// keep the names that they are given.
type Counter struct {
	recorder  *Recorder
	script    Script
	installed core.Index // of script

	cache   [16]*tally // by a hash of the name
	tallies map[key]*tally
	changed []*tally
	events  []event

	index    core.Index // of the entry that is applied; zero: none
	time     int64      // of that entry
	lines    int        // that the entry has had so far
	first    int64      // the time of the first entry since the last flush
	maxIndex core.Index // entries up to maxIndex and maxTime can be flushed together
	maxTime  int64
	lost     bool // a line was dropped

	current   *tally // nil: no call is running
	traceback []string
	unknown   string // see Unknown
}

// Enter is called before the calls of an entry.
func (c *Counter) Enter(e *core.Entry) {
	if e.Index > c.maxIndex || e.Time > c.maxTime {
		c.beginSpan(e)
	}
	c.index, c.time, c.lines = e.Index, e.Time, 0
}

// beginSpan flushes the entries before e. Entries are flushed together only if they are in one
// period of the timeline, and either all or none of them are replayed.
func (c *Counter) beginSpan(e *core.Entry) {
	c.Flush()
	c.first, c.maxIndex = e.Time, math.MaxUint64
	c.maxTime = (e.Time/int64(period)+1)*int64(period) - 1
	for _, last := range [...]core.Index{c.recorder.replayed, c.recorder.through} {
		if e.Index <= last {
			c.maxIndex = min(c.maxIndex, last)
		}
	}
}

// Begin is called before a call, and End, Refused, Rejected or Crashed after it.
func (c *Counter) Begin(kind Kind, name string) {
	if kind == Query && c.index != 0 {
		kind = LoggedQuery
	}
	t := c.find(kind, name)
	if c.current, t.untimed = t, t.untimed+1; t.untimed > t.gap {
		t.began = time.Since(c.recorder.began)
	}
}

// End counts a call that has returned, or begun to wait.
func (c *Counter) End(steps int64) { c.end(steps).streak = 0 }

// Refused counts a call that has failed without a crash.
func (c *Counter) Refused(steps int64, code string) {
	t := c.end(steps)
	t.streak = 0
	c.add(event{of: t, code: code})
}

// Rejected is Refused for a failure that the script has not chosen.
func (c *Counter) Rejected(steps int64, code string) {
	t := c.end(steps)
	t.streak = 0
	c.add(event{of: t, code: code, isRejection: true, unknown: c.unknown})
	c.unknown = ""
}

// Unknown notes the name of the current call, which the script lacks. A nil Counter does nothing.
func (c *Counter) Unknown(name string) {
	if c != nil && c.current != nil {
		c.unknown = strings.Clone(name)
	}
}

// Recorder returns the Recorder of c. A nil Counter returns nil.
func (c *Counter) Recorder() *Recorder {
	if c == nil {
		return nil
	}
	return c.recorder
}

// Crashed counts a call that has ended in an error of the script, or at a limit.
func (c *Counter) Crashed(steps int64, f *core.Failure) {
	line := c.newLine()
	line.Code, line.Text, line.Traceback = f.Code, f.Message, c.traceback
	line.Place = reserved.PlaceOf(f.Message, c.traceback)
	t := c.end(steps)
	t.streak++
	c.add(event{of: t, line: line})
}

// Note records an error among the lines that is no crash, such as the failure of a timer that
// Refused has counted.
func (c *Counter) Note(kind Kind, name string, f *core.Failure) {
	c.current = c.find(kind, name)
	line := c.newLine()
	line.Function, line.Code, line.Text = strings.Clone(name), f.Code, f.Message
	c.add(event{of: c.current, line: line, isNote: true})
	c.current = nil
}

// Malformed records, as an error among the lines, that the current call is about to be refused
// because a library or a decoder has found its input malformed. It is no crash.
func (c *Counter) Malformed(code, place, text string, traceback []string) {
	if c.current != nil {
		line := c.newLine()
		line.Code, line.Place, line.Text, line.Traceback = code, place, place+": "+text, traceback
		line.isMalformed = true
		c.add(event{of: c.current, line: line, isNote: true})
	}
}

// Found counts a query that was answered without the interpreter.
func (c *Counter) Found(name string) { c.count(c.find(Query, name), 0).streak = 0 }

func (c *Counter) end(steps int64) *tally {
	t := c.count(c.current, uint64(steps))
	c.current = nil
	if c.traceback != nil {
		c.traceback = nil
	}
	if t.untimed > t.gap {
		c.timed(t)
	}
	return t
}

func (c *Counter) count(t *tally, steps uint64) *tally {
	if t.calls == 0 {
		c.changed = append(c.changed, t)
	}
	t.calls, t.steps, t.maxSteps = t.calls+1, t.steps+steps, max(t.maxSteps, steps)
	return t
}

// timed records the duration of a call. It stands for all calls since the last timed one, or slow
// calls, which are timed more often, would have too much weight.
func (c *Counter) timed(t *tally) {
	took := time.Since(c.recorder.began) - t.began
	c.events = append(c.events, event{of: t, weight: t.untimed, took: took})
	t.untimed, t.gap = 0, int(min(timeEvery/max(took, 1), maxUntimed))
}

// Print records a line that the current call has printed.
func (c *Counter) Print(place, text string) {
	if c.current != nil {
		line := c.newLine()
		line.Place, line.Text = place, text
		c.add(event{of: c.current, line: line})
	}
}

// Drop records that the current call has printed a line that is not kept.
func (c *Counter) Drop() {
	if c.current != nil {
		c.lines, c.lost = c.lines+1, true
	}
}

// Trace records the traceback of the error in which the current call is about to end.
func (c *Counter) Trace(calls []string) {
	if c.current != nil {
		c.traceback = calls
	}
}

func (c *Counter) newLine() *Line {
	line := &Line{Function: c.current.name, Kind: c.current.kind}
	if c.index == 0 {
		line.Time = time.Now().UTC()
		return line
	}
	c.lines++
	line.Time, line.Index, line.Number = time.Unix(0, c.time).UTC(), c.index, c.lines
	return line
}

func (c *Counter) add(e event) {
	if c.events = append(c.events, e); len(c.events) >= maxPending {
		c.recorder.take(c, false)
	}
}

// Flush passes the counts to the Recorder. It is not called within an entry.
func (c *Counter) Flush() {
	if c.index != 0 || len(c.changed) > 0 {
		c.recorder.take(c, true)
	}
	c.index, c.maxIndex = 0, 0
}

func (c *Counter) find(kind Kind, name string) *tally {
	hash := len(name)
	if hash > 0 {
		hash += int(name[0]) + 3*int(name[len(name)-1])
	}
	cached := &c.cache[hash%len(c.cache)]
	if t := *cached; t == nil || t.name != name || t.kind != kind {
		*cached = c.lookUp(key{name, kind})
	}
	return *cached
}

func (c *Counter) lookUp(k key) *tally {
	if t := c.tallies[k]; t != nil {
		return t
	}
	if k.name != Other && (len(c.tallies) >= MaxFunctions || !c.script.Declares(k.kind, k.name)) {
		return c.lookUp(key{Other, k.kind})
	}
	t := &tally{key: key{strings.Clone(k.name), k.kind}}
	c.tallies[t.key] = t
	return t
}
