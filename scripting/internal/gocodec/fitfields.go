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

// maxListed is the number of keys, and of fields, that an error lists.
const maxListed = 4

// fields writes those of n pairs that are fields of t, and not nil.
func (f *fitter) fields(n int, t reflect.Type, depth int) error {
	l, first := layoutOf(t), f.r
	f.dst = append(f.dst, msgpcode.Map32, 0, 0, 0, 0)
	head, written, isFilled := len(f.dst)-4, uint32(0), false
	var present []string      // see checkUnknown
	var named map[string]bool // see namedIn; nil: no json name has come
	var apart []pairs         // for each of l.embedded; nil: no promoted name has come
	for range n {
		start := f.r.Pos()
		key := f.next()
		if err := value.CheckKey(key); err != nil {
			return err
		}
		if i, ok := l.promoted[string(key.Bytes)]; ok && !f.ignoresJSON {
			if apart == nil {
				apart, isFilled = make([]pairs, len(l.embedded)), true
			}
			_ = f.r.Skip() // run has checked it
			apart[i] = pairs{append(apart[i].src, f.src[start:f.r.Pos()]...), apart[i].n + 1}
			continue
		}
		field, isKnown := l.byName[string(key.Bytes)]
		name := key.Bytes
		if !isKnown && !f.ignoresJSON {
			if field, isKnown = l.byJSON[string(key.Bytes)]; isKnown && named == nil {
				named = l.namedIn(first, n)
			}
			if name = []byte(field.name); isKnown && named[field.name] {
				_ = f.r.Skip() // the field's own name counts
				continue
			}
		}
		isFilled = isFilled || isKnown
		if isKnown && f.src[f.r.Pos()] != msgpack.CodeNil {
			if field.isSealed && !f.isStrict {
				return within(stepTo(key), errSealed(t))
			}
			f.dst, written = value.AppendString(f.dst, name), written+1
			if err := f.value(field.typ, depth+1); err != nil {
				return within(stepTo(key), err)
			}
			continue
		}
		_ = f.r.Skip() // run has checked it
		if isKnown {
			continue
		}
		if err := f.checkUnknown(t, key, first, n, &present); err != nil {
			return err
		}
	}
	more, err := f.embedded(t, apart, first, n, depth)
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(f.dst[head:], written+more)
	return f.noteFilled(t, isFilled, first, n)
}

// checkUnknown checks a key that names no field of t, among the n pairs that r reads next. present
// has the names that were looked for there, and found.
func (f *fitter) checkUnknown(
	t reflect.Type, key value.Token, r value.Reader, n int, present *[]string,
) error {
	l := layoutOf(t)
	if field, name := f.similar(l, key.Bytes); name != "" && !slices.Contains(*present, field.name) {
		if !f.hasField(r, n, l, field) {
			return refuse("%v has no field %q, but %q; mind the case, or add the tag `msgpack:%q`",
				t, key.Bytes, name, key.Bytes)
		}
		*present = append(*present, field.name)
	}
	if f.isStrict {
		return refuse("%v has no field %s", t, show(key))
	}
	return nil
}

// pairs is n keys and their values, without the head of a map.
type pairs struct {
	src []byte
	n   int
}

// embedded writes the pairs of each embedded struct of t as a table under the name of that struct,
// and returns the number of tables. The library keeps the fields that it has already filled. If one
// of the n pairs that r reads next has that name, it counts instead.
func (f *fitter) embedded(
	t reflect.Type, apart []pairs, r value.Reader, n, depth int,
) (written uint32, err error) {
	defer func(src []byte, r value.Reader) { f.src, f.r = src, r }(f.src, f.r)
	for i, p := range apart {
		e := layoutOf(t).embedded[i]
		if p.n == 0 || hasKey(r, n, e.name) {
			continue
		}
		if e.isSealed {
			return 0, errSealed(t)
		}
		f.dst, written = value.AppendString(f.dst, e.name), written+1
		f.src = append(value.AppendMap(nil, p.n), p.src...)
		f.r = value.NewReader(f.src)
		if err := f.value(e.typ, depth); err != nil {
			return 0, err
		}
	}
	return written, nil
}

