package luatest

import (
	"fmt"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// source reads the script that the first argument names, beside the test file. Without one, it is
// the tested machine.
func (r *run) source(what string) scripting.Source {
	f, name := r.world.file, r.arg(0)
	if name.IsNil() {
		return f.Machine
	}
	if !name.IsString() || !filepath.IsLocal(name.Text()) {
		r.raise("%s: want a file in the directory of the test or below it, got %s", what, r.shown(name))
	}
	r.frame.Charge(restoreSteps, 0)
	src, err := scripting.ReadSource(filepath.Join(filepath.Dir(f.Path), name.Text()))
	if err != nil {
		r.raise("%s: %s", what, err)
	}
	return src
}

// start is t.start(file): the test begins with another version of the script.
func (r *run) start() []lua.Value {
	if r.index > 0 {
		r.raise("t.start must come before the first command")
	}
	m, err := r.world.file.asEarlier(r.source("t.start")).newMachine()
	if err != nil {
		r.raise("t.start: %s", err)
	}
	r.use(m)
	r.replaced()
	return nil
}

// push is t.push(file): it installs the script as tidelock script push does. The conversions of
// large maps then wait for t.step or t.advance.
func (r *run) push() []lua.Value {
	data, err := r.preparePush(r.source("t.push"), func() error {
		r.enter("t.push", scripting.Fire())
		return nil
	})
	if err != nil {
		r.raise("t.push: %s", err)
	}
	result := r.entered("t.push", data)
	if _, err := r.notePush(result); err != nil {
		r.raise("t.push: %s", err)
	}
	r.replaced()
	return nil
}

// rollback is t.rollback(discard...).
func (r *run) rollback() []lua.Value {
	var discard []string
	for _, v := range r.args {
		if !v.IsString() {
			r.raise("t.rollback: want fields or collections to discard, got %s", r.shown(v))
		}
		discard = append(discard, v.Text())
	}
	data, err := r.rollbackCommand(discard...)
	if err != nil {
		r.raise("t.rollback: %s", err)
	}
	r.enter("t.rollback", data)
	r.replaced()
	return nil
}

// replaced is called after another script has taken over.
func (r *run) replaced() {
	r.commands = r.machine.Commands()
	if err := r.count(r.profile); err != nil {
		r.raise("%s", err)
	}
}

// step is t.step(): it takes one step of a conversion, and returns whether another is due.
func (r *run) step() []lua.Value {
	r.enter("t.step", scripting.Fire())
	if err := r.stoppedConversion(); err != nil {
		r.raise("t.step: %s", err)
	}
	due, ok := r.machine.NextTimer()
	return r.frame.Give(lua.Bool(ok && due <= r.now))
}

// stoppedConversion returns an error if a conversion has failed for a row.
func (w *world) stoppedConversion() error {
	if len(w.machine.StoppedConversions()) == 0 {
		return nil
	}
	data, _ := scripting.EncodeProgress() // it has no arguments
	return fmt.Errorf("a conversion has stopped: %s", show(w.machine.Query(data).Value))
}
