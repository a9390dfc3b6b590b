package rowtype

import "github.com/tidelock-raft/tidelock/scripting/value"

// Kept is a set of fields that a value may have although their classes do not declare them. A
// rollback leaves such fields in stored rows. The zero value is empty.
//
// A field belongs to its class and not to its place in a row, so that an element may move within a
// list, or to another list of that class.
type Kept struct {
	// All makes the set contain every field.
	All bool
	// InAnyClass makes a field count for all classes, which may then be of another script.
	InAnyClass bool

	fields map[undeclared]bool
}

// undeclared is a field that a class does not declare.
type undeclared struct {
	class *table
	name  string
}

// Add adds the undeclared fields of a stored value, which need not fit its type otherwise. It
// returns the steps that it has taken, and gives up after more than limit.
func (k *Kept) Add(t *Type, stored []byte, limit int) (steps int) {
	c := checker{r: value.NewReader(stored), limit: limit, collects: true}
	c.fits(t, 0)
	for _, f := range c.found {
		if k.fields == nil {
			k.fields = map[undeclared]bool{}
		}
		k.fields[k.keyOf(f.class, f.name)] = true
	}
	return c.steps
}

// Undeclared returns the distinct names of the fields that Kept.Add would find.
func (t *Type) Undeclared(stored []byte, limit int) (names []string) {
	k := Kept{InAnyClass: true}
	k.Add(t, stored, limit)
	for f := range k.fields {
		names = append(names, f.name)
	}
	return names
}

// Len returns the number of fields that Add has found.
func (k *Kept) Len() int { return len(k.fields) }

func (k *Kept) keyOf(class *table, name string) undeclared {
	if k.InAnyClass {
		class = nil
	}
	return undeclared{class, name}
}

// keeps reports whether a table may have a key for which it has no type.
func (c *checker) keeps(t *table, key value.Token) bool {
	isClass := len(t.fields) > 0 || t.keyed == nil
	switch {
	case key.Kind != value.String || !isClass:
		return false
	case c.collects:
		c.steps += foundSteps
		c.found = append(c.found, undeclared{t, string(key.Bytes)})
		return true
	}
	return c.kept != nil && (c.kept.All || c.kept.fields[c.kept.keyOf(t, string(key.Bytes))])
}

// collectFromUnion is fitsTable for Kept.Add. The alternative with the fewest undeclared fields
// counts, so a value that fits one as it is has none.
func (c *checker) collectFromUnion(t *Type, head value.Token, depth int) (fits bool) {
	contents, earlier, wasChoosing := c.r, c.found, c.isChoosing
	var end value.Reader
	var fewest []undeclared
	for _, alternative := range t.tables {
		if c.steps++; c.steps > c.limit || fits && len(fewest) == 0 {
			break
		}
		c.r, c.found, c.isChoosing = contents, nil, true
		if alternative.beginsWith(head) && c.fitsContents(alternative, head, depth) &&
			(!fits || len(c.found) < len(fewest)) {
			end, fewest, fits = c.r, c.found, true
		}
	}
	c.steps += len(fewest)
	c.r, c.found, c.isChoosing = end, append(earlier, fewest...), wasChoosing
	return fits
}

// DeclaresAllOf reports whether t has, at any depth, a field of each name that other has.
func (t *Type) DeclaresAllOf(other *Type) bool {
	has, wanted := map[string]bool{}, map[string]bool{}
	t.addNames(has, map[*table]bool{})
	other.addNames(wanted, map[*table]bool{})
	for name := range wanted {
		if !has[name] {
			return false
		}
	}
	return true
}

func (t *Type) addNames(names map[string]bool, seen map[*table]bool) {
	for _, one := range t.tables {
		if seen[one] {
			continue
		}
		seen[one] = true
		if one.element != nil {
			one.element.addNames(names, seen)
		}
		for _, part := range one.tuple {
			part.addNames(names, seen)
		}
		for _, f := range one.fields {
			names[f.name] = true
			f.addNames(names, seen)
		}
		for _, k := range one.keyed {
			k.value.addNames(names, seen)
		}
	}
}
