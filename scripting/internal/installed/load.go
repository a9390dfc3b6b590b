package installed

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/internal/language"
	"github.com/tidelock-raft/tidelock/scripting/internal/language5"
	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// The versions of the language that this program runs.
const (
	OldestLanguage = sandbox.Version
	NewestLanguage = 13
)

// canonical is the file name of a script whose name is not known yet.
const canonical = "script.lua"

// ErrLanguage is the error for a version of the language that this program lacks.
var ErrLanguage = errors.New("scripting: another version of the language is needed")

// KnowsLanguage reports whether this program runs scripts of a version of the language.
func KnowsLanguage(version uint32) bool {
	return version >= OldestLanguage && version <= NewestLanguage
}

// LanguageError returns ErrLanguage for a version.
func LanguageError(version uint32) error {
	return fmt.Errorf("%w: version %d, this program has %d to %d", ErrLanguage, version,
		OldestLanguage, NewestLanguage)
}

// Compile checks and compiles a source. Every error is a *bundle.ScriptError, or several joined.
// It may return a program with an error; loading that program finds further errors.
func Compile(file string, text []byte, version uint32, k *Links) (script.Program, error) {
	if version == OldestLanguage {
		return language5.Compile(file, text)
	}
	return language.CompileLinked(file, text, lua.RulesOf(version), k.find, nil)
}

// Blank returns an interpreter without a script.
func Blank(version uint32) *script.Script {
	if version == OldestLanguage {
		return language5.Blank()
	}
	return language.Blank(lua.RulesOf(version))
}

// Load checks, compiles and loads a script. The caller calls InstallAt before it is used.
func Load(
	file string, text []byte, version uint32, readers int, k *Links,
) (*Script, *script.Script, error) {
	if !KnowsLanguage(version) {
		return nil, nil, LanguageError(version)
	}
	p, err := Compile(file, text, version, k)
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
	if _, err = BindTypes(s, s.Name+".lua", text); err != nil {
		return nil, nil, err
	}
	var types *typeTable
	if !s.Rules.EnforcedTypes {
		types = newTypeTable(s, text)
		types.attach(s)
	}
	s.ResultTypes = resultTypes(s, text)
	return &Script{
		Identity: Identity{
			Name: s.Name, Version: s.Version, Hash: sha256.Sum256(text), Language: version,
		},
		Text: text, Services: s.Services, Routes: s.Routes.Table, Draws: s.Draws, Links: k.seal(),
		program: p, types: types, typed: signaturesOf(s), results: s.ResultTypes, rows: s.RowTypes,
		readers: readers,
	}, s, nil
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
