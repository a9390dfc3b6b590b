package replicas

import (
	"log/slog"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// maxLostLocations is the number of source locations that lostKeys distinguishes.
const maxLostLocations = 16

// lostKeys counts the tables that the script has encoded without some of their keys, and logs the
// first at each source location. It keeps no keys and values, which not all readers of a status may
// see.
type lostKeys struct {
	mu        sync.Mutex
	locations []core.LostKeysStatus
}

// watch starts counting.
func (l *lostKeys) watch(machine *scripting.Machine, log *slog.Logger) {
	machine.OnLostKeys(func(lost scripting.LostKeys) {
		if l.add(lost) {
			log.Warn("a table has lost keys, as lists with holes do in version 6 of the language; "+
				"tidelock cluster why says what to do", "place", lost.Place, "into", lost.Into,
				"collection", lost.Collection, "index", uint64(lost.Index))
		}
	})
}

// add counts a loss, and reports whether it is the first at its source location.
func (l *lostKeys) add(lost scripting.LostKeys) (isFirst bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.locations {
		if p := &l.locations[i]; p.Place == lost.Place && p.Into == lost.Into &&
			p.Collection == lost.Collection {
			p.Count, p.Index = p.Count+1, max(p.Index, lost.Index)
			return false
		}
	}
	if len(l.locations) == maxLostLocations {
		return false
	}
	l.locations = append(l.locations, core.LostKeysStatus{
		Place: lost.Place, Into: lost.Into, Collection: lost.Collection, Count: 1, Index: lost.Index,
	})
	return true
}

// status returns the losses, unless the script has changed to a language that has none.
func (l *lostKeys) status(m core.StateMachine) []core.LostKeysStatus {
	machine, ok := m.(*scripting.Machine)
	if !ok {
		return nil
	}
	if runs, _ := machine.Running(); runs.Language != scripting.Language {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.locations)
}
