package lint

import "slices"

// origin is a table that a place may hold: a constructor, or a value of a declared type.
type origin struct {
	*shape
	is    *declared // nil for a constructor
	isRow bool      // it is a row, or a part of one
}

// isAny reports whether the type says nothing of a table.
func (o origin) isAny() bool { return o.is != nil && (o.is.name == "any" || o.is.name == "table") }

// origins is what may be in a place. Unlike contents, it keeps the copies of rows apart, and knows
// their types.
type origins struct {
	list       []origin
	texts      facts // the literal strings that the script puts there
	isUnknown  bool  // any other value may be there
	isExamined bool  // a test may keep some values away
}

func (o *origins) add(other origins) {
	for _, x := range other.list {
		if len(o.list) >= maxFrames {
			o.isUnknown = true
		} else if !slices.Contains(o.list, x) {
			o.list = append(slices.Clip(o.list), x)
		}
	}
	o.texts = o.texts.or(other.texts)
	o.isUnknown, o.isExamined = o.isUnknown || other.isUnknown, o.isExamined || other.isExamined
}

// originsOf returns the origins of some values, once all writes are recorded.
func (c *typeChecker) originsOf(values facts) (all origins) {
	for _, f := range values {
		c.types.work++
		switch {
		case f.standsForTest:
			all.isExamined = true
		case f.isLiteral():
			all.texts = all.texts.or(facts{f})
		case f.kind != tableKind || c.types.work > maxWork:
			all.isUnknown = true
		case f.isAnnotated:
			o := c.originsAt(f.shape)
			o.isUnknown, o.list = false, slices.DeleteFunc(slices.Clone(o.list), origin.isAny)
			all.add(o)
		default:
			all.add(c.originsAt(f.shape))
		}
	}
	return all
}

// originsAt returns the origins of a place. Within itself, a place has those that are known so far.
func (c *typeChecker) originsAt(s *shape) origins {
	if known := c.origins[s]; known != nil {
		return *known
	}
	o := &origins{}
	c.origins[s] = o
	c.depth++
	defer func() { c.depth-- }()
	switch {
	case c.depth > maxDepth:
		o.isUnknown = true
	case s.parent != nil:
		c.addFields(o, s)
	case s.declared != nil:
		o.list = []origin{{s, s.declared, s.isRow}}
	case s.keepsNulls:
		o.add(c.originsOf(s.values))
	case s.made.node != nil:
		o.list = []origin{{shape: s}}
	default:
		o.isUnknown = true
	}
	return *o
}

// addFields adds the origins of a field: its declared types, and what the script puts there.
func (c *typeChecker) addFields(o *origins, s *shape) {
	outer := c.originsAt(s.parent)
	o.isUnknown, o.isExamined = outer.isUnknown, outer.isExamined
	tables := []*shape{s.parent}
	for _, table := range outer.list {
		if table.is == nil {
			o.isUnknown = o.isUnknown || table.hasComputed && isNamed(s.key)
		} else if part := c.types.part(table.is, s.key); part != nil {
			o.add(origins{list: []origin{{table.child(s.key), part, table.isRow}}})
		}
		if table.shape != s.parent {
			tables = append(tables, table.shape)
		}
	}
	for _, table := range tables {
		keys := []string{s.key}
		if s.key == element || s.key == anyKey {
			keys = sortedKeys(table.fields)
		} else if !isNamed(s.key) {
			keys = []string{element, s.key}
		}
		c.types.work += len(keys)
		for _, key := range keys {
			if field := table.fields[key]; field != nil {
				o.add(c.originsOf(field.values))
			}
		}
	}
}
