package session

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// maxSizeLimitBytes bounds an encoded SizeLimit.
const maxSizeLimitBytes = 1 << 10

// SizeLimit is the content of a stamp access.OfSizeLimit. Its JSON form is part of the format of
// the log.
type SizeLimit struct {
	Machine string `json:"machine"` // its name, for the failures of commands
	Bytes   int64  `json:"bytes"`   // zero: no limit
}

// NotSized returns the refusal of a size limit for a machine that is not Sized.
func NotSized() *core.Failure {
	return &core.Failure{Code: directory.CodeInvalid,
		Message: "only a Lua machine can have a size limit: the size of this one is not known"}
}

func (m *Machine) applySizeLimit(content []byte) core.Result {
	var l SizeLimit
	if strictjson.Decode(content, &l, maxSizeLimitBytes) != nil ||
		directory.CheckMaxSize(l.Bytes) != nil || len(l.Machine) > directory.MaxName {
		return failure(directory.CodeInvalid, "the entry has no valid size limit")
	}
	inner := m.contract.Sized
	if inner == nil {
		return core.Result{Failure: NotSized()}
	}
	inner.SetMaxSize(l.Machine, l.Bytes)
	return core.Result{}
}
