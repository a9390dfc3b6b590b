package httpapi

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// safetySpacing is the least time between the beginnings of two surveys for safePath. It bounds
	// the load that callers without a login can cause.
	safetySpacing = time.Second
	// safetyTime bounds such a survey.
	safetyTime = 2 * time.Second
	// safetyPatience bounds the wait of a caller: for the survey under way, and then for its own.
	safetyPatience = 2*safetyTime + safetyTime/4
)

var (
	errNoSafetyCheck = errors.New("only a running node can check the machines: ask one directly")
	errSafetyIsLate  = errors.New("the check of the machines has not ended in time")
)

// safe reports whether any one node of the cluster may be destroyed now.
func (x *exchange) safe() error {
	checks, isSafe := x.server.readiness()
	if isSafe {
		err := x.server.node.safety.await(x.request.Context())
		checks, isSafe = x.server.readiness() // the node may have begun to stop meanwhile
		tolerance := api.Check{Name: "tolerance", OK: err == nil}
		if err != nil {
			tolerance.Message, isSafe = err.Error(), false
		}
		checks = append(checks, tolerance)
	}
	return x.sendProbe(isSafe, struct {
		Safe   bool        `json:"safe"`
		Checks []api.Check `json:"checks"`
	}{isSafe, checks})
}

// safetyOperation returns the fields of safePath in the OpenAPI document.
func safetyOperation(pattern string) object {
	if pattern != "GET "+safePath {
		return nil
	}
	text, flag := object{"type": "string"}, object{"type": "boolean"}
	check := objectSchema(object{"name": text, "ok": flag, "message": text}, "name", "ok")
	answer := objectSchema(object{"safe": flag, "checks": object{"type": "array", "items": check}},
		"safe", "checks")
	all := responses(answer)
	all["503"] = object{"description": "no node may be destroyed now", "content": inJSON(answer)}
	return object{
		"summary":  "Passes if the node is ready, and every machine tolerates the loss of a node.",
		"security": []object{{}}, "responses": all,
	}
}

// safetySurveys runs one survey at a time, which callers share. A caller joins the next survey and
// never the one under way, in which a node may have answered before it was destroyed.
type safetySurveys struct {
	check func(context.Context) error // plugins.Clients.CheckSafety

	mu        sync.Mutex
	next      *safetySurvey // it has callers, and has not begun; nil: none
	isRunning bool          // a goroutine is in run
}

type safetySurvey struct {
	done chan struct{}
	err  error // valid once done is closed
}

// await returns the result of a survey that begins after the call.
func (s *safetySurveys) await(ctx context.Context) error {
	if s == nil || s.check == nil {
		return errNoSafetyCheck
	}
	ctx, cancel := context.WithTimeout(ctx, safetyPatience)
	defer cancel()
	survey := s.join()
	select {
	case <-survey.done:
		return survey.err
	case <-ctx.Done():
		return errSafetyIsLate
	}
}

func (s *safetySurveys) join() *safetySurvey {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = &safetySurvey{done: make(chan struct{})}
	}
	if !s.isRunning {
		s.isRunning = true
		go s.run() // ends when no caller has joined for safetySpacing
	}
	return s.next
}

func (s *safetySurveys) run() {
	for survey := s.take(); survey != nil; survey = s.take() {
		spaced := time.After(safetySpacing)
		ctx, cancel := context.WithTimeout(context.Background(), safetyTime)
		survey.err = s.check(ctx)
		cancel()
		close(survey.done)
		<-spaced
	}
}

// take closes the next survey to further callers, and returns it. If it returns nil, run must end.
func (s *safetySurveys) take() (survey *safetySurvey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	survey, s.next = s.next, nil
	s.isRunning = survey != nil
	return survey
}
