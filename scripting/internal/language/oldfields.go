package language

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// oldFields are those that lua.Rules.Migrations has replaced.
var oldFields = []string{"migrate", "convert", "rollback"}

// OldFieldsError refuses a script that has migrate, convert or rollback outside of migrations. It
// wraps a *bundle.ScriptError, which shows the new form.
type OldFieldsError struct {
	// Running is the version that the script is to replace; zero: it is not known. HasList says that
	// this has its migrations in a list already.
	Running int
	HasList bool

	file      string
	line      int
	version   int
	functions []string // the fields of the migration
}

// refuseOldFields returns an *OldFieldsError for the returned table, or nil.
func (d *definition) refuseOldFields(t *lua.Table) error {
	isSet := func(name string) bool { return !t.Field(name).IsNil() }
	if !d.s.Rules.Migrations || !slices.ContainsFunc(oldFields, isSet) {
		return nil
	}
	e, found := &OldFieldsError{version: d.s.Version}, []lua.Value{t.Field("migrate")}
	if convert := t.Field("convert").Table(); convert != nil {
		for k, f := range convert.All {
			found = append(found, f)
			if e.functions == nil {
				maps := " = { " + shownValue(k) + " = function(row) … end }"
				e.functions = []string{"convert" + maps, "revert" + maps}
			}
		}
	}
	if isSet("migrate") || e.functions == nil {
		e.functions = append(e.functions, "migrate = function() … end", "rollback = function() … end")
	}
	e.file, e.line = d.p.End()
	for _, f := range append(found, t.Field("rollback")) {
		if f.Kind() == lua.KindClosure {
			e.file, e.line = lua.Declared(f)
			break
		}
	}
	return e
}

// Error returns the file, the line and the message.
func (e *OldFieldsError) Error() string { return e.Unwrap().Error() }

// Unwrap returns the *bundle.ScriptError.
func (e *OldFieldsError) Unwrap() error {
	const move = "the work that it has done, and move only new work into the list:"
	running, advice := e.Running, fmt.Sprintf("Version %d runs. Delete %s", e.Running, move)
	if running == 0 {
		// A push refuses a since above the running version. One below it would repeat that work.
		running = max(e.version, 1)
		advice = fmt.Sprintf("If version %d runs, delete %s", running, move)
	}
	next, first := max(e.version, running+1), fmt.Sprintf(`{ name = "start", since = %d },`, running)
	if e.HasList {
		first = fmt.Sprintf("… -- those of version %d", running)
	}
	if next != e.version {
		advice += fmt.Sprintf("\n    version = %d,", next)
	}
	return &bundle.ScriptError{File: e.file, Line: e.line, Message: fmt.Sprintf(
		`migrate, convert and rollback now belong to a migration
  %s
    migrations = {
      %s
      { name = "v%d", %s },
    },`, advice, first, next, strings.Join(e.functions, ", "))}
}
