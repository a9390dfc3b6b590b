package scripting

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// Snapshot freezes the state in constant time; see core.StateMachine.
func (m *Machine) Snapshot() (core.Snapshot, error) {
	s := &snapshot{
		installed: m.installed.Load(), View: m.space.View(), effects: m.effects.Space().View(),
		guard: m.guard.Append(nil), limit: m.Limit().append(nil),
	}
	if m.isEmptied() {
		s.emptied = []byte(emptiedMark)
	}
	return s, nil
}

type snapshot struct {
	installed *installed.Script
	*state.View
	effects *state.View

	emptied, guard, limit []byte // what follows the effects; each may be empty
}

// WithoutUndo returns s without the guard of an undo; see the same method in package session.
func (s *snapshot) WithoutUndo() core.Snapshot {
	rest := *s
	rest.guard = nil
	return &rest
}

// Release lets go of the state.
func (s *snapshot) Release() {
	s.View.Release()
	s.effects.Release()
}

// WriteTo writes head, collections, effects, and perhaps emptiedMark, the guard of an undo and the
// size limit.
func (s *snapshot) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(s.installed.Head)
	if err != nil {
		return int64(n), err
	}
	rest, err := s.View.WriteTo(w)
	if err != nil {
		return int64(n) + rest, err
	}
	last, err := s.effects.WriteTo(w)
	rest += int64(n) + last
	tail := slices.Concat(s.emptied, s.guard, s.limit)
	if err != nil || len(tail) == 0 {
		return rest, err
	}
	n, err = w.Write(tail)
	return rest + int64(n), err
}

// Restore replaces script and state by what a snapshot holds; see core.StateMachine. Everything is
// checked before anything is replaced. Errors: core.ErrCorrupt, ErrLanguage, ErrLibrary, or the
// reader's own.
func (m *Machine) Restore(r io.Reader) error {
	in := bufio.NewReaderSize(r, 64<<10)
	next, s, err := installed.ReadHead(in, m.config.Readers, m.installed.Load().Open)
	if err != nil {
		return err
	}
	space, err := state.Read(in)
	if err == nil {
		err = checkNames(s.Names(), space)
	}
	if err == nil {
		err = checkRestoredZones(s, space)
	}
	if err != nil {
		return refused(err)
	}
	if err := sortRestored(s, space); err != nil {
		return refused(err)
	}
	events, err := effects.Read(in, script.CheckCall)
	if err != nil {
		return refused(err)
	}
	isEmptied := readEmptiedMark(in)
	guard, err := undo.ReadGuard(in)
	if err != nil {
		return refused(err)
	}
	limit, err := readSizeLimit(in)
	if err != nil {
		return err
	}
	m.SetLimit(limit)
	m.SetHadRows(isEmptied)
	m.activate(next, s, space)
	m.guard = guard
	m.hookCommits()
	m.noteRows()
	m.linked.addRestored(next)
	m.last = core.Entry{}
	m.time.Store(0)
	m.observers.Forget()
	m.effects.Replace(events)
	m.notify()
	return nil
}

// checkNames makes sure that a Space is arranged as Arrange would for the declared collections.
func checkNames(declared []string, space *state.Space) error {
	names, live := space.Names(), space.Live()
	if len(names) < len(declared) || !slices.Equal(names[:len(declared)], declared) {
		return fmt.Errorf("%w: collections %q, want %q", state.ErrFormat, names, declared)
	}
	for i, name := range names {
		if slices.Contains(names[:i], name) || i >= len(declared) && live.Len(i) == 0 {
			return fmt.Errorf("%w: the collection %q stands there twice or for nothing", state.ErrFormat,
				name)
		}
	}
	return nil
}

// refused converts an error of state.Read to one of Restore.
func refused(err error) error {
	if errors.Is(err, state.ErrFormat) {
		return fmt.Errorf("restore: %w: %w", core.ErrCorrupt, err)
	}
	return fmt.Errorf("restore: %w", err)
}
