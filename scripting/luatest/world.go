package luatest

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// StartTime is the first result of ctx.time(), in milliseconds: the first of January 2026. Only
// advance changes the time.
const StartTime = 1_767_225_600_000

// maxEvents is the maximum number of events that are kept.
const maxEvents = 100_000

// The limits of one advance, as timers can set further timers for the same time.
const (
	maxFirings = 100_000 // entries
	maxAtOnce  = 100     // entries with the same time
)

// world is a machine with its log.
type world struct {
	file     *File
	profile  *lua.Profile // may be nil
	output   printer      // may be nil
	machine  *scripting.Machine
	index    core.Index
	now      int64 // milliseconds
	client   uint64
	user     caller
	services *Services // for drawAnswer; nil: not needed yet
	events   []scripting.Event
	broken   error // the first broken invariant or loss of keys; pcall in a test cannot hide it

	// The timers that have crashed and those that have failed otherwise, until they are reported or
	// a test reads them. A held timer is listed again for each retry.
	crashes, failedTimers []scripting.FailedTimer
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
	return entry, result, err
}

// entry returns the next entry of the log.
func (w *world) entry(data []byte) core.Entry {
	w.index++
	return core.Entry{
		Position: core.Position{Term: 1, Index: w.index}, Kind: core.EntryCommand,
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
// calls after with every entry that it appends.
func (w *world) advance(to int64, after func(core.Entry, core.Result) error) error {
	return w.advanceBy(to, func() error {
		entry, result, err := w.append(scripting.Fire())
		if err != nil {
			return err
		}
		return after(entry, result)
	})
}

// advanceBy is advance with a function that appends the entries.
func (w *world) advanceBy(to int64, fire func() error) error {
	for all, atOnce := 0, 0; all < maxFirings && atOnce < maxAtOnce; all, atOnce = all+1, atOnce+1 {
		due, ok := w.machine.NextTimer()
		if !ok || due > to {
			w.now = to
			return nil
		}
		if due > w.now || due == 0 && w.machine.IsWorking() { // that ends by itself
			w.now, atOnce = max(w.now, due), 0
		}
		if err := fire(); err != nil {
			return err
		}
	}
	return fmt.Errorf("timers fire at %d ms and endlessly set new ones", w.now)
}

// The limits of following timers after a test or a workload, as each can set the next one.
const (
	maxDrained    = 200                         // responses, and times in any case
	maxDrainedMs  = 10 * 365 * 24 * 3600 * 1000 // ten years
	timesPerTimer = 5                           // with its successors or its retries
	maxFollowed   = 10_000                      // timers that add their times
)

// TimesToFollow returns at how many times the timers of a machine fire after a test or a workload.
// It grows with the pending timers, so that these leave times for the timers that they set.
func TimesToFollow(m *scripting.Machine) int {
	query, _ := scripting.EncodeCall(reserved.Timers, 0) // a number can be encoded
	list, _ := queryAs[map[string]any](m, query)         // it fails only for wrong arguments
	pending, _ := strconv.Atoi(fmt.Sprint(list["count"]))
	return maxDrained + timesPerTimer*min(pending, maxFollowed)
}

// dueTimes yields the time of the next timer, within these limits. The caller advances to it.
func (w *world) dueTimes(yield func(int64) bool) {
	end := w.now + maxDrainedMs
	for range TimesToFollow(w.machine) {
		due, ok := w.machine.NextTimer()
		if !ok || due > end || !yield(max(due, w.now)) {
			return
		}
	}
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
