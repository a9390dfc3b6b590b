package takeover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
)

// Resolve compares the two lists, and so decides which migrations Run reverses and applies.
func (c *Change) Resolve(v *state.View) (f *core.Failure) {
	isReplay := c.Target == nil && c.Next.Version == c.Old.Version // of the running version
	switch {
	case c.Next.HasOldFields() && !c.IsRollback && !isReplay:
		next := "push the script in the newest language, which prints their new form"
		if c.HasNoLedger {
			next = "run tidelock cluster upgrade; a push then prints their new form"
		}
		return refuse("migrate, convert and rollback now belong to a migration", next)
	case c.HasNoLedger, c.Next.IsFirst:
		return nil
	case c.IsRollback:
		f = c.resolveRollback()
	default:
		f = c.resolvePush(v)
	}
	if f != nil {
		return f
	}
	for _, m := range slices.Backward(c.reversed()) {
		if f := c.checkReversible(&m); f != nil {
			return f
		}
	}
	for _, m := range c.applied() {
		if m.IsRetired {
			return refuse(fmt.Sprintf("this machine has not applied '%s', which is retired", m.Name),
				"restore its functions, or first push a version that has them")
		}
	}
	return c.checkRevertedRows(v)
}

func (c *Change) resolvePush(v *state.View) *core.Failure {
	if c.Assume != "" {
		isNamed := func(m script.Migration) bool { return m.Name == c.Assume }
		if c.has = 1 + slices.IndexFunc(c.Next.Migrations, isNamed); c.has == 0 {
			return refuse(fmt.Sprintf("version %d has no migration '%s'", c.Next.Version, c.Assume),
				"name the last migration of its list that the data has had")
		}
		return nil
	}
	if version := leftMigrated(v); version != 0 && !c.Old.Rules.Migrations {
		return refuse(fmt.Sprintf("a rollback has left the migrate of version %d in this data", version),
			"check the rows, and push with --assume NAME")
	}
	if f := c.checkSkipped(); f != nil {
		return f
	}
	c.keeps, c.has = commonPart(c.Old, c.Next)
	if c.keeps == len(c.Old.Migrations) || c.Running.AllowsSameVersion {
		return c.checkSince()
	}
	return c.mismatch()
}

// checkSince refuses a use of since that the running list contradicts. The migration would
// otherwise never run, or run again.
func (c *Change) checkSince() *core.Failure {
	for i, m := range c.Next.Migrations {
		isNamed := func(had script.Migration) bool { return had.Name == m.Name }
		switch at := slices.IndexFunc(c.Old.Migrations[:c.keeps], isNamed); {
		case m.IsRetired || !c.Old.Rules.Migrations:
		case m.Since == c.Old.Version:
			return refuse(fmt.Sprintf("migration '%s' has since = %d, but version %[2]d runs, and has not "+
				"done that work", m.Name, m.Since), "remove since, so that the migration runs")
		case i >= c.has && at >= 0:
			return refuse(fmt.Sprintf("this machine has had '%s' already", m.Name), fmt.Sprintf(
				"keep since = %d, or give new work another name", c.Old.Migrations[at].Since))
		}
	}
	return nil
}

func (c *Change) resolveRollback() *core.Failure {
	place, target := c.placeInHistory(), c.Next.Version
	switch {
	case place < 0 && target == c.Old.Version:
		return script.Failed(installed.Version, fmt.Sprintf("version %d runs, want an earlier one",
			target)).Failure
	case c.Old.HasOldFields():
		return refuse(fmt.Sprintf("version %d has migrate, convert or rollback, so nothing says what "+
			"its data has had", c.Old.Version), "push a mended version with a list of migrations")
	case !c.Old.Rules.Migrations && place != 0 && target != c.Old.Version-1:
		return refuse(fmt.Sprintf("version %d is from before migrations, so it goes back one version "+
			"at a time", c.Old.Version), "run: tidelock script rollback")
	case c.Old.Rules.Migrations:
		if f := checkGap(c.Next, c.Old); f != nil {
			return f
		}
	}
	c.has, c.keeps = commonPart(c.Next, c.Old)
	if c.has == len(c.Next.Migrations) {
		return nil
	}
	return refuse(fmt.Sprintf("version %d needs migration '%s', which this machine has not applied "+
		"in that form", target, c.Next.Migrations[c.has].Name),
		"go back to an earlier version, or push a mended one")
}

// commonPart returns how many migrations of two scripts the data of the earlier one has had, as far
// as their lists agree. An entry with since is had from that version on.
func commonPart(earlier, later *script.Script) (inEarlier, inLater int) {
	a, b := earlier.Migrations, later.Migrations
	for inEarlier < len(a) && a[inEarlier].Since != 0 {
		inEarlier++
	}
	for inLater < len(b) && b[inLater].Since != 0 && b[inLater].Since <= earlier.Version {
		inLater++
	}
	for inEarlier < len(a) && inLater < len(b) && b[inLater].Since == 0 &&
		a[inEarlier].ID() == b[inLater].ID() {
		inEarlier, inLater = inEarlier+1, inLater+1
	}
	return inEarlier, inLater
}

