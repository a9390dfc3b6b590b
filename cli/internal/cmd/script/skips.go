package script

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

const awaitAdvice = "wait until script show lists no conversion"

// gapAdvice ends a warning that the versions which a machine leaves out are not all known.
const gapAdvice = "; check that the new script also does the work of any versions in between"

// jump is the push of a new version to one machine, seen against the histories of its template and
// of the machines that match the pattern. A rollback takes a version out of a history, so one that
// all machines have rolled back is in none. A restore may bring it back; see forks.go.
type jump struct {
	*pushing
	c        *change
	machine  string
	own      history
	template history   // empty: there is none, or it runs another script
	matched  []history // read only if they can matter; by name, those of other tenants
	others   []history // of the template and the matched machines that run this script

	strays   history    // see findFork
	base     keptScript // the script before the strays, or the running one if there are none
	restored core.Index // the last entry of the backup that the machine came from; zero: none
}

// missed is a version that a jump leaves out.
type missed struct {
	keptScript
	rewrites []scripting.Rewrite // without those left in from the running script
	before   int64               // see scripting.Rewrite.Covers
}

// checkSkips refuses a machine that would skip a convert or a migrate whose work the new version
// does not do, or keep the work of one that its template has passed over. It warns where the
// histories or the texts of the functions do not tell.
func (p *pushing) checkSkips(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) error {
	for _, one := range running.list("conversions") {
		if one["failure"] == nil { // waiting would not help otherwise
			c.converting = append(c.converting, fmt.Sprint(one["collection"]))
		}
	}
	j := jump{pushing: p, c: c, machine: m.Name, own: historyOf(m.Name, running)}
	isKnown := running != nil && p.name != ""
	if p.isBuiltIn || isKnown && (j.own[0].name != p.name || j.own.has(p.hash)) {
		return nil
	}
	if m.Name != "" {
		if err := j.checkVersions(ctx, m, isKnown); err != nil {
			return err
		}
	}
	if isKnown && j.isTooLow() {
		return nil
	}
	return j.checkUnfinished(ctx)
}

// checkVersions judges the versions that the machine leaves out. isKnown says that this client has
// read the running script and has loaded the new one.
func (j *jump) checkVersions(ctx context.Context, m *fleet.Machine, isKnown bool) error {
	hasGap := !isKnown || j.version > j.from()+1
	like, restored, err := j.archive.templateFor(ctx, m, j.own)
	j.restored = restored
	if like != "" && isKnown {
		j.template, err = j.archive.historyOf(ctx, like)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case !isKnown && like != "":
		j.warn("this client cannot read the running script or cannot load the new one, so it cannot " +
			"tell whether the machine skips a conversion or migration" + gapAdvice)
	case err != nil && hasGap && isKnown:
		j.warn("the history of the template could not be read (%s), so the machine may skip a "+
			"conversion or migration"+gapAdvice, exit.BodyOf(err).Message)
	}
	if !isKnown {
		return nil
	}
	if len(j.template) > 0 && j.template[0].name != j.name {
		j.template = nil
	}
	j.findFork()
	mustGoBack := j.template.has(j.hash) && j.version > j.base.version && !j.c.skipsChecks
	if j.isTooLow() && !mustGoBack {
		return nil // the machine judges the number
	}
	if hasGap = j.version > j.base.version+1; hasGap {
		j.matched = j.archive.ofMatched(ctx)
	}
	isBehind := len(j.template) == 0 || j.template[0].version < j.version-1
	if hasGap && isBehind && j.rollout.fleet == nil { // a push reaches the template last
		if j.matched, err = j.archive.ofTenants(ctx, cmp.Or(like, m.Name), j.from()); err != nil {
			j.warn("the versions that other tenants have run could not be read (%s), so the machine may "+
				"skip a conversion or migration"+gapAdvice, exit.BodyOf(err).Message)
		}
	}
	standsAlone := like == "" && !j.rollout.isTemplate(j.machine)
	if standsAlone && hasGap {
		j.matched = slices.Concat(j.matched, j.kindredTemplates(ctx))
	}
	if standsAlone && restored != 0 {
		j.warnOfCopy(ctx)
	}
	j.others = slices.DeleteFunc(append([]history{j.template}, j.matched...), func(h history) bool {
		return len(h) == 0 || h[0].name != j.name
	})
	j.warnOfShortHistory()
	j.warnOfPassed(ctx)
	return j.judge(ctx, j.missed(ctx))
}

