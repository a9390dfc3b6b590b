package language

import (
	"crypto/sha1"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/bits"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// compile is the global function: compile(text, env, name). It returns a function, or nil and a
// message.
func compile(f *lua.Frame, args []lua.Value) []lua.Value {
	name := "chunk"
	if !lua.Arg(args, 2).IsNil() {
		name = script.Clip(f.TextArg(args, 2), state.MaxName)
	}
	chunk, err := f.CompileChunk(name, f.TextArg(args, 0), f.TableArg(args, 1))
	if err != nil {
		return f.Give(lua.Value{}, lua.String(err.Error()))
	}
	return f.Give(chunk)
}

// sha1Hex is the global function: sha1(text).
func sha1Hex(f *lua.Frame, args []lua.Value) []lua.Value {
	text := f.TextArg(args, 0)
	f.Charge(40+len(text)/4, 16+2*sha1.Size)
	sum := sha1.Sum(script.Raw(text))
	return f.Give(lua.String(hex.EncodeToString(sum[:])))
}

// countBits is the global function: count_bits(text).
func countBits(f *lua.Frame, args []lua.Value) []lua.Value {
	text, n := script.Raw(f.TextArg(args, 0)), 0
	f.Charge(2+len(text)/32, 0)
	for ; len(text) >= 8; text = text[8:] {
		n += bits.OnesCount64(binary.LittleEndian.Uint64(text))
	}
	for _, b := range text {
		n += bits.OnesCount8(b)
	}
	return f.Give(lua.Number(float64(n)))
}

// declareStrict is the global function: strict(f). It returns f, the number of its parameters, and
// whether it takes more.
func (s *interpreter) declareStrict(f *lua.Frame, args []lua.Value) []lua.Value {
	fn := lua.Arg(args, 0)
	if !s.vm.Loading() || fn.Kind() != lua.KindClosure {
		f.Raisef("strict takes a function of the script, while the script loads")
	}
	if s.strict == nil {
		s.strict = map[lua.Value]bool{}
	}
	f.Charge(10, 64)
	s.strict[fn] = true
	n, variadic := lua.Parameters(fn)
	return f.Give(fn, lua.Number(float64(n)), lua.Bool(variadic))
}

// checkStrict converts the arguments of a strict function to strings, and checks their number.
func (s *interpreter) checkStrict(fn lua.Value, name string) *core.Failure {
	if n, _ := lua.Parameters(fn); len(s.args) < n {
		return script.Failed(script.BadArguments,
			fmt.Sprintf("%s needs %d arguments, got %d", name, n, len(s.args))).Failure
	}
	for i, v := range s.args {
		if v.IsNumber() {
			s.args[i] = lua.String(lua.FormatNumber(v.Float()))
		} else if !v.IsString() {
			return script.Failed(script.BadArguments, fmt.Sprintf(
				"argument %d of %s is %s, want a string or a number", i+1, name, kindOf(v))).Failure
		}
	}
	return nil
}
