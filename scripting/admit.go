package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// TypesDirective is the line with which a script in version 12 of the language or earlier asks for
// arguments to be checked against the types in its comments. Machine.Admit then checks commands,
// and Apply does not. From version 13 on, both always do.
const TypesDirective = comments.Directive

// Admit returns why a leader must not propose a command, or nil. Nodes stop at a command that needs
// a version of the language or a library which they do not have. Admit also refuses arguments
// that lack the types which the running script enforces, and a request that was matched by other
// routes than those of that script. It refuses a push or an upgrade for which Vet returns an error.
// It may be called from any goroutine.
func (m *Machine) Admit(data []byte) *core.Failure {
	if language := Needs(data); language != 0 && !installed.KnowsLanguage(language) {
		return script.Failed(Refused, installed.LanguageError(language).Error()).Failure
	}
	if f := admitLibraries(m.installed.Load(), data); f != nil {
		return f
	}
	if f := admitUpgrade(m.installed.Load(), data); f != nil {
		return f
	}
	if f := admitScript(m.installed.Load(), data); f != nil {
		return f
	}
	if f := admitRoute(m.installed.Load(), data); f != nil {
		return f
	}
	return m.installed.Load().CheckCommand(data)
}

// admitLibraries refuses a command at which this replica would stop for lack of a library.
func admitLibraries(i *installed.Script, command []byte) *core.Failure {
	_, a, ok := requests.OpenReserved(command)
	if !ok {
		return nil
	}
	if err := linkCommand(i, command, a); err != nil {
		return script.Failed(Refused, "at the leader: "+err.Error()).Failure
	}
	return nil
}

// admitUpgrade applies RefuseUpgrade to an upgrade and to its plan.
func admitUpgrade(i *installed.Script, command []byte) *core.Failure {
	name, _, _ := requests.OpenReserved(command)
	if name != names.Upgrade || i.Language >= Needs(command) {
		return nil
	}
	return RefuseUpgrade(Source{Text: i.Text}, Needs(command))
}

// admitRoute refuses a command @route with another table than that of a script. The machine would
// refuse it too, but its entry may have a header in clear that the script no longer lists, or lists
// as a digest.
func admitRoute(i *installed.Script, data []byte) *core.Failure {
	name, a, _ := requests.OpenReserved(data)
	if name != names.Route {
		return nil
	}
	a.Next(value.String) // the pattern
	a.Next(value.String) // the webhook
	table := a.Next(value.String).Bytes
	isCurrentTable := i != nil && i.Routes != nil && string(table) == i.Routes.Hash()
	if !a.IsValid() || isCurrentTable {
		return nil
	}
	return script.RoutesChanged()
}

// admitMigrations is the part of AdmitAt for a group without core.LevelLanguage13. Its machines
// would migrate without a ledger, so neither the running nor the next script may have migrations.
func admitMigrations(running *installed.Script, command []byte) *core.Failure {
	name, a, _ := requests.OpenReserved(command)
	var next Source
	var language uint32
	switch {
	case !changesScript(name) && name != names.Prepare || !running.Exists():
		return nil
	case name == names.Push:
		next, language = requests.ReadTarget(a)
		if earlier, ok := requests.EarlierLanguage(language); ok {
			language = earlier
		} else {
			language = max(language, running.Language)
		}
	case name == names.Rollback && len(running.Previous) > 0:
		next.Text, language = running.Previous[0].Text, running.Previous[0].Language
	}
	if !migrates(running, running.Text, running.Language) && !migrates(running, next.Text, language) {
		return nil
	}
	return script.Failed(Refused, "this cluster has no ledger of migrations yet, and the running or "+
		"the next script has migrations, migrate, convert or rollback\n"+
		"  run tidelock cluster upgrade when all nodes have this release").Failure
}

// migrates reports whether a script has migrations, or the fields that came before them.
func migrates(running *installed.Script, text []byte, language uint32) bool {
	for _, language := range []uint32{language, NewestLanguage} {
		program, err := installed.Compile("", text, language, installed.LocalLinks(running.Open))
		if err != nil {
			continue
		}
		if s, err := program.Load(); err == nil {
			return s.HasOldFields() || len(s.Migrations) > 0
		}
	}
	return false // the machine refuses it
}
