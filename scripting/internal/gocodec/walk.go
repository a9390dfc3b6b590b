package gocodec

import (
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"time"
)

// maxNesting bounds the pointers, interfaces, lists, maps and structs within each other. The
// library has no limit: a value that refers to itself would overflow the stack.
const maxNesting = 4096

// inspect refuses what the library must not be given, and what its bytes would no longer show. With
// dropsNil, that includes a nil that would not come back.
func inspect(v reflect.Value, dropsNil bool, depth int) error {
	t := v.Type()
	switch {
	case isScalar(t):
		return nil
	case layoutOf(t).losesData:
		return errLosesData(t)
	case layoutOf(t).hasEncoder:
		return nil
	case t == numberType:
		return refuse("a json.Number would become a string; convert it to a number")
	case depth > maxNesting:
		return refuse("the value refers to itself, or nests deeper than %d", maxNesting)
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return nil
		}
		if dropsNil && t.Kind() == reflect.Pointer && isNil(v.Elem()) {
			return refuse("a pointer to nil would become nil")
		}
		return inspect(v.Elem(), dropsNil, depth+1)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !isScalar(t.Elem()); i++ {
			if err := inspect(v.Index(i), dropsNil, depth+1); err != nil {
				return within(stepAt(i), err)
			}
		}
	case reflect.Map:
		return inspectMap(v, dropsNil, depth)
	case reflect.Struct:
		l := layoutOf(t)
		if dropsNil {
			l.warning.Do(func() { warnOfJSONTags(t, l) })
		}
		for _, f := range l.fields {
			if inner, err := v.FieldByIndexErr(f.index); err == nil { // else its struct is nil
				if err := inspect(inner, dropsNil, depth+1); err != nil {
					return within("."+f.name, err)
				}
			}
		}
	default:
		return refuse("a %v cannot be encoded", t)
	}
	return nil
}

// warnOfJSONTags logs the fields of an argument that are not sent under the names in their json
// tags. Programs of earlier releases may rely on the Go names, so those stay.
func warnOfJSONTags(t reflect.Type, l *layout) {
	var names []string
	for _, f := range l.fields {
		if s := t.FieldByIndex(f.index); f.jsonName != "" && f.jsonName != f.name && !l.isArray &&
			tagOf(s).Name == "" {
			names = append(names, fmt.Sprintf("%s, not %s", f.name, f.jsonName))
		}
	}
	if names != nil {
		slog.Warn("tidelock: json tags do not name the fields of an argument, so a script that expects "+
			"those names gets nil; add msgpack tags", "type", t.String(), "sent", strings.Join(names, "; "))
	}
}

var errNilInMap = errors.New("a table cannot hold nil; delete the key, or use an empty value")

func inspectMap(v reflect.Value, dropsNil bool, depth int) error {
	if isScalar(v.Type().Key()) && isScalar(v.Type().Elem()) {
		return nil
	}
	for key, element := range v.Seq2() {
		if err := inspect(key, dropsNil, depth+1); err != nil {
			return err
		}
		err := inspect(element, dropsNil, depth+1)
		if err == nil && dropsNil && isNil(element) {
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
