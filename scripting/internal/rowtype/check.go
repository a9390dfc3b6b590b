package rowtype

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Check costs a step for each value that it tries, one for each further alternative, and one for so
// many bytes of a table that it skips or of a string that it looks up.
const (
	skippedBytes = 16
	soughtBytes  = 256

	foundSteps = 8 // for an undeclared field that Kept.Add finds
)

// Check reads one value. It returns the steps that it has taken, and why the value does not have
// the type, or nil. It gives up after more than limit steps, because a recursive union can take
// exponential time; the Misfit then says so. Check does not allocate for a value that fits.
func (t *Type) Check(r *value.Reader, limit int) (steps int, _ *Misfit) {
	return t.CheckKeeping(r, limit, nil)
}

// CheckKeeping is Check for a value that may have some undeclared fields. kept may be nil.
func (t *Type) CheckKeeping(r *value.Reader, limit int, kept *Kept) (steps int, _ *Misfit) {
	if limit > 0 && t.readPlain(r) {
		return 1, nil
	}
	c := checker{r: *r, limit: limit, kept: kept}
	if c.fits(t, 0) && c.steps <= limit {
		*r = c.r
		return c.steps, nil
	}
	if c.steps > limit {
		return c.steps, tooCostly(limit)
	}
	again := checker{r: *r, limit: limit, kept: kept, explains: true}
	again.fits(t, 0)
	m, steps := again.cause.misfit()
	return 2*c.steps + steps, m
}

// checker is one pass over a value.
type checker struct {
	r            value.Reader
	steps, limit int
	kept         *Kept // may be nil

	collects   bool         // the pass is that of Kept.Add
	isChoosing bool         // it is within an alternative of a union, which a mismatch rules out
	found      []undeclared // what it has collected

	explains bool
	cause    cause // of the last mismatch, if it explains
}

// fits reads one value. After a mismatch, the position of the reader is undefined.
func (c *checker) fits(t *Type, depth int) bool {
	if c.steps++; c.steps > c.limit {
		return false
	}
	if depth <= value.MaxDepth && t.readPlain(&c.r) {
		return true
	}
	start := c.r
	token, ok := c.next()
	switch {
	case !ok || depth > value.MaxDepth:
		return c.refuse(cause{fault: unreadable})
	case token.Kind < value.Array:
		return c.admits(t, token) || c.refuse(cause{fault: wrongType, want: t, got: token})
	case t.admits&allTables != 0:
		return c.skip(start)
	case c.collects && len(t.tables) > 1:
		return c.collectFromUnion(t, token, depth)
	}
	return c.fitsTable(t, token, depth)
}

// skip reads the value at start, whatever it is.
func (c *checker) skip(start value.Reader) bool {
	c.r = start
	err := c.r.Skip()
	c.steps += (c.r.Pos() - start.Pos()) / skippedBytes
	return err == nil || c.refuse(cause{fault: unreadable})
}

func (c *checker) next() (value.Token, bool) {
	if b, ok := c.r.Text(); ok {
		return value.Token{Kind: value.String, Bytes: b}, true
	}
	if x, ok := c.r.Number(); ok {
		return value.Token{Kind: value.Number, Number: x}, true
	}
	token, err := c.r.Next()
	return token, err == nil
}

// admits reports whether a token that begins no table has a type.
func (c *checker) admits(t *Type, token value.Token) bool {
	switch token.Kind {
	case value.String:
		if t.admits&texts != 0 {
			return true
		}
		c.steps += len(token.Bytes) / soughtBytes
		return t.literals[string(token.Bytes)]
	case value.Number:
		kind := numbers
		if _, ok := value.Integer(token.Number); ok {
			kind = integers
		} else if math.IsNaN(token.Number) {
			kind = nan
		}
		return t.admits&kind != 0 || t.constants[token.Number]
	case value.Bool:
		return token.Bool && t.admits&truth != 0 || !token.Bool && t.admits&falsehood != 0
	}
	return token.Kind == value.Nil && t.isOptional()
}

