package httpapi

import (
	"errors"
	"net/http"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// historyText is a history as the values of headers, which all responses share.
type historyText struct {
	of                 core.History
	id, after, earlier []string
}

// stateHistory tells a client which cluster it has reached, also one without credentials. The id is
// zero until the history is known.
func (s *Server) stateHistory(w http.ResponseWriter) {
	var h core.History
	if s.history != nil {
		h = s.history()
	}
	text := s.historyText.Load()
	if text == nil || text.of != h {
		text = &historyText{
			h, []string{h.ID.String()}, []string{h.After.String()}, []string{h.Earlier.String()},
		}
		s.historyText.Store(text)
	}
	w.Header()["Raft-History"] = text.id
	if h.After != 0 {
		w.Header()["Raft-Continues"] = text.after
	}
	if h.Earlier != 0 {
		w.Header()["Raft-Earlier"] = text.earlier
	}
}

// checkHistory refuses a request that is meant for another history than the response states. It
// precedes access control, because each history has its own users. Behind a proxy that drops
// headers, clients read the history from the message, so its beginning must not change.
func (x *exchange) checkHistory() error {
	want, is := x.request.Header.Get("Raft-History"), x.w.Header().Get("Raft-History")
	if want == "" || want == is {
		return nil
	}
	// The client acts on this answer, so a large body must not break the connection.
	x.hasUnread = x.request.ContentLength < 0 || x.request.ContentLength > partBytes
	return problem(http.StatusMisdirectedRequest, "other_history", "the node has history %s, but the "+
		"request is for %.16s; check that all addresses of the client lead to one cluster", is, want)
}

// stateMachineHistory tells a client to which history of a named machine its indexes and sessions
// belong. A branch has no response of its own.
func (x *exchange) stateMachineHistory() {
	if x.w != nil && x.machine.Name != "" {
		x.w.Header().Set("Raft-Machine-History", x.history().String())
	}
}

// hideMachineHistory takes that statement back if an error says that the history has ended, or that
// the client must not learn whether the machine exists.
func (x *exchange) hideMachineHistory(err error) {
	if x.w == nil || err == nil {
		return
	}
	if core.IsDenied(err) || errors.Is(err, core.ErrNoMachine) || errors.Is(err, client.ErrRestored) {
		x.w.Header().Del("Raft-Machine-History")
	}
}

// dropForeignIndexes makes the queries with at_least linearizable if the client has its indexes
// from another history of the machine. This history may never reach them, and a linearizable query
// sees every write that the client can know of.
func (b *batch) dropForeignIndexes() error {
	text := b.request.Header.Get("Raft-Machine-History")
	if text == "" {
		return nil
	}
	var known core.HistoryID
	if known.UnmarshalText([]byte(text)) != nil {
		return api.Malformed("Raft-Machine-History must have 16 hexadecimal digits, got %.40q", text)
	}
	if known == b.history() {
		return nil
	}
	for i := range b.lines {
		if o := &b.lines[i].options; o.AtLeast != 0 {
			o.Level, o.AtLeast = core.Linearizable, 0
		}
	}
	return nil
}
