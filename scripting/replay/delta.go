package replay

import "fmt"

// delta is a place at which two values differ.
type delta struct {
	path     string // selectors
	field    string // the first of them, unless that is a position in a list
	was, now any
}

// difference formats a delta. Where show gives both values the same text, it tells them apart.
func (x delta) difference(field string) Difference {
	d := Difference{field, x.path, show(x.was), show(x.now)}
	if d.Was != d.Now {
		return d
	}
	a, isText := x.was.(string)
	b, _ := x.now.(string)
	if !isText {
		d.Was, d.Now = showEmpty(x.was), showEmpty(x.now)
		return d
	}
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	from := max(same-maxSameText, 0)
	d.Was, d.Now = "..."+show(a[from:]), "..."+show(b[from:])
	return d
}

// maxSameText is the number of bytes that are shown before the place at which long texts differ.
const maxSameText = 20

// showEmpty is show with other texts for null and for an empty object.
func showEmpty(v any) string {
	if _, isObject := v.(map[string]any); isObject {
		return "json.object()"
	}
	return cut(string(appendValue(nil, v)))
}

func exactly(a, b string) bool { return a == b }

// diff returns the places at which two results of decode differ.
func diff(path string, a, b any, isSame func(a, b string) bool) (all []delta) {
	x, isTable := fieldsOf(a)
	y, isOtherTable := fieldsOf(b)
	if !isTable || !isOtherTable || len(x)+len(y) == 0 {
		if !isEqual(a, b, isSame) {
			all = append(all, delta{path: path, was: a, now: b})
		}
		return all
	}
	for _, k := range keysOf(x, y) {
		for _, d := range diff(path+selector(k), fieldOf(x, k), fieldOf(y, k), isSame) {
			if _, isName := k.(string); isName {
				d.field = selector(k)
			}
			all = append(all, d)
		}
	}
	return all
}

func fieldOf(table map[any]any, key any) any {
	if v, ok := table[key]; ok {
		return v
	}
	return missing{}
}

// isEqual compares two values, of which at most one is a table with fields.
func isEqual(a, b any, isSame func(a, b string) bool) bool {
	x, isText := a.(string)
	y, isOtherText := b.(string)
	if isText || isOtherText {
		return isText && isOtherText && isSame(x, y)
	}
	return fmt.Sprintf("%T", a) == fmt.Sprintf("%T", b) && show(a) == show(b) // so NaN equals NaN
}
