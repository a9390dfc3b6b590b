package replay_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

const libraryScript = `
local patrons = state.map("patrons")
local loans = state.map("loans", { of = patrons })
return { name = "library", version = 1, commands = {
  enrol = function(card) patrons:set(card, { owes = 0, phone = "1" }) end,
  fine = function(card) local p = patrons:get(card) p.owes = p.owes + 1 patrons:set(card, p) end,
  ring = function(card) return patrons:get(card).phone end,
  lend = function(card) loans:of(card):set("book", { days = 1 }) end,
  due = function(card) return loans:of(card):get("book").days end,
  move = function(card, to) patrons:rename(card, to) end,
}, invariant = function() for _, p in patrons:pairs() do assert(p.owes >= 0, "a debt") end end }`

// libraryTape returns a log that begins with empty maps.
func libraryTape(t *testing.T) *tape {
	p := newTape(t, tapeSource(t, libraryScript), scripting.NewestLanguage)
	for _, card := range []string{"a", "b"} {
		for _, command := range []string{"enrol", "fine", "ring", "lend", "due"} {
			p.call(command, card)
		}
	}
	p.call("move", "a", "c")
	p.call("due", "c")
	p.call("fine", "c")
	return p
}

// renaming returns a version that renames two fields, with a statement that converts a patron.
func (p *tape) renaming(version int, statement, more string) scripting.Source {
	return p.edited(`phone = "1"`, `mobile = "1"`, ").phone", ").mobile", "days = 1", "hours = 24",
		").days", ").hours / 24", "version = 1,", fmt.Sprintf(`version = %d, convert = {
  patrons = function(p) %s return p end,
  loans = function(x) return { hours = x.hours or x.days * 24 } end }, %s`,
			version, statement, more))
}

const renames = "p.mobile, p.phone = p.mobile or p.phone, nil"

func TestRightConversionDiffersNowhereWheneverThePeriodBegins(t *testing.T) {
	p := libraryTape(t)
	const want = "[{convert loans 2 0 2 0 false [{days 0 0 2} {hours 2 0 0}] { 0 0 0}} " +
		"{convert patrons 2 0 2 0 false [{phone 0 0 2} {mobile 2 0 0}] { 0 0 0}}]"
	for from := range core.Index(len(p.entries)) {
		for _, version := range []int{1, 2} {
			r := p.differs(p.renaming(version, renames, ""), from+1)
			if got := fmt.Sprint(r.Writes); got != want || r.OldForm != nil || r.Refusal != "" {
				t.Errorf("from entry %d: got %+v", from+1, r)
			}
		}
	}
}

func TestHarmfulConversionIsNotHidden(t *testing.T) {
	p := libraryTape(t)
	last := core.Index(len(p.entries)) // its call does not read the field
	typo := p.renaming(2, "p.mobile, p.phone = p.mobile or p.phnoe, nil", "")
	if r := p.differs(typo, last); fmt.Sprint(r.Writes[1].Fields) != "[{phone 0 0 2}]" {
		t.Errorf("got %+v", r)
	}
	if r := p.compare(typo, 1); r.Differ == 0 {
		t.Errorf("got %+v", r)
	}
	for statement, want := range map[string]string{
		"p.owes = -1":        "the invariant fails after convert: ",
		"assert(p.owes < 2)": `the row "c" of 'patrons' cannot be converted: `,
	} {
		if r := p.compare(p.renaming(2, statement, ""), 1); !strings.HasPrefix(r.Refusal, want) {
			t.Errorf("%s: got %+v, want %s", statement, r, want)
		}
	}
}

func TestWritesOfMigrateAreThoseAtTheEndOfThePeriod(t *testing.T) {
	p := libraryTape(t)
	r := p.differs(p.renaming(2, renames, `migrate = function() patrons:delete("c") end,`), 1)
	const want = "[{migrate loans 1 0 0 1 false [] { 0 0 0}} " +
		"{migrate patrons 1 0 0 1 false [] { 0 0 0}}]"
	if got := fmt.Sprint(r.Writes[2:]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
