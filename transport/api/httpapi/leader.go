package httpapi

import (
	"net/http"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
)

// A client finds the leader of a machine by ids, among the addresses that it has. A node names no
// address, because it cannot know which ones the client may use. A gateway names no ids: it follows
// the leader by itself.

// stateNode tells a client which node it has reached.
func (s *Server) stateNode(w http.ResponseWriter) {
	if s.id != 0 {
		w.Header()["Raft-Node"] = s.idText
	}
}

// stateLeader names the leader that a reply has, if that is another node.
func (x *exchange) stateLeader(leader core.NodeID) {
	if id := x.server.id; id != 0 && leader != 0 && leader != id {
		x.w.Header().Set("Raft-Leader", strconv.FormatUint(uint64(leader), 10))
	}
}

// needsLeader reports whether the leader takes part in the call of a line.
func (l *line) needsLeader() bool {
	if l.kind == queryLine {
		return l.options.Level != core.Stale && l.options.Level != core.Bounded
	}
	return l.kind == commandLine
}
