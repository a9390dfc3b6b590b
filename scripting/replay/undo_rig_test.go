package replay

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// undoRig is a node with its log.
type undoRig struct {
	t       testing.TB
	node    *scripting.Machine
	source  scripting.Source // the last one that was installed
	entries []core.Entry
	users   []string // of each entry
	now     int64    // in milliseconds
	user    string
	level   core.FeatureLevel // of new machines; zero: the newest
}

func newUndoRig(t testing.TB, text string, language uint32) *undoRig {
	r := &undoRig{t: t, now: 1_900_000_000_000}
	r.source = scripting.Source{Name: "s.lua", Text: []byte(text)}
	r.node = r.newMachine()
	r.succeed(r.encoded(scripting.EncodeInstallIn(r.source, language)))
	return r
}

func (r *undoRig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *undoRig) encoded(data []byte, err error) []byte {
	r.t.Helper()
	r.check(err)
	return data
}

func (r *undoRig) newMachine() *scripting.Machine {
	m, err := scripting.NewEmpty(scripting.Source{Name: "e.lua", Text: []byte(
		`return { name = "e", version = 1, commands = { e = function() end } }`,
	)}, scripting.Config{Readers: 1})
	r.check(err)
	m.SetLevel(cmp.Or(r.level, core.NewestFeatureLevel()))
	return m
}

// restored returns a new machine with the state of a snapshot of m.
func (r *undoRig) restored(m *scripting.Machine) *scripting.Machine {
	s, err := m.Snapshot()
	r.check(err)
	defer s.Release()
	var b bytes.Buffer
	_, err = s.WriteTo(&b)
	r.check(err)
	next := r.newMachine()
	r.check(next.Restore(&b))
	return next
}

func (r *undoRig) last() core.Index { return core.Index(len(r.entries)) }

// play applies the entries after lo up to hi to a machine, and returns the last result.
func (r *undoRig) play(m *scripting.Machine, lo, hi core.Index) core.Result {
	results, err := m.ApplyAs(nil, r.entries[lo:hi], r.users[lo:hi])
	r.check(err)
	return results[len(results)-1]
}

// send appends a command to the log, and applies it.
func (r *undoRig) send(data []byte) core.Result {
	r.entries = append(r.entries, core.Entry{
		Position: core.Position{Term: 1, Index: r.last() + 1}, Kind: core.EntryCommand,
		Time: r.now * 1e6, Data: data,
	})
	r.users = append(r.users, r.user)
	return r.play(r.node, r.last()-1, r.last())
}

func (r *undoRig) succeed(data []byte) core.Index {
	r.t.Helper()
	if f := r.send(data).Failure; f != nil {
		r.t.Fatalf("entry %d: %v", r.last(), f)
	}
	return r.last()
}

func (r *undoRig) call(name string, args ...any) core.Index {
	r.t.Helper()
	return r.succeed(r.encoded(scripting.EncodeCallIn(scripting.NewestLanguage, name, args...)))
}

func (r *undoRig) push(text string) core.Index {
	r.t.Helper()
	from := sha256.Sum256(r.source.Text)
	r.source.Text = []byte(text)
	return r.succeed(r.encoded(scripting.EncodePushIn(r.source, from, scripting.NewestLanguage)))
}

func (r *undoRig) query(name string, args ...any) any {
	r.t.Helper()
	result := r.node.Query(r.encoded(scripting.EncodeCall(name, args...)))
	if result.Failure != nil {
		r.t.Fatalf("%s: %v", name, result.Failure)
	}
	v, err := value.ToAny(result.Value)
	r.check(err)
	return v
}

// undoRun is a client that replays the log of a rig.
type undoRun struct {
	*Undo
	rig    *undoRig
	copy   *scripting.Machine
	played core.Index

	send func([]byte) core.Result // default: that of the rig
	// pause, if not nil, is called before each command. The run is interrupted if it returns false.
	pause func(isRestore bool) bool
}

// begin returns a run that has played the whole log.
func (r *undoRig) begin(s Selection) *undoRun {
	c := &undoRun{rig: r, copy: r.newMachine(), played: s.From - 1, send: r.send}
	r.play(c.copy, 0, c.played)
	c.Undo = NewUndo(c.copy, s)
	c.catchUp(r.last())
	return c
}

func (c *undoRun) catchUp(index core.Index) {
	for ; c.played < index; c.played++ {
		c.Next(&c.rig.entries[c.played])
		c.rig.play(c.copy, c.played, c.played+1)
	}
}

func (c *undoRun) plan() (Plan, error) { return c.Plan(c.rig.now * 1e6) }

// carryOut takes the steps of a plan as tidelock does. isDone is false after an interruption.
func (c *undoRun) carryOut(p Plan, skips bool) (isDone bool, _ error) {
	if p.Changed > 0 && !skips {
		return false, ErrChanged
	}
	for {
		guard, err := c.Guard()
		if err == nil && guard == nil && !skips && c.HasChanged() {
			err = ErrChanged
		}
		if guard == nil || c.pause != nil && !c.pause(false) {
			return guard == nil && err == nil, err
		}
		if f := c.send(guard).Failure; f != nil {
			return false, f
		}
		c.catchUp(c.rig.last())
		restore, err := c.Restore(c.played, skips)
		if err != nil || c.pause != nil && !c.pause(true) {
			return false, err
		}
		if f := c.send(restore).Failure; f == nil {
			c.catchUp(c.rig.last())
		} else if !IsRepeatable(f) {
			return false, f
		}
	}
}

// finish plans and carries out an undo, and returns how far it has come.
func (c *undoRun) finish(skips bool) (Plan, error) {
	p, err := c.plan()
	if err != nil {
		return p, err
	}
	_, err = c.carryOut(p, skips)
	return c.Progress(), err
}
