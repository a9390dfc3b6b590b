package gocodec

import (
	"errors"
	"fmt"
	"reflect"
	"time"
)

// maxNesting bounds the pointers, interfaces, lists, maps and structs within each other. The
// library has no limit: a value that refers to itself would overflow the stack.
const maxNesting = 4096

// inspector examines a value before it is encoded.
type inspector struct {
	isArgument  bool
	hasJSONTags bool // it has found a struct of an argument whose json tags count
}

// inspect refuses what the library must not be given, and what its bytes would no longer show. In
// an argument, that includes a nil that would not come back.
func (in *inspector) inspect(v reflect.Value, depth int) error {
	t := v.Type()
	switch {
	case isScalar(t):
		return nil
	case layoutOf(t).losesData:
		return errLosesData(t)
	case layoutOf(t).hasEncoder:
		return nil
	case t == numberType:
		return refuse("a json.Number would become a string; convert it to a number, or to a string " +
			"to keep all its digits")
	case depth > maxNesting:
		return refuse("the value refers to itself, or nests deeper than %d", maxNesting)
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return nil
		}
		if in.isArgument && t.Kind() == reflect.Pointer && isNil(v.Elem()) {
			return refuse("a pointer to nil would become nil")
		}
		return in.inspect(v.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !isScalar(t.Elem()); i++ {
			if err := in.inspect(v.Index(i), depth+1); err != nil {
				return within(stepAt(i), err)
			}
		}
	case reflect.Map:
		return in.inspectMap(v, depth)
	case reflect.Struct:
		fields := layoutOf(t).fields
		if l := layoutOf(t); in.isArgument && l.hasJSONTags {
			fields, in.hasJSONTags = l.sent, true
		}
		for _, f := range fields {
			if inner, err := v.FieldByIndexErr(f.index); err == nil { // else its struct is nil
				if err := in.inspect(inner, depth+1); err != nil {
					return within("."+f.name, err)
				}
			}
		}
	default:
		return refuse("a %v cannot be encoded", t)
	}
	return nil
}

var errNilInMap = errors.New("a table cannot hold nil; delete the key, or use an empty value")

func (in *inspector) inspectMap(v reflect.Value, depth int) error {
	if isScalar(v.Type().Key()) && isScalar(v.Type().Elem()) {
		return nil
	}
	for key, element := range v.Seq2() {
		if err := in.inspect(key, depth+1); err != nil {
			return err
		}
		err := in.inspect(element, depth+1)
		if err == nil && in.isArgument && isNil(element) {
			err = &pathError{err: errNilInMap}
		}
		if err != nil {
			return within(fmt.Sprintf("[%.64s]", fmt.Sprint(key)), err)
		}
	}
	return nil
}

// isNil reports whether v is nil, or an interface that holds a nil.
func isNil(v reflect.Value) bool {
	if v.Kind() == reflect.Interface && !v.IsNil() {
		v = v.Elem()
	}
	return HasNil(v.Type()) && v.IsNil()
}

// toUTC converts the times in a decoded value to UTC. The library returns local time, which differs
// between nodes.
func toUTC(v reflect.Value) {
	t := v.Type()
	switch {
	case t == timeType:
		if v.CanSet() {
			v.Set(reflect.ValueOf(v.Interface().(time.Time).UTC()))
		}
	case isScalar(t) || layoutOf(t).hasDecoder:
	case t.Kind() == reflect.Pointer && !v.IsNil():
		toUTC(v.Elem())
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Array:
		for i := 0; i < v.Len() && !isScalar(t.Elem()); i++ {
			toUTC(v.Index(i))
		}
	case t.Kind() == reflect.Struct:
		l := layoutOf(t)
		for _, fields := range [][]field{l.fields, l.embedded} {
			for _, f := range fields {
				if inner, err := v.FieldByIndexErr(f.index); err == nil {
					toUTC(inner)
				}
			}
		}
	case t.Kind() == reflect.Map && v.CanSet() && v.Len() > 0 &&
		!(isScalar(t.Key()) && isScalar(t.Elem())):
		converted := reflect.MakeMapWithSize(t, v.Len())
		for key, element := range v.Seq2() {
			converted.SetMapIndex(copyInUTC(key), copyInUTC(element))
		}
		v.Set(converted)
	}
}

func copyInUTC(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	toUTC(c)
	return c
}
