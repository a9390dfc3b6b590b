package rowfilter

import (
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The field of a condition is a path: names and positions with dots between them. A name may have
// dots itself. Without a position, a list stands for each of its elements.
//
// The functions take a reader at the beginning of a stored value, so no read fails.

// isFoundIn reports whether the test holds for any value at the path.
func (c *condition) isFoundIn(row Row) bool {
	switch c.field {
	case keyField:
		text, n, isString := state.SplitKey(row.Key)
		if isString {
			return c.holds(c, value.Token{Kind: value.String, Bytes: []byte(text)})
		}
		return c.holds(c, value.Token{Kind: value.Number, Number: float64(n)})
	case expiresField:
		return len(row.Expires) > 0 && c.holdsAt(value.NewReader(row.Expires))
	case valueField:
		return c.holdsAt(value.NewReader(row.Value))
	}
	r, path := value.NewReader(row.Value), strings.TrimPrefix(c.field, "@")
	head := r
	if t, _ := head.Next(); t.Kind == value.Map {
		return c.isFoundAt(r, path)
	} else if rest, ok := cutName(path, state.ByValue); ok { // as in an order
		return c.isFoundAt(r, rest)
	}
	position, _, _ := strings.Cut(path, ".")
	_, err := strconv.Atoi(position)
	return err == nil && c.isFoundAt(r, path)
}

func (c *condition) isFoundAt(r value.Reader, path string) bool {
	if path == "" {
		return c.holdsAt(r)
	}
	t, _ := r.Next()
	if t.Kind != value.Map && t.Kind != value.Array {
		return false
	}
	first, afterFirst, _ := strings.Cut(path, ".")
	position, isPosition := int64(0), false
	if first != "" && strings.Trim(first, "-0123456789") == "" { // an error would allocate
		n, err := strconv.ParseInt(first, 10, 64)
		position, isPosition = n, err == nil
	}
	for i := range t.Len {
		key := value.Token{Kind: value.Number, Number: float64(i + 1)}
		if t.Kind == value.Map {
			key, _ = r.Next()
		}
		rest, isNamed := afterFirst, isPosition && key.Number == float64(position)
		if key.Kind == value.String {
			rest, isNamed = cutName(path, key.Bytes)
		} else if t.Kind == value.Array && !isPosition {
			rest, isNamed = path, true
		}
		if isNamed && c.isFoundAt(r, rest) {
			return true
		}
		_ = r.Skip()
	}
	return false
}

// cutName returns the rest of a path that begins with a name.
func cutName[S string | []byte](path string, name S) (rest string, ok bool) {
	if len(path) < len(name) || path[:len(name)] != string(name) {
		return "", false
	}
	if rest = path[len(name):]; rest == "" {
		return "", true
	}
	return rest[1:], rest[0] == '.' && len(rest) > 1
}

// holdsAt tests a value, and the values within it as far as the operator reaches.
func (c *condition) holdsAt(r value.Reader) bool {
	t, _ := r.Next()
	if c.holds(c, t) {
		return true
	}
	if !(t.Kind == value.Array && c.hasOperand || t.Kind == value.Map && c.isDeep) {
		return false
	}
	for range t.Len {
		if t.Kind == value.Map {
			_ = r.Skip()
		}
		if c.holdsAt(r) {
			return true
		}
		_ = r.Skip()
	}
	return false
}
