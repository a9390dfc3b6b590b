package httpapi

import (
	"net/http"

	"github.com/tidelock-raft/tidelock/core"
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
// precedes access control, because each history has its own users.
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
