package replay

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
)

// This file decides whether the script that runs now can take the rows of an earlier one.

// RefusalError says why some rows cannot be undone at all.
type RefusalError struct {
	Collection string // empty: any
	Reason     string
}

// Error returns the reason.
func (e *RefusalError) Error() string { return e.Reason }

// HasCollection reports whether the running script declares a collection, or Selection.Keep has
// kept rows of it.
func (u *Undo) HasCollection(name string) bool {
	for row := range u.kept {
		if row.Collection == name {
			return true
		}
	}
	return u.real().s.Number(name) >= 0
}

// Earlier returns the entry before which a collection has the contents to which the undo would
// return its rows. An empty name stands for that of the first row, if there is one.
func (u *Undo) Earlier(name string) (collection string, before core.Index) {
	for _, t := range u.ordered {
		if name = cmp.Or(name, t.Collection); t.Collection == name && t.counts() {
			before = min(cmp.Or(before, t.by.index), t.by.index)
		}
	}
	return name, cmp.Or(before, u.selection.From)
}

// unfit returns why the running script cannot take the earlier content of a row, or nothing.
// otherForm is the answer of forms.differ for it.
func (u *Undo) unfit(t *target, otherForm string) string {
	switch {
	case u.script.Number(t.Collection) < 0:
		return fmt.Sprintf("'%s' is hidden, as the running script does not declare it; --keep %[1]s "+
			"leaves it out", t.Collection)
	case t.by.index < u.forms.rewritten:
		return fmt.Sprintf("the change of the script in entry %d may have migrated it", u.forms.rewritten)
	case otherForm != "":
		return otherForm
	case t.isUnconverted:
		return "its earlier value was not converted yet"
	}
	if err := undo.Check(u.script, &undo.Row{Row: t.Row, Content: t.Content}); err != nil {
		return err.Error()
	}
	return ""
}

// check returns why the running script cannot take some rows, or nil.
func (u *Undo) check(targets []*target) error {
	u.followScript()
	switch {
	case !u.running.Exists():
		return &RefusalError{Reason: "the machine runs no script"}
	case u.script.Restore == nil:
		return &RefusalError{Reason: "the script runs in version 5 of the language; tidelock " +
			"script upgrade changes that"}
	case u.script.Name == "redis":
		return &RefusalError{Reason: "the machine redis keeps one key in several rows, which only " +
			"its commands may write"}
	}
	var last target // neighbours mostly have the same form
	otherForm := ""
	for _, t := range targets {
		if !t.isOpen() {
			continue
		}
		if t.script != last.script || t.Collection != last.Collection {
			last, otherForm = *t, u.forms.differ(t.Collection, t.script, u.script)
		}
		if reason := u.unfit(t, otherForm); reason != "" {
			return &RefusalError{t.Collection, undo.Show(t.Row) + " cannot be restored: " + reason}
		}
	}
	return nil
}

// followScript does what has waited for the end of the last entry.
func (u *Undo) followScript() {
	was, previous := u.running, u.script
	u.running, u.script = u.machine.Running()
	if u.running != was {
		u.changeScript(previous)
	}
	for _, t := range u.unchecked { // an entry with calls does not change the script
		u.checkConverted(t)
	}
	if u.before != nil {
		u.before.Release()
	}
	for _, e := range u.migrations {
		u.note(e)
	}
	u.before, u.unchecked, u.migrations = nil, nil, nil
}

// changeScript follows the script that the last entry has installed.
func (u *Undo) changeScript(previous *script.Script) {
	s, index := u.script, u.entry.Index
	if index <= u.selection.To {
		u.report.Pushes = append(u.report.Pushes, index)
	}
	u.forms.learn(s)
	if s.Version > previous.Version && s.HasOldFields() ||
		s.Version < previous.Version && previous.HasOldFields() {
		u.forms.rewritten = index
	}
	for _, t := range u.ordered {
		if number := s.Number(t.Collection); t.Owner == "" && number >= 0 && s.Collections[number].Owns {
			u.follow(t) // it may own rows only now
		}
	}
}

// checkConverted notes if the call has read the earlier value of a row through a conversion.
func (u *Undo) checkConverted(t *target) {
	s, key := u.script, t.Key
	number := s.Number(t.Collection)
	if t.Owner != "" {
		ids, _ := s.Companion(s.Collections[number].Of-1, script.RowIDs)
		id, _ := u.before.Get(ids, script.Raw(t.Owner))
		key = script.RowOf(id) + key
	}
	val, f := s.Current(u.before, number, state.Pair{Key: key, Val: t.Value})
	t.isUnconverted = f != nil || val != t.Value
}

// forms knows what has changed the form of each collection.
type forms struct {
	// used has the collections of each migration whose functions a played script has had, by keyOf.
	used map[string][]string
	// rewritten is the last entry that may have run migrate, convert or rollback of a language before
	// 13. These keep no ledger.
	rewritten core.Index
}

func keyOf(m *script.Migration) string {
	if m.Since != 0 {
		return m.Name
	}
	return m.ID()
}

// learn notes the collections that the migrations of a script use.
func (f *forms) learn(s *script.Script) {
	for _, m := range s.Migrations {
		if m.IsRetired {
			continue
		}
		names := slices.Clone(m.Collections)
		for _, number := range m.Converts {
			names = append(names, s.Collections[number].Name)
		}
		for _, discard := range m.Discards {
			names = append(names, discard[:strings.IndexAny(discard+".", ".[@")])
		}
		f.used[keyOf(&m)] = append(f.used[keyOf(&m)], names...)
	}
}

// differ says how the migrations that have used a collection differ between two scripts. It returns
// nothing if they do not.
func (f *forms) differ(collection string, then, now *script.Script) string {
	ledger := func(s *script.Script) []script.Migration {
		return slices.DeleteFunc(slices.Clone(s.Migrations), func(m script.Migration) bool {
			used, isKnown := f.used[keyOf(&m)]
			return isKnown && !slices.Contains(used, collection) ||
				m.Since != 0 && m.Since <= min(then.Version, now.Version) // both have had it
		})
	}
	had, has := ledger(then), ledger(now)
	for len(had) > 0 && len(has) > 0 && keyOf(&had[0]) == keyOf(&has[0]) {
		had, has = had[1:], has[1:]
	}
	switch {
	case len(had) > 0:
		return fmt.Sprintf("the migration '%s' of '%s' has been reversed since", had[0].Name, collection)
	case len(has) > 0:
		return fmt.Sprintf("the migration '%s' has used '%s' since", has[0].Name, collection)
	}
	return ""
}
