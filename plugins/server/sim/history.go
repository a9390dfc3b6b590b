package sim

import "github.com/tidelock-raft/tidelock/core"

// Operation is an operation of a client, with its result.
type Operation struct {
	Client int
	ID     uint64
	Query  bool
	Level  core.ReadLevel // of a query
	// AtLeast and MaxStale are those of core.Request.
	AtLeast  core.Index
	MaxStale core.Instant
	Name     string // the command or query
	Args     []any
	Data     []byte // the encoded call; nil: encoded from Name and Args
	Open     bool   // it opens a session
	// Session and Sequence identify a command of a session. It is sent again, to any host, until there
	// is an answer, and executed once.
	Session, Sequence uint64
	// Key is the key of a command without a session. Such a command is sent again in the same way.
	Key string
	// User is the result of ctx.user(). Default: none, or while access control is on, the user of the
	// client.
	User   string
	Claims string      // the result of ctx.claims(), a JSON object; default none
	Host   core.NodeID // the last host that received it
	Call   core.Instant
	Return core.Instant // zero: not answered
	Reply  core.Reply
	Fate   Fate
	tries  int          // number of retries
	waits  bool         // the host had not applied AtLeast when it received the operation
	clock  core.Instant // of the host when it received the operation
	then   func()
}

// Fate is what a client knows about the execution of an operation.
type Fate uint8

// The fates of an operation.
const (
	Pending Fate = 0 // not answered yet
	Acked   Fate = 1 // executed, and answered by the machine
	Unknown Fate = 2 // may have been executed, or may be later
	Refused Fate = 3 // certainly never executed
)

// mayHaveRun reports whether the client does not know if the operation was executed.
func (o *Operation) mayHaveRun() bool { return o.Fate == Pending || o.Fate == Unknown }

// answer returns the answer in the form of a registerModel.
func (o *Operation) answer() string { return answerOf(&o.Reply.Result) }

func answerOf(r *core.Result) string {
	if r.Failure != nil {
		return "!" + r.Failure.Code
	}
	return string(r.Value)
}

// History holds all operations of a run in the order of their calls.
type History []*Operation
