package current

import (
	"fmt"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// State is the running script with its state. The parts of a Machine share it by a pointer, as
// its fields change when a script is replaced. Only the goroutine that applies uses it, unless a
// method says otherwise.
type State struct {
	Writer  *script.Script // carries out commands, and queries between them
	Space   *state.Space
	Live    *state.View // the current view of Space
	Effects *effects.Store
	orders  [][]string // the result of Writer.Orders
	hadRows bool       // after some entry; see NoteRows

	limit     SizeLimit
	timerRoom int64 // see BeginDeferred
	bounds    bounds
	waiting   waiting
	allocated int64 // bytes that commands have allocated since Pace last checked the memory

	unfreed atomic.Int64 // see Unfreed; other goroutines read it

	inTransaction bool         // commands are not committed, because a later one may undo them
	exempted      int64        // growth in the transaction that the limit does not refuse
	sizeOf        func() int64 // the method Size, bound by Activate
}

// New returns a State without a script. Activate must follow.
func New() State { return State{Effects: effects.New()} }

// Activate makes s the running script, on a space that is arranged for s.
func (st *State) Activate(s *script.Script, space *state.Space) {
	st.Writer, st.Space, st.Live, st.orders = s, space, space.Live(), s.Orders()
	st.sizeOf = st.Size
}

// SetLevel sets the feature level of the group for the following entries.
func (st *State) SetLevel(level core.FeatureLevel) {
	st.Effects.UseShares(level)
	st.bounds.isEnabled.Store(level >= core.LevelBounds)
	st.bounds.isLenient = level >= core.LevelStandingBounds
}

// NextTime is an effects.NextTime. The schedule has been checked, so an error stops the replica.
func (st *State) NextTime(of effects.Schedule, after int64) (int64, error) {
	due, err := script.ZonesIn(st.Live, of.Version).Next(of.Cron, after, of.Zone)
	if err != nil {
		return 0, fmt.Errorf("find the next time of the schedule %s: %w", of.Command, err)
	}
	return due, nil
}
