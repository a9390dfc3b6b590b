package takeover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowdiff"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// maxShown is the number of bytes of a value in a refusal.
const maxShown = 60

// checkRestored refuses a pass unless the data is as at a mark and a position, but for what it may
// discard. A one-way migration may have added to it. had names the collections before the entry.
func (p *pass) checkRestored(mark int, position effects.Position, had []string) *core.Failure {
	rule := rowdiff.Rule{Discards: p.Discards, MayAdd: p.m.IsOneWay}
	losses := tally{s: p.s, v: p.space.Live()}
	for number, rows := range changesOf(p.s, p.space, mark) {
		c := &p.s.Collections[number]
		isNewValue := c.Single && !slices.Contains(had, c.Name)
		for _, r := range rows {
			if isNewValue && r.was.val == "" && r.now.val == string(c.Initial) {
				continue
			}
			loss := rule.Loss(c.Name, r.was.val, r.now.val)
			if loss == nil && r.was.val != "" && r.now.val != "" {
				loss = rule.Loss(c.Name+script.ExpiryTimes, r.was.expires, r.now.expires)
			}
			losses.add(p, c.Name, r.key, loss)
		}
	}
	if f := losses.refusal(); f != nil {
		return f
	}
	made := p.fx.Since(position)
	lost, added := unmatched(made.Cancelled, made.Timers), unmatched(made.Timers, made.Cancelled)
	if f := p.checkCounts(script.TimersName, "timer", lost, added); f != nil {
		return f
	}
	return p.checkCounts(script.OutboxName, "outgoing request", 0, p.requestsSince(mark))
}

// unmatched counts the timers of a for which b has none with the same time and call.
func unmatched(a, b []effects.Timer) (n int) {
	left := map[string]int{}
	for _, t := range b {
		left[fmt.Sprint(t.ID.Due, t.Call)]++
	}
	for _, t := range a {
		key := fmt.Sprint(t.ID.Due, t.Call)
		if left[key]--; left[key] < 0 {
			n++
		}
	}
	return n
}

func (p *pass) requestsSince(mark int) (n int) {
	pending := script.CallsKey(script.PendingCalls, "")[:2] // the kind of the key, and of the call
	p.space.WritesWithoutCuts(mark, func(w state.Write) {
		if w.Collection == script.OutboxName && w.Before == "" && strings.HasPrefix(w.Key, pending) {
			n++
		}
	})
	return n
}

// checkCounts is checkRestored for the timers or the requests.
func (p *pass) checkCounts(name, noun string, lost, added int) *core.Failure {
	switch {
	case p.Discards.Has(name):
	case lost > 0:
		return p.refuseLoss(name, english.Plural(lost, noun, ""))
	case added > 0 && p.IsBack:
		return p.refuseLoss(name, "the state of "+english.Plural(added, noun, ""))
	case added > 0 && !p.m.IsOneWay:
		return p.refuseLeft(english.Plural(added, noun, ""))
	}
	return nil
}

// refuseLoss returns the refusal for something that has a name in discards.
func (p *pass) refuseLoss(name, what string) *core.Failure {
	if p.IsBack {
		return refuse("the rollback loses "+what, "push a mended version, or add --discard "+name)
	}
	return refuse(fmt.Sprintf("migration '%s' loses %s", p.m.Name, what),
		fmt.Sprintf("correct it, or add discards = { %q }", name))
}

func (p *pass) refuseLeft(what string) *core.Failure {
	return refuse(fmt.Sprintf("the reverse of '%s' leaves %s", p.m.Name, what),
		"correct it, or write rollback = false")
}

// tally counts the rows that have the same kind of loss as the first one.
type tally struct {
	s *script.Script // v is arranged for it
	v *state.View

	p          *pass
	first      *script.Difference
	collection string
	example    string
	rows       int
	isPartial  bool // further rows were not tried
}

// add counts a row of a collection, unless loss is nil.
func (t *tally) add(p *pass, collection, key string, loss *script.Difference) {
	switch {
	case loss == nil:
	case t.first == nil:
		t.p, t.first, t.collection, t.rows = p, loss, collection, 1
		t.example = fmt.Sprintf("%s becomes %s", shownValue(loss.Was), shownValue(loss.Now))
		if row := t.describeRow(collection, key); row != theValue {
			t.example = "in " + row + ", " + t.example
		}
	case loss.Name == t.first.Name && loss.IsAddition() == t.first.IsAddition() &&
		p.Migration == t.p.Migration:
		t.rows++
	}
}

const theValue = "the value"

func (t *tally) describeRow(collection, key string) string {
	switch number := t.s.Number(collection); {
	case number < 0:
		return "the row " + script.ShownKey(key)
	case t.s.Collections[number].Single:
		return theValue
	default:
		return "the row " + shownRow(t.s, t.v, number, key)
	}
}

// refusal returns the refusal for the counted rows, or nil.
func (t *tally) refusal() *core.Failure {
	if t.first == nil {
		return nil
	} else if t.first.Order != "" {
		return refuse(fmt.Sprintf("migration '%s' changes a field of the index '%s', and '%s' has more "+
			"than %s rows", t.p.m.Name, t.first.Order, t.collection, humanize.Comma(deploy.MaxInEntry)),
			"first push this version without that index")
	}
	name, rows := t.first.Name, english.Plural(t.rows, "row", "")
	if t.isPartial {
		rows = "at least " + rows
	}
	what := name + " in " + rows
	switch isWhole := name == t.collection; {
	case !strings.HasPrefix(t.example, "in ") && isWhole:
		what = "the value '" + name + "'"
	case !strings.HasPrefix(t.example, "in "):
		what = name
	case isWhole:
		what = rows + " in '" + name + "'"
	}
	switch {
	case t.first.Was == rowdiff.Null && t.first.Now == "" && !t.p.IsBack:
		return refuse(fmt.Sprintf("migration '%s' loses %s; %s", t.p.m.Name, what, t.example),
			fmt.Sprintf("copy the field from json.keep_nulls(row), also in the reverse; or add "+
				"discards = { %q }", name))
	case t.first.IsAddition() && !t.p.IsBack:
		return t.p.refuseLeft(what)
	case t.first.IsAddition():
		what = "a deletion: a later push would add " + what
	}
	return t.p.refuseLoss(name, what+"; "+t.example)
}

func shownValue(stored string) string {
	if stored == "" {
		return "nil"
	}
	text, _ := jsonvalue.Append(nil, script.Raw(stored)) // what is stored has been checked
	if len(text) > maxShown {
		return strings.ToValidUTF8(string(text[:maxShown]), "") + "..."
	}
	return string(text)
}
