package language

import "github.com/tidelock-raft/tidelock/scripting/lua"

// MayDraw reports whether a script needs a key for math.random or ctx.random. It is false for a
// script that does not compile.
func MayDraw(text []byte, rules lua.Rules) bool {
	if !rules.SecretRandom {
		return false
	}
	p, err := compileFiles("", text, rules, nil)
	return err == nil && mayDraw(p)
}

func mayDraw(p *lua.Program) bool { return p.MayUse("math", "random") || p.MayUse("ctx", "random") }

// appendSecret is lua.VM.Secret.
func (s *interpreter) appendSecret(f *lua.Frame, dst []byte) []byte {
	if !s.Rules.SecretRandom { // a replay beside a script of an earlier version
		return dst
	}
	dst, ok := s.AppendSecret(dst)
	if !ok {
		f.Raisef("random numbers have no key: the machine was made without a seed; set Config.Seed")
	}
	return dst
}
