package gocodec

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"time"

	library "github.com/vmihailenco/msgpack/v5"
)

// State encodes and decodes the state of a machine. Unlike a value, a state keeps all bits of
// integers and times, and whether a map is nil or empty. Equal states have equal bytes.
type State struct {
	typ         reflect.Type
	isRecursive bool // a value may refer to itself
	hasTime     bool
	hasPointer  bool
	isCustom    bool // see IsCustom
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
	case l.hasEncoder:
		s.isCustom = s.isCustom || !slices.Contains(frozenEncoders, t.PkgPath())
		return checkEncoder(t)
	case k == reflect.Pointer && HasNil(t.Elem()):
		return refuse("a %v that points to nil would become nil; leave out the pointer", t)
	case k == reflect.Bool, k == reflect.String, isInteger(t), isFloat(t):
	case k == reflect.Map && t.Key().Kind() == reflect.Pointer:
		return refuse("a pointer as a key would not be equal after a restart")
	case k == reflect.Map:
		return cmp.Or(s.check(t.Key(), open), s.check(t.Elem(), open), checkInMap(t.Key()),
			checkInMap(t.Elem()))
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

// inexact has the types of the standard library that are not decoded as they were encoded, by
// package path and name, so that no program links their packages for it.
var inexact = map[string]string{
	"math/big.Float": "its precision; use a big.Rat",
	"net.IP":         "its length; use a netip.Addr",
	"regexp.Regexp":  "its mode of matching; store its text",
}

// checkEncoder checks a type that encodes and decodes itself.
func checkEncoder(t reflect.Type) error {
	if loss, ok := inexact[t.PkgPath()+"."+t.Name()]; ok {
		return refuse("at a restart, a %v would lose %s", t, loss)
	}
	e, d := chosen(t, encoders), chosen(t, decoders)
	if max(e, 1) != max(d, 1) { // the first two are both MessagePack
		return refuse("%v would be encoded as %v, but decoded as %v", t, encoders[e], decoders[d])
	}
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if f.Anonymous && f.Type.Kind() != reflect.Interface && inherits(t, f.Type, encoders) {
				return within("."+f.Name, checkEmbedded(f.Type))
			}
		}
	}
	return nil
}

// checkEmbedded checks the only field of a struct, whose encoder the struct inherits.
func checkEmbedded(t reflect.Type) error {
	if t == timeType || t.Kind() == reflect.Pointer { // would decode into local time, or into nil
		return refuse("an embedded %v would not be restored as it was; give the field a name", t)
	}
	return checkEncoder(t)
}

// checkInMap checks a key or an element of a map. It has no address, so the library cannot call a
// method with a pointer receiver on it or on its parts.
func checkInMap(t reflect.Type) error {
	switch l := layoutOf(t); {
	case l.hasEncoder && !slices.ContainsFunc(encoders, t.Implements):
		return refuse("a %v in a map cannot be encoded; use a *%v", t, t)
	case l.hasEncoder:
	case t.Kind() == reflect.Array:
		return checkInMap(t.Elem())
	case t.Kind() == reflect.Struct:
		for _, f := range l.fields {
			if err := checkInMap(f.typ); err != nil {
				return within("."+f.name, err)
			}
		}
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
			s.isCustom = s.isCustom || tag.HasOption("alias")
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
		if err := new(inspector).inspect(v, 0); err != nil {
			return nil, err
		}
	}
	return encode(nil, v, normalizer{isExact: true})
}

// CheckExact returns an error if Decode would change a state that Encode accepts: it makes two
// values of one that two pointers share, and converts times to UTC.
func (s *State) CheckExact(v reflect.Value) error {
	if !s.hasPointer && !s.hasTime {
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

// add adds the pointers in v, up to the first that was there before, or a time with a zone.
func (seen pointers) add(v reflect.Value) error {
	switch t := v.Type(); {
	case t == timeType:
		if at, _ := reflect.TypeAssert[time.Time](v); at.Location() != time.UTC {
			return refuse("a time in the zone %v becomes one in UTC; store its UTC()", at.Location())
		}
	case isScalar(t) || layoutOf(t).hasEncoder:
	case t.Kind() == reflect.Pointer:
		if v.IsNil() || t.Elem().Size() == 0 {
			return nil
		}
		p := pointer{v.Pointer(), t}
		if seen[p] {
			return refuse("two pointers to one %v get one each; store it once, and its key elsewhere",
				t.Elem())
		}
		seen[p] = true
		return seen.add(v.Elem())
	case t.Kind() == reflect.Struct:
		for _, f := range layoutOf(t).fields {
			if err := seen.add(v.FieldByIndex(f.index)); err != nil {
				return within("."+f.name, err)
			}
		}
	case !isScalar(t.Elem()) || t.Kind() == reflect.Map && !isScalar(t.Key()):
		for key, element := range v.Seq2() {
			if err := cmp.Or(seen.add(key), seen.add(element)); err != nil {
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
