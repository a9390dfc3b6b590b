package gocodec

import (
	"bytes"
	"reflect"

	library "github.com/vmihailenco/msgpack/v5"
)

// State encodes and decodes the state of a machine. Unlike a value, a state keeps all bits of
// integers and times, and whether a map is nil or empty. Equal states have equal bytes.
type State struct {
	typ         reflect.Type
	isRecursive bool // a value may refer to itself
	hasTime     bool
	hasPointer  bool
}

// NewState returns the State of a type. It refuses a type that would not be decoded as it was
// encoded, because a node that has read a snapshot would then differ from one that has not.
func NewState(t reflect.Type) (*State, error) {
	s := &State{typ: t}
	return s, s.check(t, map[reflect.Type]bool{})
}

// check checks a type. open has the types that were seen, and is true for those around t.
func (s *State) check(t reflect.Type, open map[reflect.Type]bool) error {
	if isOpen, isSeen := open[t]; isSeen {
		s.isRecursive = s.isRecursive || isOpen
		return nil
	}
	open[t] = true
	defer func() { open[t] = false }()
	switch l, k := layoutOf(t), t.Kind(); {
	case t == timeType:
		s.hasTime = true
	case l.losesData:
		return errLosesData(t)
	case t == numberType:
		return refuse("a json.Number cannot be stored; use a number or a string")
	case l.hasEncoder != l.hasDecoder:
		return refuse("%v needs both an encoder and a decoder of its own, or neither", t)
	case l.hasEncoder, k == reflect.Bool, k == reflect.String, isInteger(t), isFloat(t):
	case k == reflect.Map && t.Key().Kind() == reflect.Pointer:
		return refuse("a pointer as a key would not be equal after a restart")
	case k == reflect.Map:
		if err := s.check(t.Key(), open); err != nil {
			return err
		}
		return s.check(t.Elem(), open)
	case k == reflect.Pointer, k == reflect.Slice, k == reflect.Array:
		s.hasPointer = s.hasPointer || k == reflect.Pointer
		return s.check(t.Elem(), open)
	case k == reflect.Struct:
		return s.checkFields(t, open)
	case k == reflect.Interface:
		return refuse("%v would hold another type after a restart; use a concrete type", t)
	default:
		return refuse("a %v cannot be stored", t)
	}
	return nil
}

func (s *State) checkFields(t reflect.Type, open map[reflect.Type]bool) error {
	names := map[string]bool{}
	for _, f := range layoutOf(t).fields {
		switch {
		case names[f.name]:
			return refuse("%v has two fields with the name %s", t, f.name)
		case f.omitsEmpty && !isScalar(f.typ) && f.typ != timeType:
			return within("."+f.name, refuse("with omitempty, an empty %v may become nil", f.typ))
		}
		names[f.name] = true
	}
	for f := range t.Fields() {
		var err error
		switch tag := tagOf(f); {
		case f.Name == "_msgpack" || f.Name == "_":
		case tag.Name == "-" || !f.IsExported() && (!f.Anonymous || f.Type.Kind() != reflect.Struct):
			err = refuse("the field would be lost at a restart; export it, without the tag \"-\"")
		case tag.HasOption("intern") || tag.HasOption("inline"):
			err = refuse("the options intern and inline are not supported")
		case f.Anonymous && f.Type.Kind() == reflect.Pointer && !tag.HasOption("noinline"):
			err = refuse("an embedded pointer needs the option noinline")
		default:
			err = s.check(f.Type, open)
		}
		if err != nil {
			return within("."+f.Name, err)
		}
	}
	return nil
}

// Encode encodes a state, which is addressable.
func (s *State) Encode(v reflect.Value) ([]byte, error) {
	if s.isRecursive {
		if err := inspect(v, false, 0); err != nil {
			return nil, err
		}
	}
	return encode(nil, v, normalizer{isExact: true})
}

// CheckShared returns an error if a state that Encode accepts has two pointers to one value. Decode
// makes two values of it.
func (s *State) CheckShared(v reflect.Value) error {
	if !s.hasPointer {
		return nil
	}
	return pointers{}.add(v)
}

// pointers is a set of pointers. A struct and its first field differ by their type.
type pointers map[pointer]bool

type pointer struct {
	address uintptr
	typ     reflect.Type
}

// add adds the pointers in v, up to the first that was there before.
func (seen pointers) add(v reflect.Value) error {
	switch t := v.Type(); {
	case isScalar(t) || t == timeType || layoutOf(t).hasEncoder:
	case t.Kind() == reflect.Pointer:
		if v.IsNil() || t.Elem().Size() == 0 {
			return nil
		}
		p := pointer{v.Pointer(), t}
		if seen[p] {
			return refuse("two pointers to one %v", t.Elem())
		}
		seen[p] = true
		return seen.add(v.Elem())
	case t.Kind() == reflect.Struct:
		for _, f := range layoutOf(t).fields {
			if err := seen.add(v.FieldByIndex(f.index)); err != nil {
				return within("."+f.name, err)
			}
		}
	case !isScalar(t.Elem()):
		for _, element := range v.Seq2() {
			if err := seen.add(element); err != nil {
				return within("[…]", err)
			}
		}
	}
	return nil
}

// Decode returns a new, addressable state from a result of Encode. A field that the type no longer
// has is an error.
func (s *State) Decode(src []byte) (reflect.Value, error) {
	d := library.NewDecoder(bytes.NewReader(src))
	d.DisallowUnknownFields(true)
	v := reflect.New(s.typ).Elem()
	err := guarded(func() error { return d.DecodeValue(v) })
	if err == nil && s.hasTime {
		toUTC(v)
	}
	return v, err
}
