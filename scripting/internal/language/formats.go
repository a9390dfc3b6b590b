package language

import (
	"errors"

	"github.com/tidelock-raft/tidelock/scripting/internal/jsontext"
	"github.com/tidelock-raft/tidelock/scripting/internal/redislib"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// defineFormats defines json.encode and json.decode, msgpack.pack and msgpack.unpack. Encodings are
// canonical: equal values give equal strings on every node.
func (s *interpreter) defineFormats() {
	s.null = lua.FromObject(&lua.Object{
		Class: &lua.Class{Methods: s.vm.Library(nil)}, Name: "json.null",
	})
	json := s.vm.Library(map[string]lua.Native{
		"encode": s.writes("json.encode", func(canonical []byte) ([]byte, error) {
			return s.writeJSON(nil, canonical, false)
		}),
		"decode": s.jsonDecode(),
	})
	s.vm.Fill(json, lua.String("null"), s.null)
	if s.Rules.Additions {
		s.vm.Fill(json, lua.String("object"), lua.FromNative(newObject))
		redislib.Define(s.vm, s.null, s.Rules.MaxString(), s.wholeTable, blamer{s}.noteMalformed)
	}
	if s.Rules.KeptJSON {
		s.vm.Fill(json, lua.String("with_nulls"), lua.FromNative(s.declareNulls))
	}
	if s.Rules.KeptNulls {
		s.vm.Fill(json, lua.String("keep_nulls"), lua.FromNative(s.keepNulls))
	}
	s.vm.Define("json", lua.FromTable(json))
	s.vm.Define("msgpack", lua.FromTable(s.vm.Library(map[string]lua.Native{
		"pack": s.writes("msgpack.pack", func(b []byte) ([]byte, error) { return b, nil }),
		"unpack": s.reads("msgpack.unpack", func(source string) (lua.Value, error) {
			r := value.NewReader(script.Raw(source))
			v, err := s.decode(&r, 0)
			if err == nil && r.More() {
				err = errors.New("there are bytes behind the value")
			}
			return v, err
		}),
	})))
}

// comparedSteps is the price of each key of an object in which JSON has to change a key.
const comparedSteps = 20

// writesAnyText reports whether lua.Rules.AnyText applies. No log has a route that is a query.
func (s *interpreter) writesAnyText() bool { return s.Rules.AnyText || s.isRoute && s.IsQuery }

// writeJSON appends the JSON of a canonical encoding, which may be the body of a response.
func (s *interpreter) writeJSON(dst, canonical []byte, isResponse bool) ([]byte, error) {
	w := jsontext.Writer{AnyText: s.writesAnyText(), AnyNumber: s.writesAnyText() && isResponse}
	r := value.NewReader(canonical)
	dst, err := w.Append(dst, &r)
	if err == nil && w.Compared > 0 {
		err = s.spend(comparedSteps*w.Compared, script.PairCost*w.Compared)
	}
	return dst, err
}

// newObject is json.object().
func newObject(f *lua.Frame, _ []lua.Value) []lua.Value {
	t := f.NewTable(0, 0)
	t.SetTag(lua.ObjectTag)
	return f.Give(lua.FromTable(t))
}

// encodeFor is encodeAt for a whole value. Only for JSON is an empty object an empty map: scripts
// compare values by msgpack.pack, also with bytes that older versions have stored.
func (s *interpreter) encodeFor(
	f *lua.Frame, isJSON bool, dst []byte, v lua.Value,
) ([]byte, error) {
	s.objects, s.isPlain, s.largeSize = isJSON, !isJSON, s.Rules.MaxString()
	defer func() { s.objects, s.isPlain, s.largeSize = false, false, 0 }() // after a limit too
	return s.encodeAt(f, dst, v, 0)
}

// writes returns a library function that encodes its argument as a string.
func (s *interpreter) writes(name string, write func(canonical []byte) ([]byte, error)) lua.Native {
	return func(f *lua.Frame, args []lua.Value) []lua.Value {
		canonical, err := s.encodeFor(f, name == "json.encode", s.Buf[:0], lua.Arg(args, 0))
		if err != nil {
			s.raise(f, name+": ", err)
		}
		s.Buf = canonical
		s.noteLoss(f, name)
		f.Charge(len(canonical)/4, 2*len(canonical))
		written, err := write(canonical)
		if err == nil && len(written) > s.Rules.MaxString() {
			err = script.SizeError(s.Rules.MaxString())
		}
		if err != nil {
			s.raise(f, name+": ", err)
		}
		f.Charge(len(written)/32, 2*len(written))
		return f.Give(lua.String(string(written)))
	}
}

// reads returns a library function that decodes its argument, a string.
func (s *interpreter) reads(name string, read func(source string) (lua.Value, error)) lua.Native {
	return func(f *lua.Frame, args []lua.Value) []lua.Value {
		source := lua.Arg(args, 0)
		if !source.IsString() {
			f.Raisef("%s: the argument must be a string, not %s", name, source.TypeName())
		}
		if most := s.Rules.MaxString(); len(source.Text()) > most {
			f.Raisef("%s: %s", name, script.SizeError(most))
		}
		f.Charge(len(source.Text())/4, 64)
		x, err := read(source.Text())
		if err != nil {
			blamer{s}.refuseText(f, name, err)
		}
		return f.Give(x)
	}
}