// checkUnfinished refuses a convert that would take over an unfinished conversion, and does not do
// its work. The machine itself refuses a version without convert, and warns of any other.
func (j *jump) checkUnfinished(ctx context.Context) error {
	for _, next := range j.rewrites {
		name, converts := strings.CutPrefix(next.Name, "convert.")
		if !converts || !slices.Contains(j.c.converting, name) || j.c.skipsChecks {
			continue
		}
		running, _ := j.archive.outlineOf(ctx, j.own[0]) // the machine's warning remains
		for _, r := range running.rewrites {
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

func (j *jump) isTooLow() bool { return j.version <= j.from() }

func (j *jump) warn(format string, args ...any) { j.c.note(fmt.Sprintf(format, args...)) }

// rewritesOf returns the functions convert and migrate of a script, or warns.
func (j *jump) rewritesOf(ctx context.Context, k keptScript) []scripting.Rewrite {
	if k.hash == "" { // see findFork
		return nil
	}
	declared, err := j.archive.outlineOf(ctx, k)
	if err != nil && ctx.Err() == nil {
		j.warn("version %d could not be read (%s), so the machine may skip a conversion or migration",
			k.version, exit.BodyOf(err).Message)
	}
	return declared.rewrites
}

// known returns the scripts of the template above the base, and those of the other machines above
// the running version, by ascending version.
func (j *jump) known() (all []keptScript) {
	for _, k := range slices.Concat(j.others...) {
		isBehind := k.version <= j.base.version || k.version <= j.from() && !j.template.has(k.hash)
		if !isBehind && !history(all).has(k.hash) {
			all = append(all, k)
		}
	}
	slices.SortStableFunc(all, func(a, b keptScript) int { return cmp.Compare(a.version, b.version) })
	return all
}

// warnOfShortHistory warns if the histories do not reach back to the machine: the script of its
// backup is older than the history of the template, or there are unused numbers below a script
// whose predecessor no machine has kept.
func (j *jump) warnOfShortHistory() {
	isOfBackup := j.restored != 0 && j.base.index <= j.restored
	isOlder := len(j.strays) == 0 && !j.template.has(j.base.hash)
	if n := len(j.template); n > 0 && isOfBackup && isOlder {
		j.warn("the history of %s begins with version %d, and does not show whether version %d of the "+
			"backup was rolled back; if it was, restore another backup; if not, the machine may skip a "+
			"conversion or migration"+gapAdvice, j.template[0].machine, j.template[n-1].version, j.from())
		return
	}
	below := j.from()
	for _, k := range j.known() {
		isLinked := func(h history) bool { return h[:len(h)-1].has(k.hash) }
		if min(k.version, j.version) > below+1 && !slices.ContainsFunc(j.others, isLinked) {
			j.warn("the history of %s begins with version %d, so the machine may skip a conversion or "+
				"migration of a version between %d and %d"+gapAdvice, k.machine, k.version, below,
				k.version)
			return
		}
		below = max(below, k.version)
	}
}

// missed returns the versions between the base and the new one that change the form of data, except
// those that the template has passed over.
func (j *jump) missed(ctx context.Context) (all []missed) {
	before := j.base.version
	for _, k := range j.known() {
		if k.version >= j.version {
			break
		}
		if j.template.passes(k) {
			continue
		}
		rewrites := slices.Clone(j.rewritesOf(ctx, k))
		rewrites = slices.DeleteFunc(rewrites, func(r scripting.Rewrite) bool {
			return len(all) == 0 && j.isLeftIn(ctx, r, k) || j.isDoneByStray(ctx, r, k)
		})
		if len(rewrites) > 0 {
			all = append(all, missed{k, rewrites, before})
			if rewrites[len(rewrites)-1].Name == "migrate" {
				before = k.version
			}
		}
	}
	return all
}

// isLeftIn reports whether r, a function of k, is one that the machine has run, and has not
// replaced by another before the version of k.
func (j *jump) isLeftIn(ctx context.Context, r scripting.Rewrite, k keptScript) bool {
	for _, s := range append(slices.Clone(j.strays), j.base) {
		for _, own := range j.rewritesOf(ctx, s) {
			isSame := own.Includes(r) && r.Includes(own)
			if isSame || own.Name == r.Name && s.version < k.version {
				return isSame
			}
		}
	}
	return false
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

// judge refuses the jump if the new version lacks the work of a missed one, or if the machine must
// go back first.
func (j *jump) judge(ctx context.Context, all []missed) error {
	var lacks, doubts, faults []string
	for _, s := range all {
		names, doubtful := j.lacking(j.rewrites, s)
		lacks = appendWork(lacks, names, s.version)
		for _, name := range doubtful {
			doubts = append(doubts, fmt.Sprintf("the machine skips version %d, so %s of version %d must "+
				"also handle data on which %[2]s of version %[1]d has not run", s.version, name, j.version))
		}
	}
	kept, way := j.keptWork(ctx), j.way(all)
	if len(kept) > 0 {
		faults = append(faults, "keep the data changes made by "+strings.Join(kept, ", "))
	}
	if len(lacks) > 0 {
		faults = append(faults, "skip "+strings.Join(lacks, ", "))
	}
	fault, message := "would "+strings.Join(faults, ", and would "), ""
	switch {
	case j.isTooLow():
		message = j.adviseGoingBack(ctx, "needs a higher version; if that is intended, leave it out")
	case j.c.skipsChecks || len(faults) == 0:
	case len(kept) > 0 || way[0].version <= j.from():
		message = j.adviseGoingBack(ctx, fault+"; if that is intended, add --skip-checks")
	default:
		when := ""
		if len(j.c.converting) > 0 {
			when = awaitAdvice + ", and "
		}
		message = "the machine " + fault + "; "
		if j.isProven(way[0].keptScript) {
			message += "if that is intended, add --skip-checks; otherwise " + when + j.advise(way)
		} else {
			message += j.adviseChoice(ctx, way, when)
		}
	}
	if message != "" {
		return &refusal{&core.Failure{Code: scripting.Refused, Message: message}}
	}
	if len(kept) > 0 {
		j.warn("the machine keeps the data changes made by %s, which the template %s has not run; if "+
			"those changes were a mistake, restore an earlier backup", strings.Join(kept, ", "),
			j.template[0].machine)
	}
	if len(lacks) > 0 {
		j.warn("the machine skips %s", strings.Join(lacks, ", "))
	}
	for _, doubt := range doubts {
		j.warn("%s", doubt)
	}
	return nil
}

// appendWork appends the phrase for some functions of a version, if there are any.
func appendWork(phrases, names []string, version int64) []string {
	if len(names) == 0 {
		return phrases
	}
	return append(phrases, fmt.Sprintf("%s of version %d", english.WordSeries(names, "and"), version))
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

// advise returns the command line that takes the machine along a way, after the given commands. It
// ends before the first version that is not proven, so that the next push asks about that.
func (j *jump) advise(way []missed, commands ...string) string {
	isOfAll := len(commands) == 0 && j.isWayOfAll(way)
	for _, s := range way {
		if !j.isProven(s.keptScript) {
			break
		}
		commands = append(commands, j.pushCommand(s.keptScript, "--wait", isOfAll))
	}
	return "first run: " + strings.Join(commands, " && ")
}

// pushCommand returns the command line that pushes k to the machine, or to all that match. The name
// of its file has the hash, so it replaces no file of the user.
func (j *jump) pushCommand(k keptScript, flag string, isOfAll bool) string {
	target := j.machine
	if isOfAll {
		target = j.pattern()
	}
	file := fmt.Sprintf("version-%d-%.8s.lua", k.version, k.hash)
	return fmt.Sprintf("tidelock script show --source --version %d --on-machine %s%s > %s && "+
		"tidelock script push %[4]s %[6]s --on-machine %[5]s%[3]s",
		k.version, k.machine, j.flags(), file, target, flag)
}

func (j *jump) rollbackCommand(version int64, target string) string {
	return fmt.Sprintf("tidelock script rollback --to %d --on-machine %s%s", version, target,
		j.flags())
}

func (j *jump) pattern() string {
	return quote.Shell(j.archive.options.Pattern) + fleet.ExceptSuffix(j.rollout.except)
}

// flags returns the flags by which advised commands reach the cluster.
func (j *jump) flags() string {
	return strings.TrimPrefix(j.rollout.flags, connect.MachineSuffix(j.archive.options))
}

// isWayOfAll reports whether a way is the rest of one unfinished push by the same pattern: each
// matched machine runs the script of this machine, or the only one of the way.
func (j *jump) isWayOfAll(way []missed) bool {
	return j.rollout.fleet != nil && len(way) == 1 && !slices.ContainsFunc(j.matched,
		func(h history) bool { return h[0].hash != j.own[0].hash && h[0].hash != way[0].hash })
}
