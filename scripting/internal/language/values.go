package language

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Values encodes and decodes the values of a lua.VM without a Machine, such as one that runs tests.
type Values struct{ s *interpreter }

// Attach defines the globals of a Machine that need neither state nor log, except print. It is
// called before Load.
func Attach(vm *lua.VM, find script.FindLibrary) *Values {
	s := &interpreter{Script: script.New(), vm: vm}
	s.Rules = vm.Rules()
	s.defineStateless()
	if s.Rules.Additions8 {
		s.defineLibrary(find)
	}
	return &Values{s}
}

// defineStateless defines the globals that scripts and test files share.
func (s *interpreter) defineStateless() {
	s.vm.Define("fail", s.traced("fail", s.fail))
	s.vm.Define("strict", lua.FromNative(s.declareStrict))
	s.vm.Define("compile", lua.FromNative(compile))
	s.vm.Define("sha1", lua.FromNative(sha1Hex))
	if s.Rules.Additions13 {
		s.vm.Define("count_bits", lua.FromNative(countBits))
	}
	s.defineFormats()
}

// Encode returns the canonical encoding of a value, in which all empty tables are equal; see
// package value.
func (v *Values) Encode(x lua.Value) ([]byte, error) {
	v.s.isPlain = true
	defer func() { v.s.isPlain = false }()
	return v.s.encode(nil, x, 0)
}

// EncodeExact is Encode that keeps an empty object one, as a row does.
func (v *Values) EncodeExact(x lua.Value) ([]byte, error) { return v.s.encode(nil, x, 0) }

// DecodeFor names the function that is about to run. If it was passed to json.with_nulls, Decode
// and json.decode keep null in objects.
func (v *Values) DecodeFor(function lua.Value) { v.s.running = function }

// JSON returns what json.encode does.
func (v *Values) JSON(x lua.Value) ([]byte, error) {
	v.s.objects = true
	encoded, err := v.s.encode(nil, x, 0)
	v.s.objects = false
	if err != nil {
		return nil, err
	}
	return v.s.writeJSON(nil, encoded, false)
}

// Decode decodes a canonical encoding. The value may share its memory.
func (v *Values) Decode(canonical []byte) (lua.Value, error) {
	v.s.objects = true // it may be a result, which nests deeper
	defer func() { v.s.objects = false }()
	r := value.NewReader(canonical)
	return v.s.decode(&r, 0)
}

// Failure returns the message that a Machine reports for an error.
func (v *Values) Failure(err error) string {
	f := v.s.failure(err).Failure
	if f.Code == script.Error || f.Code == script.Limit {
		return f.Message
	}
	return f.Error()
}
