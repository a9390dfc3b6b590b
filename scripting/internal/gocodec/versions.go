package gocodec

import (
	"bytes"
	"maps"
	"reflect"
	"slices"

	library "github.com/vmihailenco/msgpack/v5"
)

// Fields has the encoded values of the top-level fields of a state, by name.
type Fields map[string][]byte

// Fields splits a result of Encode, without copying it. It returns nil unless the state is a struct
// that is encoded as a map.
func (s *State) Fields(src []byte) Fields {
	if s.typ.Kind() != reflect.Struct || s.typ == timeType || layoutOf(s.typ).hasEncoder {
		return nil
	}
	r := bytes.NewReader(src)
	d := library.NewDecoder(r) // does not buffer, because r is an io.ByteScanner
	n, err := d.DecodeMapLen()
	if err != nil {
		return nil
	}
	fields := Fields{}
	for range n {
		name, err := d.DecodeString()
		start := len(src) - r.Len()
		if err != nil || d.Skip() != nil {
			return nil
		}
		fields[name] = src[start : len(src)-r.Len()]
	}
	return fields
}

// Changed returns the names, ascending, whose values differ between f and g, or that only one has.
func (f Fields) Changed(g Fields) []string {
	all := Fields{}
	maps.Copy(all, f)
	maps.Copy(all, g)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool {
		return bytes.Equal(f[name], g[name])
	})
}

// DecodeOlder is Decode for a state whose type may have gained fields since. A top-level field that
// src lacks gets its value in the encoded state initial. One with omitempty stays zero, because
// Encode omits it for that value.
func (s *State) DecodeOlder(src, initial []byte) (reflect.Value, error) {
	v, err := s.Decode(src)
	stored := s.Fields(src)
	if err != nil || stored == nil {
		return v, err
	}
	start, err := s.Decode(initial)
	if err != nil {
		return v, err
	}
	for _, f := range layoutOf(s.typ).fields {
		alias := tagOf(s.typ.FieldByIndex(f.index)).Options["alias"]
		field := v.FieldByIndex(f.index)
		if !f.omitsEmpty && stored[f.name] == nil && stored[alias] == nil && field.CanSet() {
			field.Set(start.FieldByIndex(f.index))
		}
	}
	return v, nil
}

// frozenEncoders are the packages whose types keep their encodings, by Go's promise.
var frozenEncoders = []string{"math/big", "net/netip", "net/url"}

// IsCustom reports whether the program decides how a part of the state is encoded: by an encoder of
// its own, or by a field that was renamed with an alias. A new version may then encode an equal
// state in other bytes.
func (s *State) IsCustom() bool { return s.isCustom }
