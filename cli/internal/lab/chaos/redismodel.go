package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// redisState is the state of a lock, or of the sorted set of a limiter or a queue.
type redisState struct {
	owner   string
	until   time.Duration // the lock does not expire before this time
	token   int
	members string // sorted, with commas
}

// clockError is how much the time of the log may differ from that of the clients.
const clockError = 50 * time.Millisecond

// redisModel is the sequential model of one key. A lock may have expired, so a step can have two
// next states.
func redisModel() porcupine.Model {
	m := porcupine.NondeterministicModel{
		Init: func() []any { return []any{redisState{}} },
		Step: func(state, input, _ any) (next []any) {
			o, s := input.(operation), state.(redisState)
			possible := []redisState{s}
			if s.owner != "" && (o.Fate == Unknown || o.Return >= s.until) {
				possible = append(possible, redisState{token: s.token})
			}
			for _, s := range possible {
				if s.apply(&o) == o.Result || o.Fate == Unknown {
					next = append(next, s)
				}
			}
			return next
		},
		DescribeOperation: func(input, _ any) string {
			o := input.(operation)
			return fmt.Sprintf("%s(%s) = %s %s", o.Kind, o.Member, o.Result, o.Fate)
		},
	}
	return m.ToModel()
}

// apply carries out an operation, and returns its result.
func (s *redisState) apply(o *operation) string {
	switch o.Kind {
	case "acquire":
		s.token++
		if s.owner == "" {
			s.owner, s.until = o.Member, o.Call+lockTime-clockError
		}
		return fmt.Sprintf("%d,%s", s.token, s.owner)
	case "release":
		isOwner := s.owner == o.Member
		if isOwner {
			*s = redisState{token: s.token}
		}
		return strconv.FormatBool(isOwner)
	case "token":
		return strings.TrimPrefix(strconv.Itoa(s.token), "0")
	case "hit":
		s.removeUpTo(o.Time - windowTime.Milliseconds())
		return strconv.Itoa(s.add(o.Member))
	case "schedule":
		s.add(o.Member)
		return "1"
	case "claim":
		return s.removeUpTo(o.Time)
	}
	return s.members
}

// add adds a member, and returns their number.
func (s *redisState) add(member string) int {
	all := append(split(s.members), member)
	slices.Sort(all)
	s.members = strings.Join(all, ",")
	return len(all)
}

// removeUpTo removes the members with at most this score, and returns them.
func (s *redisState) removeUpTo(ms int64) string {
	all := split(s.members)
	n, _ := slices.BinarySearch(all, sortable(ms+1))
	s.members = strings.Join(all[n:], ",")
	return strings.Join(all[:n], ",")
}

// redisCanaries are the canaries of -redis.
var redisCanaries = []canary{
	{"a fencing token is given twice", "linearizable", repeated("acquire")},
	{"a job is claimed twice", "linearizable", repeated("claim")},
	{"a hit is not counted", "linearizable", func(h []operation, _ *operation) bool {
		i := slices.IndexFunc(h, func(o operation) bool { return o.Kind == "hit" && o.Fate == Acked })
		if i >= 0 {
			h[i].Result = "0"
		}
		return i >= 0
	}},
}

// repeated returns a change that gives the second operation of a kind the result of the first.
func repeated(kind string) func([]operation, *operation) bool {
	return func(h []operation, _ *operation) bool {
		fits := func(o operation) bool { return o.Kind == kind && o.Result != "" }
		first := slices.IndexFunc(h, fits)
		second := slices.IndexFunc(h[first+1:], fits)
		if second >= 0 {
			h[first+1+second].Result = h[first].Result
		}
		return second >= 0
	}
}
