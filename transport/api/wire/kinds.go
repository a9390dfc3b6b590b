package wire

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// kinds has the kind of request of each operation. OpStatus and OpCancel have none.
var kinds = [...]core.RequestKind{
	OpCommand:  core.RequestCommand,
	OpQuery:    core.RequestQuery,
	OpResync:   core.RequestResync,
	OpChange:   core.RequestChange,
	OpTransfer: core.RequestTransfer,
	OpSession:  core.RequestSession,
	OpBackup:   core.RequestBackup,
	OpProbe:    core.RequestProbe,
	OpLog:      core.RequestLog,
	OpAdmit:    core.RequestAdmit,
	OpKeyed:    core.RequestKeyed,
	OpAccess:   core.RequestAccess,

	OpDirectory: core.RequestDirectory,
}

// Kind returns the kind of request that an operation makes, or zero for OpStatus, OpCancel and an
// unknown operation.
func (o Op) Kind() core.RequestKind {
	if int(o) >= len(kinds) {
		return 0
	}
	return kinds[o]
}

// OpOf returns the operation for a kind of request, or zero if clients cannot send that kind.
func OpOf(kind core.RequestKind) Op { return Op(max(0, slices.Index(kinds[:], kind))) }
