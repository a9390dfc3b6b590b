package luatest

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// StartTime is the first result of ctx.time(), in milliseconds: the first of January 2026. Only
// advance and an outage change the time.
const StartTime = 1_767_225_600_000

// maxEvents is the maximum number of events that are kept.
const maxEvents = 100_000

// The limits of one advance, as timers can set further timers for the same time.
const (
	maxFirings = 100_000 // entries
	maxAtOnce  = 100     // entries with the same time

	maxScheduled = 200_000 // entries of a script with schedules: 138 days of minutes
)

// world is a machine with its log.
type world struct {
	file     *File
	profile  *lua.Profile // may be nil
	output   *printer     // may be nil
	machine  *scripting.Machine
	index    core.Index
	outages  core.Term // each has begun a term
	now      int64     // milliseconds
	client   uint64
	user     caller
	services *Services // for drawAnswer; nil: not needed yet
	events   []scripting.Event
	broken   error // the first broken invariant, loss of keys or crashed timeout; pcall cannot hide it

	hasChanged bool // an entry has succeeded

	// The timers that have crashed and those that have failed otherwise, until they are reported or
	// a test reads them. A held timer is listed again for each retry.
	crashes, failedTimers []scripting.FailedTimer

	timeouts    []string // the outcomes of CheckTimeout, until they are counted
	heldTimeout error    // the first call that its timeout has left held, until it is reported
}

// newWorld returns a world with a new machine.
func newWorld(f *File) (*world, error) {
	w := &world{file: f, now: StartTime}
	return w, w.renew()
}

// renew replaces the machine with a new one.
func (w *world) renew() error {
	m, err := w.file.newMachine()
	if err != nil {
		return err
	}
	w.use(m)
	return nil
}

// use replaces the machine.
func (w *world) use(m *scripting.Machine) {
	if w.output != nil {
		m.UsePrinter(w.output)
	}
	w.file.Reach.Watch(m)
	m.OnEvents(func(events []scripting.Event) {
		w.events = append(w.events, events...)
		w.events = w.events[max(0, len(w.events)-maxEvents):]
	})
	m.OnFailedTimer(w.timerFailed)
	m.OnTimeout(w.timedOut)
	m.OnLostKeys(func(l scripting.LostKeys) {
		w.broken = cmp.Or(w.broken, fmt.Errorf("%s: a table has lost keys in this version of the "+
			"language: %s", l.Place, strings.Join(l.Fields, " ")))
	})
	w.close()
	w.machine = m
}

// count makes the machine count in a profile, unless that is nil or another script runs.
func (w *world) count(p *lua.Profile) error {
	running, _ := w.machine.Running()
	w.profile = p
	if p == nil || running.Hash != sha256.Sum256(w.file.Machine.Text) {
		return nil
	}
	return w.machine.Profile(p)
}

func (w *world) close() {
	if w.machine != nil {
		w.machine.Close()
	}
}

// append appends an entry to the log and applies it.
func (w *world) append(data []byte) (core.Entry, core.Result, error) {
	entry := w.entry(data)
	result, err := w.apply(entry)
	w.hasChanged = w.hasChanged || result.Failure == nil
	return entry, result, err
}

// entry returns the next entry of the log.
func (w *world) entry(data []byte) core.Entry {
	w.index++
	return core.Entry{
		Position: core.Position{Term: 1 + w.outages, Index: w.index}, Kind: core.EntryCommand,
		Time: w.now * 1e6, Client: w.client, Data: data,
	}
}

// apply applies an entry.
func (w *world) apply(entry core.Entry) (core.Result, error) {
	results, err := w.machine.ApplyWithClaims(nil, []core.Entry{entry}, []string{w.user.name},
		[]string{w.user.claims})
	if err != nil {
		return core.Result{}, fmt.Errorf("apply entry %d: %w", entry.Index, err)
	}
	return results[0], nil
}

// advance advances the time, and fires the timers that are due until then, each at its time. It
// calls after with every entry that it appends. If the script has schedules, the clock passes over
// their times after maxScheduled entries.
func (w *world) advance(to int64, after func(core.Entry, core.Result) error) error {
	fire := func() error {
		entry, result, err := w.append(scripting.Fire())
		if err != nil {
			return err
		}
		return after(entry, result)
	}
	if due, ok := w.machine.NextTimer(); !ok || due > to || len(schedulesOf(w.machine)) == 0 {
		return w.advanceBy(to, fire)
	}
	if isDone, err := w.advanceUpTo(maxScheduled, to, fire); isDone || err != nil {
		return err
	}
	w.file.Reach.noteLeap()
	return w.pass(to, after)
}

// advanceBy is advance with a function that appends the entries, and fires all at their times.
func (w *world) advanceBy(to int64, fire func() error) error {
	isDone, err := w.advanceUpTo(maxFirings, to, fire)
	if !isDone && err == nil {
		return endlessAt(w.now)
	}
	return err
}

// advanceUpTo is advanceBy with at most so many entries. It reports whether these were enough.
func (w *world) advanceUpTo(entries int, to int64, fire func() error) (bool, error) {
	for all, atOnce := 0, 0; all < entries; all, atOnce = all+1, atOnce+1 {
		due, ok := w.machine.NextTimer()
		if !ok || due > to {
			w.now = to
			return true, nil
		}
		if due > w.now || due == 0 && w.machine.IsWorking() { // that ends by itself
			w.now, atOnce = max(w.now, due), 0
		}
		if atOnce == maxAtOnce {
			return false, endlessAt(w.now)
		}
		if err := fire(); err != nil {
			return false, err
		}
	}
	return false, nil
}

// snapshot returns a snapshot of the machine.
func (w *world) snapshot() ([]byte, error) {
	s, err := w.machine.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("take a snapshot: %w", err)
	}
	defer s.Release()
	var body bytes.Buffer
	if _, err := s.WriteTo(&body); err != nil {
		return nil, fmt.Errorf("write a snapshot: %w", err)
	}
	return body.Bytes(), nil
}

// restore replaces the machine with one restored from its snapshot.
func (w *world) restore() error {
	body, err := w.snapshot()
	if err != nil {
		return err
	}
	before := w.machine.Digest()
	if err := w.renew(); err != nil {
		return err
	}
	if err := w.machine.Restore(bytes.NewReader(body)); err != nil {
		return fmt.Errorf("restore a snapshot: %w", err)
	}
	if err := w.count(w.profile); err != nil {
		return err
	}
	after, err := w.snapshot()
	if err == nil && (!bytes.Equal(after, body) || w.machine.Digest() != before) {
		err = fmt.Errorf("the restored state has digest %016x and %d bytes, want %016x and %d bytes",
			w.machine.Digest(), len(after), before, len(body))
	}
	return err
}

// invariant runs the invariant of the machine, and returns w.broken.
func (w *world) invariant() error {
	if f := w.machine.Invariant(); f != nil && w.broken == nil {
		w.broken = fmt.Errorf("the invariant does not hold: %w", f)
	}
	return w.broken
}

// language returns the version of the language in which the script runs.
func (w *world) language() uint32 {
	running, _ := w.machine.Running()
	return running.Language
}
