package current

import "github.com/tidelock-raft/tidelock/scripting/internal/stored"

// A machine that has never stored a row takes any script, as if it had none; see
// installed.Script.LoadNext. Only a script with the rule AnyFirstScript records that it has had
// rows; for others, see stored.CountsAsUsed.

// IsEmptied reports whether the machine has had rows, and has none now.
func (st *State) IsEmptied() bool { return st.hadRows && !stored.HasRows(st.Writer, st.Live) }

// HadRows reports whether the machine has had rows after some entry.
func (st *State) HadRows() bool { return st.hadRows }

// SetHadRows sets the result of HadRows, when the script or the state is replaced.
func (st *State) SetHadRows(had bool) { st.hadRows = had }

// NoteRows updates the result of HadRows after an entry or a restore.
func (st *State) NoteRows() {
	st.hadRows = st.Writer.Rules.AnyFirstScript && (st.hadRows || stored.HasRows(st.Writer, st.Live))
}

// IsUnused reports whether the machine takes any script.
func (st *State) IsUnused() bool {
	wasUsed := st.hadRows || stored.CountsAsUsed(st.Writer)
	return !wasUsed && stored.IsEmpty(st.Writer, st.Live, st.Effects.Live())
}