// checkSkipped refuses a push over versions whose work no list states. Two scripts without a list
// may be of release 0.9, where a version did not repeat the convert of an earlier one.
func (c *Change) checkSkipped() *core.Failure {
	if !c.Old.Rules.Migrations {
		return checkGap(c.Old, c.Next)
	}
	lo, hi := max(c.Old.Version, c.Running.Highest)+1, c.Next.Version-1
	isThrowaway := c.MaySkip || c.Running.AllowsSameVersion
	if lo > hi || c.Old.HasList || c.Next.HasList || isThrowaway {
		return nil
	}
	if c.isUnused != nil && c.isUnused() {
		return nil
	}
	return refuse(fmt.Sprintf("this machine has never run %s, and version %d has no list of "+
		"migrations", versions(lo, hi), c.Next.Version),
		fmt.Sprintf("list each change of the data since version %d; if there is none, add "+
			"migrations = {}", c.Old.Version))
}

// checkGap refuses two scripts between which versions without a list may have changed the data.
func checkGap(earlier, later *script.Script) *core.Failure {
	lo, hi, list := earlier.Version+1, later.Version-1, later.Migrations
	isListed := len(list) > 0 && list[0].Since != 0 && list[0].Since <= earlier.Version
	reaches := func(m script.Migration) bool { return m.Since >= earlier.Version }
	switch {
	case earlier.Rules.Migrations:
		return nil
	case isListed && list[len(list)-1].Since == 0 && !slices.ContainsFunc(list, reaches):
		return refuse(fmt.Sprintf("no since in the list reaches version %d, so its work may run again",
			earlier.Version), fmt.Sprintf("give old work the since of the version that did it; if none "+
			`is %d, add { name = "v%[1]d", since = %[1]d } after that work`, earlier.Version))
	case !isListed && lo > hi && earlier.HasOldFields(): // their work may have moved into the list
		return refuse(fmt.Sprintf("version %d is from before migrations, and the list does not say "+
			"which work its migrate or convert has done", earlier.Version),
			fmt.Sprintf(`begin it with { name = "start", since = %d }, and leave out the work of that `+
				"version, or it runs again", earlier.Version))
	case isListed || lo > hi:
		return nil
	}
	return refuse(fmt.Sprintf("version %d is from before migrations, and the work of %s is unknown",
		earlier.Version, versions(lo, hi)), fmt.Sprintf(`begin the list with { name = "start", `+
		"since = %d }, followed by that work, if any", earlier.Version))
}

// versions names the versions from first to last.
func versions(first, last int) string {
	if first == last {
		return fmt.Sprint("version ", first)
	}
	return fmt.Sprintf("versions %d to %d", first, last)
}

// leftMigrated returns a version whose migrate a rollback of release 0.9 has left in the data, or
// zero.
func leftMigrated(v *state.View) (version int) {
	if at := slices.Index(v.Names(), stored.MigratedName); at >= 0 && stored.AcceptedBy(v) == 0 {
		script.Walk(v, at, func(p state.Pair) { version = script.VersionIn(p.Val) })
	}
	return version
}

// mismatch returns the refusal of a push whose list does not begin with the running one.
func (c *Change) mismatch() *core.Failure {
	had, place := &c.Old.Migrations[c.keeps], "first"
	if c.keeps > 0 {
		place = fmt.Sprintf("after '%s'", c.Old.Migrations[c.keeps-1].Name)
	}
	applied := fmt.Sprintf("this machine has applied '%s' %s", had.Name, place)
	if c.has == len(c.Next.Migrations) {
		return refuse(applied+", but the script lacks it",
			fmt.Sprintf("add %q to its migrations%s", had.ID(), c.wayBack()))
	}
	listed := &c.Next.Migrations[c.has]
	if listed.Name != had.Name {
		return refuse(fmt.Sprintf("%s, but the script has '%s' there", applied, listed.Name),
			fmt.Sprintf("put '%s' before '%s'%s", had.Name, listed.Name, c.wayBack()))
	}
	return refuse(fmt.Sprintf("migration '%s' differs from the one that this machine has applied%s",
		had.Name, changedUse(had, listed)),
		fmt.Sprintf("restore it, or replace it by %q; put further work into a new migration", had.ID()))
}

// changedUse names a local or a global that has changed between two forms of a migration.
func changedUse(a, b *script.Migration) string {
	var changed []string
	for _, name := range slices.Sorted(maps.Keys(a.Uses)) {
		if hash, ok := b.Uses[name]; ok && hash != a.Uses[name] {
			changed = append(changed, name)
		}
	}
	switch len(changed) {
	case 0:
		return ""
	case 1:
		return " (it uses " + changed[0] + ", which has changed)"
	}
	return " (it uses " + strings.Join(changed[:min(len(changed), 5)], ", ") + ", which have changed)"
}

// wayBack returns the advice to roll back the migrations that the next script lacks, if the history
// has a version for that.
func (c *Change) wayBack() string {
	isFinal := func(m script.Migration) bool { return m.IsOneWay || m.IsRetired }
	if slices.ContainsFunc(c.reversed(), isFinal) {
		return ""
	}
	for _, p := range c.Running.Previous {
		_, s, f := c.Running.LoadEarlier(p.Text, p.Language, nil, c.Old.Version)
		if f != nil { // it needs a library, which not all replicas may have
			break
		}
		if _, keeps := commonPart(s, c.Old); keeps <= c.keeps {
			return fmt.Sprintf(", or first run: tidelock script rollback --to %d", p.Version)
		}
	}
	return ""
}

func (c *Change) checkReversible(m *script.Migration) *core.Failure {
	why := "one-way"
	if m.IsRetired {
		why = "retired"
	} else if !m.IsOneWay {
		return nil
	}
	next := "push a mended version with the same migrations"
	if !c.IsRollback { // of a throwaway machine
		next = "restore it, or start afresh"
	}
	return refuse(fmt.Sprintf("migration '%s' is %s, so version %d cannot run on this data", m.Name,
		why, c.Next.Version), next)
}
