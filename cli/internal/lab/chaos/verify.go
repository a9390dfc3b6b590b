package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/tidelock-raft/tidelock/core"
)

// check is a rule for the history of one key, including the last read.
type check struct {
	name  string
	holds func(history []operation, final operation) error
}

// checks are all rules for single keys.
var checks = []check{
	{"linearizable", linearizable},
	{"exactly once", exactlyOnce},
	{"refused left nothing", refusedLeftNothing},
	{"nothing is invented", nothingInvented},
}

// decidingTime bounds the search for an order of the history of a key.
const decidingTime = 30 * time.Second

// linearizable checks that the operations have a sequential order that explains all results, in
// which each takes effect between its call and its return (Herlihy and Wing). Package porcupine
// searches for the order. A command of unknown outcome may take effect at any time after its call.
// Stale reads are ignored.
func linearizable(history []operation, final operation) error {
	list := certain(history, final)
	switch porcupine.CheckOperationsTimeout(modelOf(final), list, decidingTime) {
	case porcupine.Ok:
		return nil
	case porcupine.Unknown:
		return fmt.Errorf("not decided within %v", decidingTime)
	}
	return fmt.Errorf("%d operations have no valid order", len(list))
}

// certain returns the operations that linearizable has to order. Each command of unknown outcome
// makes the search longer, so certain uses the reads to reduce their number:
//   - If a read of a list contains the element of an append, the append has taken effect, and its
//     rank is known.
//   - A write whose value was never read can be last in the order, where it has no effect.
func certain(history []operation, final operation) []porcupine.Operation {
	all, rank, opaque := append(slices.Clone(history), final), map[string]int{}, false
	for _, o := range all {
		opaque = opaque || o.Result == conflict // any value may have caused the conflict
		if o.isQuery() && o.Fate == Acked && o.Kind != "count" {
			for i, word := range split(o.Result) {
				rank[word] = i + 1
			}
		}
	}
	var list []porcupine.Operation
	for _, o := range all {
		if o.Fate == Refused || o.isQuery() && (o.Fate != Acked || o.Level == core.Stale) {
			continue
		}
		seen := porcupine.Operation{ClientId: o.Client, Call: int64(o.Call), Return: int64(o.Return)}
		if o.Fate == Unknown {
			at := rank[o.Arg]
			if at == 0 && o.writes() && !opaque {
				continue
			}
			seen.Return = math.MaxInt64
			if o.Kind == "append" {
				o.Fate, o.Result = Acked, strconv.Itoa(at)
			}
		}
		seen.Input, seen.Output = o, o
		list = append(list, seen)
	}
	return list
}

// modelOf returns the model of the key that an operation reads last.
func modelOf(final operation) porcupine.Model {
	if final.Kind == redisRead(final.Key).Kind {
		return redisModel()
	}
	return model()
}

// model is the sequential model of one key of machine.lua. Its state is a string.
func model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			o := input.(operation)
			result, next := applyTo(o, state.(string))
			isExplained := result == o.Result || result == "" && !o.isQuery() && o.Result != conflict
			return o.Fate == Unknown || isExplained, next
		},
		DescribeOperation: func(input, _ any) string {
			o := input.(operation)
			args := strings.Trim(o.Old+" "+o.Arg, " ")
			return fmt.Sprintf("%s(%s) = %s %s", o.Kind, args, o.Result, o.Fate)
		},
		DescribeState: func(state any) string { return state.(string) },
	}
}

// applyTo returns the result of an operation and the next state. The result of a successful put or
// cas is empty.
func applyTo(o operation, state string) (result, next string) {
	switch o.Kind {
	case "put":
		return "", o.Arg
	case "cas":
		if state != o.Old {
			return conflict, state
		}
		return "", o.Arg
	case "incr":
		n, _ := strconv.Atoi(state) // nothing is 0
		next = strconv.Itoa(n + 1)
		return next, next
	case "append":
		next = strings.TrimPrefix(state+","+o.Arg, ",")
		return strconv.Itoa(strings.Count(next, ",") + 1), next
	case "count":
		if state == "" {
			return "0", state
		}
	}
	return state, state
}

