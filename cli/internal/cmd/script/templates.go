package script

import (
	"context"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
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

// templateNames returns the names of all templates, or none if the directory cannot be read.
// templateFor returns that error.
func (r *rollout) templateNames() (names []string) {
	d, err := r.directory()
	if err != nil {
		return nil
	}
	for _, g := range d.Groups {
		if g.Like != "" && !slices.Contains(names, g.Like) {
			names = append(names, g.Like)
		}
	}
	return names
}

// keptOfBackup returns keptWork for the strays that came with the machine's backup, and j with the
// template that it was compared with. Without like, it compares with each template that the machine
// has forked from, and returns nothing if one of them has done that work too.
func (j *jump) keptOfBackup(ctx context.Context, like string) (tenant jump, kept []string) {
	names := []string{like}
	if like == "" {
		names = j.rollout.templateNames()
	}
	for _, name := range names {
		one := *j
		var err error
		one.template, err = j.archive.historyOf(ctx, name)
		if err != nil && name == like { // any other template may be unrelated
			j.warn("the history of the template could not be read (%s), so the machine may keep data "+
				"changes made by a version that was rolled back; if it does, restore an earlier backup",
				exit.BodyOf(err).Message)
		}
		if len(one.template) == 0 || one.template[0].name != j.own[0].name {
			continue
		}
		one.findFork()
		if !one.template.has(one.base.hash) {
			continue
		}
		one.strays = slices.DeleteFunc(slices.Clone(one.strays), func(k keptScript) bool {
			return k.index > j.restored
		})
		if tenant, kept = one, one.keptWork(ctx); len(kept) == 0 {
			break
		}
	}
	return tenant, kept
}

// warnOfCopy warns of the strays of a restored machine without a template. It does not refuse,
// because such a machine may have versions of its own.
func (j *jump) warnOfCopy(ctx context.Context) {
	if tenant, kept := j.keptOfBackup(ctx, ""); len(kept) > 0 {
		j.warn("the machine was restored from a backup with the data changes made by %s, which the "+
			"template %s has not run; if those changes were a mistake, restore an earlier backup",
			strings.Join(kept, ", "), tenant.template[0].machine)
	}
}

// kindredTemplates returns the histories of the templates that have run the script of the machine,
// unless j.matched has them. They show the versions that a machine of any name may miss. A
// template that cannot be read may be unrelated, and is left out.
func (j *jump) kindredTemplates(ctx context.Context) (all []history) {
	isSeen := map[string]bool{j.machine: true}
	for _, h := range j.matched {
		for _, name := range append([]string{h[0].machine}, h[0].twins...) {
			isSeen[name] = true
		}
	}
	for _, name := range j.rollout.templateNames() {
		if isSeen[name] {
			continue
		}
		if h, _ := j.archive.historyOf(ctx, name); h.has(j.own[0].hash) {
			all = append(all, h)
		}
	}
	return all
}
