package script

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

const awaitAdvice = "wait until script show lists no conversion"

// jump is the push of a new version to one machine, seen against the histories of its template and
// of the machines that match the pattern. A rollback takes a version out of a history, so one that
// all machines have rolled back is in none.
type jump struct {
	*pushing
	c        *change
	own      history
	template history   // empty: there is none, or it runs another script
	matched  []history // read only if they can matter; by name, those of other tenants
	others   []history // of the template and the matched machines that run this script
}

// missed is a version that a jump leaves out.
type missed struct {
	keptScript
	rewrites []scripting.Rewrite // without those left in from the running script
	before   int64               // see scripting.Rewrite.Covers
}

// checkSkips refuses a machine that would skip a convert or a migrate whose work the new version
// does not do. It warns where the histories or the texts of the functions do not tell.
func (p *pushing) checkSkips(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) error {
	for _, one := range running.list("conversions") {
		if one["failure"] == nil { // waiting would not help otherwise
			c.converting = append(c.converting, fmt.Sprint(one["collection"]))
		}
	}
	j := jump{pushing: p, c: c, own: historyOf(m.Name, running)}
	isKnown := running != nil && p.name != ""
	if p.isBuiltIn || isKnown && (j.own[0].name != p.name || j.from() >= p.version) {
		return nil
	}
	if m.Name != "" {
		if err := j.checkVersions(ctx, m, isKnown); err != nil {
			return err
		}
	}
	return j.checkUnfinished(ctx)
}

// checkVersions judges the versions that the machine leaves out. isKnown says that this client has
// read the running script and has loaded the new one.
func (j *jump) checkVersions(ctx context.Context, m *fleet.Machine, isKnown bool) error {
	hasGap := !isKnown || j.version > j.from()+1
	like, err := j.rollout.templateOf(m)
	if like != "" && isKnown {
		j.template, err = j.archive.historyOf(ctx, like)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !isKnown && like != "":
		j.warn("this client cannot compare the scripts, so it cannot tell whether the machine skips a " +
			"conversion or migration")
	case err != nil && hasGap && isKnown:
		j.warn("the history of the template could not be read (%s), so the machine may skip a "+
			"conversion or migration", exit.BodyOf(err).Message)
	}
	if !isKnown {
		return nil
	}
	if len(j.template) > 0 && j.template[0].name != j.name {
		j.template = nil
	}
	if hasGap || j.template.passes(j.own[0]) {
		j.matched = j.archive.ofMatched(ctx)
	}
	isBehind := len(j.template) == 0 || j.template[0].version < j.version-1
	if hasGap && isBehind && j.rollout.fleet == nil { // a push reaches the template last
		if j.matched, err = j.archive.ofTenants(ctx, cmp.Or(like, m.Name), j.from()); err != nil {
			j.warn("the other tenants could not be read (%s), so the machine may skip a conversion or "+
				"migration", exit.BodyOf(err).Message)
		}
	}
	j.others = slices.DeleteFunc(append([]history{j.template}, j.matched...), func(h history) bool {
		return len(h) == 0 || h[0].name != j.name
	})
	j.warnOfShortHistory()
	err = j.judge(j.missed(ctx))
	j.warnOfFork(ctx, err != nil)
	return err
}

// checkUnfinished refuses a convert that would take over an unfinished conversion, and does not do
// its work. The machine itself refuses a version without convert, and warns of any other.
func (j *jump) checkUnfinished(ctx context.Context) error {
	for _, next := range j.rewrites {
		name, converts := strings.CutPrefix(next.Name, "convert.")
		if !converts || !slices.Contains(j.c.converting, name) || j.c.skipsChecks {
			continue
		}
		running, _ := j.archive.rewritesOf(ctx, j.own[0]) // the machine's warning remains
		for _, r := range running {
			if covers, isKnown := next.Covers(r, 0, 0, 0); r.Name == next.Name && isKnown && !covers {
				return &refusal{&core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("the rows of "+
					"'%s' are not all converted yet, and the rest would skip %s of version %d; %s, or add "+
					"--skip-checks", name, r.Name, j.from(), awaitAdvice)}}
			}
		}
	}
	return nil
}

func (j *jump) from() int64 { return j.own[0].version }

func (j *jump) warn(format string, args ...any) { j.c.note(fmt.Sprintf(format, args...)) }

// isAbandoned reports whether the template has passed a script, and no machine has gone from that
// to a script of the template. It was then rolled back elsewhere, or the template has skipped it.
func (j *jump) isAbandoned(k keptScript) bool {
	return j.template.passes(k) && !slices.ContainsFunc(j.others, func(h history) bool {
		return h.has(k.hash) && slices.ContainsFunc(h, func(later keptScript) bool {
			return later.version > k.version && j.template.has(later.hash)
		})
	})
}