// fitsTable tries the alternatives for the contents after head. If none fits, the cause is that of
// the one which has read most.
func (c *checker) fitsTable(t *Type, head value.Token, depth int) bool {
	contents := c.r
	best, furthest := cause{fault: wrongType, want: t, got: head}, -1
	for i, alternative := range t.tables {
		if c.steps += min(i, 1); c.steps > c.limit {
			return false
		}
		if !alternative.beginsWith(head) {
			continue
		}
		c.r = contents
		if c.fitsContents(alternative, head, depth) {
			return true
		}
		if c.explains && c.r.Pos() > furthest {
			best, furthest = c.cause, c.r.Pos()
		}
	}
	return c.refuse(best)
}

// beginsWith reports whether a table can have a head. Lua has only one empty table, and writes a
// table with the keys 1 to n as a list.
func (t *table) beginsWith(head value.Token) bool {
	switch {
	case head.Len == 0:
		return true
	case t.element != nil || t.tuple != nil:
		return head.Kind == value.Array
	}
	return head.Kind == value.Map || t.keyed != nil
}

func (c *checker) fitsContents(t *table, head value.Token, depth int) bool {
	contents, required := c.r, 0
	for i := c.readPlainItems(t, head.Len, depth); i < head.Len; i++ {
		key := value.Token{Kind: value.Number, Number: float64(i + 1)}
		if head.Kind == value.Map {
			key, _ = c.next() // after an error it is nil, which no table admits
		}
		part, isField := c.partFor(t, key, i)
		start, goesOn := c.r, c.collects && !c.isChoosing
		switch {
		case part == nil && !c.keeps(t, key) && !goesOn:
			return c.refuse(cause{fault: unknownKey, got: key})
		case part != nil && c.fits(part, depth+1):
		case part == nil || goesOn:
			if c.steps++; c.steps > c.limit || !c.skip(start) {
				return false
			}
		default:
			if c.explains {
				c.cause.path = append(c.cause.path, key)
			}
			return false
		}
		if isField && !part.isOptional() {
			required++
		}
	}
	for i := head.Len; i < len(t.tuple); i++ {
		c.steps++
		if !t.tuple[i].isOptional() {
			position := value.Token{Kind: value.Number, Number: float64(i + 1)}
			return c.refuse(cause{fault: missingKey, got: position})
		}
	}
	return required >= t.required ||
		c.refuse(cause{fault: missingField, table: t, contents: contents, got: head})
}

// readPlainItems reads up to n items of a list while readPlain takes them, for the steps that fits
// would take. It returns their number.
func (c *checker) readPlainItems(t *table, n, depth int) (read int) {
	if t.element == nil || depth >= value.MaxDepth {
		return 0
	}
	for n = min(n, c.limit-c.steps); read < n && t.element.readPlain(&c.r); {
		read++
	}
	c.steps += read
	return read
}

// partFor returns the type of the value under a key, which is item i of its table, or nil.
func (c *checker) partFor(t *table, key value.Token, i int) (_ *Type, isField bool) {
	switch {
	case t.element != nil:
		return t.element, false
	case i < len(t.tuple):
		return t.tuple[i], false
	case key.Kind == value.String:
		c.steps += len(key.Bytes) / soughtBytes
		if n, ok := t.byName[string(key.Bytes)]; ok {
			return t.fields[n].Type, true
		}
	case key.Kind != value.Number:
		return nil, false
	}
	for _, k := range slices.Backward(t.keyed) { // those of a class come after its parent's
		c.steps++
		if c.admits(k.key, key) {
			return k.value, false
		}
	}
	return nil, false
}

// refuse records the cause of a mismatch, and returns false.
func (c *checker) refuse(why cause) bool {
	if c.explains {
		c.cause = why
	}
	return false
}
