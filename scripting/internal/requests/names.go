package requests

import "github.com/tidelock-raft/tidelock/scripting/internal/state"

// The names of the reserved calls that only package scripting encodes. Package reserved has the
// others.
const (
	// FireCommand fires every timer that is due at its entry's time. It has no arguments; its result
	// is how many it fired. Rows expire with every entry, this one included.
	FireCommand = "@fire"

	AnswerCommand = "@answer" // id, status, body or nil, [headers]. Only from the leader's caller
	CallsCommand  = "@calls"  // what to do, and its arguments; see the functions that encode it
	CallsQuery    = "@calls"  // kind, service, id to begin after, limit, further ids

	CancelCommand = "@cancel"   // nothing
	ProgressQuery = "@progress" // nothing
	TrialQuery    = "@trial"    // file, text, language, cursor; no text: for a rollback
)

// NoCall is the code of the failure for an outside call that is missing, or not in the right state.
const NoCall = "no_call"

// MaxCallID bounds the id of an outside call in a reserved call, in bytes.
const MaxCallID = state.MaxName + 32

// MaxTimerID bounds the id of a timer in a reserved call, in bytes.
const MaxTimerID = 64

// SeedBytes is the length of a seed of state.random.
const SeedBytes = 32
