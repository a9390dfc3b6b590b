package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/language5"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/sandbox"
)

// The versions of the language that this program runs. A group runs the version that its newest
// script was installed in, whatever programs its nodes have, so that all replicas agree.
const (
	OldestLanguage = sandbox.Version // 5: gopher-lua, as in release 0.1
	NewestLanguage = 8               // package lua; what new clusters run

	// Language is version 6, for ever: programs pass it to New, whose logs do not name a version, so
	// another value would make their replicas differ. New programs name a version by its number.
	Language = 6
)

// knowsLanguage reports whether this program runs scripts of a version of the language.
func knowsLanguage(version uint32) bool {
	return version >= OldestLanguage && version <= NewestLanguage
}

// compile checks and compiles a source. Every error is a *ScriptError, or several joined. It may
// return a program with an error; loading that program finds further errors.
func compile(src Source, version uint32, k *links) (script.Program, error) {
	if version == OldestLanguage {
		return language5.Compile(src.Name, src.Text)
	}
	return language.CompileLinked(src.Name, src.Text, lua.RulesOf(version), k.find, nil)
}

// blank returns an interpreter without a script.
func blank(version uint32) *script.Script {
	if version == OldestLanguage {
		return language5.Blank()
	}
	return language.Blank(lua.RulesOf(version))
}

// loadScript checks, compiles and loads a script. The caller calls installAt before it is used.
func loadScript(
	src Source, version uint32, readers int, k *links,
) (*installedScript, *script.Script, error) {
	if !knowsLanguage(version) {
		return nil, nil, errLanguage(version)
	}
	p, err := compile(src, version, k)
	if err != nil {
		return nil, nil, err
	}
	if _, err = p.Load(); err != nil {
		return nil, nil, err
	}
	s, err := loadAsNamed(p)
	if err != nil {
		return nil, nil, err
	}
	next := newInstalledScript(src, version, p, s, readers)
	next.links = k.seal()
	return next, s, nil
}

// loadAsNamed loads a program under a file name that depends on its text alone, because a script
// sees that name in errors that it catches while it loads.
func loadAsNamed(p script.Program) (*script.Script, error) {
	p.Rename(canonical)
	named, err := p.Load()
	if err != nil {
		return nil, err
	}
	p.Rename(named.Name + ".lua")
	s, err := p.Load()
	if err == nil && s.Name != named.Name {
		err = p.Reject("the name must not depend on what the file is called")
	}
	return s, err
}

func errLanguage(version uint32) error {
	return fmt.Errorf("%w: version %d, this program has %d to %d", ErrLanguage, version,
		OldestLanguage, NewestLanguage)
}
