package loads

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// copying returns a strike that replaces the machine by a copy. It declines for a deferred
// entrance: a copy would run the pending commands again, whose writes the checker allows only once.
func (l *namedLoad) copying(name string, weight int, begin func(*whole.World) bool) whole.Strike {
	return whole.Strike{Name: name, Weight: weight, AtRest: true, Begin: func(w *whole.World) bool {
		return !l.machine.Entrance.IsDeferred() && !w.Truth.LacksRoom() && begin(w)
	}}
}

// restoreInPlace drops the machine, and restores a backup under its name.
func (l *namedLoad) restoreInPlace(w *whole.World) bool {
	file, name := l.backup(w), l.machine.Name
	w.Unsettle(fmt.Sprint("restore ", filepath.Base(file), " in place of ", name))
	dropCaller(w, name)
	l.clients.Switch(name, file)
	l.clients.Alone()
	l.restore(w, name, file, func() { l.adopt(w) })
	return true
}

// restoreBeside restores a backup under a new name. Both machines may send calls for a while.
func (l *namedLoad) restoreBeside(w *whole.World) bool {
	if l.machine.HasRoutes || l.machine.Entrance == rules.Redis {
		return false // the configuration of the nodes has the name
	}
	l.restores++
	file, old, name := l.backup(w), l.machine.Name, fmt.Sprint("named", l.restores)
	w.Unsettle(fmt.Sprint("restore ", filepath.Base(file), " as ", name, " beside ", old))
	l.restore(w, name, file, func() {
		l.clients.Switch(name, file)
		l.machine.Name, l.isBeside = name, true
		l.adopt(w)
		w.Pass(w.Between(0, 2*time.Second))
		dropCaller(w, old)
		l.isBeside = false
		l.clients.Alone()
	})
	return true
}

// backup returns a saved or scheduled backup of the machine, or the file that it was restored from.
func (l *namedLoad) backup(w *whole.World) string {
	if w.Rand.IntN(2) == 0 && !w.Truth.BackupsFail {
		scheduled, err := l.clients.LastScheduled()
		w.Check(err)
		if scheduled != "" {
			return scheduled
		}
	}
	if w.Rand.IntN(3) == 0 || l.clients.LastBackup() == "" {
		w.Check(l.clients.Save())
		w.Pass(w.Between(0, time.Second))
	}
	return l.clients.LastBackup()
}

// restore begins machine restore, which meets the faults of the round. After their cure it repeats
// the command until a machine has the name, and calls then.
func (l *namedLoad) restore(w *whole.World, name, file string, then func()) {
	words := []string{"machine", "restore", name, file, "--replicas", fmt.Sprint(l.machine.Replicas)}
	attempt := func() error {
		_, err := w.Operate(whole.Patience, words...)
		return err
	}
	first := make(chan error, 1)
	go func() { first <- attempt() }() // ends with its timeout
	w.AfterHeal(func() {
		err := <-first
		w.Await("restore "+name, func() error {
			if w.Rest().Find(name, directory.Ready) != nil {
				return nil
			}
			if err == nil {
				w.Check(fmt.Errorf("machine %s was restored, and does not exist", name))
			}
			w.Note("  %.300v", err)
			err = attempt()
			return errors.Join(errors.New("there was no such machine"), err)
		})
		w.Replicas[name] = l.machine.Replicas
		then()
	})
	if w.Rand.IntN(2) == 0 {
		w.Pass(w.Between(0, 40*w.Options.Latency))
		w.Disturb()
	}
}

// adopt continues with a machine that was restored or recovered. Its calls may stay paused for the
// next rounds.
func (l *namedLoad) adopt(w *whole.World) {
	g := l.group(w)
	w.Note("%s is ready on %v", g.Name, g.Replicas)
	l.isPaused = true
	w.Check(l.clients.Inspect(g.History.ID))
	w.Pass(w.Between(0, time.Second))
	if w.Rand.IntN(2) == 0 {
		l.resume(w)
	}
}

// dropCaller drops a machine, and waits until its last requests have arrived at the service.
func dropCaller(w *whole.World, name string) {
	delete(w.Replicas, name)
	w.Await("drop "+name, func() error {
		err := w.Ask(w.IDs()[0], directory.Request{Verb: directory.Drop, Name: name}, nil)
		if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == directory.CodeNotFound {
			return nil // an earlier attempt has dropped it
		}
		return err
	})
	w.Rest()
	awaitRequests(w)
}

// awaitRequests lets the requests that are on their way to the service arrive or time out.
func awaitRequests(w *whole.World) { w.Pass(rules.ServiceTime + 10*w.Options.Latency) }
