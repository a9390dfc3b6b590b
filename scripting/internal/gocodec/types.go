package gocodec

import (
	"cmp"
	"encoding"
	"encoding/json"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	library "github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/tagparser/v2"
)

var (
	timeType   = reflect.TypeFor[time.Time]()
	anyType    = reflect.TypeFor[any]()
	numberType = reflect.TypeFor[json.Number]()

	ignoredType = reflect.TypeFor[struct{}]() // takes any value of a result
)

// The interfaces by which a type encodes and decodes itself; the library's own come first.
var (
	encoders = []reflect.Type{
		reflect.TypeFor[library.CustomEncoder](), reflect.TypeFor[library.Marshaler](),
		reflect.TypeFor[encoding.BinaryMarshaler](), reflect.TypeFor[encoding.TextMarshaler](),
	}
	decoders = []reflect.Type{
		reflect.TypeFor[library.CustomDecoder](), reflect.TypeFor[library.Unmarshaler](),
		reflect.TypeFor[encoding.BinaryUnmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	}
)

// layout is how the library treats a type. The library does not export that.
type layout struct {
	hasEncoder, hasDecoder bool // custom methods; never set for a pointer or an interface
	losesData              bool // see losesData

	fields  []field // a struct's fields, including inlined ones, in array order
	byName  map[string]field
	byJSON  map[string]field // by the names in json tags, except those that byName has
	isArray bool             // the struct has the option as_array
	hasTags bool             // a field has a msgpack or json tag, also within an embedded struct

	embedded []field        // the embedded structs whose fields count as its own
	promoted map[string]int // see addPromoted; indexes of embedded

	hasJSONTags bool    // one of those tags counts in an argument
	sent        []field // the fields of an argument, if hasJSONTags
}

type field struct {
	name       string
	index      []int
	typ        reflect.Type
	omitsEmpty bool
	jsonName   string // empty: none
	isSealed   bool   // it is, or lies behind, an embedded pointer that is not exported

	// isHidden is set for an inlined field if its struct has a later one of that name, which the
	// library fills instead. It stays in the layout, because arguments are checked against it.
	isHidden bool

	isOmitted func(reflect.Value) bool // in layout.sent, by the json tag; nil: never
}

// layoutsRegistry has the *layout of each reflect.Type that was asked for.
var layoutsRegistry sync.Map

func layoutOf(t reflect.Type) *layout {
	if l, ok := layoutsRegistry.Load(t); ok {
		return l.(*layout)
	}
	l, implements := &layout{byName: map[string]field{}}, reflect.PointerTo(t).Implements
	l.hasEncoder = slices.ContainsFunc(encoders, implements)
	l.hasDecoder = slices.ContainsFunc(decoders, implements)
	if t.Kind() == reflect.Struct {
		l.addFields(t)
		l.addJSONNames()
		l.addPromoted()
		l.addSent(t)
		l.losesData = losesData(t, l)
	}
	if _, isKnown := layoutsRegistry.Swap(t, l); !isKnown {
		warnOfSharedNames(t, l)
	}
	return l
}

// warnOfSharedNames logs the names that two fields of a struct have, or two of its embedded
// structs. A field that hides one of an embedded struct is usual in Go, and is not logged.
func warnOfSharedNames(t reflect.Type, l *layout) {
	own, inner := map[string]int{}, map[string]int{}
	for _, f := range l.fields {
		if len(f.index) == 1 {
			own[f.name]++
		}
	}
	for _, e := range l.embedded {
		for name := range layoutOf(indirect(e.typ)).byName {
			inner[name]++
		}
	}
	maps.Copy(inner, own)
	maps.DeleteFunc(inner, func(_ string, n int) bool { return n == 1 })
	if len(inner) > 0 && !l.isArray && !l.hasDecoder {
		slog.Warn("tidelock: fields share a name, so a result fills only one of them; give each its own "+
			"msgpack name", "type", t.String(), "names", slices.Sorted(maps.Keys(inner)))
	}
}

// losesData reports whether a struct is one of two that the library would silently cut down: a
// time under another name, which has no exported field, and one that has other fields beside an
// embedded one whose encoder or decoder it inherits. Reflection does not show whether the struct
// overrides that method, so it counts as inherited.
func losesData(t reflect.Type, l *layout) bool {
	if t != timeType && t.ConvertibleTo(timeType) {
		return !l.hasEncoder
	}
	for f := range t.Fields() {
		if f.Anonymous && (inherits(t, f.Type, encoders) || inherits(t, f.Type, decoders)) &&
			(hasDataBeside(t, f) || layoutOf(indirect(f.Type)).losesData) {
			return true
		}
	}
	return false
}

// inherits reports whether an embedded type has the method of the list that the library calls on t.
func inherits(t, embedded reflect.Type, list []reflect.Type) bool {
	i := chosen(t, list)
	return i >= 0 && (embedded.Implements(list[i]) || reflect.PointerTo(embedded).Implements(list[i]))
}

// chosen returns the index of the interface that the library uses for t, or -1.
func chosen(t reflect.Type, list []reflect.Type) int {
	if i := slices.IndexFunc(list, t.Implements); i >= 0 {
		return i
	}
	return slices.IndexFunc(list, reflect.PointerTo(t).Implements)
}

func hasDataBeside(t reflect.Type, one reflect.StructField) bool {
	for f := range t.Fields() {
		if f.Name != one.Name && f.Name != "_" && f.Type.Size() > 0 {
			return true
		}
	}
	return false
}

func indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func errLosesData(t reflect.Type) error {
	if t.ConvertibleTo(timeType) {
		return refuse("a %v would not be encoded whole; give it a named field of type time.Time", t)
	}
	return refuse("a %v would not be encoded whole: it embeds a type that encodes itself; give that "+
		"field a name", t)
}

// addFields follows getFields of the library.
func (l *layout) addFields(t reflect.Type) {
	omitsAll := false
	for s := range t.Fields() {
		tag := tagOf(s)
		if s.Name == "_msgpack" {
			l.isArray = tag.HasOption("as_array") || tag.HasOption("asArray")
			omitsAll = tag.HasOption("omitempty")
		}
		if tag.Name == "-" || !s.IsExported() && !s.Anonymous {
			continue
		}
		f := field{
			name: cmp.Or(tag.Name, s.Name), index: s.Index, typ: s.Type,
			omitsEmpty: omitsAll || tag.HasOption("omitempty"), jsonName: jsonNameOf(s),
			isSealed: !s.IsExported() && s.Type.Kind() == reflect.Pointer,
		}
		isEmbedded := s.Anonymous && !tag.HasOption("noinline")
		isInlined := isEmbedded && l.inline(f, tag.HasOption("inline"))
		if !isInlined {
			l.fields = append(l.fields, f)
		}
		if isEmbedded && (isInlined || tag.Name+f.jsonName == "") &&
			!layoutOf(indirect(s.Type)).hasDecoder {
			l.embedded = append(l.embedded, f)
		}
		l.hasTags = l.hasTags || omitsAll || isTagged(s) ||
			isEmbedded && layoutOf(indirect(s.Type)).hasTags
		l.byName[f.name] = f
		if alias, ok := tag.Options["alias"]; ok {
			l.byName[alias] = f
		}
	}
}

// inline adds the fields of an embedded struct, and reports whether it has. Unless it is forced to,
// it does not if the struct has an encoding of its own, or a name that is taken.
func (l *layout) inline(embedded field, isForced bool) bool {
	t := indirect(embedded.typ)
	inner := layoutOf(t)
	isTaken := func(f field) bool { return l.byName[f.name].typ != nil }
	isApart := inner.hasEncoder || inner.hasDecoder || slices.ContainsFunc(inner.fields, isTaken)
	if t.Kind() != reflect.Struct || isApart && !isForced {
		return false
	}
	for _, f := range inner.fields {
		if !isTaken(f) {
			f.isHidden = f.isHidden || !slices.Equal(inner.byName[f.name].index, f.index)
			f.index, f.isSealed = slices.Concat(embedded.index, f.index), f.isSealed || embedded.isSealed
			l.fields, l.byName[f.name] = append(l.fields, f), f
		}
	}
	return true
}

// addJSONNames fills byJSON. Of fields with the same name, the first of the least nested gets it.
func (l *layout) addJSONNames() {
	l.byJSON = map[string]field{}
	for _, f := range slices.SortedFunc(maps.Values(l.byName), func(a, b field) int {
		return cmp.Or(len(a.index)-len(b.index), slices.Compare(a.index, b.index))
	}) {
		if f.jsonName != "" && !f.isHidden && !l.has(f.jsonName) {
			l.byJSON[f.jsonName] = f
		}
	}
}

// addPromoted fills promoted with the names of embedded structs that byName and byJSON lack. The
// library inlines no field of a struct if one of its names is taken, and a field whose name is
// taken may have a json name that is not. Of structs with the same name, the first gets it.
func (l *layout) addPromoted() {
	l.promoted = map[string]int{}
	for i, e := range slices.Backward(l.embedded) {
		if !slices.Equal(l.byName[e.name].index, e.index) { // a later field has taken its name
			continue
		}
		inner := layoutOf(indirect(e.typ))
		for _, name := range slices.Concat(slices.Collect(maps.Keys(inner.byName)),
			slices.Collect(maps.Keys(inner.byJSON)), slices.Collect(maps.Keys(inner.promoted))) {
			if !l.has(name) || l.byName[name].isHidden {
				l.promoted[name] = i
			}
		}
	}
}

// has reports whether byName or byJSON has a name.
func (l *layout) has(name string) bool {
	return l.byName[name].typ != nil || l.byJSON[name].typ != nil
}

func jsonNameOf(f reflect.StructField) string {
	tag := f.Tag.Get("json")
	if tag == "-" {
		return ""
	}
	name, _, _ := strings.Cut(tag, ",")
	return name
}

// isTagged reports whether a field has a tag that says how to decode it.
func isTagged(f reflect.StructField) bool {
	tag := f.Tag.Get("json")
	return f.Tag.Get("msgpack") != "" || tag != "" && tag != "-"
}

func tagOf(f reflect.StructField) *tagparser.Tag { return tagparser.Parse(f.Tag.Get("msgpack")) }

// HasNil reports whether nil is a value of t.
func HasNil(t reflect.Type) bool {
	k := t.Kind()
	return k == reflect.Pointer || k == reflect.Interface || k == reflect.Slice || k == reflect.Map
}

// isBytes reports whether the library encodes t as a string of bytes.
func isBytes(t reflect.Type) bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}

// isScalar reports whether t is a boolean, a number or a string.
func isScalar(t reflect.Type) bool {
	return t.Kind() <= reflect.Float64 || t.Kind() == reflect.String && t != numberType
}

func isInteger(t reflect.Type) bool { return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uint64 }

func isFloat(t reflect.Type) bool {
	return t.Kind() == reflect.Float32 || t.Kind() == reflect.Float64
}
