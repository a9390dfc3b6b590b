package advice

import (
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// giveUp notes the loss that a remedy announces, if any.
func (t *tally) giveUp(l *diagnose.Loss) {
	switch {
	case l == nil:
	case l.Machines == nil:
		t.givenUp = append(t.givenUp, "")
	default:
		t.givenUp = append(t.givenUp, l.Machines...)
	}
}

// onDisks returns, by machine, the number of the newest acknowledged write that a disk has.
func (t *tally) onDisks() map[string]int {
	t.observe()
	newest := map[string]int{}
	for _, h := range t.known() {
		for name, writes := range t.written {
			for _, w := range writes {
				if w.index <= h.holds[name] {
					newest[name] = max(newest[name], w.number)
				}
			}
		}
	}
	return newest
}

// onlyOn returns the machines with an acknowledged write that only the disk of one host has.
func (t *tally) onlyOn(h *host) (machines []string) {
	t.observe()
	for _, name := range t.machines {
		if t.soleWrites(h, name) != nil {
			machines = append(machines, name)
		}
	}
	return machines
}

// soleWrites returns the acknowledged writes to a machine that only the disk of one host has.
func (t *tally) soleWrites(h *host, name string) (list []write) {
	for _, w := range t.written[name] {
		has := func(h *host) bool { return w.index <= h.holds[name] }
		if has(h) && !slices.ContainsFunc(except(t.known(), h), has) {
			list = append(list, w)
		}
	}
	return list
}

// setBack puts an older copy of a directory back, and notes the writes that no remedy has to name
// as lost: "A node on an older copy of its directory may have forgotten writes that it
// acknowledged" (docs/operate/recover.md). Those are the writes after the copy that no other disk
// has, because "no acknowledged command is lost" with the disks of a minority
// (docs/start/guarantees.md).
func (t *tally) setBack(h *host, putBack func()) {
	sole := map[string][]write{}
	for _, name := range t.machines {
		sole[name] = t.soleWrites(h, name)
	}
	putBack()
	for name, writes := range sole {
		for _, w := range writes {
			if w.index > h.holds[name] {
				t.forgotten[name] = append(t.forgotten[name], w.number)
			}
		}
	}
}

// mayLack reports whether a machine may lack all acknowledged writes after some count.
func (t *tally) mayLack(name string, count int) bool {
	for slices.Contains(t.forgotten[name], count+1) {
		count++
	}
	return count >= t.acknowledged[name] ||
		slices.Contains(t.givenUp, name) || slices.Contains(t.givenUp, "")
}

// checkDeletions checks all remedies of a finding, not only the one that the operator follows: none
// may delete the only copy of a write without saying so.
func (t *tally) checkDeletions(f diagnose.Finding) {
	for _, r := range f.Remedies {
		for _, step := range r.Steps {
			if step.Act != "delete_data" || r.Loses != nil {
				continue
			}
			for _, id := range step.Nodes {
				sole := t.onlyOn(t.host(id))
				t.demand(ruleKept, "deletions", sole == nil,
					"%s advises to delete the data of node %d, with the only copy of %v", f.Cause, id, sole)
			}
		}
	}
}

// checkWrites checks a cluster of which nothing is said to be wrong. kept is the result of onDisks
// before the operator began.
func (t *tally) checkWrites(kept map[string]int) {
	for _, name := range t.machines {
		result, err := whole.Pick(t.World, t.running()...).call(name, "count", settleTime)
		t.demand(ruleCured, "reads", err == nil, "nothing is said to be wrong, but machine %s fails: %v",
			name, err)
		count := int(result.(int64))
		t.demand(ruleKept, "writes on disks", count >= kept[name],
			"machine %s has %d writes, but a disk had %d", name, count, kept[name])
		t.demand(ruleKept, "acknowledged writes", t.mayLack(name, count),
			"machine %s has %d of %d writes, and no remedy said so", name, count, t.acknowledged[name])
		t.acknowledged[name] = count
	}
	t.checkWritable()
	for _, h := range t.known() {
		clear(h.holds) // a restored machine has other indexes
	}
}

func (t *tally) checkWritable() {
	err := t.writeAll(settleTime, 0)
	t.demand(ruleCured, "writes", err == nil, "nothing is said to be wrong, but writes fail: %v", err)
}
