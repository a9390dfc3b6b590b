package gocodec

import (
	"reflect"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

func (f *fitter) list(n int, element reflect.Type, depth int) error {
	if err := f.claim(element, n); err != nil {
		return err
	}
	f.dst = value.AppendArray(f.dst, n)
	for i := range n {
		if err := f.value(element, depth+1); err != nil {
			return within(stepAt(i), err)
		}
	}
	return nil
}

// table writes a map. An array is a map with the keys 1 to n.
func (f *fitter) table(head value.Token, keys, elements reflect.Type, depth int) error {
	if err := f.claim(elements, head.Len); err != nil {
		return err
	}
	f.dst = value.AppendMap(f.dst, head.Len)
	first, isSorted, last := f.r, true, value.Token{}
	for i := range head.Len {
		key := value.Token{Kind: value.Number, Number: float64(i + 1)}
		if head.Kind == value.Map {
			key = tokenOf(f.src[f.r.Pos():])
			if err := value.CheckKey(key); err != nil {
				return err
			}
			if err := f.value(keys, depth+1); err != nil {
				return within(stepTo(key), err)
			}
		} else if !f.number(key.Number, keys, keys.Kind() == reflect.Interface) {
			return refuse("the key %d of a list does not fit into %v", i+1, keys)
		}
		if err := f.value(elements, depth+1); err != nil {
			return within(stepTo(key), err)
		}
		isSorted, last = isSorted && (i == 0 || value.Compare(last, key) < 0), key
	}
	if !isSorted && hasKeyTwice(first, head.Len) {
		return refuse("a key comes twice")
	}
	return nil
}

// hasKeyTwice reports whether two of the n pairs that r reads next have the same key.
func hasKeyTwice(r value.Reader, n int) bool {
	keys := make([]value.Token, n)
	for i := range keys {
		keys[i], _ = r.Next()
		_ = r.Skip() // run has checked it
	}
	slices.SortFunc(keys, value.Compare)
	isEqual := func(a, b value.Token) bool { return value.Compare(a, b) == 0 }
	return len(slices.CompactFunc(keys, isEqual)) < n
}

// record writes a struct: from a map by the names of its fields, from an array by their order.
func (f *fitter) record(head value.Token, t reflect.Type, depth int) error {
	l := layoutOf(t)
	if head.Kind == value.Map {
		return f.fields(head.Len, t, depth)
	}
	if head.Len != 0 && head.Len != len(l.fields) {
		return refuse("a list of %d does not fit into the %d fields of %v", head.Len, len(l.fields), t)
	}
	f.dst = value.AppendArray(f.dst, head.Len)
	for _, field := range l.fields[:head.Len] {
		if err := f.value(field.typ, depth+1); err != nil {
			return within("."+field.name, err)
		}
	}
	return nil
}
