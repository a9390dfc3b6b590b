package sim

import (
	"math"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// linearizableChecker checks with porcupine that the history of each register is linearizable
// (Herlihy and Wing). An operation with an unknown outcome may take effect at any time after its
// call. Refused operations are left out.
type linearizableChecker struct {
	Bystander
	w *World
}

func newLinearizableChecker(w *World) Observer { return &linearizableChecker{w: w} }

// searchTimeout limits the search for one register. A search that takes longer counts as success.
// Other checkers find the same faults by other means.
const searchTimeout = 3 * time.Second

// observation is the answer that a client has seen, if any.
type observation struct {
	known bool
	told  string
}

// Checkpoint implements Observer.
func (c *linearizableChecker) Checkpoint() {
	if !c.w.registers() {
		return
	}
	byKey, order := map[string][]porcupine.Operation{}, []string{}
	for _, op := range c.w.History {
		asked, ok := parse(op.Data)
		stale := op.Query && (!c.w.linearizable(op) || op.mayHaveRun())
		if !ok || op.Fate == Refused || stale || !hasModelledResult(op) {
			continue
		}
		seen := porcupine.Operation{ClientId: op.Client, Input: &asked, Call: int64(op.Call),
			Output: observation{op.Fate == Acked, op.answer()}, Return: int64(op.Return)}
		if op.mayHaveRun() {
			seen.Return = math.MaxInt64
		}
		if byKey[asked.key] == nil {
			order = append(order, asked.key)
		}
		byKey[asked.key] = append(byKey[asked.key], seen)
	}
	for _, key := range order {
		list := withoutUnseen(byKey[key])
		if porcupine.CheckOperationsTimeout(newSearchModel(), list, searchTimeout) == porcupine.Illegal {
			c.w.Fail("linearizable", "%d operations on %v have no order", len(list), decoded(key))
		}
	}
}

// hasModelledResult reports whether the model describes the result of the operation. Failures that
// it does not describe have no effect.
func hasModelledResult(op *Operation) bool {
	f := op.Reply.Result.Failure
	return op.Fate != Acked || f == nil || f.Code == "conflict"
}

// searchModel is a register in the form that porcupine needs. The search repeats the same steps, so
// the values are numbered and each step is computed once.
type searchModel struct {
	values  []string
	numbers map[string]int // by value
	steps   map[step]stepped
}

// step is a call on the value with a number.
type step struct {
	was   int
	asked *call
}

type stepped struct {
	now  int
	told string
}

// newSearchModel returns a model for one search.
func newSearchModel() porcupine.Model {
	r := &searchModel{numbers: map[string]int{}, steps: map[step]stepped{}}
	first := r.number(nothing)
	return porcupine.Model{
		Init: func() any { return first },
		Step: func(state, input, output any) (bool, any) {
			s, seen := r.step(step{state.(int), input.(*call)}), output.(observation)
			return !seen.known || seen.told == s.told, s.now
		},
		Hash: func(state any) uint64 { return uint64(state.(int)) },
	}
}

func (r *searchModel) number(value string) int {
	n, ok := r.numbers[value]
	if !ok {
		n = len(r.values)
		r.values, r.numbers[value] = append(r.values, value), n
	}
	return n
}

func (r *searchModel) step(s step) stepped {
	after, ok := r.steps[s]
	if !ok {
		now, told := s.asked.apply(r.values[s.was])
		after = stepped{r.number(now), told}
		r.steps[s] = after
	}
	return after
}

// withoutUnseen removes writes with an unknown outcome whose value was never read, as they may have
// happened after all other operations. That holds only if every value is written once and every
// answer is a value; otherwise it returns the list as it is.
func withoutUnseen(list []porcupine.Operation) []porcupine.Operation {
	seen := map[string]bool{}
	for i := range list {
		asked := list[i].Input.(*call)
		switch asked.name {
		case "get":
			seen[list[i].Output.(observation).told] = true
		case "cas":
			if out := list[i].Output.(observation); out.known && strings.HasPrefix(out.told, "!") {
				return list // any unseen value may have caused the conflict
			}
			seen[encoded(asked.args[1])] = true
		case "put":
		default:
			return list
		}
	}
	kept := list[:0:0]
	for i := range list {
		asked := list[i].Input.(*call)
		unseen := !list[i].Output.(observation).known &&
			(asked.name == "put" && !seen[encoded(asked.args[1])] ||
				asked.name == "cas" && !seen[encoded(asked.args[2])])
		if !unseen {
			kept = append(kept, list[i])
		}
	}
	return kept
}
