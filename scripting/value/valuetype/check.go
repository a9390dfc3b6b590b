package valuetype

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Check reads one value, and returns an error unless it has the type. The error calls the value
// name. A reader that is at its end has the value nil. Check does not allocate for a valid value.
func (t *Type) Check(name string, r *value.Reader) error {
	if !r.More() {
		if t.IsOptional() {
			return nil
		}
		return fmt.Errorf("%s is missing", name)
	}
	start := *r
	if t.matches(r, nil) {
		return nil
	}
	var problem string
	t.matches(&start, &problem)
	return fmt.Errorf("%s%s", name, problem)
}

// Accepts reports whether an encoded value has the type.
func (t *Type) Accepts(encoded []byte) bool {
	r := value.NewReader(encoded)
	return t.matches(&r, nil)
}

// matches reads one value. After a mismatch, the position of r is undefined, and problem, unless it
// is nil, has the path to the mismatch and its description.
func (t *Type) matches(r *value.Reader, problem *string) bool {
	start := *r
	token, err := r.Next()
	if err != nil {
		if problem != nil {
			*problem = ": " + err.Error()
		}
		return false
	}
	isExplained := false
	for i := 0; i == 0 || t.kind == union && i < len(t.parts); i++ {
		part := t
		if t.kind == union {
			part = t.parts[i]
		}
		if !part.beginsWith(token) {
			continue
		}
		*r = start
		if part.matchesContents(r, problem) {
			return true
		}
		isExplained = true
	}
	if problem != nil && !isExplained {
		*problem = fmt.Sprintf(" must be %s, got %s", t, show(token))
	}
	return false
}

// beginsWith reports whether a value of t can begin with the token.
func (t *Type) beginsWith(token value.Token) bool {
	switch {
	case t.kind == literal:
		return token.Kind == value.String && string(token.Bytes) == t.name
	case t.kind == constant:
		return token.Kind != value.String && show(token) == t.name
	case t.kind == named || t.kind == union:
		return slices.ContainsFunc(t.parts, func(part *Type) bool { return part.beginsWith(token) })
	case t.kind == tuple:
		return token.Kind == value.Array
	case t.kind == array:
		return token.Kind == value.Array || token.Kind == value.Map && token.Len == 0
	case t.kind != basic:
		return token.Kind == value.Array || token.Kind == value.Map
	case t.name == "integer":
		_, isInteger := value.Integer(token.Number)
		return token.Kind == value.Number && isInteger
	}
	return t.name == "any" || t.name == token.Kind.String()
}

// matchesContents is matches for a value whose first token is right. It does not look into a named
// type, because a recursive union would take exponential time.
func (t *Type) matchesContents(r *value.Reader, problem *string) bool {
	if !t.isTable() {
		err := r.Skip()
		if err != nil && problem != nil {
			*problem = ": " + err.Error()
		}
		return err == nil
	}
	head, _ := r.Next() // matches has read it before
	var seen uint64     // a bit for each field; those of a class after MaxParts may be missing
	for i := range head.Len {
		key := value.Token{Kind: value.Number, Number: float64(i + 1)}
		if head.Kind == value.Map {
			key, _ = r.Next() // after an error it is nil, which partFor refuses
		}
		n := t.partFor(key)
		if n < 0 {
			if problem != nil {
				*problem = " must not have the key " + show(key)
			}
			return false
		}
		seen |= 1 << n
		if !t.parts[n].matches(r, problem) {
			if problem != nil {
				*problem = "[" + show(key) + "]" + *problem
			}
			return false
		}
	}
	for n, name := range t.names[:min(len(t.names), MaxParts)] {
		if seen&(1<<n) == 0 && !t.parts[n].IsOptional() {
			if problem != nil {
				*problem = fmt.Sprintf("[%q] is missing", name)
			}
			return false
		}
	}
	return true
}

// partFor returns the index of the part that is the type of the value under a key, or -1.
func (t *Type) partFor(key value.Token) int {
	switch {
	case key.Kind != value.Number && key.Kind != value.String:
		return -1
	case t.kind == array:
		return 0
	case t.kind == tuple:
		if n, ok := value.Integer(key.Number); ok && n >= 1 && n <= int64(len(t.parts)) {
			return int(n) - 1
		}
	case t.kind == record:
		return slices.IndexFunc(t.names, func(name string) bool { return name == string(key.Bytes) })
	case t.parts[0].beginsWith(key):
		return 1
	}
	return -1
}

// show formats a token for a message, of a string only the beginning.
func show(t value.Token) string {
	switch t.Kind {
	case value.Nil:
		return "nil"
	case value.Bool:
		return strconv.FormatBool(t.Bool)
	case value.Number:
		return strconv.FormatFloat(t.Number, 'g', 16, 64)
	case value.String:
		return fmt.Sprintf("%.40q", string(t.Bytes))
	}
	return "a table"
}
