package replay_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/replay"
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
func (p *tape) renaming(statement, more string) scripting.Source {
	return p.edited(`phone = "1"`, `mobile = "1"`, ").phone", ").mobile", "days = 1", "hours = 24",
		").days", ").hours / 24", "version = 1,", fmt.Sprintf(`version = 2, migrations = { {
  name = "renames", rollback = false, discards = { "patrons", "loans" }, convert = {
    patrons = function(p) %s return p end,
    loans = function(x) return { hours = x.days * 24 } end }, %s } },`, statement, more))
}

const renames = "p.mobile, p.phone = p.phone, nil"

func TestRightConversionDiffersNowhereWheneverThePeriodBegins(t *testing.T) {
	p := libraryTape(t)
	const want = "[{convert loans  2 0 2 0 false [{days 0 0 2} {hours 2 0 0}] { 0 0 0}} " +
		"{convert patrons  2 0 2 0 false [{phone 0 0 2} {mobile 2 0 0}] { 0 0 0}}]"
	for from := range core.Index(len(p.entries)) {
		r := p.differs(p.renaming(renames, ""), from+1)
		if got := fmt.Sprint(r.Writes); got != want || r.Refusal != "" {
			t.Errorf("from entry %d: got %+v", from+1, r)
		}
	}
}

func TestHarmfulConversionIsNotHidden(t *testing.T) {
	p := libraryTape(t)
	last := core.Index(len(p.entries)) // its call does not read the field
	typo := p.renaming("p.mobile, p.phone = p.phnoe, nil", "")
	if r := p.differs(typo, last); fmt.Sprint(r.Writes[1].Fields) != "[{phone 0 0 2}]" {
		t.Errorf("got %+v", r)
	}
	if r := p.compare(typo, 1); r.Differ == 0 {
		t.Errorf("got %+v", r)
	}
	for statement, want := range map[string]string{
		"p.owes = -1":        "the invariant fails after the migrations: ",
		"assert(p.owes < 2)": `convert.patrons of 'renames' fails for the row "c"`,
	} {
		if r := p.compare(p.renaming(statement, ""), 1); !strings.HasPrefix(r.Refusal, want) {
			t.Errorf("%s: got %+v, want %s", statement, r, want)
		}
	}
}

func TestWritesOfMigrateAreThoseAtTheEndOfThePeriod(t *testing.T) {
	p := libraryTape(t)
	r := p.differs(p.renaming(renames, `migrate = function() patrons:delete("c") end,`), 1)
	const want = "[{migrate loans  1 0 0 1 false [] { 0 0 0}} " +
		"{migrate patrons  1 0 0 1 false [] { 0 0 0}}]"
	if got := fmt.Sprint(r.Writes[2:]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestRowsAreConvertedOnceInALargeMap has a convert that must not get its own result.
func TestRowsAreConvertedOnceInALargeMap(t *testing.T) {
	const last = deploy.MaxInEntry + 1
	p := newTape(t, tapeSource(t, `local rows = state.map("rows") local UNIT = 1
return { name = "m", version = 1, commands = {
  fill = function(n) for k = 1, n do rows:set(k, UNIT) end end,
  add = function(k) return rows:add(k, UNIT) / UNIT end,
} }`), scripting.NewestLanguage)
	const cents = `{ name = "cents", convert = { rows = function(n) return n * 100 end },
	  revert = { rows = function(n) return n / 100 end } },`
	version := func(n, unit int, migrations string) scripting.Source {
		return p.edited("UNIT = 1", fmt.Sprint("UNIT = ", unit), "version = 1,",
			fmt.Sprintf("version = %d, migrations = { %s },", n, migrations))
	}
	add := func() {
		for _, key := range []int{1, 1, last, last, last + 1} {
			p.call("add", key)
		}
	}
	p.call("fill", last)
	add()
	p.differs(version(2, 100, cents), 1)
	p.differs(version(2, 100, cents), 2)

	p.push(version(2, 100, cents))
	p.add(scripting.Fire())
	add()
	p.call("add", last-1)
	p.differs(version(3, 100, cents), 2) // beside the running conversion
	p.advance(1)
	add()
	p.differs(version(3, 100, cents), 2)
	p.explain(replay.Options{})
	r := p.differs(version(3, 10_000, cents+strings.Replace(cents, "cents", "again", 1)), 2)
	if !r.AwaitedConversion || r.Calls != 5 {
		t.Errorf("got %+v with a longer list", r)
	}
}