// rewritesOf returns the functions convert and migrate of a script, or warns.
func (j *jump) rewritesOf(ctx context.Context, k keptScript) []scripting.Rewrite {
	rewrites, err := j.archive.rewritesOf(ctx, k)
	if err != nil && ctx.Err() == nil {
		j.warn("version %d could not be read (%s), so the machine may skip a conversion or migration",
			k.version, exit.BodyOf(err).Message)
	}
	return rewrites
}

// without returns the rewrites that no function of a script includes.
func without(rewrites, ofScript []scripting.Rewrite) []scripting.Rewrite {
	return slices.DeleteFunc(slices.Clone(rewrites), func(r scripting.Rewrite) bool {
		return slices.ContainsFunc(ofScript, func(s scripting.Rewrite) bool { return s.Includes(r) })
	})
}

// warnOfFork warns if the machine and its template have parted, and either has changed the form of
// its data since. That follows the restore of a version that was rolled back after the backup. A
// machine that is refused gets the warning in any case, since the advised pushes may depend on it.
func (j *jump) warnOfFork(ctx context.Context, isRefused bool) {
	if !j.isAbandoned(j.own[0]) {
		return
	}
	at := slices.IndexFunc(j.own, func(k keptScript) bool { return !j.template.passes(k) })
	if at < 0 {
		at = len(j.own)
	}
	own, ofTemplate := j.own[:at], slices.Clone(j.template)
	common := slices.IndexFunc(j.template, func(k keptScript) bool {
		return k.version < own[at-1].version
	})
	ofTemplate = slices.DeleteFunc(ofTemplate[:common], func(k keptScript) bool {
		return k.version > j.from()
	})
	base := int(j.template[common].version)
	covers := func(later, r scripting.Rewrite, k keptScript) bool {
		covers, _ := later.Covers(r, base, base, int(k.version))
		return covers
	}
	includes := func(later, r scripting.Rewrite, _ keptScript) bool { return later.Includes(r) }
	if isRefused || j.differs(ctx, own, j.template, covers) ||
		j.differs(ctx, ofTemplate, j.own, includes) {
		j.warn("the machine runs a version %d that %s has not run, and their rows may differ in form; "+
			"if that version was rolled back, the machine needs script rollback --to %d before this push",
			j.from(), j.template[0].machine, base)
	}
}

// differs reports whether scripts have a convert or migrate that no function of the new version or
// of other matches.
func (j *jump) differs(
	ctx context.Context, scripts, other history,
	matches func(later, r scripting.Rewrite, of keptScript) bool,
) bool {
	for _, k := range scripts {
		for _, r := range j.rewritesOf(ctx, k) {
			isMatch := func(later scripting.Rewrite) bool { return matches(later, r, k) }
			hasMatch := func(x keptScript) bool {
				return slices.ContainsFunc(j.rewritesOf(ctx, x), isMatch)
			}
			if !slices.ContainsFunc(j.rewrites, isMatch) && !slices.ContainsFunc(other, hasMatch) {
				return true
			}
		}
	}
	return false
}

// known returns the scripts of the other machines above the running version, by ascending version.
// For each script it prefers a machine that runs it, since nodes of 0.7 show no other source.
func (j *jump) known() (all []keptScript) {
	for _, k := range slices.Concat(j.others...) {
		switch at := slices.IndexFunc(all, func(x keptScript) bool { return x.hash == k.hash }); {
		case k.version <= j.from():
		case at < 0:
			all = append(all, k)
		case k.isRunning && !all[at].isRunning:
			all[at] = k
		}
	}
	slices.SortStableFunc(all, func(a, b keptScript) int { return cmp.Compare(a.version, b.version) })
	return all
}

// warnOfShortHistory warns of unused numbers below a script whose predecessor no machine has kept.
func (j *jump) warnOfShortHistory() {
	below := j.from()
	for _, k := range j.known() {
		isLinked := func(h history) bool { return h[:len(h)-1].has(k.hash) }
		if min(k.version, j.version) > below+1 && !slices.ContainsFunc(j.others, isLinked) {
			j.warn("the history of %s begins with version %d, so the machine may skip a conversion or "+
				"migration of a version between %d and that", k.machine, k.version, below)
			return
		}
		below = k.version
	}
}

