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
		if slices.ContainsFunc(t.written[name], func(w write) bool {
			has := func(h *host) bool { return w.index <= h.holds[name] }
			return has(h) && !slices.ContainsFunc(except(t.known(), h), has)
		}) {
			machines = append(machines, name)
		}
	}
	return machines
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
		isExcused := t.isSetBack || slices.Contains(t.givenUp, name) || slices.Contains(t.givenUp, "")
		t.demand(ruleKept, "acknowledged writes", count >= t.acknowledged[name] || isExcused,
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
