package plugins

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core/librarytest"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/scripting"
)

// nameOf returns the name of a plugin, with the version of a library: geo.v2.
func nameOf(p plugins.Plugin) string {
	if p.Kind == plugins.Library {
		return fmt.Sprintf("%s.v%d", p.Name, p.Version)
	}
	return p.Name
}

// describeLibrary adds the version, the hash and the functions of a library to its row.
func describeLibrary(row *plugin, p plugins.Plugin) error {
	l, err := plugins.OpenLibrary(p.Name, p.Version)
	if err != nil {
		return err
	}
	for name := range l.Functions {
		row.Functions = append(row.Functions, name)
	}
	slices.Sort(row.Functions)
	row.Version = p.Version
	row.Hash, err = scripting.HashLibrary(l)
	return err
}

func libraryChecks(s subject) (plan, error) {
	l, err := plugins.OpenLibrary(s.name, s.version)
	if err != nil {
		return plan{}, err
	}
	suite := librarytest.Subject{Library: l}
	if !testing.Testing() { // a test would run all tests again
		suite.Args = os.Args[1:]
	}
	var list []check
	for _, c := range librarytest.Checks() {
		if c.Name != "Frozen" { // the library's own test has the hash
			list = append(list, check{c.Name, c.Rule, func() error {
				return marked(suite.Verify(c), librarytest.ErrNotApplicable)
			}})
		}
	}
	return plan{checks: list}, nil
}