// exactlyOnce checks counters and lists. In the final state, every acknowledged addition has its
// own rank, the one that was returned to its client, after all additions that had returned before
// its call. All other additions in the state have an unknown outcome, and occur at most once.
func exactlyOnce(history []operation, final operation) error {
	if final.Kind == "get" {
		return nil
	}
	elements := split(final.Result)
	size := len(elements)
	if final.Kind == "count" {
		elements = nil
		size, _ = strconv.Atoi(final.Result)
	}
	at, unknown, count := make([]*operation, size+1), map[string]bool{}, 0
	for i := range history {
		o := &history[i]
		if o.isQuery() {
			continue
		}
		if o.Fate == Unknown {
			unknown[o.Arg] = true
			count++
		}
		if o.Fate != Acked {
			continue
		}
		n, err := strconv.Atoi(o.Result)
		switch {
		case err != nil || n < 1 || n > size:
			return fmt.Errorf("%s returned %s, but there are %d", o.Arg, o.Result, size)
		case at[n] != nil:
			return fmt.Errorf("clients %d and %d both received %d", at[n].Client, o.Client, n)
		case elements != nil && elements[n-1] != o.Arg:
			return fmt.Errorf("%s returned %d, but that element is %s", o.Arg, n, elements[n-1])
		}
		at[n] = o
	}
	for n := 1; n <= size; n++ {
		if at[n] != nil {
			continue
		}
		if elements != nil && !unknown[elements[n-1]] {
			return fmt.Errorf("%s is present, but no command can have written it", elements[n-1])
		}
		if elements != nil {
			delete(unknown, elements[n-1])
		}
		if count--; count < 0 {
			return fmt.Errorf("%d are present that no command can have added", -count)
		}
	}
	return inRealTime(at[1:])
}

func split(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}

// inRealTime checks that no addition returned before the call of one with a lower rank.
func inRealTime(at []*operation) error {
	asked := time.Duration(math.MaxInt64) // the earliest return of additions with a higher rank
	for _, o := range slices.Backward(at) {
		if o == nil {
			continue
		}
		if o.Call > asked {
			return fmt.Errorf("%s (client %d) precedes an addition that was answered earlier",
				o.Result, o.Client)
		}
		asked = min(asked, o.Return)
	}
	return nil
}

// refusedLeftNothing checks that no read returned a value whose write was refused.
func refusedLeftNothing(history []operation, final operation) error {
	banned := map[string]bool{}
	for i := range history {
		if o := &history[i]; o.writes() && o.Fate == Refused {
			banned[o.Arg] = true
		}
	}
	for _, o := range append(slices.Clone(history), final) {
		for _, word := range split(o.Result) {
			if o.isQuery() && banned[word] {
				return fmt.Errorf("client %d read %s, whose write was refused", o.Client, word)
			}
		}
	}
	return nil
}

// nothingInvented checks that every value that was read, also by stale reads, was written by a
// command called before.
func nothingInvented(history []operation, final operation) error {
	asked := map[string]time.Duration{}
	for i := range history {
		if o := &history[i]; o.writes() {
			asked[o.Arg] = o.Call
		}
	}
	for _, o := range append(slices.Clone(history), final) {
		if !o.isQuery() || o.Fate != Acked || o.Kind == "count" {
			continue
		}
		for _, word := range split(o.Result) {
			if at, found := asked[word]; !found || at > o.Return {
				return fmt.Errorf("client %d read %s, which no client had written yet", o.Client, word)
			}
		}
	}
	return nil
}

// upgraded checks that after the first result of the new script, no new command ran on the old
// script.
func upgraded(history []operation) error {
	first := time.Duration(math.MaxInt64)
	isPut := func(o *operation) bool {
		return o.Fate == Acked && (o.Kind == "put" || o.Kind == "cas")
	}
	for i := range history {
		if o := &history[i]; isPut(o) && o.Result == "2" {
			first = min(first, o.Return)
		}
	}
	for i := range history {
		if o := &history[i]; isPut(o) && o.Result == "1" && o.Call > first {
			return fmt.Errorf("client %d was answered by the old script at %v, others by the new at %v",
				o.Client, o.Return, first)
		}
	}
	return nil
}
