package lint

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// Rows is the state of the running script.
type Rows struct {
	*state.View
	Built []state.Order // the orders of the next script that it has already
}

// succession compares a script with the one that a push or rollback would install.
type succession struct {
	rows          Rows
	running, next Subject
	file          string // the main file of next
}

// OfPush returns the warnings about replacing running by next that no comment silences. rows is the
// state of running, and file is the main file of next.
func OfPush(rows Rows, running, next Subject, file string) []string {
	c := succession{rows, running, next, file}
	return c.texts(changedMeanings(running, next, file))
}

// OfRollback is OfPush for a rollback.
func OfRollback(rows Rows, running, next Subject) []string {
	return succession{rows, running, next, next.Name + ".lua"}.texts(nil)
}

// texts returns the warnings about the rows and routes, and some others, unless they are silenced.
func (c succession) texts(others []*bundle.ScriptError) (texts []string) {
	all := slices.Concat(c.partialIndexes(), c.movedWebhooks(), others)
	for _, w := range slices.DeleteFunc(all, bundle.IgnoresOf(c.file, c.next.Text).Silences) {
		texts = append(texts, w.Error())
	}
	return texts
}

// Counted returns a number with a noun, which gets an s unless the number is 1. It does not group
// digits as english.Plural does, because answers to reserved queries have its result.
func Counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// count returns the number of rows of a collection.
func (c succession) count(name string) int {
	if at := slices.Index(c.rows.Names(), name); at >= 0 {
		return c.rows.Len(at)
	}
	return 0
}

// migrates reports whether the change applies or reverses a migration that uses a collection.
func (c succession) migrates(name string) bool {
	isOnlyIn := func(a, b Subject) bool {
		return slices.ContainsFunc(a.Migrations, func(m script.Migration) bool {
			isSame := func(other script.Migration) bool { return other.Name == m.Name }
			isInB := m.Since > 0 && m.Since <= b.Version || slices.ContainsFunc(b.Migrations, isSame)
			return !isInB && slices.Contains(m.Collections, name)
		})
	}
	return isOnlyIn(c.next, c.running) || isOnlyIn(c.running, c.next)
}

// movedWebhooks describes the webhooks whose deliveries come to a route that lacks their ids.
func (c succession) movedWebhooks() (warnings []*bundle.ScriptError) {
	had := map[string]string{}
	for _, pattern := range slices.Sorted(maps.Keys(c.running.Routes.ByPattern)) {
		had[c.running.Routes.ByPattern[pattern].Webhook] = pattern
	}
	for _, pattern := range slices.Sorted(maps.Keys(c.next.Routes.ByPattern)) {
		r := c.next.Routes.ByPattern[pattern]
		isNew := true
		for _, old := range c.running.Routes.ByPattern {
			isNew = isNew && old.Shape() != r.Shape()
		}
		if r.Webhook != "" && had[r.Webhook] != "" && isNew {
			file, line, _ := c.next.Declared(script.Route, pattern)
			warnings = append(warnings, c.warn("moved-webhook", file, line, fmt.Sprintf("%s lacks the "+
				"ids of the deliveries to %s, so one that is repeated there is applied again; keep the "+
				"pattern", pattern, had[r.Webhook])))
		}
	}
	return warnings
}

// partialIndexes describes the new indexes and orders that leave out rows of their maps. It passes
// over the maps in which a migration may set the fields.
func (c succession) partialIndexes() (warnings []*bundle.ScriptError) {
	for _, m := range c.next.Collections {
		if c.migrates(m.Name) {
			continue
		}
		var had []script.Index
		if old := c.running.Number(m.Name); old >= 0 {
			had = c.running.Collections[old].Orders()
		}
		for _, x := range m.Orders() {
			isSame := func(o script.Index) bool {
				return o.By == x.By || x.Fields != nil && slices.Equal(o.Fields, x.Fields)
			}
			if c.count(m.Name) == 0 || x.By == state.ByHash || slices.ContainsFunc(had, isSame) {
				continue
			}
			if n := c.leftOut(slices.Index(c.rows.Names(), m.Name), &x); n > 0 {
				warnings = append(warnings, c.warnOfIndex(&m, &x, n))
			}
		}
	}
	return warnings
}

// warnOfIndex returns the warning about an index or order that leaves out n rows.
func (c succession) warnOfIndex(m *script.Collection, x *script.Index, n int) *bundle.ScriptError {
	name, advice := "partial-index", "if it should, add a migration that sets that"
	if n == c.count(m.Name) {
		name, advice = "empty-index", "check the spelling"
	}
	file, rest, _ := strings.Cut(m.Place, ":")
	line, _ := strconv.Atoi(strings.Trim(rest, ": "))
	kind, reason := "index", strings.Join(x.Fields, " or ")+", so it neither finds nor guards them"
	if x.Fields == nil {
		kind, reason = "order", "a number or a string as "+x.Name+", so it does not find them"
	}
	return c.warn(name, file, line, fmt.Sprintf("the %s '%s' leaves out %d of %s of '%s' for lack of "+
		"%s; %s", kind, x.Name, n, Counted(c.count(m.Name), "row"), m.Name, reason, advice))
}

// leftOut returns the number of rows of a collection that have no entry in an index. It reads all
// rows unless the index is built.
func (c succession) leftOut(number int, x *script.Index) (n int) {
	order := state.Order{Number: number, By: x.By}
	if x.Each == 0 && slices.Contains(c.rows.Built, order) {
		return c.rows.Len(number) - c.rows.Count(order)
	}
	var rank []byte
	script.Walk(c.rows.View, number, func(p state.Pair) {
		has := false
		if x.Each > 0 {
			entries, _ := state.EachSize(x.By, p.Key, p.Val)
			has = entries > 0
		} else {
			rank, has = state.RankOf(rank[:0], x.By, p.Key, p.Val)
		}
		if !has {
			n++
		}
	})
	return n
}

// warn returns a warning about a line of next, whose interpreter renames the main file.
func (c succession) warn(name, file string, line int, message string) *bundle.ScriptError {
	if file == c.next.Name+".lua" {
		file = c.file
	}
	return bundle.Warn(name, file, line, message)
}
