package scripting

import (
	"errors"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Profile makes Apply, Query and Invariant count in p, until the script is replaced or a snapshot
// is restored. Results and prices do not change. It needs a script in a later version of the
// language than OldestLanguage.
func (m *Machine) Profile(p *lua.Profile) error {
	i := m.installed.Load()
	if i.Language == OldestLanguage {
		return errors.New("scripting: this version of the language has no profiles")
	}
	writer, err := i.LoadProfiled(p)
	if err == nil {
		m.writer = writer
	}
	return err
}
