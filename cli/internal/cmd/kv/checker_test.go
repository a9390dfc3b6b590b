package kv_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// row is a key with its revision. The zero value is no key.
type row struct {
	Value    string `msgpack:"value"`
	Revision int    `msgpack:"revision"`
}

// rows is the state of the model: two keys, and the highest revision that was given out.
type rows struct {
	of   [2]row
	last int
}

// request is an operation on the key at, which the client believes to have the revision seen.
type request struct {
	name, value string
	at, seen    int
}

// response has the entry that was read, or the revision of a write.
type response struct {
	row
	isConflict bool
}

// step is the model. A txn deletes its key and puts the other one.
func step(state, input, output any) (bool, any) {
	s, in, out := state.(rows), input.(request), output.(response)
	switch {
	case in.name == "entry":
		return out.row == s.of[in.at], s
	case s.of[in.at].Revision != in.seen || out.isConflict:
		return s.of[in.at].Revision != in.seen && out.isConflict, s
	case in.name == "txn":
		s.of[in.at], s.of[1-in.at] = row{}, row{in.value, out.Revision}
	default:
		s.of[in.at] = row{in.value, out.Revision}
	}
	return out.Revision > s.last, rows{s.of, out.Revision}
}

func (r request) send(ctx context.Context, c tidelock.Conn) (out response, err error) {
	type table = map[string]any
	key, other := fmt.Sprint("k", r.at), fmt.Sprint("k", 1-r.at)
	switch r.name {
	case "entry":
		var found *row
		if found, err = tidelock.Query[*row](ctx, c, "entry", key); found != nil {
			out.row = *found
		}
	case "txn":
		out.Revision, err = tidelock.Call[int](ctx, c, "txn", []table{{"key": key, "revision": r.seen}},
			[]table{{"op": "del", "key": key}, {"op": "put", "key": other, "value": r.value}})
	default:
		out.Revision, err = tidelock.Call[int](ctx, c, "put_with", key, r.value, nil, r.seen)
	}
	if f, ok := errors.AsType[*tidelock.Failure](err); ok && f.Code == "conflict" {
		return response{isConflict: true}, nil
	}
	return out, err
}

// TestRevisionsAreLinearizable has clients race with conditional writes and transactions, while
// the leader is restarted.
func TestRevisionsAreLinearizable(t *testing.T) {
	const clients, rounds = 4, 40
	c := servertest.Start(t, "")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var clock atomic.Int64
	var mu sync.Mutex
	var history []porcupine.Operation
	record := func(in request) response {
		began := clock.Add(1)
		out, err := in.send(ctx, c)
		if err != nil {
			t.Errorf("%+v: %v", in, err)
		}
		op := porcupine.Operation{Input: in, Call: began, Output: out, Return: clock.Add(1)}
		mu.Lock()
		defer mu.Unlock()
		history = append(history, op)
		return out
	}
	var running sync.WaitGroup
	underWay := make(chan struct{})
	for id := range clients {
		running.Go(func() {
			random := rand.New(rand.NewPCG(uint64(id), 1))
			for i, seen := 0, 0; i < rounds; i++ {
				at := random.IntN(2)
				if i%5 != 4 { // else the revision is outdated, or that of the other key
					seen = record(request{name: "entry", at: at}).Revision
				}
				record(request{[]string{"txn", "put_with"}[random.IntN(2)], fmt.Sprint(id, i), at, seen})
				if id == 0 && i == rounds/4 {
					close(underWay)
				}
			}
		})
	}
	<-underWay
	c.Restart(c.Leader())
	running.Wait()
	model := porcupine.Model{Init: func() any { return rows{} }, Step: step}
	if !porcupine.CheckOperations(model, history) {
		t.Errorf("the history is not linearizable: %+v", history)
	}
}
