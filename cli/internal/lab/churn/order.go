package main

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/tidelock-raft/tidelock/core"
)

// decidingTime is the timeout of the check of one client's history.
const decidingTime = 30 * time.Second

// linearizable checks that the requests about the writes of each client are linearizable, and
// returns the number of queries. A write with an unknown outcome may take effect at any time after
// its call, or never.
func linearizable(writers []*writer) (reads int, err error) {
	histories := make([][]porcupine.Operation, len(writers))
	add := func(client int, r request, written, found any) {
		one := porcupine.Operation{
			Input: written, Output: found, Call: int64(r.call), Return: int64(r.answer),
		}
		if r.err != nil {
			one.Return = math.MaxInt64
		}
		histories[client] = append(histories[client], one)
	}
	for client, w := range writers {
		for i, one := range w.writes {
			if one.err == nil || errors.Is(one.err, core.ErrUnknownOutcome) {
				add(client, one, i+1, nil)
			}
		}
		for _, one := range w.reads {
			if one.err != nil {
				return reads, fmt.Errorf("read: %w", one.err)
			}
			add(one.client, one.request, nil, one.number)
			reads++
		}
	}
	for client, history := range histories {
		if got := porcupine.CheckOperationsTimeout(newest(), history, decidingTime); got != porcupine.Ok {
			return reads, fmt.Errorf("%d requests about the writes of client %d: the search for an "+
				"order ended with %s", len(history), client, got)
		}
	}
	return reads, nil
}

// newest is the model of a register with the number of a client's newest write, as in machine.lua.
func newest() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, written, found any) (bool, any) {
			if written == nil {
				return found == state, state
			}
			return true, max(state.(int), written.(int))
		},
	}
}
