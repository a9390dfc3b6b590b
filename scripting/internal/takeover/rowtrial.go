package takeover

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowdiff"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// These limits decide the outcome of a push, so they are part of the language.
const (
	entryTrialSteps = 2_000_000 // of CheckSmallMaps: those of a command by default
	trialRowSteps   = 4         // for reading a row whose type is checked
	maxNamedMisfits = 3         // of a map
)

// RowTrial converts rows as a new version would, and compares them with its types. It stores none.
type RowTrial struct {
	s        *script.Script // the new version
	v        *state.View
	of       *script.Script // the version that v is arranged for
	maxSteps int64

	isRollback bool // s is an earlier version

	converted, read int
	steps           int64
	next            string // the cursor, once maxSteps are used up
	misfits         []*misfits
	writes          *names.Writes // of convert; nil: they are not counted
}

// misfits are the rows of a collection that lack its declared type.
type misfits struct {
	number int // in the new version
	count  int
	first  []string // descriptions
}

// NewRowTrial returns a trial of the version s on the rows of the running version. A page ends
// after maxSteps.
func NewRowTrial(s, running *script.Script, rows *state.View, maxSteps int64) *RowTrial {
	return &RowTrial{s: s, v: rows, of: running, maxSteps: maxSteps}
}

// Writes returns what convert would write to the rows of the last TryPage.
func (t *RowTrial) Writes() names.Writes { return *t.writes }

// TryPage tries the rows from a key of a map on, or from the beginning if its name is empty. It
// adds the outcome to the answer of a trial.
func (t *RowTrial) TryPage(name, from string, answer map[string]any) *core.Failure {
	toConvert, toRead, hasTypes, stored := 0, 0, false, t.v.Names()
	t.writes = new(names.Writes)
	for i, c := range t.s.Collections {
		number := slices.Index(stored, c.Name)
		converts := c.Converts && !t.isRollback
		if hasWork := converts || t.hasType(i); !hasWork || number < 0 {
			continue
		}
		toRead, hasTypes = toRead+t.v.Len(number), hasTypes || t.hasType(i)
		if c.Converts {
			toConvert += t.v.Len(number)
		}
		if t.next == "" && (name == "" || name == c.Name) {
			if failure := t.try(i, number, from); failure != nil {
				return failure
			}
			name, from = "", ""
		}
	}
	answer["rows"], answer["total"] = t.converted, toConvert
	if t.s.Convert != nil && !t.isRollback {
		answer["writes"], answer["invariant"] = listWrites(*t.writes), t.s.Has(script.Invariant)
	}
	if GuardsMigrate(t.s, t.of) {
		answer["guards_migrate"] = true
	}
	if hasTypes {
		answer["read"], answer["all"], answer["migrates"] = t.read, toRead, t.s.Has(script.Migrate)
	}
	if t.misfits != nil {
		answer["misfits"] = t.listMisfits()
	}
	if t.next != "" {
		answer["next"] = t.next
	}
	return nil
}

func (t *RowTrial) hasType(number int) bool {
	return t.s.Rules.RowTypes && t.s.RowType(number) != nil
}

// try tries the rows of a map from a key on, until maxSteps are used up. The map has one number in
// the script and another in the view.
func (t *RowTrial) try(inScript, inView int, from string) *core.Failure {
	c := &t.s.Collections[inScript]
	deleted, counter := deletedOwners(t.s, t.v, inScript), rowdiff.New("convert", c.Name)
	counts := c.Converts && t.writes != nil && !t.isRollback
	if counts {
		defer func() { t.writes.Add(counter.Writes()) }()
	}
	for page := []state.Pair(nil); from != state.BehindRank; {
		page, from = RowsOfStep(page[:0], t.v, inView, from)
		for _, p := range page {
			if t.steps >= t.maxSteps {
				t.next = c.Name + ":" + hex.EncodeToString(script.Raw(p.Key))
				return nil
			}
			val, failure := t.convert(inScript, p)
			if failure != nil {
				return failure
			}
			t.read++
			isDeleted := isOwnerDeleted(t.v, deleted, p.Key)
			if counts && !isDeleted {
				counter.Row(p.Val, val)
			}
			if t.hasType(inScript) {
				t.steps += trialRowSteps
				if !isDeleted {
					t.check(inScript, p, val)
				}
			}
		}
	}
	return nil
}

// convert returns a row as the new version will read it.
func (t *RowTrial) convert(number int, p state.Pair) (string, *core.Failure) {
	c := &t.s.Collections[number]
	if !c.Converts {
		return p.Val, nil
	}
	isWrittenByMigrate := t.of == t.s && t.s.IsWritten(t.v, number, p.Key)
	isLeftByRollback := t.isRollback && !t.isAhead(number, p.Key)
	if isWrittenByMigrate || isLeftByRollback {
		return p.Val, nil
	}
	val, f := t.s.Convert(number, p)
	if f != nil {
		return "", script.Failed(f.Code, fmt.Sprintf("the row %s of '%s' cannot be converted: %s",
			script.ShownKey(p.Key), c.Name, f.Message)).Failure
	}
	t.converted, t.steps = t.converted+1, t.steps+t.s.Used().Steps
	return val, nil
}