// missed returns the versions between the running and the new one that change the form of data.
func (j *jump) missed(ctx context.Context) (all []missed) {
	before := j.from()
	for _, k := range j.known() {
		if k.version >= j.version {
			break
		}
		rewrites := j.rewritesOf(ctx, k)
		if len(rewrites) > 0 && len(all) == 0 { // functions that were left in have nothing to do
			rewrites = slices.DeleteFunc(slices.Clone(rewrites), func(r scripting.Rewrite) bool {
				isSame := func(own scripting.Rewrite) bool { return own.Includes(r) && r.Includes(own) }
				return slices.ContainsFunc(j.rewritesOf(ctx, j.own[0]), isSame)
			})
		}
		switch {
		case len(rewrites) == 0:
		case j.isAbandoned(k), len(all) > 0 && all[len(all)-1].version == k.version:
			if rewrites = without(rewrites, j.rewrites); len(rewrites) > 0 {
				j.warn("the machine skips %s of version %d, which %s has run and others have not",
					rewrites[0].Name, k.version, k.machine)
			}
		default:
			all = append(all, missed{k, rewrites, before})
			if rewrites[len(rewrites)-1].Name == "migrate" {
				before = k.version
			}
		}
	}
	return all
}

// lacking returns the names of the functions of s whose work those of a later version do not do,
// and of those for which that is not known.
func (j *jump) lacking(later []scripting.Rewrite, s missed) (names, doubtful []string) {
	for _, r := range s.rewrites {
		covers, isKnown := false, true
		isNamesake := func(l scripting.Rewrite) bool { return l.Name == r.Name }
		if at := slices.IndexFunc(later, isNamesake); at >= 0 {
			covers, isKnown = later[at].Covers(r, int(j.from()), int(s.before), int(s.version))
		}
		if !isKnown {
			doubtful = append(doubtful, r.Name)
		} else if !covers {
			names = append(names, r.Name)
		}
	}
	return names, doubtful
}

// judge refuses the jump if the new version lacks the work of a missed one.
func (j *jump) judge(all []missed) error {
	var lacks, doubts []string
	for _, s := range all {
		names, doubtful := j.lacking(j.rewrites, s)
		if len(names) > 0 {
			lacks = append(lacks, fmt.Sprintf("%s of version %d", strings.Join(names, " and "), s.version))
		}
		for _, name := range doubtful {
			doubts = append(doubts, fmt.Sprintf("the machine skips version %d, so %s of version %d must "+
				"also handle data on which %[2]s of version %[1]d has not run", s.version, name, j.version))
		}
	}
	if len(lacks) > 0 && !j.c.skipsChecks {
		when := ""
		if len(j.c.converting) > 0 {
			when = awaitAdvice + ", and "
		}
		return &refusal{&core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("the machine would "+
			"skip %s; if that was a mistake, roll it back where it runs, or add --skip-checks; "+
			"otherwise %sfirst run: %s", strings.Join(lacks, ", "), when, j.commands(j.way(all)))}}
	}
	if len(lacks) > 0 {
		j.warn("the machine skips %s", strings.Join(lacks, ", "))
	}
	for _, doubt := range doubts {
		j.warn("%s", doubt)
	}
	return nil
}

// way returns the missed versions that the machine must run, so that each push covers the rest.
func (j *jump) way(all []missed) (way []missed) {
	later := j.rewrites
	for _, s := range slices.Backward(all) {
		if names, doubtful := j.lacking(later, s); len(names)+len(doubtful) > 0 {
			way, later = slices.Insert(way, 0, s), s.rewrites
		}
	}
	return way
}

// commands returns the command line that takes the machine along a way. The name of each file has
// the hash, so it replaces no file of the user.
func (j *jump) commands(way []missed) string {
	flags := strings.TrimPrefix(j.rollout.flags, connect.MachineSuffix(j.archive.options))
	target := j.own[0].machine
	if j.isWayOfAll(way) {
		target = quote.Shell(j.archive.options.Pattern) + fleet.ExceptSuffix(j.rollout.except)
	}
	var commands []string
	for _, s := range way {
		file := fmt.Sprintf("version-%d-%.8s.lua", s.version, s.hash)
		commands = append(commands, fmt.Sprintf("raft-client script show --source --version %d "+
			"--on-machine %s%s > %s && raft-client script push %[4]s --wait --on-machine %[5]s%[3]s",
			s.version, s.machine, flags, file, target))
	}
	return strings.Join(commands, " && ")
}

// isWayOfAll reports whether a way is the rest of one unfinished push by the same pattern: each
// matched machine runs the script of this machine, or the only one of the way.
func (j *jump) isWayOfAll(way []missed) bool {
	return j.rollout.fleet != nil && len(way) == 1 && !slices.ContainsFunc(j.matched,
		func(h history) bool { return h[0].hash != j.own[0].hash && h[0].hash != way[0].hash })
}
