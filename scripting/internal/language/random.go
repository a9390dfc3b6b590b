package language

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"math"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	blockSteps     = 100 // the price of 32 random bytes
	maxRandomBytes = 1 << 10
	tokenBytes     = 16
)

// secretSource is the value of the object that state.random returns.
type secretSource struct{}

// declareRandom is state.random(). A script and its modules may each call it.
func (s *interpreter) declareRandom(f *lua.Frame, _ []lua.Value) []lua.Value {
	f.Charge(100+len(s.Collections), 1024)
	switch {
	case !s.vm.Loading():
		f.Raisef("state.random may be used only while the script loads, outside all functions")
	case !s.Draws && len(s.Names()) >= state.MaxCollections:
		f.Raisef("more than %d collections", state.MaxCollections)
	}
	s.Draws = true
	class := &lua.Class{Methods: s.vm.Library(map[string]lua.Native{
		"token": s.randomToken, "bytes": s.randomBytes, "integer": s.randomInteger,
	})}
	s.declareMethods("random", class)
	return f.Give(lua.FromObject(&lua.Object{Class: class, Value: secretSource{}, Name: "random"}))
}

// beginDraw raises an error unless a method was called with a colon, in a command.
func (s *interpreter) beginDraw(f *lua.Frame, args []lua.Value, method string) {
	if o := lua.Arg(args, 0).Object(); o == nil || o.Value != (secretSource{}) {
		f.Raisef("call methods with a colon, as in random:token()")
	}
	s.outside(f, method)
}

// draw returns the next 32 random bytes.
func (s *interpreter) draw(f *lua.Frame) []byte {
	f.Charge(blockSteps, 1024)
	block, ok := s.Draw()
	if !ok {
		f.Raisef("state.random has no key: the machine was made without a seed")
	}
	return block
}

// randomToken is random:token().
func (s *interpreter) randomToken(f *lua.Frame, args []lua.Value) []lua.Value {
	s.beginDraw(f, args, "random:token")
	return f.Give(lua.String(base64.RawURLEncoding.EncodeToString(s.draw(f)[:tokenBytes])))
}

// randomBytes is random:bytes(n).
func (s *interpreter) randomBytes(f *lua.Frame, args []lua.Value) []lua.Value {
	s.beginDraw(f, args, "random:bytes")
	n := int(wholeArg(f, args, 1, "random:bytes: the length"))
	if n < 1 || n > maxRandomBytes {
		f.Raisef("random:bytes: the length must be from 1 to %d, got %d", maxRandomBytes, n)
	}
	all := make([]byte, 0, n+sha256.Size)
	for len(all) < n {
		all = append(all, s.draw(f)...)
	}
	return f.Give(lua.String(string(all[:n])))
}

// randomInteger is random:integer(least, most). It rejects the numbers above the last whole
// multiple of the range, which would favour its low end.
func (s *interpreter) randomInteger(f *lua.Frame, args []lua.Value) []lua.Value {
	s.beginDraw(f, args, "random:integer")
	least := wholeArg(f, args, 1, "random:integer: the least value")
	most := wholeArg(f, args, 2, "random:integer: the greatest value")
	if least > most {
		f.Raisef("random:integer: there is no integer from %d to %d", least, most)
	}
	span := uint64(most-least) + 1
	for {
		if n := binary.BigEndian.Uint64(s.draw(f)); n < math.MaxUint64/span*span {
			return f.Give(lua.Number(float64(least + int64(n%span))))
		}
	}
}

// wholeArg returns an argument that must be an integer within 2^53.
func wholeArg(f *lua.Frame, args []lua.Value, i int, what string) int64 {
	v := lua.Arg(args, i)
	if !v.IsNumber() || !(math.Abs(v.Float()) <= value.MaxInteger) || math.Mod(v.Float(), 1) != 0 {
		f.Raisef("%s must be an integer within 2^53, got %s", what, shownValue(v))
	}
	return int64(v.Float())
}
