package loads

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

const (
	undoAttempts = 12        // of one undo; faults may outlast them
	rivalWrites  = 24        // of one writer beside one attempt
	largePad     = 100 << 10 // undoKeys rows of this size do not fit one entry
)

// undoLoad is an operator who makes mistakes and undoes them without pause, while faults come and
// go, and others write the same rows.
type undoLoad struct {
	undoModel
	w       *whole.World // the operator's goroutine uses only Operate
	machine *whole.Machine
	client  *tidelock.Client
	rand    *rand.Rand
	length  time.Duration      // of a recent attempt that has restored rows
	begun   chan time.Duration // tells a strike that waits when the steps of an attempt may come

	asked    map[string]bool // the selections so far
	previous *undoOrder      // takes back the last undo; nil: that has written nothing
	hasLarge bool            // a mistake with large rows is yet to come
}

func undos() []whole.Part {
	l := &undoLoad{asked: map[string]bool{}}
	return []whole.Part{{
		Name: "undos", Kind: whole.Work, Odds: 3,
		OnlyBecause: "its subject is a command of the operator",
		Meets: []string{
			"zones", "size-limit", "access", "pebble", "crashes", "hangs", "cuts", "delays", "restarts",
		},
		Prepare: func(w *whole.World) { l.machine = w.Place("undos", undoScript) },
		Start:   l.start,
		Strikes: []whole.Strike{{Name: "a fault meets an undo", Weight: 30, Begin: l.strike}},
	}}
}

func (l *undoLoad) start(w *whole.World) whole.Load {
	l.judge = w.Judge("undos", "An undo gives rows only their earlier values, and overwrites no "+
		"later write. After OK each row is restored, or was written since and is counted as skipped.")
	clients := w.Create(l.machine)
	config := client.Config{Dial: w.Dial, Seed: clients.Seed}
	if l.machine.Name != core.DefaultMachine {
		config.Machine = l.machine.Name
	}
	if w.Users.Admin != "" {
		config.Credentials = &core.Credentials{Token: w.Users.Admin}
	}
	for _, id := range w.IDs() {
		config.Endpoints = append(config.Endpoints, w.Host(id).API)
	}
	var err error
	l.client, err = tidelock.DialConfig(context.Background(), config)
	w.Check(err)
	l.w, l.rand = w, rand.New(rand.NewPCG(clients.Seed, 0))
	l.length, l.begun = 50*w.Options.Latency, make(chan time.Duration)
	if w.Options.SocketBytes == 0 {
		l.hasLarge = true
	}
	ctx, cancel := context.WithCancel(context.Background())
	var operator sync.WaitGroup
	operator.Go(func() { // ended by stop
		for pause(ctx, l.upTo(time.Second)) {
			l.episode(ctx)
		}
	})
	stop := func() { cancel(); operator.Wait() }
	w.Cleanup(func() { stop(); _ = l.client.Close() })
	return whole.Load{Finish: func() []rules.Verdict {
		stop()
		ctx, cancel := context.WithTimeout(context.Background(), 4*whole.Patience)
		defer cancel()
		l.previous, l.hasLarge = nil, false
		l.judge.Holds("undos after faults", l.episode(ctx), "an undo does not end")
		return nil
	}}
}

// strike begins a fault of the seed while the command runs, which may take only milliseconds.
func (l *undoLoad) strike(w *whole.World) bool {
	select {
	case wait := <-l.begun:
		w.Pass(wait)
		w.Disturb()
		return true
	case <-time.After(2 * time.Second):
		return false
	}
}

// pause waits, and reports whether a context still lasts.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

func (l *undoLoad) upTo(d time.Duration) time.Duration {
	return time.Duration(l.rand.Int64N(int64(d)))
}

// late returns a time in the second half of an attempt, which has its steps.
func (l *undoLoad) late() time.Duration { return l.length - l.upTo(l.length/2) }

// write calls a command for n random rows. The history shows whether it has run.
func (l *undoLoad) write(
	ctx context.Context, r *rand.Rand, command string, n, pad int, verbs ...int,
) {
	var list []int
	for _, key := range r.Perm(undoKeys)[:n] {
		list = append(list, key+1, verbs[r.IntN(len(verbs))])
	}
	_, _ = tidelock.Call[any](ctx, l.client, command, list, pad)
}

// look passes the new calls and the present rows to the model. It fails only if ctx ends.
func (l *undoLoad) look(ctx context.Context) bool {
	for {
		seen, err := tidelock.Call[undoLook](ctx, l.client, "look", l.last(), undoKeys)
		if err == nil {
			l.read(seen)
			return true
		}
		if !pause(ctx, time.Second) {
			return false
		}
	}
}

