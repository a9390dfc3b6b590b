package stats

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// maxCodes is the number of codes by which the refusals of a function are counted.
const maxCodes = 8

// Recorder holds the statistics of one replica. The goroutine that applies calls Replay, Install
// and Restore. The other methods may be called from any goroutine.
//
// Invariants:
//  1. The rows of logged kinds count each call in the entries after from, up to through, once.
//  2. Apart from earlier, health only has calls of the script of the entry at installed.
type Recorder struct {
	began     time.Time
	now       atomic.Int64 // the time of day at the last Tick, in Unix nanoseconds
	lastCrash atomic.Int64

	mu        sync.Mutex // the goroutine that applies reads the next two fields without it
	replayed  core.Index // entries up to it were in the log before this process started
	through   core.Index // the newest entry that was applied
	from      core.Index
	since     int64 // the time of the first entry after from; zero: there was none
	logTime   int64 // of the entry at through
	installed core.Index
	rows      map[key]*row
	dropped   map[key]*health // of called functions that the script lacks; at most MaxFunctions
	lines     lines

	installedAt time.Time // when this process began to run the script of installed
}

// row has the statistics of a function.
type row struct {
	Function
	timeline  timeline
	health    health
	lastError *Line
}

// NewRecorder returns an empty Recorder.
func NewRecorder() *Recorder {
	r := &Recorder{began: time.Now(), rows: map[key]*row{}, dropped: map[key]*health{}}
	r.lines.sequence = uint64(r.began.UnixMicro()) // so that it rises across restarts
	r.Tick(r.began)
	return r
}

// NewCounter returns a Counter for an interpreter of the script that an entry has installed. A nil
// Recorder returns nil.
func (r *Recorder) NewCounter(s Script, installed core.Index) *Counter {
	if r == nil {
		return nil
	}
	return &Counter{recorder: r, script: s, installed: installed, tallies: map[key]*tally{}}
}

// Tick sets the time of the queries that follow. It is called several times a second.
func (r *Recorder) Tick(now time.Time) { r.now.Store(now.UnixNano()) }

// Replay says that the entries up to an index are replayed, before any is. They are not counted.
// Their lines and crashes are recorded, with the time of the log.
func (r *Recorder) Replay(last core.Index) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replayed, r.from = last, last
}

// Install says that another script runs. Crashes of earlier ones no longer count for Crashing, and
// the functions that it lacks make room for others.
func (r *Recorder) Install(s Script, index core.Index) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if index <= r.installed { // the state was set back, and the entries are applied again
		return
	}
	r.installed, r.installedAt = index, time.Now()
	maps.DeleteFunc(r.dropped, func(k key, h *health) bool {
		*h = h.next(r.timeOf(k.kind, r.now.Load()))
		return h.earlier.Calls == 0 || s.Declares(k.kind, k.name)
	})
	maps.DeleteFunc(r.rows, func(k key, w *row) bool {
		w.health = w.health.next(r.timeOf(k.kind, r.now.Load()))
		isDropped := k.name != Other && !s.Declares(k.kind, k.name)
		if isDropped && len(r.dropped) < MaxFunctions {
			r.dropped[k] = new(w.health)
		}
		return isDropped
	})
}

// ScriptAge returns the time since Install has named the running script, or zero.
func (r *Recorder) ScriptAge() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.installed == 0 {
		return 0
	}
	return time.Since(r.installedAt)
}

// Restore says that the state is now that of a snapshot. If the replica has not applied all entries
// before it, the counts of logged calls begin anew.
func (r *Recorder) Restore(at core.Index) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if at <= r.through {
		return
	}
	r.through, r.lines.lostIndex = at, at
	if at > r.from {
		r.from, r.since = at, 0
		maps.DeleteFunc(r.rows, func(k key, _ *row) bool { return k.kind.IsLogged() })
		maps.DeleteFunc(r.dropped, func(k key, _ *health) bool { return k.kind.IsLogged() })
	}
}

