package script

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Conversion is the state of the conversion of a map. It is the one value of the companion
// Converting: an array of Next, Failure and Failed, and then Lacks or the elements of Earlier.
type Conversion struct {
	Next string // rows with smaller keys are converted

	Failure string // why the row Next cannot be converted; empty: conversion continues
	Failed  string // RowSum of that row; conversion resumes when it changes

	Lacks int // see Script.Level; zero in the versions before lua.Rules.Migrations

	// Earlier holds Next for each earlier version whose conversion of the map was unfinished, oldest
	// first. A rollback to such a version continues its conversion.
	Earlier []string
}

// At returns the conversion with another cursor, and without a failure.
func (c Conversion) At(next string) Conversion {
	return Conversion{Next: next, Lacks: c.Lacks, Earlier: c.Earlier}
}

// RowSum returns a hash of a stored value.
func RowSum(val string) string {
	sum := sha256.Sum256(Raw(val))
	return string(sum[:8])
}

// Encode returns the stored form of c.
func (c Conversion) Encode() []byte {
	b := value.AppendArray(nil, 3+len(c.Earlier)+min(c.Lacks, 1))
	for _, s := range append([]string{c.Next, c.Failure, c.Failed}, c.Earlier...) {
		b = value.AppendString(b, s)
	}
	if c.Lacks > 0 {
		b = value.AppendNumber(b, float64(c.Lacks))
	}
	return b
}

// ConversionIn returns the conversion in a companion, if there is one. Its strings are copies.
func (s *Script) ConversionIn(v *state.View, at int) (c Conversion, ok bool) {
	val, ok := v.Get(at, s.Single)
	if !ok {
		return c, false
	}
	r := value.NewReader([]byte(val))
	n, _ := r.Array()
	fields := make([]string, max(n, 3))
	for i := range fields {
		t, _ := r.Next() // what is stored has been checked
		fields[i], c.Lacks = Text(t.Bytes), int(t.Number)
	}
	c.Next, c.Failure, c.Failed = fields[0], fields[1], fields[2]
	if c.Lacks == 0 {
		c.Earlier = fields[3:]
	}
	return c, true
}

// NextToConvert returns Conversion.Next of a map that Converts, unless its conversion has ended.
func (s *Script) NextToConvert(v *state.View, number int) (key string, ok bool) {
	at, _ := s.Companion(number, Converting)
	val, ok := v.Get(at, s.Single)
	if !ok {
		return "", false
	}
	r := value.NewReader(Raw(val))
	r.Array()
	next, _ := r.Next() // what is stored has been checked
	return Text(next.Bytes), true
}

// IsWritten reports whether this version of the script, or a later one, has written a row that the
// conversion has not reached. Such a row is not converted. It is for scripts with Convert.
func (s *Script) IsWritten(v *state.View, number int, key string) bool {
	at, ok := s.Companion(number, Written)
	if !ok {
		return false
	}
	mark, _ := v.Get(at, Raw(key))
	return VersionIn(mark) >= s.Version
}

// VersionIn decodes a value of the companion Written. It returns zero for an empty one.
func VersionIn(mark string) int {
	if mark == "" {
		return 0
	}
	r := value.NewReader(Raw(mark))
	t, _ := r.Next() // what is stored has been checked
	return int(t.Number)
}

// ShownKey formats a stored key for a message, as a literal.
func ShownKey(key string) string {
	text, n, isString := state.SplitKey(key)
	switch {
	case !isString:
		return strconv.FormatInt(n, 10)
	case len(text) > maxShownKey:
		return strconv.Quote(text[:maxShownKey]) + "..."
	}
	return strconv.Quote(text)
}

const maxShownKey = 100 // bytes

// UnfitMessage says why an index cannot have a row.
func UnfitMessage(c *Collection, x *Index) string {
	if x.Each > 0 {
		return fmt.Sprintf("for the index '%s' of '%s' (%s), '%s' is no list of at most %d values, or a "+
			"field or an element is a table, null, or a string of more than %d bytes", x.Name, c.Name,
			strings.Join(x.Fields, ", "), x.Fields[x.Each-1], state.MaxEach, state.MaxRanked)
	}
	return fmt.Sprintf("a field of the index '%s' of '%s' (%s) is a table, or a string of more than "+
		"%d bytes", x.Name, c.Name, strings.Join(x.Fields, ", "), state.MaxRanked)
}
