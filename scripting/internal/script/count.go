package script

import (
	"strings"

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
	case isRejection(f.Code) && f.Code != s.chosen:
		s.Counter.Rejected(steps, f.Code)
	case f.Code != Error && f.Code != Limit:
		s.Counter.Refused(steps, f.Code)
	case f.Code == Limit && s.IsAbandoned():
		s.Counter.Refused(steps, abandoned)
	default:
		s.Counter.Crashed(steps, f)
	}
	s.chosen = ""
}

// isRejection reports whether the machine raises a code for a call that does not suit the script.
func isRejection(code string) bool {
	return code == UnknownCommand || code == UnknownQuery || code == BadArguments || code == Duplicate
}

// Choose notes that the script itself has raised a code in the current call. It does not keep code.
func (s *Script) Choose(code string) {
	if s.Counter != nil && isRejection(code) {
		s.chosen = strings.Clone(code)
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
