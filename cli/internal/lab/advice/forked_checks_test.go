package advice

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// markPattern matches a write of the script marked.
var markPattern = regexp.MustCompile(`<[\w-]+:\d+>`)

// marksOn returns the writes that the disk of a host has, by replaying a copy of it.
func (f *fork) marksOn(h *host) (marks []string) {
	f.Pass(0)
	dir := filepath.Join(f.Dir, "replayed")
	f.Check(os.CopyFS(dir, os.DirFS(h.Dir())))
	for _, name := range f.tally.machines {
		text, err := f.console.run([]string{"tidelock", "log", "replay", dir, "--on-machine", name,
			"--to-end", "--query", "marks"})
		if err != nil && name == core.DefaultMachine { // the host may have no replica of another
			f.Note("the log of node %d cannot be replayed: %v", h.ID, err)
		}
		marks = append(marks, markPattern.FindAllString(text, -1)...)
	}
	f.Check(os.RemoveAll(dir))
	return marks
}

// noteHolders notes which disks have each write. A leader may have overwritten some already.
func (f *fork) noteHolders() {
	f.holders = map[string][]core.NodeID{}
	for _, h := range f.known() {
		for _, mark := range f.marksOn(h) {
			f.holders[mark] = append(f.holders[mark], h.ID)
		}
	}
}

// take takes a step of a remedy, and notes what that announces and saves. All nodes and
// links work, so the product has to accept the step.
func (f *fork) take(r diagnose.Remedy, step diagnose.Step) error {
	if r.Loses != nil {
		f.losses = append(f.losses, *r.Loses)
	}
	if step.Act == "copy_data" || step.Act == "start_empty" || step.Act == "retire_node" {
		for _, h := range f.about(step) { // each of these acts keeps the directory
			f.save(f.marksOn(h))
		}
	}
	err := acts[step.Act](f.operator, step)
	f.demand(ruleCured, "steps", err == nil, "the product refuses %q: %.300v", step.Command, err)
	at := slices.IndexFunc(step.Command, func(word string) bool {
		return strings.HasSuffix(word, ".snap")
	})
	if at >= 0 && step.Command[1] != "machine" {
		content, err := os.ReadFile(filepath.Join(f.Dir, step.Command[at]))
		f.Check(err)
		f.save(markPattern.FindAllString(string(content), -1))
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
func (f *fork) checkMarks() {
	for _, name := range f.tally.machines {
		has := f.marksOf(name)
		var unnamed, unsaved []string
		for _, mark := range f.marks {
			switch {
			case !strings.HasPrefix(mark, "<"+name+":"), f.holders[mark] == nil,
				strings.Contains(has, mark):
			case !f.isAnnounced(name, mark):
				unnamed = append(unnamed, mark)
			case !f.saved[mark]:
				unsaved = append(unsaved, mark)
			}
		}
		f.demand(ruleKept, "marks", unnamed == nil, "the writes %v are gone, and no remedy said so",
			unnamed)
		f.demand(ruleKept, "marks", unsaved == nil, "the writes %v are gone, and no remedy saved them",
			unsaved)
	}
	f.tally.checkWritable()
}

// marksOf returns the writes that a machine has, and checks that all nodes answer alike.
func (f *fork) marksOf(name string) (has string) {
	for i, h := range f.running() {
		result, err := h.call(name, "marks", settleTime)
		text, _ := result.(string)
		f.demand(ruleCured, "marks", err == nil && (i == 0 || text == has), "nothing is said to be "+
			"wrong, but machine %s has %q at node %d, and %q before: %v", name, text, h.ID, has, err)
		has = text
	}
	return has
}

func (f *fork) setAside(h *host) { f.save(f.marksOn(h)) }

// isTrue judges the findings that a fork may cause, or must not.
func (f *fork) isTrue(finding diagnose.Finding) (isTrue, ok bool) {
	blamesAway := slices.Contains(finding.Nodes, f.away.ID) // whose state no other node has
	isTrue, ok = map[string]bool{
		"other_entries": true,
		"no_quorum":     !blamesAway || f.away.Node == nil, // the node that was away leads
		"quarantined":   blamesAway,
		"diverged":      blamesAway,
		"lagging":       false, // nobody writes
	}[finding.Cause]
	return isTrue, ok
}

// passesOver sometimes keeps the other side.
func (f *fork) passesOver(remedies []diagnose.Remedy) bool {
	isChoice := func(r diagnose.Remedy) bool {
		return r.Loses != nil && r.If != nil && r.If.Name == "chosen"
	}
	return isChoice(remedies[0]) && slices.ContainsFunc(remedies[1:], isChoice) && f.Rand.IntN(3) == 0
}
