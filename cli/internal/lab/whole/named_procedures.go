package whole

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// move drains a node that has a replica, under faults.
func (w *namedWorld) move() {
	id := pick(w.r, w.group.Replicas...)
	w.announce("move a replica", id)
	w.ask(directory.Request{Verb: directory.Drain, Node: id})
	w.Pass(w.between(0, time.Second) >> w.r.IntN(8))
	w.disturb()
	w.settle()
	w.ask(directory.Request{Verb: directory.Cancel, Node: id})
}

func (w *namedWorld) resume() {
	if w.isPaused {
		w.announce("resume calls")
		w.check(w.clients.Resume())
		w.isPaused = false
	}
}

// backup returns a saved or scheduled backup of the machine, or the file that it was restored from.
func (w *namedWorld) backup() string {
	scheduled, err := w.clients.LastScheduled()
	w.check(err)
	if w.r.IntN(2) == 0 && scheduled != "" {
		return scheduled
	}
	if w.r.IntN(3) == 0 || w.clients.LastBackup() == "" {
		w.check(w.clients.Save())
		w.Pass(w.between(0, time.Second))
	}
	return w.clients.LastBackup()
}

// restoreInPlace drops the machine, and restores a backup under its name.
func (w *namedWorld) restoreInPlace() {
	file, name := w.backup(), w.group.Name
	w.announce("restore in place", filepath.Base(file))
	w.drop(name)
	w.clients.Switch(name, file)
	w.clients.Alone()
	w.adopt(w.restore(name, file))
}

// restoreBeside restores a backup under a new name. Both machines may send calls for a while.
func (w *namedWorld) restoreBeside() {
	file, old := w.backup(), w.group.Name
	w.announce("restore beside", filepath.Base(file))
	g := w.restore(w.newName(), file)
	w.clients.Switch(g.Name, file)
	w.adopt(g)
	if w.r.IntN(3) == 0 {
		w.resume()
		w.Pass(w.between(0, 2*time.Second))
	}
	w.drop(old)
	w.clients.Alone()
}

// restore runs machine restore until a machine has the name. The first attempt may meet faults.
func (w *namedWorld) restore(name, file string) (g *directory.Group) {
	words := []string{"machine", "restore", name, file, "--replicas", fmt.Sprint(w.replicas())}
	attempt := func() error {
		_, err := w.operate(words)
		return err
	}
	first := make(chan error, 1)
	go func() { first <- attempt() }() // ends with its timeout
	if w.r.IntN(2) == 0 {
		w.Pass(w.between(0, 40*w.options.Latency))
		w.disturb()
	}
	err := <-first
	w.await(fmt.Sprint(words), func() error {
		if g = w.settle().Find(name, directory.Ready); g != nil {
			return nil
		}
		if err == nil {
			w.check(fmt.Errorf("machine %s was restored, and does not exist", name))
		}
		err = attempt()
		return errors.Join(errors.New("there was no such machine"), err)
	})
	return g
}

// adopt continues with a machine that was restored or recovered.
func (w *namedWorld) adopt(g *directory.Group) {
	w.group, w.isPaused = g, true
	w.tell(fmt.Sprint(g.Name, " is ready on ", g.Replicas))
	w.check(w.clients.Inspect(g.History.ID))
}

// drop deletes a machine, and waits until its last requests have arrived.
func (w *namedWorld) drop(name string) {
	w.await("drop "+name, func() error {
		err := w.Ask(w.contact, directory.Request{Verb: directory.Drop, Name: name}, nil)
		if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == directory.CodeNotFound {
			return nil // an earlier attempt has dropped it
		}
		return err
	})
	w.settle()
	w.awaitRequests()
}

// awaitRequests lets the requests that are on their way to the service arrive or time out.
func (w *namedWorld) awaitRequests() { w.Pass(rules.ServiceTime + 10*w.options.Latency) }

// recover destroys two of the three replicas, and recovers the machine from the third. That may be
// cut off before, so that it is behind, or has entries that were never committed.
func (w *namedWorld) recover() {
	w.awaitVoters() // the default machine needs the votes of the three nodes that are left
	ids := slices.DeleteFunc(w.victims(), func(id core.NodeID) bool {
		return !slices.Contains(w.group.Replicas, id)
	})
	survivor, lost := ids[0], ids[1:]
	w.announce("recover", survivor)
	if w.r.IntN(2) == 0 {
		cutting(one, everyone, true, true)(w.world, "cut off the survivor", ids)
		w.Pass(w.between(0, 4*time.Second))
	}
	ending(rules.Killed, everyone)(w.world, "destroy", slices.Clone(lost))
	for _, id := range lost {
		w.Host(id).LoseDisk()
	}
	w.Heal()
	w.await("plan the recovery", func() error {
		_, err := w.planRecovery()
		return err
	})
	w.awaitRequests()
	w.check(w.clients.Recovering(*w.node(survivor)))
	w.clients.Alone()
	w.await("recover", func() error {
		d := new(directory.Directory)
		if err := w.Ask(survivor, directory.Request{Verb: directory.List}, d); err != nil {
			return err
		}
		if g := d.Find(w.group.Name, directory.Ready); g != nil && g.ID != w.group.ID {
			return nil
		}
		flags, err := w.planRecovery()
		if err == nil {
			_, err = w.operate(append(w.recoverWords(), flags...))
		}
		return errors.Join(errors.New("the machine was not replaced"), err)
	})
	w.heal()
	w.awaitVoters()
	w.adopt(w.settle().Find(w.group.Name, directory.Ready))
}

func (w *namedWorld) recoverWords() []string {
	return []string{"cluster", "recover", "--on-machine", w.group.Name}
}

// planRecovery returns the flags that confirm the plan for a recovery.
func (w *namedWorld) planRecovery() ([]string, error) {
	text, err := w.operate(append(w.recoverWords(), "--plan"))
	return strings.Fields(regexp.MustCompile(`--destroyed \S+ --confirm \S+`).FindString(text)), err
}

// operate runs raft-client for a limited time.
func (w *namedWorld) operate(words []string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	return w.clients.Operate(ctx, words...)
}
