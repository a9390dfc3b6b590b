package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/scripting"
)

// trialBytes bounds the entries that a trial reads at a time.
const trialBytes = 1 << 20

// trial is a machine that is tried on data which may be another's.
type trial struct {
	core.StateMachine
	hasData    bool          // it was given a snapshot or a command
	understood bool          // it has accepted a command
	refusal    *core.Failure // the failure of the first command that it refused
}

// restore reads the body of a snapshot.
func (t *trial) restore(body io.Reader) error {
	t.hasData = true
	return session.Wrap(t).Restore(body)
}

// replay applies the log until the machine understands a command. It then undoes the command,
// because a plugin may return the same machine when it is opened again. Errors: doubt, and
// those of the store.
func (t *trial) replay(store core.Store, state core.State) error {
	var initial bytes.Buffer
	snapshot, err := t.Snapshot()
	if err == nil {
		_, err = snapshot.WriteTo(&initial)
		snapshot.Release()
	}
	if err != nil {
		return doubtOf("it cannot take a snapshot", err)
	}
	if err = t.apply(store, state); err != nil {
		return err
	}
	if t.understood {
		if err := t.Restore(&initial); err != nil {
			return doubtOf("it cannot read its own snapshot", err)
		}
	}
	if !t.understood && t.refusal != nil {
		return doubt(fmt.Sprintf("it refuses every command of the log (%.200v)", t.refusal))
	}
	return nil
}

func (t *trial) apply(store core.Store, state core.State) error {
	sessions := session.Wrap(t)
	for next := state.Start.Index + 1; next <= state.Last.Index && !t.understood; {
		entries, err := store.Entries(nil, core.DefaultGroup, next, state.Last.Index+1, trialBytes)
		if err != nil {
			return fmt.Errorf("read the log: %w", err)
		}
		next += core.Index(len(entries))
		entries = slices.DeleteFunc(entries, func(e core.Entry) bool {
			return e.Kind != core.EntryCommand && e.Kind != core.EntrySession
		})
		if _, err := sessions.Apply(nil, entries); err != nil && !errors.Is(err, errUnderstood) {
			return doubtOf("it cannot apply the log", err)
		}
	}
	return nil
}

// errUnderstood ends a trial.
var errUnderstood = errors.New("the machine accepted a command")

// Apply implements core.StateMachine. A machine in Go understands a command if that succeeds, a
// script if it has the command. A log of the Lua machine begins with the script.
func (t *trial) Apply(dst []core.Result, entries []core.Entry) (_ []core.Result, err error) {
	lua := replicas.ScriptOf(t.StateMachine).Local
	isLua := lua != nil
	for i := range entries {
		t.hasData = true
		installs := isLua && !lua.Ready()
		if dst, err = t.StateMachine.Apply(dst, entries[i:i+1]); err != nil {
			return dst, err
		}
		switch f := dst[len(dst)-1].Failure; {
		case installs && f != nil && f.Code != scripting.Refused:
			return dst, doubt("the log does not begin with a script")
		case installs, isLua && f != nil && f.Code == scripting.Installed:
		case f == nil, isLua && f.Code != scripting.UnknownCommand && f.Code != scripting.BadArguments:
			t.understood = true
			return dst, errUnderstood
		case t.refusal == nil:
			t.refusal = f
		}
	}
	return dst, nil
}
