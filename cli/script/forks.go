package script

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting"
)

// The history of the template says which versions are right. A machine may run others: a canary, a
// hot fix, or a version that was rolled back after its backup was made. Such a stray matters only
// if the data then differs from that of a machine that has followed the template.

// findFork sets the strays, which are the scripts that the machine has run since it has left the
// history of the template, and the base. A machine that was created with a stray has no base of its
// own, and gets the template's.
func (j *jump) findFork() {
	at := slices.IndexFunc(j.own, func(k keptScript) bool {
		return len(j.template) == 0 || j.template.has(k.hash) ||
			k.version <= j.template[len(j.template)-1].version
	})
	if at >= 0 {
		j.strays, j.base = j.own[:at], j.own[at]
	} else {
		j.strays, j.base = j.own, j.template.upTo(j.own[len(j.own)-1].version-1)
	}
}

// keptWork names what the strays have done to the data, if the template has passed over them.
func (j *jump) keptWork(ctx context.Context) (phrases []string) {
	for _, k := range slices.Backward(j.strays) {
		if j.template.passes(k) {
			phrases = appendWork(phrases, j.unadopted(ctx, k), k.version)
		}
	}
	return phrases
}

// warnOfPassed warns of the work of other machines that the template has passed over, because the
// histories look the same if the template has skipped a right version.
func (j *jump) warnOfPassed(ctx context.Context) {
	for _, k := range j.known() {
		if k.version >= j.version || !j.template.passes(k) {
			continue
		}
		if names := j.unadopted(ctx, k); len(names) > 0 {
			j.warn("the machine skips %s of version %d, which %s has run and others have not; that is "+
				"right if the version was rolled back", names[0], k.version, k.machine)
		}
	}
}

// unadopted returns the names of the functions of k, which the template has passed over, whose work
// neither the new version nor the template is known to do. A test of from counts only if it can
// refer to no version of the template.
func (j *jump) unadopted(ctx context.Context, k keptScript) (names []string) {
	below := int(j.template.upTo(k.version).version)
	for _, r := range j.rewritesOf(ctx, k) {
		adopts := func(later scripting.Rewrite) bool {
			covers, _ := later.Covers(r, below, below, int(k.version))
			return covers || later.Includes(r)
		}
		if !slices.ContainsFunc(j.rewrites, adopts) && !slices.ContainsFunc(j.template,
			func(t keptScript) bool {
				return t.version >= j.base.version && slices.ContainsFunc(j.rewritesOf(ctx, t), adopts)
			}) {
			names = append(names, r.Name)
		}
	}
	return names
}

// isDoneByStray reports whether a stray has done the work of r, a function of k. If the texts do
// not tell, the push of that stray has warned.
func (j *jump) isDoneByStray(ctx context.Context, r scripting.Rewrite, k keptScript) bool {
	base := int(j.base.version)
	return slices.ContainsFunc(j.strays, func(s keptScript) bool {
		return s.version > k.version && slices.ContainsFunc(j.rewritesOf(ctx, s),
			func(later scripting.Rewrite) bool {
				covers, isKnown := later.Covers(r, base, base, int(k.version))
				return covers || !isKnown
			})
	})
}

// adviseGoingBack returns the message that refuses a machine with strays. A rollback can borrow the
// base from the template only if no version fits in between; see rollingBack.borrow.
func (j *jump) adviseGoingBack(ctx context.Context, fault string) string {
	message := fmt.Sprintf("the machine runs a version %d that %s has not run, and %s; ", j.from(),
		j.template[0].machine, fault)
	if !j.own.has(j.base.hash) && j.base.version < j.own[len(j.own)-1].version-1 {
		return message + "otherwise restore another backup, since the machine has kept no earlier " +
			"version and cannot go back"
	}
	back := *j
	back.own, back.strays = history{j.base}, nil
	rollback := fmt.Sprintf("raft-client script rollback --to %d --on-machine %s%s", j.base.version,
		j.machine, j.flags())
	return message + "if that version has damaged rows, restore an earlier backup; otherwise " +
		back.advise(back.way(back.missed(ctx)), rollback)
}