// take moves the counts of a Counter here. isWhole says that its entry, if any, has ended.
func (r *Recorder) take(c *Counter, isWhole bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.index == 0 || c.index > r.through { // else the state was set back
		r.record(c)
	}
	if isWhole && c.index > r.through {
		r.through, r.logTime = c.index, c.time
	}
	for _, t := range c.changed {
		t.calls, t.steps, t.maxSteps, t.streak = 0, 0, 0, 0
	}
	clear(c.events)
	c.changed, c.events, c.lost = c.changed[:0], c.events[:0], false
}

func (r *Recorder) record(c *Counter) {
	at, counts := r.now.Load(), c.index == 0 || c.index > r.replayed
	if c.index != 0 {
		at = c.time
		if counts && r.since == 0 {
			r.since = c.first
		}
	}
	isCurrent := c.installed == r.installed
	for i := range c.events {
		e := &c.events[i]
		w := r.rowOf(e.of.key)
		if counts && !e.isNote {
			w.countEvent(e, at)
		}
		if e.isRejection && isCurrent {
			r.countRejection(w, e, at)
		}
		if e.line != nil {
			r.lines.add(e.line)
		}
		if e.line == nil || e.line.Code == "" || e.isNote {
			continue
		}
		w.lastError = e.line
		if isCurrent {
			w.health.crashed(at)
			r.lastCrash.Store(max(r.lastCrash.Load(), at))
		}
	}
	for _, t := range c.changed {
		w := r.rowOf(t.key)
		if counts {
			w.Calls, w.Steps, w.MaxSteps = w.Calls+t.calls, w.Steps+t.steps, max(w.MaxSteps, t.maxSteps)
			w.timeline.at(at).Calls += t.calls
		}
		if isCurrent {
			w.health.called(t, at)
		}
	}
	if c.lost {
		r.lines.lose(c.index)
	}
}

// countRejection counts a rejection under the name that was called. w is the row of the event.
func (r *Recorder) countRejection(w *row, e *event, at int64) {
	if h := r.dropped[key{e.unknown, e.of.kind}]; h != nil {
		h.turnedAway(at)
	} else {
		w.health.rejected(at)
	}
}

func (r *Recorder) rowOf(k key) *row {
	w := r.rows[k]
	switch {
	case w != nil:
	case k.name != Other && len(r.rows) >= MaxFunctions:
		return r.rowOf(key{Other, k.kind})
	default:
		w = &row{Function: Function{Name: k.name, Kind: k.kind}}
		r.rows[k] = w
	}
	return w
}

func (w *row) countEvent(e *event, at int64) {
	switch p := w.timeline.at(at); {
	case e.weight > 0:
		w.Latency.add(e.took, uint64(e.weight))
		p.Timed, p.NS = p.Timed+uint64(e.weight), p.NS+uint64(e.weight)*uint64(e.took)
	case e.line == nil:
		w.refuse(e.code, 1)
		p.Refusals++
	case e.line.Code != "":
		w.Crashes++
		p.Crashes++
	}
}

// Report returns the counts of this replica. Its timelines have the calls of one function, or of
// all if that is empty.
func (r *Recorder) Report(function string) Replica {
	r.mu.Lock()
	defer r.mu.Unlock()
	report := Replica{
		From: r.from + 1, Through: r.through, Started: r.began.UTC(), Functions: r.functions(),
	}
	if r.since != 0 {
		report.Since = time.Unix(0, r.since).UTC()
	}
	for k, w := range r.rows {
		switch {
		case function != "" && k.name != function:
		case k.kind.IsLogged():
			report.Logged = addPoints(report.Logged, w.timeline)
		default:
			report.Queries = addPoints(report.Queries, w.timeline)
		}
	}
	return report
}

// Functions returns the functions of Report.
func (r *Recorder) Functions() []Function {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.functions()
}

func (r *Recorder) functions() (list []Function) {
	for k, w := range r.rows {
		f := w.Function
		f.Codes = maps.Clone(f.Codes)
		_, f.IsCrashing = w.health.verdict(r.timeOf(k.kind, r.now.Load()))
		list = append(list, f)
	}
	sortFunctions(list)
	return list
}

// timeOf returns the present for calls of a kind.
func (r *Recorder) timeOf(k Kind, now int64) int64 {
	if k.IsLogged() {
		return max(now, r.logTime)
	}
	return now
}
