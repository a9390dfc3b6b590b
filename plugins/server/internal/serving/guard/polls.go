package guard

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// pollsPerRequest is how many polls with news a user may have for each request of the quota. A
// followed query runs this often in a second at most. Clients of the native API can send polls
// themselves, so they are not free.
const pollsPerRequest = 20

// poll is the kind of a request by which a stream or a waiting command looks for news. The writes
// of others decide how many there are.
type poll uint8

const (
	noPoll       poll = iota
	functionPoll      // it may run a function of the script
	listingPoll       // it lists events or changes
	tagsPoll          // it checks the tags or marks of many users, and counts for none
)

func pollOf(r *core.Request) poll {
	if r.Kind != core.RequestQuery || r.Credentials == nil { // a route has none
		return noPoll
	}
	call := value.NewReader(r.Data)
	call.Array()
	// A feed runs the query itself if the machine has no reserved.Follow. It has no connection.
	isPoll := r.Level == core.Stale && r.AtLeast > 0 && r.Credentials.Address == ""
	switch name, _ := call.Text(); string(name) {
	case reserved.Events, reserved.Changes, reserved.Mark:
		return listingPoll
	case reserved.Outdated, reserved.News:
		return tagsPoll
	case reserved.Follow:
		isPoll = true
	case reserved.Poll: // the client has asked for the first call, which has no index
		_, _ = call.Next()
		_, _ = call.Next()
		index, _ := call.Next()
		isPoll = index.Number > 0
	}
	if isPoll {
		return functionPoll
	}
	return noPoll
}

// isForAllStreams reports whether a call is a poll that an API sends for all its streams, with the
// credentials of any one. Its answer does not depend on the user.
func (c *call) isForAllStreams(in *intent) bool {
	if !access.IsOperation(in.action, access.Describe) || c.request.Credentials == nil {
		return false
	}
	poll := pollOf(&c.request)
	return poll == listingPoll || poll == tagsPoll
}

// missesChange reports whether the policy has changed while a poll for many users has waited. Its
// answer must name the new one, so that streams check the rights of their clients again.
func (c *call) missesChange(r *core.Reply) bool {
	return c.request.Kind == core.RequestQuery && r.Err == nil &&
		c.guard.policy().Index > c.policy.Index && pollOf(&c.request) == tagsPoll
}

// A page of events is one update from updateBytes on, and as less if it is shorter, since a
// watcher may get each event in a page of its own.
const updateBytes, minUpdateBytes = 16 << 10, 512

// updatesOf returns what a poll with news counts in the quota.
func updatesOf(r *core.Request, reply *core.Reply) float64 {
	if pollOf(r) != listingPoll {
		return 1
	}
	return float64(min(max(len(reply.Result.Value), minUpdateBytes), updateBytes)) / updateBytes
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
