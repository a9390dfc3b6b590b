package engine

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Broken is a group of the directory whose log is damaged. It does nothing more, and the caller
// must Close it before the next Step. The other groups continue.
type Broken struct {
	Group core.GroupID
	Err   error
}

// fail handles the error that has stopped a group.
func (e *Engine) fail(g *group, err error, out *Effects) {
	switch {
	case g.root != nil && errors.Is(err, core.ErrCorrupt):
		out.Broken = append(out.Broken, Broken{g.id, err})
	case e.err == nil:
		e.err = fmt.Errorf("group %d: %w", g.id, err)
	}
}
