package gocodec

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"sync"

	library "github.com/vmihailenco/msgpack/v5"
)

// This file encodes an argument that has json tags. The library can read them, but keeps its own
// rules for omitempty and for embedded structs. So it gets only the values that contain no struct.

// candidate is a field that is sent, unless another has its name.
type candidate struct {
	field
	isNamed bool // a tag gives its name
}

// addSent sets hasJSONTags and sent. Of fields with the same name, the least nested is sent, or
// else the one that a tag names. If that leaves several, none is, as in package encoding/json.
func (l *layout) addSent(t reflect.Type) {
	if l.isArray || l.hasEncoder {
		return
	}
	all := l.candidates(t, field{})
	for i, c := range all {
		isHidden := false
		for j, other := range all {
			isHidden = isHidden || i != j && other.name == c.name && (len(other.index) < len(c.index) ||
				len(other.index) == len(c.index) && (other.isNamed || !c.isNamed))
		}
		if !isHidden {
			l.sent = append(l.sent, c.field)
		}
	}
}

// candidates lists the fields of a struct, which lies at outer, and of those that it embeds.
func (l *layout) candidates(t reflect.Type, outer field) (all []candidate) {
	for s := range t.Fields() {
		inner, own, json := indirect(s.Type), tagOf(s), s.Tag.Get("json")
		isEmbedded := s.Anonymous && inner.Kind() == reflect.Struct
		if own.Name == "-" || !s.IsExported() && !isEmbedded {
			continue
		}
		if own.Name != "" {
			json = ""
		}
		l.hasJSONTags = l.hasJSONTags || json != ""
		name, options, _ := strings.Cut(json, ",")
		f := field{index: slices.Concat(outer.index, s.Index), typ: s.Type}
		switch {
		case s.Tag.Get("msgpack") != "":
			name, f.omitsEmpty = cmp.Or(own.Name, jsonNameOf(s)), own.HasOption("omitempty")
			isEmbedded = isEmbedded && !own.HasOption("noinline")
		case json == "-":
			continue
		default:
			isEmbedded, f.isOmitted = isEmbedded && name == "", omitter(strings.Split(options, ","))
		}
		if marker, ok := t.FieldByName("_msgpack"); ok && tagOf(marker).HasOption("omitempty") {
			f.omitsEmpty = true
		}
		f.name = cmp.Or(name, s.Name)
		if isEmbedded && !layoutOf(inner).hasEncoder {
			all = append(all, l.candidates(inner, f)...)
		} else {
			all = append(all, candidate{f, name != ""})
		}
	}
	return all
}

// omitter returns field.isOmitted for the options of a json tag.
func omitter(options []string) func(reflect.Value) bool {
	omitsEmpty := slices.Contains(options, "omitempty")
	omitsZero := slices.Contains(options, "omitzero")
	if !omitsEmpty && !omitsZero {
		return nil
	}
	return func(v reflect.Value) bool { return omitsEmpty && isEmpty(v) || omitsZero && isZero(v) }
}

// isEmpty is the rule of package encoding/json for omitempty.
func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	}
	return v.Kind() != reflect.Struct && v.IsZero()
}

type zeroer interface{ IsZero() bool }

// isZero is the rule of package encoding/json for omitzero.
func isZero(v reflect.Value) bool {
	if isNil(v) || !v.CanInterface() {
		return v.IsZero()
	}
	if v.Type().Implements(reflect.TypeFor[zeroer]()) {
		return v.Interface().(zeroer).IsZero()
	}
	copied := reflect.New(v.Type()) // for a method with a pointer receiver
	copied.Elem().Set(v)
	if z, ok := copied.Interface().(zeroer); ok {
		return z.IsZero()
	}
	return v.IsZero()
}

// isEmptyForLibrary is the rule of the library for omitempty.
func isEmptyForLibrary(v reflect.Value) bool {
	if v.Kind() == reflect.Interface && !v.IsNil() {
		v = v.Elem()
	}
	if z, ok := v.Interface().(zeroer); ok {
		return isNil(v) || z.IsZero()
	}
	if v.Kind() == reflect.Struct {
		return len(presentFields(v)) == 0
	}
	return isEmpty(v)
}

// presentFields returns the fields of a struct that are sent.
func presentFields(v reflect.Value) []field {
	l := layoutOf(v.Type())
	fields := l.fields
	if l.hasJSONTags {
		fields = l.sent
	}
	return slices.DeleteFunc(slices.Clone(fields), func(f field) bool {
		inner, err := v.FieldByIndexErr(f.index)
		return err != nil || f.omitsEmpty && isEmptyForLibrary(inner) ||
			f.isOmitted != nil && f.isOmitted(inner)
	})
}

// leavesRegistry has the result of isLeaf for each reflect.Type that was asked for.
var leavesRegistry sync.Map

// isLeaf reports whether the library encodes the values of a type without reading any tag.
func isLeaf(t reflect.Type) bool {
	switch {
	case isScalar(t) || isBytes(t) || t == reflect.TypeFor[error]():
		return true
	case t.Kind() == reflect.Interface:
		return false
	case t.Kind() == reflect.Pointer:
		return t.Elem().Kind() != reflect.Pointer && isLeaf(t.Elem())
	}
	is, ok := leavesRegistry.Load(t)
	if !ok {
		is = layoutOf(t).hasEncoder || !hasDefaultEncoder(t)
		leavesRegistry.Store(t, is)
	}
	return is.(bool)
}

// writeTagged is EncodeValue for a value that inspect has accepted.
func writeTagged(e *library.Encoder, v reflect.Value) (err error) {
	switch k := v.Kind(); {
	case isLeaf(v.Type()):
		return e.EncodeValue(v)
	case HasNil(v.Type()) && v.IsNil():
		return e.EncodeNil()
	case k == reflect.Pointer || k == reflect.Interface:
		return writeTagged(e, v.Elem())
	case k == reflect.Struct:
		return writeStruct(e, v)
	case k == reflect.Map:
		err = e.EncodeMapLen(v.Len())
		for pair := v.MapRange(); err == nil && pair.Next(); {
			if err = e.EncodeValue(pair.Key()); err == nil {
				err = writeTagged(e, pair.Value())
			}
		}
		return err
	}
	err = e.EncodeArrayLen(v.Len())
	for i := 0; i < v.Len() && err == nil; i++ {
		err = writeTagged(e, v.Index(i))
	}
	return err
}

func writeStruct(e *library.Encoder, v reflect.Value) (err error) {
	l := layoutOf(v.Type())
	fields := l.fields
	if l.isArray {
		err = e.EncodeArrayLen(len(fields))
	} else {
		fields = presentFields(v)
		err = e.EncodeMapLen(len(fields))
	}
	for _, f := range fields {
		if !l.isArray {
			err = cmp.Or(err, e.EncodeString(f.name))
		}
		if inner, missing := v.FieldByIndexErr(f.index); missing != nil { // its struct is nil
			err = cmp.Or(err, e.EncodeNil())
		} else {
			err = cmp.Or(err, writeTagged(e, inner))
		}
	}
	return err
}
