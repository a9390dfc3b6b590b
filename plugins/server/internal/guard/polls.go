package guard

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// pollsPerRequest is how many polls with news a user may have for each request of the quota. A
// followed query runs this often in a second at most. Clients of the native API can send polls
// themselves, so they are not free.
const pollsPerRequest = 20

// isPoll reports whether a request is one by which a stream or a waiting command looks for news.
// The writes of others decide how many there are.
func isPoll(r *core.Request) bool {
	if r.Kind != core.RequestQuery {
		return false
	}
	call := value.NewReader(r.Data)
	call.Array()
	switch name, _ := call.Text(); string(name) {
	case reserved.Events, reserved.Changes, reserved.Follow:
		return true
	case reserved.Poll: // the client has asked for the first call, which has no index
		_, _ = call.Next()
		_, _ = call.Next()
		index, _ := call.Next()
		return index.Number > 0
	}
	// A feed runs the query itself if the machine has no reserved.Follow. It has no connection.
	return r.Level == core.Stale && r.AtLeast > 0 && r.Credentials.Address == ""
}

// hasNews reports whether the reply to a poll has events, or has run a function of the script.
func hasNews(r *core.Reply) bool {
	if r.Err != nil || r.Result.Failure != nil {
		return r.Err == nil
	}
	answer := value.NewReader(r.Result.Value)
	head, err := answer.Next()
	if err != nil || head.Kind != value.Map {
		return head.Kind != value.Nil
	}
	key, _ := answer.Text() // of a page, the first
	events, _ := answer.Next()
	return string(key) != "events" || events.Kind != value.Array || events.Len > 0
}
