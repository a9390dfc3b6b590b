package requests

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxPurges is the maximum number of purges that wait at a time.
	maxPurges = 64
	// maxPurgeWait bounds core.LogRequest.WaitMS, and is its default.
	maxPurgeWait = time.Hour
	// codePurge is the code of the failure of a purge.
	codePurge = "purge"
)

// IsPurge reports whether a request asks for a purge.
func IsPurge(r *core.Request) bool {
	if r.Kind != core.RequestLog {
		return false
	}
	asked, err := core.DecodeLogRequest(r.Data)
	return err == nil && asked.Purge != 0
}

// WithoutPurges returns a service that refuses purges. It is for requests that another node has
// checked: one of an earlier version takes a purge for a read, which needs no admin.
func WithoutPurges(s core.Service) core.Service { return withoutPurges{s} }

type withoutPurges struct{ core.Service }

// Submit implements core.Service.
func (s withoutPurges) Submit(requests []core.Request) {
	from := 0
	for i := range requests {
		if IsPurge(&requests[i]) {
			s.submitSome(requests[from:i:i])
			replyAs(codePurge, &requests[i], nil, errors.New("the node that was asked has no replica"))
			from = i + 1
		}
	}
	s.submitSome(requests[from:])
}

func (s withoutPurges) submitSome(requests []core.Request) {
	if len(requests) > 0 {
		s.Service.Submit(requests)
	}
}

// purge carries out a purge, until its time is over or Close is called.
func (l *Logs) purge(r *core.Request) ([]byte, error) {
	asked, err := core.DecodeLogRequest(r.Data)
	if err != nil {
		return nil, err
	}
	if l.Purge == nil {
		return nil, errors.New("this node cannot purge its log")
	}
	wait := maxPurgeWait
	if asked.WaitMS > 0 && asked.WaitMS < wait.Milliseconds() {
		wait = time.Duration(asked.WaitMS) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(l.open, wait)
	defer cancel()
	if err = l.Purge(ctx, r.Group, asked.Purge); err != nil && l.open.Err() != nil {
		return nil, core.ErrClosed
	}
	if err != nil || l.Keepers == nil || r.Group == core.DefaultGroup {
		return nil, err
	}
	return json.Marshal(l.Keepers(r.Group))
}
