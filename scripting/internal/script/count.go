package script

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// abandoned is the code under which a query is counted that ended because its client had left.
const abandoned = "@abandoned"

// Declares implements stats.Script.
func (s *Script) Declares(kind stats.Kind, name string) (ok bool) {
	switch kind {
	case stats.Command:
		_, ok = s.Commands[name]
	case stats.Query, stats.LoggedQuery:
		_, ok = s.Queries[name]
	default:
		_, ok = s.Callable(name)
	}
	return ok || s.HasRoute(name)
}

// Count ends the call that Counter has begun. f is its failure, or nil.
func (s *Script) Count(steps int64, f *core.Failure) {
	switch {
	case f == nil || s.Wait != nil:
		s.Counter.End(steps)
	case f.Code != Error && f.Code != Limit:
		s.Counter.Refused(steps, f.Code)
	case f.Code == Limit && s.IsAbandoned():
		s.Counter.Refused(steps, abandoned)
	default:
		s.Counter.Crashed(steps, f)
	}
}

// CountLookup counts a request that Found has answered.
func (s *Script) CountLookup(request []byte) {
	if s.Counter == nil {
		return
	}
	r := value.NewReader(request)
	r.Array()
	name, ok := r.Text()
	if !ok { // the encoding is not the shortest
		c, _ := OpenCall(request)
		name = c.Name
	}
	s.Counter.Found(Text(name))
}

// FlushCounts passes the counts of Counter to its recorder, if there is one.
func (s *Script) FlushCounts() {
	if s.Counter != nil {
		s.Counter.Flush()
	}
}
