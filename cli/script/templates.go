package script

import (
	"context"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
	"github.com/tidelock-raft/tidelock/core"
)

// This file finds the templates to compare a machine with. A restore without --like records none.

// templateFor returns the template of a machine with a history, or an empty string. A restored
// machine without one gets the template whose name begins like its own, and that has run one of its
// scripts. restored is the last entry of the machine's backup, or zero.
func (a *archive) templateFor(
	ctx context.Context, m *fleet.Machine, own history,
) (like string, restored core.Index, _ error) {
	g, err := a.rollout.groupOf(m)
	if restored = g.History.From; g.Like != "" || restored == 0 || a.rollout.isTemplate(m.Name) {
		return g.Like, restored, err
	}
	d, err := a.rollout.directory()
	if err != nil {
		return "", restored, err
	}
	for _, other := range d.Groups {
		if !fleet.IsNamedLike(m.Name, other.Like) {
			continue
		}
		h, err := a.historyOf(ctx, other.Like)
		if err != nil {
			return "", restored, err
		}
		if slices.ContainsFunc(own, func(k keptScript) bool { return h.has(k.hash) }) {
			return other.Like, restored, nil
		}
	}
	return "", restored, nil
}

// warnOfCopy warns of the work that a restored machine without a template keeps, if no template of
// its script has run that. It does not refuse, because the machine may have versions of its own.
func (j *jump) warnOfCopy(ctx context.Context) {
	d, err := j.rollout.directory()
	if err != nil { // templateFor has this error too
		return
	}
	var template string
	var kept []string
	isSeen := map[string]bool{"": true}
	for _, g := range d.Groups {
		if isSeen[g.Like] {
			continue
		}
		isSeen[g.Like] = true
		tenant := *j
		tenant.template, _ = j.archive.historyOf(ctx, g.Like) // it may be unrelated
		if len(tenant.template) == 0 || tenant.template[0].name != j.name {
			continue
		}
		tenant.findFork()
		tenant.strays = slices.DeleteFunc(slices.Clone(tenant.strays), func(k keptScript) bool {
			return k.index > j.restored
		})
		if template, kept = g.Like, tenant.keptWork(ctx); len(kept) == 0 {
			return
		}
	}
	if len(kept) > 0 {
		j.warn("the backup of the machine has the work of %s, which %s has not run; if that version "+
			"was rolled back, restore an earlier backup", strings.Join(kept, ", "), template)
	}
}

// kindredTemplates returns the histories of the templates that have run the script of the machine,
// unless j.matched has them. They show the versions that a machine of any name may miss. A
// template that cannot be read may be unrelated, and is left out.
func (j *jump) kindredTemplates(ctx context.Context) (all []history) {
	d, err := j.rollout.directory()
	if err != nil { // templateFor has this error too
		return nil
	}
	isSeen := map[string]bool{"": true, j.machine: true}
	for _, h := range j.matched {
		for _, name := range append([]string{h[0].machine}, h[0].twins...) {
			isSeen[name] = true
		}
	}
	for _, g := range d.Groups {
		if isSeen[g.Like] {
			continue
		}
		isSeen[g.Like] = true
		if h, _ := j.archive.historyOf(ctx, g.Like); h.has(j.own[0].hash) {
			all = append(all, h)
		}
	}
	return all
}
