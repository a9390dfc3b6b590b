package gocodec

import (
	"encoding/binary"
	"reflect"
	"slices"
	"strings"

	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/tidelock-raft/tidelock/core/msgpack"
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

// fields writes those of n pairs that are fields of t, and not nil.
func (f *fitter) fields(n int, t reflect.Type, depth int) error {
	l, first := layoutOf(t), f.r
	f.dst = append(f.dst, msgpcode.Map32, 0, 0, 0, 0)
	head, written := len(f.dst)-4, uint32(0)
	var present []string // fields that were looked for, and found
	for range n {
		key := f.next()
		if err := value.CheckKey(key); err != nil {
			return err
		}
		field, isKnown := l.byName[string(key.Bytes)]
		if isKnown && f.src[f.r.Pos()] != msgpack.CodeNil {
			f.dst, written = value.AppendString(f.dst, key.Bytes), written+1
			if err := f.value(field.typ, depth+1); err != nil {
				return within(stepTo(key), err)
			}
			continue
		}
		_ = f.r.Skip() // run has checked it
		if isKnown {
			continue
		}
		if name := l.similar(key.Bytes); name != "" && !slices.Contains(present, name) {
			if !hasKey(first, n, name) {
				return refuse("%v has no field %q, but %q; mind the case, or add the tag `msgpack:%q`",
					t, key.Bytes, name, key.Bytes)
			}
			present = append(present, name)
		}
		if f.isStrict {
			return refuse("%v has no field %s", t, show(key))
		}
	}
	binary.BigEndian.PutUint32(f.dst[head:], written)
	return nil
}

// similar returns the name of a field that differs from key only in case, or "".
func (l *layout) similar(key []byte) string {
	for _, f := range l.fields {
		if strings.EqualFold(f.name, string(key)) {
			return f.name
		}
	}
	return ""
}

// hasKey reports whether one of the n pairs that r reads next has a key.
func hasKey(r value.Reader, n int, name string) bool {
	for range n {
		if key, _ := r.Next(); string(key.Bytes) == name {
			return true
		}
		_ = r.Skip() // run has checked it
	}
	return false
}
