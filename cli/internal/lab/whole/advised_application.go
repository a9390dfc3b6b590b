package whole

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// This file has the faults that leave all nodes running and in contact, and their cures.

const (
	// unwelcome is the text of the one call that the service fails.
	unwelcome = "unwelcome"
	// crashesInARow is the number of crashes that make a finding.
	crashesInARow = 5
)

// failOneCall has the service fail one call for a while, and answer the others.
func (w *advisedWorld) failOneCall(s *site) bool {
	if !w.canCallOut() {
		return false
	}
	w.failsOneCall.Store(true)
	name, text := pick(w.r, w.machines...), unwelcome
	for range 4 {
		_, _ = s.call(name, "notify", settleTime, text) // there may be an election
		w.Pass(3 * time.Second)
		text = "hello"
	}
	return true
}

// pushFlaw gives a machine a function that crashes.
func (w *advisedWorld) pushFlaw(*site) bool {
	if !w.canCallOut() || w.flawed != "" {
		return false
	}
	w.flawed = pick(w.r, w.machines...)
	w.wasFlawed = w.flawed
	w.must(w.push(w.flawed, strings.Replace(tally, "return true", "return nil + 1", 1))...)
	return true
}

// push returns the words of the command that pushes a script as the next version.
func (w *advisedWorld) push(machine, script string) []string {
	w.version = max(w.version, 1) + 1
	path := filepath.Join(w.Dir, "next.lua")
	script = strings.Replace(script, "version = 1", fmt.Sprint("version = ", w.version), 1)
	w.check(os.WriteFile(path, []byte(script), 0o600))
	return []string{"script", "push", path, "--on-machine", machine}
}

// callFlawed calls the function that crashes, as its clients keep doing.
func (w *advisedWorld) callFlawed() {
	running := w.running()
	w.hasCrashed = w.flawed != "" && running != nil
	for i := 0; i < crashesInARow && w.hasCrashed; i++ {
		_, err := running[0].call(w.flawed, "check", 100*time.Millisecond)
		f, ok := errors.AsType[*core.Failure](err)
		w.hasCrashed = ok && strings.Contains(f.Message, "arithmetic")
	}
	w.Pass(100 * time.Millisecond) // for the other replicas
}

// fixScript pushes a correct script to the machine that has the flaw.
func (o *shift) fixScript(diagnose.Step) error {
	if o.routeFails {
		o.routeFails = false
		o.must(o.push(core.DefaultMachine, withRoute(""))...)
		return nil
	}
	if o.flawed == "" {
		return errors.New("no script has a flaw")
	}
	line := o.flags(asking{endpoints: o.known(), hasToken: true}, o.push(o.flawed, tally)...)
	_, err := o.command(append(line, "--timeout=1s"))
	if err == nil {
		o.flawed, o.hasCrashed = "", false
	}
	return err
}

// fillDisk lets another program take all space of a disk, or nearly all, while clients write.
func (w *advisedWorld) fillDisk(s *site) bool {
	if s.Node == nil {
		return false
	}
	s.isFilled, s.wasFilled, s.leftBytes = true, true, pick[int64](w.r, 0, 0, 1<<20)
	s.fill()
	if w.r.IntN(2) == 0 {
		for range 4 { // more than the segment of the log and the reserve take
			_, _ = s.call(pick(w.r, w.machines...), "write", 300*time.Millisecond, "0",
				strings.Repeat("x", 40<<10))
		}
		w.Pass(2 * time.Second) // the loss of the last second of a log cannot be detected
	}
	return true
}

func (s *site) fill() {
	s.disk.outside.Store(0)
	s.volume.fill()
	s.disk.outside.Add(-s.leftBytes)
}

func (s *site) freeSpace() {
	s.isFilled = false
	s.disk.outside.Store(0)
}
