package gomachine

import (
	"fmt"
	"log/slog"
	"reflect"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/gocodec"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

const (
	// smallState is the size up to which the state is encoded after each call of Apply.
	smallState = 16 << 10
	// A larger state is encoded at the latest after so many commands, or bytes of them.
	maxJournal      = 1024
	maxJournalBytes = 16 << 20
)

// machine is the core.StateMachine of a Spec.
//
// Invariant: between two commands, state equals saved after the commands of journal.
type machine struct {
	description core.Description
	functions   map[functionKey]*function
	codec       *gocodec.State
	log         *slog.Logger
	initial     []byte         // Spec.State, encoded
	fields      gocodec.Fields // of initial

	state        reflect.Value // addressable
	saved        []byte        // never modified, because snapshots share it
	digest       uint64        // the digest of saved; zero: not computed yet
	journal      []command     // commands that succeeded since saved
	journalBytes int
	ignoresJSON  bool // the feature level is below core.LevelJSONTags
	hasWarned    bool // a state that does not survive a restore was reported

	growth growth
	held   held

	executing current.Executing
}

type command struct {
	ctx  Context
	data []byte

	ignoresJSON bool // as the machine did when it first ran the command
}

// SetLevel sets the feature level of the group for the following entries.
func (m *machine) SetLevel(level core.FeatureLevel) { m.ignoresJSON = level < core.LevelJSONTags }

// Apply implements core.StateMachine.
func (m *machine) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	return m.ApplyAs(dst, entries, make([]string, len(entries)))
}

// ApplyAs implements core.UserApplier.
func (m *machine) ApplyAs(
	dst []core.Result, entries []core.Entry, users []string,
) ([]core.Result, error) {
	for i, e := range entries {
		ctx := Context{time.Unix(0, e.Time).UTC().Truncate(time.Millisecond), e.Index, users[i]}
		r, err := m.apply(command{ctx, e.Data, m.ignoresJSON})
		if err != nil {
			return dst, fmt.Errorf("machine %s, entry %d: %w", m.description.Name, e.Index, err)
		}
		dst = append(dst, r)
	}
	if len(m.saved) <= smallState {
		return dst, m.flush()
	}
	return dst, nil
}

func (m *machine) apply(c command) (core.Result, error) {
	r, hasRun := m.run(c, false)
	switch {
	case !hasRun:
		return r, nil
	case r.Failure != nil:
		return r, m.undo()
	}
	m.journal, m.journalBytes = append(m.journal, c), m.journalBytes+len(c.data)
	m.held.journal.Store(int64(m.journalBytes))
	if len(m.journal) >= maxJournal || m.journalBytes >= maxJournalBytes {
		return r, m.flush()
	}
	return r, nil
}

// Query implements core.StateMachine.
func (m *machine) Query(request []byte) core.Result {
	r, _ := m.run(command{data: request}, true)
	return r
}

// run answers a request, and reports whether a function has run for it.
func (m *machine) run(request command, isQuery bool) (_ core.Result, hasRun bool) {
	c, err := script.OpenCall(request.data)
	if err != nil {
		return script.Failed(script.BadArguments, err.Error()), false
	}
	f := m.functions[functionKey{string(c.Name), isQuery}]
	if f == nil {
		return m.other(string(c.Name), isQuery), false
	}
	args, err := f.arguments(request, c)
	if err != nil {
		return script.Failed(script.BadArguments, err.Error()), false
	}
	r, d := m.call(f, request.ctx, args)
	if d == nil {
		return r, true
	}
	what := fmt.Sprintf("the %s %s %s", kindOf(isQuery), f.Name, d.what)
	m.log.Error(what, "cause", d.cause, "stack", string(d.stack))
	if isQuery {
		return script.Failed(script.Error, fmt.Sprintf("%s: %v", what, d.cause)), true
	}
	return script.Failed(script.Error, what+"; it was undone, and the log of the node says why"), true
}

// undo returns to the state after the last command that has succeeded.
func (m *machine) undo() (err error) {
	if m.state, err = m.codec.Decode(m.saved); err != nil {
		return fmt.Errorf("decode state: %w", err)
	}
	for _, c := range m.journal {
		if r, _ := m.run(c, false); r.Failure != nil {
			return fmt.Errorf("the command of entry %d is not deterministic: repeated, it fails with %v",
				c.ctx.Index, r.Failure)
		}
	}
	return nil
}

// Close implements core.StateMachine.
func (m *machine) Close() error { return nil }
