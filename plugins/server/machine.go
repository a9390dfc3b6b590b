package server

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/scripting"
)

// machineDir returns Env.Dir of the machine. Releases up to 0.8 used the store's directory. A
// machine keeps that directory until prepareMachineDir has found none of its files there.
func (c Config) machineDir() string {
	own := nodedir.Machine(c.Dir)
	_, missing := os.Stat(own)
	if hasLog, _ := nodedir.HasFiles(vfs.OS(), c.storeDir()); hasLog && missing != nil {
		return c.storeDir()
	}
	return own
}

func (c Config) openMachine() (core.StateMachine, error) {
	env := c.env()
	env.Dir = c.machineDir()
	return plugins.OpenMachine(c.Machine.Name, env, c.Machine.Options)
}

// prepareMachineDir gives a machine in Go a directory of its own, unless it may have files in dir,
// the result of machineDir before the store was opened. It refuses such files: the state is rebuilt
// from the snapshot and the log, so a state in files would get commands twice.
func prepareMachineDir(c Config, dir string, store core.Store) error {
	owner, knowsFiles := core.As[core.OwningStore](store)
	isShared := dir == c.storeDir()
	isUnknown := isShared && !knowsFiles
	if c.Machine.Name == defaults.Machine || isUnknown {
		return nil
	}
	files, _ := os.ReadDir(dir) // it may not exist yet
	for _, f := range files {
		isOfStore := isShared && owner.OwnsFile(f.Name())
		if !isOfStore && !vfs.IsIncidental(f.Name()) {
			return mismatch("Machine", "machine %s has left files in Env.Dir, such as %s, and a state in "+
				"files would get commands twice; keep the state in memory, and move those files away",
				c.Machine.Name, filepath.Join(dir, f.Name()))
		}
	}
	if err := c.fs().MkdirAll(nodedir.Machine(c.Dir)); err != nil {
		return fmt.Errorf("create the directory of the machine: %w", err)
	}
	return nil
}

// checkMachine checks that the data of the directory are those of the configured machine. Another
// machine would run on them, and replace them at its next snapshot. A log without entries fits any
// machine, so that a node which its peers have refused can be started again with the right one.
// Errors: *ConfigError, and those of the store and the snapshots.
func checkMachine(c Config, recorded string, store core.Store, snapshots core.Snapshots) error {
	if recorded == c.Machine.Name {
		return nil
	}
	state, err := store.State(core.DefaultGroup)
	switch {
	case errors.Is(err, core.ErrNoGroup), err == nil && state.Last.Index == 0:
		return nil
	case err != nil:
		return fmt.Errorf("read the log: %w", err)
	}
	path := filepath.Join(c.Dir, nodedir.IdentityName)
	if recorded != "" {
		return mismatch("Machine", "%s: the data belong to machine %s, but this node is configured "+
			"for %s; set %s to %s", path, recorded, c.Machine.Name, Field("Machine"), recorded)
	}
	err = recognize(c, storedData{store, snapshots, state})
	if doubt, ok := errors.AsType[doubt](err); ok {
		return mismatch("Machine", "%s names no machine, and the data do not look like those of machine "+
			"%s: %s. Set %s to the machine that wrote them; if that is %s, add \"machine\": %q to the "+
			"file, and remove its field crc64 if it has one",
			path, c.Machine.Name, string(doubt), Field("Machine"), c.Machine.Name, c.Machine.Name)
	}
	return err
}

// doubt is a reason to believe that data belong to another machine.
type doubt string

func (d doubt) Error() string { return string(d) }

// recognize lets the configured machine read the data of an earlier version, which did not record
// its machine. A machine in Go may accept any bytes, so the Lua machine must not recognize them,
// too. Errors: doubt.
func recognize(c Config, data storedData) error {
	machine, err := c.openMachine()
	if err != nil {
		return err
	}
	if replicas.ScriptOf(machine).Local != nil {
		return closeAll(data.try(&trial{StateMachine: machine}), machine)
	}
	lua, err := scripting.NewEmpty(scripting.KV(), scripting.Config{})
	if err != nil {
		return closeAll(err, machine)
	}
	t := &trial{StateMachine: lua}
	if err = data.try(t); err == nil && t.hasData || needsOtherProgram(err) {
		return closeAll(doubt("they are those of a Lua script"), lua, machine)
	}
	return closeAll(data.try(&trial{StateMachine: machine}), lua, machine)
}

// storedData are the log and the snapshot of core.DefaultGroup.
type storedData struct {
	store     core.Store
	snapshots core.Snapshots
	state     core.State
}

// try lets a machine read the snapshot or, if there is none, the log up to the first command that
// it understands. Errors: doubt.
func (d storedData) try(t *trial) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = doubt(fmt.Sprintf("it panics on them (%v)", r))
		}
	}()
	state := d.state
	if state.Snapshot.Size == 0 {
		return t.replay(d.store, state)
	}
	body, err := d.snapshots.Open(core.DefaultGroup, state.Snapshot.Position)
	if err != nil {
		return fmt.Errorf("open snapshot %v: %w", state.Snapshot.Position, err)
	}
	defer body.Close()
	if err = t.restore(io.NewSectionReader(body, 0, body.Size())); err == nil {
		return nil
	}
	if _, damage := io.Copy(io.Discard, io.NewSectionReader(body, 0, body.Size())); damage != nil {
		return fmt.Errorf("read snapshot %v: %w", state.Snapshot.Position, damage)
	}
	return doubtOf("it cannot read the snapshot", err)
}

// doubtOf converts an error of a machine to a doubt, unless a newer program could read the data.
func doubtOf(what string, err error) error {
	if _, ok := errors.AsType[doubt](err); ok || needsOtherProgram(err) {
		return err
	}
	return doubt(fmt.Sprintf("%s (%v)", what, err))
}

// needsOtherProgram reports whether an error is that of a script which another program can run.
func needsOtherProgram(err error) bool {
	return errors.Is(err, scripting.ErrLanguage) || errors.Is(err, scripting.ErrLibrary)
}

// contractOf returns the contract of this node's replica of a group. It is empty without one.
func (p *parts) contractOf(g core.GroupID) *session.Contract { return p.replicas.Get(g).Contract() }