func errSealed(t reflect.Type) error {
	return refuse("%v embeds a pointer to an unexported type, which cannot be set; embed the type "+
		"itself, or export it", t)
}

// namedIn returns the fields that the n pairs which r reads next call by their own names.
func (l *layout) namedIn(r value.Reader, n int) map[string]bool {
	named := map[string]bool{}
	for range n {
		key, _ := r.Next()
		if field, ok := l.byName[string(key.Bytes)]; ok {
			named[field.name] = true
		}
		_ = r.Skip() // run has checked it
	}
	return named
}

// similar returns a field with a name that differs from key only in case, and that name, or "".
func (f *fitter) similar(l *layout, key []byte) (field, string) {
	for _, field := range l.fields {
		if strings.EqualFold(field.name, string(key)) {
			return field, field.name
		}
	}
	for _, field := range l.fields {
		if f.hasJSONName(l, field) && strings.EqualFold(field.jsonName, string(key)) {
			return field, field.jsonName
		}
	}
	for _, e := range l.embedded {
		inner, name := f.similar(layoutOf(indirect(e.typ)), key)
		if _, ok := l.promoted[name]; ok && !f.ignoresJSON {
			return inner, name
		}
	}
	return field{}, ""
}

// hasJSONName reports whether the json tag of a field counts.
func (f *fitter) hasJSONName(l *layout, of field) bool {
	_, isPromoted := l.promoted[of.jsonName]
	return !f.ignoresJSON && of.jsonName != "" &&
		(isPromoted || l.byJSON[of.jsonName].name == of.name)
}

// hasField reports whether one of the n pairs that r reads next names a field.
func (f *fitter) hasField(r value.Reader, n int, l *layout, of field) bool {
	return hasKey(r, n, of.name) || f.hasJSONName(l, of) && hasKey(r, n, of.jsonName)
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

// noteFilled records whether the n pairs that r reads next have named a field of t. One table that
// does is enough for a type, because the rows of a list may have different keys. A type without
// size, such as struct{}, is meant to take nothing. A type with tags has the names that its author
// chose, so the table lacks only optional fields.
func (f *fitter) noteFilled(t reflect.Type, isFilled bool, r value.Reader, n int) error {
	switch {
	case f.isStrict || n == 0 || t.Size() == 0 || layoutOf(t).hasTags || f.isFilled[t]:
		return nil
	case f.refusesEmpty:
		return errUnfilled(t, r, n)
	case f.isFilled == nil:
		f.isFilled = map[reflect.Type]bool{}
	}
	f.isFilled[t] = isFilled
	return nil
}

// hasUnfilled reports whether no table has named a field of some struct type.
func (f *fitter) hasUnfilled() bool {
	for _, isFilled := range f.isFilled {
		if !isFilled {
			return true
		}
	}
	return false
}

// errUnfilled says why none of the n pairs that r reads next names a field of t.
func errUnfilled(t reflect.Type, r value.Reader, n int) error {
	var keys, names []string
	hidden := ""
	for i := range n {
		key, _ := r.Next()
		_ = r.Skip() // run has checked it
		if i <= maxListed {
			keys = append(keys, show(key))
		}
		if s, ok := t.FieldByName(string(key.Bytes)); ok && !s.IsExported() && hidden == "" {
			hidden = s.Name
		}
	}
	for _, field := range layoutOf(t).fields {
		names = append(names, field.name)
	}
	cause := "its fields are named " + listed(names) + "; add msgpack or json tags"
	if hidden != "" {
		cause = "its field " + hidden + " is not exported; capitalize it, and add a msgpack or json tag"
	} else if len(names) == 0 {
		cause = `it has no exported field without the tag msgpack:"-"`
	}
	return refuse("none of the keys %s fills a field of %v: %s", listed(keys), t, cause)
}

func listed(words []string) string {
	if len(words) > maxListed {
		words = append(words[:maxListed:maxListed], "…")
	}
	return strings.Join(words, ", ")
}
