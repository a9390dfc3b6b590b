package importer

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// shape is how the value of one row compares with the parameters of a command.
type shape struct {
	sighting // with a field that names a free parameter, if the value has such a field

	isMisfit    bool // the type of the target does not allow the value
	namesTarget bool // a field has the name of the target
	namesOther  bool // a field has the name of another free parameter
	hasOthers   bool // the command has a free parameter besides the target
	hasStray    bool // a field cannot be passed
}

// votes are the rows that suggest one passing.
type votes struct {
	rows  int
	first sighting
}

func (v *votes) add(at sighting) { v.rows, v.first = v.rows+1, cmp.Or(v.first, at) }

// tally counts the rows that suggest each passing. A single row can rule out a passing for the
// whole file, so the tally shows whether the other passing suits the remaining rows. It only
// refuses files, and never chooses a passing.
type tally struct{ whole, byFields votes }

// add counts a record. An empty record says nothing, unless its target is called value.
func (t *tally) add(c *command, s shape) {
	isNamed := s.namesTarget || s.namesOther
	if s.target == rowfile.Value { // such a parameter usually takes the whole value
		isNamed = s.namesTarget && s.namesOther
	}
	// A record with a stray field suggests passing fields too, if its whole value would land in a
	// parameter that it names: add(id, name, age) would store {name = {name, age, vip}}. One name may
	// be chance, so it does not count against earlier rows that all suggest whole values.
	wouldNest := isNamed && s.namesTarget && s.hasOthers && c.isUntyped(s.target)
	allSuggestWhole := t.whole.rows > 0 && t.byFields.rows == 0
	mayBeChance := !s.namesOther && allSuggestWhole
	fitsOthers := s.namesOther && !s.hasStray
	switch {
	case s.isMisfit && (s.namesTarget || fitsOthers):
		t.byFields.add(s.sighting)
	case s.isMisfit:
	case s.hasStray && wouldNest && !mayBeChance:
		t.byFields.add(s.sighting)
	case s.hasStray, !s.namesTarget && c.requires(s.target):
		t.whole.add(s.sighting)
	case isNamed:
		t.byFields.add(s.sighting)
	case t.byFields.rows == 0: // otherwise the record only lacks fields that an earlier one has
		t.whole.add(s.sighting)
	}
}

// contradicts reports whether more rows suggest the other passing than p. If as many suggest each,
// the earlier row counts.
func (t *tally) contradicts(p passing) bool {
	with, against := t.whole, t.byFields
	if p == byFields {
		with, against = against, with
	}
	return against.rows > with.rows ||
		against.rows == with.rows && against.first.line < with.first.line
}

// isStray reports whether a field of a record has no parameter that the leader would accept it for.
func (b *binder) isStray(c *command, f field) bool {
	at := slices.Index(c.Parameters, f.Name)
	switch {
	case f.isIgnored:
		return false
	case at < 0:
		return true
	}
	return b.checksTypes && !c.types[at].Accepts(jsonvalue.Plain(f.Value))
}

// errContradicted returns the error for a passing that the tally contradicts. The error is about
// the first row that has led to that passing.
func (e *evidence) errContradicted(b *binder, p passing) error {
	named := cmp.Or(e.tally.byFields.first, e.named(), e.record)
	line, forFields := named.line, "add "+flagForFields(named.field)
	objection := fmt.Sprintf("the value in line %d looks like one argument", e.tally.whole.first.line)
	switch failed := e.byFields.err; {
	case p == byFields:
	case failed == nil:
		line, objection = e.lacksTarget.line, "this value has no field for "+e.lacksTarget.target
	case failed.Line == e.unknown.line:
		column := innerPrefix + e.unknown.field
		line, objection = failed.Line, fmt.Sprintf("%.64s in this row has no parameter", column)
		forFields = fmt.Sprintf("add --ignore %s or --rename %s", quote.Shell(column),
			quote.Shell(column+"=PARAMETER"))
	default:
		line = failed.Line
		objection = fmt.Sprintf("this row does not fit by its fields (%v)", failed.Err)
		forFields = "correct this row or import it separately"
	}
	return e.errTwoWays(b, line, named, objection, forFields)
}