// check counts a row that lacks its type.
func (t *RowTrial) check(number int, stored state.Pair, val string) {
	steps, misfit := t.s.CheckRow(number, stored.Val, val)
	t.steps += int64(steps)
	if misfit == nil {
		return
	}
	if n := len(t.misfits); n == 0 || t.misfits[n-1].number != number {
		t.misfits = append(t.misfits, &misfits{number: number})
	}
	m := t.misfits[len(t.misfits)-1]
	if m.count++; m.count <= maxNamedMisfits {
		m.first = append(m.first, misfit.In(t.nameRow(&t.s.Collections[number], stored.Key)))
	}
}

func (t *RowTrial) nameRow(c *script.Collection, key string) string {
	if c.Single {
		return "the value"
	}
	if number := t.of.Number(c.Name); number >= 0 {
		return "the row " + shownRow(t.of, t.v, number, key)
	}
	return "the row " + script.ShownKey(key)
}

func (t *RowTrial) listMisfits() (list []any) {
	for _, m := range t.misfits {
		c, first := &t.s.Collections[m.number], []any{}
		for _, text := range m.first {
			first = append(first, text)
		}
		list = append(list, map[string]any{
			"collection": c.Name, "checked": c.IsChecked, "count": m.count, "first": first,
		})
	}
	return list
}

// CheckSmallMaps refuses a push, after migrate, if it finds a row of a checked map that lacks its
// type. Commands wait meanwhile, so it reads the smallest maps first, and stops after
// entryTrialSteps. It sets Fitting of the script. Only a trial reads all rows, but before migrate.
func CheckSmallMaps(s *script.Script, v *state.View) *core.Failure {
	t := RowTrial{s: s, v: v, of: s, maxSteps: entryTrialSteps}
	if failure := t.trySmallMaps(); failure != nil || t.misfits == nil {
		return failure
	}
	advice := "; correct them with convert"
	if s.Collections[t.misfits[0].number].Single {
		advice = "; correct it in migrate"
	}
	return script.Failed(installed.Refused, t.describeMisfits()+advice).Failure
}

// trySmallMaps tries the checked maps for CheckSmallMaps, up to the first with misfits.
func (t *RowTrial) trySmallMaps() *core.Failure {
	s, v := t.s, t.v
	var checked []int
	for number, c := range s.Collections {
		if c.IsChecked {
			checked = append(checked, number)
		}
	}
	slices.SortStableFunc(checked, func(a, b int) int { return cmp.Compare(v.Len(a), v.Len(b)) })
	for _, number := range checked {
		if int64(v.Len(number))*trialRowSteps > t.maxSteps-t.steps {
			break
		}
		s.Entry, s.Space, s.View = nil, nil, v
		if failure := t.try(number, number, ""); failure != nil {
			return failure
		}
		if t.misfits != nil || t.next != "" {
			break
		}
		s.Fitting = append(s.Fitting, s.Collections[number].Name)
	}
	return nil
}

// describeMisfits describes the first misfits of a trial.
func (t *RowTrial) describeMisfits() string {
	m, count := t.misfits[0], fmt.Sprint(t.misfits[0].count)
	if t.next != "" {
		count = "at least " + count
	}
	return fmt.Sprintf("rows of '%s' that do not fit their type: %s; %s",
		t.s.Collections[m.number].Name, count, strings.Join(m.first, "; "))
}

// Begin prepares the trial of a query with this argument language. A trial sees the rows before any
// function rollback, so it does not take them as mended.
func (t *RowTrial) Begin(argument uint32, answer map[string]any) {
	_, t.isRollback = requests.EarlierLanguage(argument)
	t.s.Succeed(t.of, false)
	if t.isRollback {
		answer["mends"] = CallsRollback(t.of, t.s)
		answer["invariant"] = t.s.Rules.ChecksInvariant && t.s.Has(script.Invariant)
	}
}

// Follow prepares the trial of scripting.EncodeTrialAfter, which has begun.
func (t *RowTrial) Follow(
	running *installed.Script, target, replaced requests.Earlier, isMended bool,
) *core.Failure {
	if running.Hash != sha256.Sum256(target.Text) || running.Language != target.Language {
		return script.Failed(installed.Outdated, running.Label+" runs").Failure
	}
	links := installed.LocalLinks(running.Open)
	_, s, failure := running.LoadEarlier(replaced.Text, replaced.Language, links, math.MaxInt)
	if failure == nil {
		t.of = t.s
		t.s.Succeed(s, isMended)
	}
	return failure
}

// isAhead reports whether a conversion that a rollback has resumed will yet change a row.
func (t *RowTrial) isAhead(number int, key string) bool {
	if t.of != t.s {
		return false
	}
	next, ok := t.s.NextToConvert(t.v, number)
	return ok && key >= next
}
