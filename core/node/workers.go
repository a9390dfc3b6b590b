package node

import "github.com/tidelock-raft/tidelock/core"

// WorkerKind is the kind of work that a Worker does.
type WorkerKind uint8

// The kinds of worker. Each comment names the fields that distinguish workers of that kind.
const (
	WorkerDisk    WorkerKind = 1 // writes to the store: none
	WorkerApply   WorkerKind = 2 // runs the machine of a group: Group
	WorkerQuery   WorkerKind = 3 // answers queries from views: Group, Number
	WorkerSave    WorkerKind = 4 // writes snapshots of a machine and removes old ones: Group
	WorkerSend    WorkerKind = 5 // reads a snapshot for a peer: Group, Number (the peer)
	WorkerReceive WorkerKind = 6 // writes a snapshot from a peer: Group
)

// Worker identifies a queue of jobs that run one after the other.
type Worker struct {
	Kind   WorkerKind
	Group  core.GroupID
	Number uint64
}

// Workers runs the slow jobs of a Handler, with one queue for each Worker.
type Workers interface {
	// Go adds job to the queue of w. When the job has returned, the handler calls the function that
	// it returned, unless that is nil. Go does not block. The handler and jobs may call it.
	Go(w Worker, job func() (done func()))
}
