package whole

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// markPattern matches a write of the script marked.
var markPattern = regexp.MustCompile(`<\w+:\d+>`)

// marksOn returns the writes that the disk of a host has, by replaying a copy of it.
func (w *advisedWorld) marksOn(s *site) (marks []string) {
	w.Pass(0)
	dir := filepath.Join(w.Dir, "replayed")
	w.check(os.CopyFS(dir, os.DirFS(s.dir())))
	for _, name := range w.machines {
		text, err := w.command([]string{"tidelock", "log", "replay", dir, "--on-machine", name,
			"--to-end", "--query", "marks"})
		if err != nil && name == core.DefaultMachine { // the host may have no replica of another
			w.tell("the log of node %d cannot be replayed: %v", s.ID, err)
		}
		marks = append(marks, markPattern.FindAllString(text, -1)...)
	}
	w.check(os.RemoveAll(dir))
	return marks
}

// noteHolders notes which disks have each write. A leader may have overwritten some already.
func (w *advisedWorld) noteHolders() {
	w.fork.holders = map[string][]core.NodeID{}
	for _, s := range w.known() {
		for _, mark := range w.marksOn(s) {
			w.fork.holders[mark] = append(w.fork.holders[mark], s.ID)
		}
	}
	isGone := func(mark string) bool { return w.fork.holders[mark] == nil }
	if slices.ContainsFunc(w.fork.marks, isGone) {
		w.Faults["overwritten before why"]++
	}
}

// takeAfterFork takes a step of a remedy, and notes what that announces and saves. All nodes and
// links work, so the product has to accept the step.
func (o *shift) takeAfterFork(r diagnose.Remedy, step diagnose.Step) error {
	if r.Loses != nil {
		o.fork.losses = append(o.fork.losses, *r.Loses)
	}
	if step.Act == "copy_data" || step.Act == "start_empty" || step.Act == "retire_node" {
		for _, s := range o.about(step) { // each of these acts keeps the directory
			o.fork.save(o.marksOn(s))
		}
	}
	err := acts[step.Act](o, step)
	if err != nil {
		o.violate(ruleCured, "the product refuses %q: %.300v", step.Command, err)
		return err
	}
	at := slices.IndexFunc(step.Command, func(word string) bool {
		return strings.HasSuffix(word, ".snap")
	})
	if at >= 0 && step.Command[1] != "machine" {
		content, err := os.ReadFile(filepath.Join(o.Dir, step.Command[at]))
		o.check(err)
		o.fork.save(markPattern.FindAllString(string(content), -1))
	}
	return nil
}

func (f *fork) save(marks []string) {
	for _, mark := range marks {
		f.saved[mark] = true
	}
}

// isAnnounced reports whether the remedies have given up a write on all nodes that had it.
func (f *fork) isAnnounced(machine, mark string) bool {
	return !slices.ContainsFunc(f.holders[mark], func(id core.NodeID) bool {
		return !slices.ContainsFunc(f.losses, func(l diagnose.Loss) bool {
			return (l.Machines == nil || slices.Contains(l.Machines, machine)) &&
				(l.Nodes == nil || slices.Contains(l.Nodes, id))
		})
	})
}

// checkMarks checks a cluster of which nothing is said to be wrong. Each acknowledged write that a
// disk had is in its machine, unless a remedy has both named its loss and saved it.
func (w *advisedWorld) checkMarks() {
	for _, name := range w.machines {
		has := w.marksOf(name)
		var unnamed, unsaved []string
		for _, mark := range w.fork.marks {
			switch {
			case !strings.HasPrefix(mark, "<"+name+":"), w.fork.holders[mark] == nil,
				strings.Contains(has, mark):
			case !w.fork.isAnnounced(name, mark):
				unnamed = append(unnamed, mark)
			case !w.fork.saved[mark]:
				unsaved = append(unsaved, mark)
			}
		}
		if unnamed != nil {
			w.violate(ruleKept, "the writes %v are gone, and no remedy said so", unnamed)
		}
		if unsaved != nil {
			w.violate(ruleKept, "the writes %v are gone, and no remedy saved them", unsaved)
		}
	}
	if err := w.writeAll(settleTime); err != nil {
		w.violate(ruleCured, "nothing is said to be wrong, but writes fail: %v", err)
	}
}

// marksOf returns the writes that a machine has, and checks that all nodes answer alike.
func (w *advisedWorld) marksOf(name string) (has string) {
	ctx, cancel := context.WithTimeout(context.Background(), settleTime)
	defer cancel()
	for i, s := range w.running() {
		var result any
		n, err := s.Machine(ctx, name)
		if err == nil {
			result, err = n.Query(ctx, "marks")
		}
		text, _ := result.(string)
		if err != nil || i > 0 && text != has {
			w.violate(ruleCured, "nothing is said to be wrong, but machine %s has %q at node %d, and %q "+
				"before: %v", name, text, s.ID, has, err)
		}
		has = text
	}
	return has
}
