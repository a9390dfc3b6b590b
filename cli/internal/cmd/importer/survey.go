package importer

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// trial passes the values of a file to a command in one way, without sending anything.
type trial struct {
	command
	err *rowfile.LineError // about the first row that cannot be passed so
}

// sighting is the first row that has some property.
type sighting struct {
	line          int    // zero: there is none
	field, target string // a field within its value; the parameter for the whole value
}

// evidence is what the values of a file say about the passing of a command. The order of the rows
// can decide whether a file is refused as ambiguous, but never which passing it gets. The target of
// a row is the parameter that would get its whole value.
type evidence struct {
	whole, byFields trial
	claims          claims
	tally           tally

	record      sighting // a value has a field
	misfit      sighting // the type of the target does not allow the value
	namesTarget sighting // a field has the name of the target
	lacksTarget sighting // a record has no such field
	namesOther  sighting // a field has the name of another free parameter
	unknown     sighting // a field has the name of no parameter

	// The fields within values that --rename names, and that --ignore or --type name, in lower case.
	// A flag that also names a column may be meant for that alone, so flagged has such columns.
	renamed, adjusted, flagged map[string]bool
}

// survey sets the passing of each command. It tries both on every row, so that no row decides for
// the others. It reads no row if the commands take any value.
func (b *binder) survey(ctx context.Context, rows *rowfile.Reader) error {
	commands := slices.DeleteFunc(
		append([]*command{b.usual, b.expiring}, sortedValues(b.byMap)...),
		func(c *command) bool { return c == nil || !b.columns.changesFields() && c.takesAnyValue() })
	all := map[*command]*evidence{}
	for _, c := range commands {
		all[c] = newEvidence(*c)
	}
	trying := *b // its warnings and counts are discarded
	trying.warned = map[string]bool{}
	for len(commands) > 0 {
		row, err := rows.Next()
		if err == io.EOF || err == nil && lacksValues(rows) {
			break
		} else if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		c, err := trying.choose(row)
		if err != nil {
			return &rowfile.LineError{Line: row.Line, Err: err}
		}
		if e := all[c]; e != nil {
			e.add(&trying, row)
		}
	}
	for _, c := range commands {
		var err error
		e := all[c]
		c.claimed = e.claims.claimed
		if c.passing, err = e.decide(b); err == nil && c.passing == byFields {
			err = e.claims.check(c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func sortedValues(byName map[string]*command) (commands []*command) {
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		commands = append(commands, byName[name])
	}
	return commands
}

// lacksValues reports whether a header shows that no row has a value.
func lacksValues(rows *rowfile.Reader) bool {
	header := rows.Columns()
	return header != nil && !slices.Contains(header, rowfile.Value)
}

// takesAnyValue reports whether a command has no parameter that a field within a value could be
// meant for, as put(key, value).
func (c *command) takesAnyValue() bool {
	at := slices.Index(c.Parameters, rowfile.Value)
	isOther := func(name string) bool {
		return name != rowfile.Key && name != rowfile.Value && name != rowfile.Expires
	}
	return c.Parameters == nil ||
		at >= 0 && c.types[at].String() == "any" && !slices.ContainsFunc(c.Parameters, isOther)
}

// requires reports whether the comment of a parameter forbids a call without it.
func (c *command) requires(parameter string) bool {
	at := slices.Index(c.Parameters, parameter)
	return at >= 0 && !c.types[at].IsOptional()
}

// isUntyped reports whether a parameter takes a number as well as a table.
func (c *command) isUntyped(parameter string) bool {
	at := slices.Index(c.Parameters, parameter)
	return at >= 0 && c.types[at].Accepts([]byte(zero))
}

// takesScalar reports whether a parameter takes a string, a number or a boolean.
func (c *command) takesScalar(parameter string) bool {
	at := slices.Index(c.Parameters, parameter)
	return at >= 0 && slices.ContainsFunc([]string{emptyText, zero, yes}, func(encoded string) bool {
		return c.types[at].Accepts([]byte(encoded))
	})
}

func newEvidence(c command) *evidence {
	e := &evidence{
		whole: trial{command: c}, byFields: trial{command: c},
		claims:  claims{filling: map[int]int{}},
		renamed: map[string]bool{}, adjusted: map[string]bool{}, flagged: map[string]bool{},
	}
	e.byFields.passing = byFields
	return e
}

// named returns a row with a field that has the name of a free parameter.
func (e *evidence) named() sighting { return cmp.Or(e.namesOther, e.namesTarget) }

// add takes note of a row, whose fields b has chosen.
func (e *evidence) add(b *binder, row *rowfile.Row) {
	for _, f := range b.fields {
		if f.isIgnored || f.isRenamed || f.as != "" {
			e.flagged[strings.ToLower(f.column)] = true
		}
	}
	at := valueAt(b.fields)
	if at < 0 {
		return
	}
	if !isNull(b.fields[at]) {
		e.addValue(b, at, row.Line)
	}
	for _, t := range []*trial{&e.whole, &e.byFields} { // only the second changes b.fields
		if t.err != nil {
			continue
		}
		if _, err := b.appendCallOf(nil, &t.command, row); err != nil {
			t.err = &rowfile.LineError{Line: row.Line, Err: err}
		}
	}
}

// addValue takes note of the value b.fields[at].
func (e *evidence) addValue(b *binder, at, line int) {
	c, encoded := &e.whole.command, b.fields[at].Value
	free, target := c.freeParameters(b.fields, at)
	here := sighting{line: line}
	if target >= 0 {
		here.target = c.Parameters[target]
	}
	record, isRecord := b.fieldsOf(encoded)
	if !isRecord {
		e.tally.whole.add(here)
		return
	}
	s := shape{sighting: here, hasOthers: len(free) > 1}
	if target >= 0 && !c.types[target].Accepts(jsonvalue.Plain(encoded)) {
		e.misfit, s.isMisfit = cmp.Or(e.misfit, here), true
	}
	e.claims.add(c, b.fields, record, line)
	for _, f := range record {
		s.hasStray = s.hasStray || b.isStray(c, f)
		e.addField(&s, f, free)
	}
	if !s.namesTarget {
		e.lacksTarget = cmp.Or(e.lacksTarget, here)
	}
	if target >= 0 && (len(record) > 0 || here.target == rowfile.Value) {
		e.tally.add(c, s)
	}
}

// addField takes note of a field of a record, also in the shape of that record.
func (e *evidence) addField(s *shape, f field, free []string) {
	one := sighting{s.line, f.column[len(innerPrefix):], s.target}
	e.record = cmp.Or(e.record, one)
	if f.isRenamed {
		e.renamed[strings.ToLower(one.field)] = true
	} else if f.isIgnored || f.as != "" {
		e.adjusted[strings.ToLower(one.field)] = true
	}
	switch {
	case f.isIgnored:
	case !slices.Contains(e.whole.Parameters, f.Name):
		e.unknown = cmp.Or(e.unknown, one)
	case !slices.Contains(free, f.Name):
	case f.Name == s.target:
		e.namesTarget, s.namesTarget, s.field = cmp.Or(e.namesTarget, one), true, one.field
	default:
		e.namesOther, s.namesOther, s.field = cmp.Or(e.namesOther, one), true, one.field
	}
}

// hasOwn reports whether a flag names one of some fields within values, and no column.
func (e *evidence) hasOwn(c *columns, fields map[string]bool) bool {
	for name := range fields {
		if !e.flagged[name] || c.namesInner(name) {
			return true
		}
	}
	return false
}

// decide returns the passing that the flags ask for, or else the passing that fits all rows. It
// refuses a file if most rows suggest the other passing: one row with a further field must not make
// add(id, name, age) get every whole value as name.
func (e *evidence) decide(b *binder) (passing, error) {
	switch {
	case e.hasOwn(&b.columns, e.renamed), e.named().line > 0 && e.hasOwn(&b.columns, e.adjusted):
		return byFields, nil
	case e.whole.err != nil && e.byFields.err != nil:
		return e.nearer(), nil
	}
	p, err := e.fitting(b)
	switch {
	case err != nil:
	case e.tally.contradicts(p):
		err = e.errContradicted(b, p)
	case p == whole && e.hasOwn(&b.columns, e.adjusted):
		err = &rowfile.LineError{Line: e.record.line, Err: fmt.Errorf("--ignore or --type names a field "+
			"within value, but %s takes all of value; change that field in the file", e.whole.Signature())}
	case p == whole:
		e.warnOfWhole(b)
	}
	return p, err
}

// fitting returns the passing that fits all rows. If both do, the names of the fields choose. It
// refuses a file for which passing fields would leave the target empty without a sign that this is
// meant: save(id, doc, author) would store nothing for {"author": "ann"}.
func (e *evidence) fitting(b *binder) (passing, error) {
	c, named := &e.whole.command, e.named()
	switch {
	case e.whole.err != nil:
		return byFields, nil
	case e.byFields.err != nil:
		return whole, nil
	case e.namesTarget.line == 0 && c.requires(e.lacksTarget.target) &&
		!c.takesScalar(e.misfit.target):
		return whole, nil
	case e.misfit.line > 0, e.namesTarget.line > 0 && e.namesOther.line > 0:
		return byFields, nil
	case named.line == 0, named.target == rowfile.Value:
		return whole, nil
	case e.lacksTarget.line > 0:
		return whole, e.errTwoWays(b, e.lacksTarget.line, named,
			"this value has no field for "+e.lacksTarget.target, "add "+flagForFields(named.field))
	}
	b.warn(c.Signature(), "line %d: the field value.%s is passed to %s. To pass all of value as "+
		"one argument instead, add %s", named.line, named.field, c.Signature(),
		b.flagForWhole(named.target))
	return byFields, nil
}

// nearer returns the passing whose error to report if both have one: that which fits more rows.
func (e *evidence) nearer() passing {
	more := cmp.Compare(e.byFields.err.Line, e.whole.err.Line)
	if more > 0 || more == 0 && e.record.line > 0 && (e.named().line > 0 || e.misfit.line > 0) {
		return byFields
	}
	return whole
}

// flagForWhole returns the flag that passes values whole. It applies to the commands of nested rows
// too, so with those it names no parameter.
func (b *binder) flagForWhole(target string) string {
	if len(b.byMap) > 0 {
		target = rowfile.Value
	}
	return "--rename " + quote.Shell(rowfile.Value+"="+target)
}

// flagForFields returns a flag that passes values by their fields, of which it names one.
func flagForFields(field string) string {
	return "--rename " + quote.Shell(innerPrefix+field+"="+field)
}

// errTwoWays returns the error for an ambiguous file. named is a row that suggests passing fields.
// objection says what speaks against that, and advice tells the user how to pass fields anyway.
func (e *evidence) errTwoWays(b *binder, line int, named sighting, objection, advice string) error {
	return &rowfile.LineError{Line: line, Err: fmt.Errorf(
		"the file fits %s in two ways: value.%.64s in line %d has the name of a parameter, but %s. "+
			"To pass each field to its own parameter, %s. To pass all of value as %s, add %s",
		e.whole.Signature(), named.field, named.line, objection, advice, named.target,
		b.flagForWhole(named.target))}
}

// warnOfWhole warns of records that are passed whole, unless the command shows that it takes them.
func (e *evidence) warnOfWhole(b *binder) {
	c, at := &e.whole.command, cmp.Or(e.named(), e.record)
	var reason string
	switch {
	case !c.isUntyped(at.target), at.target == rowfile.Value && e.namesOther.line == 0:
		return
	case e.named().line > 0 && e.byFields.err != nil:
		at.line, reason = e.byFields.err.Line, "value does not consist of the parameters"
	default:
		reason = fmt.Sprintf("no field of value, such as %.64q, names a parameter", at.field)
	}
	b.warn(c.Signature(), "line %d: %s of %s, so all of value is passed as %s in every row. If "+
		"that is right, add %s; otherwise --rename value.FIELD=PARAMETER",
		at.line, reason, c.Signature(), cmp.Or(at.target, rowfile.Value),
		b.flagForWhole(cmp.Or(at.target, rowfile.Value)))
}
