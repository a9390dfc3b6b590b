package script

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/scripting"
)

// The history of the template says which versions are right. A machine may run others: a canary, a
// hot fix, or a version that was rolled back after its backup was made. Such a stray matters only
// if the data then differs from that of a machine that has followed the template.

// maxNamed is the most machines that advice names, and that it rolls back one by one.
const maxNamed = 3

// findFork sets the strays, which are the scripts that the machine has run since it has left the
// history of the template, and the base. A machine that was created with a stray has no base of its
// own, and gets the template's. If the template has none either, the base is only a number.
func (j *jump) findFork() {
	at := slices.IndexFunc(j.own, func(k keptScript) bool {
		return len(j.template) == 0 || j.template.has(k.hash) ||
			k.version < j.template[len(j.template)-1].version
	})
	switch below := j.own[len(j.own)-1].version - 1; {
	case at >= 0:
		j.strays, j.base = j.own[:at], j.own[at]
	case below < j.template[len(j.template)-1].version:
		j.strays, j.base = j.own, keptScript{version: below}
	default:
		j.strays, j.base = j.own, j.template.upTo(below)
	}
}

// keptWork names what the strays have done to the data, if the template has passed over them. A
// stray that came with a backup counts also while the template is behind, because it may have been
// rolled back. Any other stray is then a canary.
func (j *jump) keptWork(ctx context.Context) (phrases []string) {
	for _, k := range slices.Backward(j.strays) {
		isRestored := j.restored != 0 && k.index <= j.restored && k.version > j.template[0].version
		if j.template.passes(k) || isRestored {
			phrases = appendWork(phrases, j.unadopted(ctx, k), k.version)
		}
	}
	return phrases
}

// warnOfStop warns if a rollback of a restored machine keeps the work of a stray. The rollback
// installs its target anew, so later pushes take that script for a canary.
func (b *rollingBack) warnOfStop(
	ctx context.Context, c *change, m *fleet.Machine, running answer, w way,
) {
	own, target := historyOf(m.Name, running), w.scripts[len(w.scripts)-1]
	at := slices.IndexFunc(own, func(k keptScript) bool { return k.hash == target["hash"] })
	if at < 0 || m.Name == "" { // a borrowed script is no stray
		return
	}
	like, restored, _ := b.archive.templateFor(ctx, m, own) // a rollback needs no right to list
	if restored == 0 || b.rollout.isTemplate(m.Name) {
		return
	}
	after := jump{
		pushing: &pushing{rollout: b.rollout, archive: b.archive}, c: c, machine: m.Name,
		own: own[at:], restored: restored,
	}
	j, kept := after.keptOfBackup(ctx, like)
	if len(kept) == 0 {
		return
	}
	advice := "if those changes were a mistake, restore an earlier backup"
	if j.whyNotBack(ctx) == "" {
		advice += ", or, if they have damaged no rows, go back to a version of the template; for " +
			"that, also run: " + j.rollbackCommand(j.base.version, m.Name)
	}
	j.warn("the machine keeps the data changes made by %s, which the template %s has not run; %s",
		strings.Join(kept, ", "), j.template[0].machine, advice)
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
				"right if the version was rolled back; if not, the new script must do that work too",
				names[0], k.version, k.machine)
		}
	}
}

// unadopted returns the names of the functions of k, which the template has not run, whose work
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

// whyNotBack says why a rollback to the base is no remedy, or returns an empty string. A rollback
// can borrow the base from the template only if no version fits in between; see rollingBack.borrow.
func (j *jump) whyNotBack(ctx context.Context) string {
	canBorrow := j.base.hash != "" && j.base.version >= j.own[len(j.own)-1].version-1
	if !j.own.has(j.base.hash) && !canBorrow {
		return "the machine has kept no earlier version and cannot go back"
	}
	if slices.ContainsFunc(j.strays, func(k keptScript) bool { return j.staysMigrated(ctx, k) }) {
		return leavesMigrated
	}
	return ""
}

const leavesMigrated = "a rollback would leave the data migrated"

// staysMigrated reports whether k has no function rollback, and a migrate that the base lacks.
func (j *jump) staysMigrated(ctx context.Context, k keptScript) bool {
	declared, _ := j.archive.outlineOf(ctx, k) // rewritesOf has warned
	return !slices.Contains(declared.functions, "rollback") &&
		slices.ContainsFunc(declared.rewrites, func(r scripting.Rewrite) bool {
			isInBase := func(base scripting.Rewrite) bool { return base.Includes(r) }
			return r.Name == "migrate" && !slices.ContainsFunc(j.rewritesOf(ctx, j.base), isInBase)
		})
}

// adviseGoingBack returns the message that refuses a machine with strays.
func (j *jump) adviseGoingBack(ctx context.Context, fault string) string {
	message := fmt.Sprintf("the machine runs a version %d that %s has not run, and %s; ", j.from(),
		j.template[0].machine, fault)
	if why := j.whyNotBack(ctx); why != "" {
		return message + "otherwise restore another backup, since " + why
	}
	back := *j
	back.own, back.strays = history{j.base}, nil
	return message + "if that version has damaged rows, restore an earlier backup; otherwise " +
		back.advise(back.way(back.missed(ctx)), j.rollbackCommand(j.base.version, j.machine))
}

