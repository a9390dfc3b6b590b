package rowdiff

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Null is the stored value of a field that is null.
const Null = "\xc0"

// Rule says which differences between two forms of a row are no loss. It decides which migrations
// are refused, so it is part of the language. A missing field may become null, and all empty
// tables are alike.
type Rule struct {
	Discards script.Discards
	MayAdd   bool // new rows and fields, and values in place of null
}

// Loss returns the first difference between two stored values that r does not allow, or nil. name
// is that of their collection. An empty value stands for nil.
func (r Rule) Loss(name, was, now string) *script.Difference {
	switch {
	case was == now, r.Discards.Has(name):
		return nil
	case was == "" && now == Null, was == "" && r.MayAdd, was == Null && now != "" && r.MayAdd:
		return nil
	}
	if !isTable(was) || !isTable(now) {
		return &script.Difference{Name: name, Was: was, Now: now}
	}
	a, b := openTable(script.Raw(was), withNulls), openTable(script.Raw(now), withNulls)
	for a.val != nil || b.val != nil {
		key, x, y := nextPair(&a, &b)
		if script.Text(x) == script.Text(y) {
			continue
		}
		if d := r.Loss(string(appendKey([]byte(name), key)), script.Text(x), script.Text(y)); d != nil {
			return d
		}
	}
	return nil
}

func isTable(stored string) bool {
	r := value.NewReader(script.Raw(stored))
	head, _ := r.Next() // an empty one is nil
	return head.Kind == value.Map || head.Kind == value.Array
}