// episode makes mistakes, and undoes some entries. It reports whether that has had an outcome.
func (l *undoLoad) episode(ctx context.Context) bool {
	o := l.previous
	l.previous = nil
	if o == nil || l.rand.IntN(4) > 0 {
		if o = l.mistakes(ctx); o == nil {
			return false
		}
	}
	o.skips = l.rand.IntN(2) == 0
	l.open, l.asked[o.words()] = append(l.open, o), true
	for attempt := range undoAttempts {
		out, err := l.attempt(ctx, o)
		if !l.look(ctx) {
			return false
		}
		if l.isOver(o, attempt == 0, out, err) {
			if attempt == 0 || err == nil { // else a step may still be on its way
				l.open = l.open[:len(l.open)-1]
			}
			return true
		}
		pause(ctx, l.upTo(time.Second))
	}
	return false
}

// mistakes writes rows, and returns a new selection of these entries or of earlier ones.
func (l *undoLoad) mistakes(ctx context.Context) *undoOrder {
	for {
		known, isLarge := len(l.calls), l.hasLarge && l.rand.IntN(8) == 0
		if isLarge {
			l.hasLarge = false
			l.write(ctx, l.rand, "write", undoKeys, largePad, writeRow)
			l.write(ctx, l.rand, "wrong", undoKeys, 0, deleteRow, writeRow)
		}
		for i := 0; !isLarge && i <= l.rand.IntN(4); i++ {
			l.write(ctx, l.rand, "write", 1+l.rand.IntN(3), 0, deleteRow, writeRow, writeRow)
			l.write(ctx, l.rand, "wrong", 1+l.rand.IntN(undoKeys>>l.rand.IntN(3)), 0, deleteRow, writeRow)
		}
		if !l.look(ctx) {
			return nil
		}
		if len(l.calls) == known {
			continue
		}
		o := &undoOrder{from: l.last(), to: l.last()}
		switch kind := l.rand.IntN(5); {
		case isLarge || kind < 2:
		case kind == 2:
			o.from = l.calls[max(0, len(l.calls)-1-l.rand.IntN(40))]
			o.to = o.from
		default:
			o.from, o.command = l.calls[known], []string{"wrong", "write"}[l.rand.IntN(4)/3]
		}
		if !l.asked[o.words()] {
			return o
		}
	}
}

// attempt runs the command once beside up to two writers, and may interrupt it.
func (l *undoLoad) attempt(ctx context.Context, o *undoOrder) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer cancel()
	for range l.rand.IntN(3) {
		r, delay := rand.New(rand.NewPCG(l.rand.Uint64(), 0)), l.late()
		writers.Go(func() { // ended by cancel
			for n := 0; n < rivalWrites && pause(ctx, delay); n, delay = n+1, 0 {
				l.write(ctx, r, "write", 1, 0, deleteRow, writeRow, rewriteRow)
			}
		})
	}
	words := "log undo " + o.words() + " --keep history --confirm --output json"
	if o.skips {
		words += " --skip-changed --force" // a call may have deleted one row and added another
	}
	limit := whole.Patience
	if l.rand.IntN(5) == 0 {
		limit = l.late()
	}
	select {
	case l.begun <- l.late():
	default:
	}
	began := time.Now()
	out, err := l.w.Operate(limit, append(strings.Fields(words), "--on-machine", l.machine.Name)...)
	if strings.Contains(out, `"earlier":0`) && strings.Contains(out, `"first":`) {
		l.length = min(time.Since(began), 2*l.length) // a fault may have delayed it
	}
	return out, err
}

// isOver judges the outcome of an attempt, and reports whether it is final.
func (l *undoLoad) isOver(o *undoOrder, isFirst bool, out string, err error) bool {
	var said struct {
		undoTally
		Error, Message string
		First, Last    int64
		Steps          int
	}
	_ = json.Unmarshal([]byte(out), &said) // an interrupted command may print nothing
	got := l.tally(o)
	holds := func(kind string, holds bool) {
		l.judge.Holds(kind, holds, "undo %s says %s, and the rows are %+v", o.words(), out, got)
	}
	switch {
	case err == nil:
		holds("undos that succeed", said.undoTally == got && (o.skips || got.Changed == 0))
		if said.Steps > 1 {
			holds("undos in steps", said.Restored == 0 || said.First > o.to)
		}
		if o.of != nil {
			holds("undos of undos", got.Restored+got.Changed == o.rows)
		}
		if said.Restored > 0 {
			l.previous = &undoOrder{from: said.First, to: said.Last, command: "@undo", of: o}
			l.previous.rows = got.Restored
		}
	case said.Error == "changed":
		isNothing := strings.Contains(said.Message, "Nothing was restored")
		holds("undos that a write stops", !o.skips && got.Changed > 0 && isNothing == (got.Restored == 0))
	case said.Error == "not_found":
		holds("undos of no change", got == undoTally{})
	default:
		kind := "attempts that fail"
		if strings.Contains(said.Message, "goes on from there") {
			kind = "attempts that fail between steps"
		}
		isNothing := strings.Contains(said.Message, "Nothing was restored.")
		holds(kind, said.Error != "refused" && (!isNothing || !isFirst || got.Restored == 0))
		return false
	}
	return true
}