// holders returns the other machines that have k in their history. areAll says that no further one
// has reached its version.
func (j *jump) holders(k keptScript) (names []string, areAll bool) {
	areAll = true
	for _, h := range j.matched {
		if h.has(k.hash) {
			names = append(append(names, h[0].machine), h[0].twins...)
		} else if len(h) > 0 && h[0].version >= k.version {
			areAll = false
		}
	}
	return names, areAll
}

// isProven reports whether the template has run k, or a script that came after k on another
// machine. For a machine without a template, any template counts that the pattern matches.
func (j *jump) isProven(k keptScript) bool {
	if len(j.template) == 0 {
		names, _ := j.holders(k)
		return slices.ContainsFunc(names, j.rollout.isTemplate)
	}
	return slices.ContainsFunc(j.others, func(h history) bool {
		return h.has(k.hash) && slices.ContainsFunc(h, func(later keptScript) bool {
			return later.version >= k.version && j.template.has(later.hash)
		})
	})
}

// adviseChoice returns the advice for a way whose first version is not proven. A canary looks like
// a tenant that was restored with a bad version, so no command of it installs that version.
func (j *jump) adviseChoice(ctx context.Context, way []missed, when string) string {
	k := way[0].keptScript
	names, areAll := j.holders(k)
	named := names[:min(len(names), maxNamed)]
	where := strings.Join(named, ", ")
	if len(names) > len(named) {
		where += fmt.Sprintf(" and %d more", len(names)-len(named))
		if areAll && j.rollout.fleet != nil {
			named = []string{j.pattern()}
		}
	}
	if len(j.template) > 0 {
		where += ", but not on the template " + j.template[0].machine
	} else if j.rollout.isTemplate(j.machine) {
		where += ", but not on the template " + j.machine
	}
	var rollbacks []string
	for _, target := range named {
		rollbacks = append(rollbacks, j.rollbackCommand(k.version-1, target))
	}
	back := "if it has damaged rows, restore earlier backups there; otherwise, if it is a mistake " +
		"or was rolled back, first run: " + strings.Join(rollbacks, " && ")
	if j.staysMigrated(ctx, k) {
		back = "if it is a mistake or was rolled back, restore earlier backups there, since " +
			leavesMigrated
	}
	message := fmt.Sprintf("version %d has run on %s; %s; only if it is right and was never rolled "+
		"back, %s", k.version, where, back, when)
	if at := slices.IndexFunc(j.others, func(h history) bool { return h.passes(k) }); at >= 0 {
		return message + "push it from your files; " + j.others[at][0].machine + " has passed it over"
	}
	return message + "see what it writes, and then repeat this with --wait in place of --plan: " +
		j.pushCommand(k, "--plan", j.isWayOfAll(way))
}

// warnOfPast judges the steps by which a machine has come to scripts of its template, since it may
// have been restored after a wrong one. It does not refuse: the push does no further harm, and a
// step that was taken with --skip-checks would stop every later push.
func (p *pushing) warnOfPast(ctx context.Context, c *change, m *fleet.Machine, running answer) {
	own := historyOf(m.Name, running)
	if p.isBuiltIn || len(own) < 2 || own[0].name != p.name {
		return
	}
	like, _, _ := p.archive.templateFor(ctx, m, own) // checkVersions reports errors that matter
	if like == "" {
		return
	}
	template, _ := p.archive.historyOf(ctx, like)
	for i := len(own) - 2; i >= 0; i-- {
		at := slices.IndexFunc(template, func(k keptScript) bool { return k.hash == own[i].hash })
		if at < 0 || at == len(template)-1 || template[at+1].hash == own[i+1].hash {
			continue
		}
		then := *p
		j := jump{
			pushing: &then, c: c, machine: m.Name, own: own[i+1:], template: template,
			others: []history{template},
		}
		then.version, then.rewrites = own[i].version, j.rewritesOf(ctx, template[at])
		later := slices.Clone(p.rewrites)
		for _, k := range own[:i] {
			later = append(later, j.rewritesOf(ctx, k)...)
		}
		j.findFork()
		if j.warnOfStep(ctx, later) {
			return
		}
	}
}

// warnOfStep is judge for a jump of the past, and reports whether it was wrong. A convert among the
// functions of later scripts may have made up for it.
func (j *jump) warnOfStep(ctx context.Context, later []scripting.Rewrite) bool {
	var lacks, faults []string
	for _, s := range j.missed(ctx) {
		s.rewrites = slices.DeleteFunc(s.rewrites, func(r scripting.Rewrite) bool {
			includes := func(l scripting.Rewrite) bool { return l.Includes(r) }
			return r.Name != "migrate" && slices.ContainsFunc(later, includes)
		})
		names, _ := j.lacking(j.rewrites, s)
		lacks = appendWork(lacks, names, s.version)
	}
	if kept := j.keptWork(ctx); len(kept) > 0 {
		faults = append(faults, "keeps the data changes made by "+strings.Join(kept, ", "))
	}
	if len(lacks) > 0 {
		faults = append(faults, "has skipped "+strings.Join(lacks, ", "))
	}
	if len(faults) > 0 {
		// An earlier push has done that, so it is no risk of this one.
		j.c.remark(fmt.Sprintf("the machine has not run the same scripts as %s before version %d, so "+
			"it %s; unless that is intended, restore a backup from before that, and repeat the push",
			j.template[0].machine, j.version, strings.Join(faults, ", and ")))
	}
	return len(faults) > 0
}
