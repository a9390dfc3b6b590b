package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// pattern is a command with the kinds of its arguments in most calls of one world. With arguments
// of any kind, few calls would relate to earlier ones.
type pattern struct {
	signature
	pools    []int // the pool of each argument
	succeeds bool  // a call has succeeded in the search
}

// patterns draws the commands of a world and the kinds of their arguments.
func (l *workload) patterns() (mix []pattern, err error) {
	s, err := l.m.newSearch(l.rng)
	if err != nil {
		return nil, err
	}
	defer s.trial.Close()
	succeeds := false
	for _, c := range l.m.commands {
		h, _, err := s.pattern(c, false)
		if err != nil {
			return nil, err
		}
		weight := l.rng.IntN(4) // 0 omits the command, unless it is the first, or the first to succeed
		if len(mix) == 0 || h.succeeds && !succeeds {
			weight++
		}
		for succeeds = succeeds || h.succeeds; weight > 0; weight-- {
			mix = append(mix, h)
			if h, _, err = s.pattern(c, false); err != nil {
				return nil, err
			}
		}
	}
	return mix, nil
}

// search finds kinds of arguments that suit a function, by calls on a machine without a cluster.
type search struct {
	m     *machine
	trial *scripting.Machine
	rng   *rand.Rand
	index core.Index
}

// The limits of the search for one function.
const (
	maxPatterns = 300
	maxLimited  = 5 // calls that exceed a limit, which takes long
)

// newSearch returns a search whose trial the caller closes.
func (m *machine) newSearch(rng *rand.Rand) (*search, error) {
	trial, err := scripting.New(m.source, scripting.Config{
		Readers: 1, Language: m.language, Seed: scripting.Seed{1},
	})
	return &search{m: m, trial: trial, rng: rng}, err
}

// pattern draws kinds of arguments until a call with them succeeds. Failing that, it prefers kinds
// with which the call does not crash, and reports whether there were any.
func (s *search) pattern(f signature, isQuery bool) (best pattern, suits bool, err error) {
	for n, limited := 0, 0; n < maxPatterns && limited < maxLimited; n++ {
		h, args := pattern{signature: f}, []any{}
		for i := range f.parameters {
			h.pools = append(h.pools, s.rng.IntN(len(pools)))
			args = append(args, s.m.typed(s.rng, f.name, i, pools[h.pools[i]](s.rng)))
		}
		failure, err := s.call(f.name, args, isQuery)
		if err != nil || failure == nil || f.parameters == 0 {
			h.succeeds = failure == nil
			return h, !luatest.IsCrash(failure), err
		}
		if n == 0 || !luatest.IsCrash(failure) {
			best, suits = h, !luatest.IsCrash(failure)
		}
		if failure.Code == scripting.Limit {
			limited++
		}
	}
	return best, suits, nil
}

// call makes a call, and returns its failure or nil.
func (s *search) call(name string, args []any, isQuery bool) (*core.Failure, error) {
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		return nil, err
	}
	if isQuery {
		return s.trial.Query(data).Failure, nil
	}
	s.index++
	results, err := s.trial.Apply(nil, []core.Entry{{
		Position: core.Position{Term: 1, Index: s.index}, Kind: core.EntryCommand,
		Time: luatest.StartTime * 1e6, Data: data,
	}})
	if err != nil {
		return nil, err
	}
	return results[0].Failure, nil
}

// alwaysCrashes reports whether a search finds no arguments with which a function does not crash.
func (m *machine) alwaysCrashes(f function) bool {
	all := m.commands
	if f.isQuery {
		all = m.queries
	}
	i := slices.IndexFunc(all, func(s signature) bool { return s.name == f.name })
	s, err := m.newSearch(rand.New(rand.NewPCG(0, streamCalls)))
	if err != nil {
		return true
	}
	defer s.trial.Close()
	if i < 0 {
		return true
	}
	_, suits, err := s.pattern(all[i], f.isQuery)
	return !suits || err != nil
}

// generated draws a command from the signatures.
func (l *workload) generated() *sim.Operation {
	h := l.mix[l.rng.IntN(len(l.mix))]
	args := make([]any, h.parameters)
	for i, pool := range h.pools {
		if l.rng.IntN(20) == 0 {
			pool = l.rng.IntN(len(pools))
		}
		args[i] = l.m.typed(l.rng, h.name, i, pools[pool](l.rng))
	}
	return l.madeUp(l.admitted(h.name, args), h.signature)
}

// pools draw from few values, so that operations concern the same keys.
var pools = []func(*rand.Rand) any{
	word, word, word,
	number, number, number,
	func(rng *rand.Rand) any { return int64(rng.Uint64() >> (11 + rng.UintN(53))) },
	func(rng *rand.Rand) any { return rng.IntN(2) == 0 },
	func(rng *rand.Rand) any { return []any{word(rng), number(rng)}[:rng.IntN(3)] },
	func(rng *rand.Rand) any { return map[string]any{fmt.Sprint(word(rng)): number(rng)} },
	func(*rand.Rand) any { return nil },
}

func word(rng *rand.Rand) any { return string(rune('a' + rng.IntN(4))) }

func number(rng *rand.Rand) any { return rng.IntN(11) - 1 }
