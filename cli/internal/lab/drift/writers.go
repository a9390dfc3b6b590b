package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// source is the script. A change is a key and its text, which is empty for a deletion.
const source = `local rows = state.map("rows")
return { name = "drift", version = 1,
  commands = { change = function(changes)
    for _, c in ipairs(changes) do
      if c[2] == "" then rows:delete(c[1]) else rows:set(c[1], c[2]) end
    end
  end },
  queries = { count = function() return rows:len() end } }`

const (
	writers              = 8
	commandBytes         = 16 << 10 // of values; the last one may exceed it
	minLength, maxLength = 300, 8000
)

// load is the writers, each with rows of its own.
type load struct {
	options
	client  *client.Client
	began   time.Time
	writers [writers]writer

	mu             sync.Mutex
	writes, failed int
	first          error
	longest        time.Duration // since takeLongest
}

// writer knows its rows.
type writer struct {
	rows  []row
	bytes int // of their values
	added int
}

type row struct{ key, length int }

// length returns the present mean length of new values. It rises and falls by a constant factor.
func (l *load) length() int {
	phase := float64(time.Since(l.began)%l.period) / float64(l.period)
	return int(minLength * math.Pow(float64(maxLength)/minLength, math.Abs(1-2*phase)))
}

// fill writes the data without pauses.
func (l *load) fill(ctx context.Context) error {
	l.inParallel(func(number int) {
		for w := &l.writers[number]; w.bytes < l.share()-commandBytes && ctx.Err() == nil; {
			l.write(ctx, number)
		}
	})
	l.takeLongest()
	return l.failure()
}

// drift writes at the rate until ctx ends. Writers that fall behind do not catch up.
func (l *load) drift(ctx context.Context) {
	l.inParallel(func(number int) {
		for next := time.Now(); testcluster.Sleep(ctx, time.Until(next)) && ctx.Err() == nil; {
			next = time.Now()
			bytes := l.write(context.WithoutCancel(ctx), number)
			next = next.Add(time.Second * time.Duration(bytes*writers) / time.Duration(l.rateMiB<<20))
		}
	})
}

func (l *load) inParallel(f func(number int)) {
	var all sync.WaitGroup
	for number := range writers {
		all.Go(func() { f(number) }) // ends with the context of f
	}
	all.Wait()
}

// share returns the bytes of the values of one writer.
func (l *load) share() int { return l.dataMiB << 20 / writers }

// write sends one command, and returns the bytes of its values. It adds rows and replaces random
// ones, and deletes random ones while the writer has more than its share.
func (l *load) write(ctx context.Context, number int) (bytes int) {
	w, mean := &l.writers[number], l.length()
	var changes []any
	for bytes < commandBytes {
		r := row{w.added*writers + number, mean*9/10 + rand.IntN(mean/5)}
		if len(w.rows) > 0 && rand.IntN(4) == 0 {
			r.key = w.removeAny().key
		}
		w.rows, w.bytes, w.added = append(w.rows, r), w.bytes+r.length, w.added+1
		changes, bytes = append(changes, []any{r.key, strings.Repeat("x", r.length)}), bytes+r.length
		for w.bytes > l.share() {
			changes = append(changes, []any{w.removeAny().key, ""})
		}
	}
	began := time.Now()
	command, err := scripting.EncodeCall("change", changes)
	if err == nil {
		_, err = l.client.Do(ctx, client.Request{Data: command})
	}
	l.count(time.Since(began), err)
	return bytes
}

func (w *writer) removeAny() row {
	i, last := rand.IntN(len(w.rows)), len(w.rows)-1
	r := w.rows[i]
	w.rows[i] = w.rows[last]
	w.rows, w.bytes = w.rows[:last], w.bytes-r.length
	return r
}

func (l *load) count(took time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes, l.longest = l.writes+1, max(l.longest, took)
	if err != nil {
		l.failed++
		if l.first == nil {
			l.first = err
		}
	}
}

// takeLongest returns the time of the longest write since the last call.
func (l *load) takeLongest() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	longest := l.longest
	l.longest = 0
	return longest
}

// failure returns an error if a write has failed. The writers must have ended.
func (l *load) failure() error {
	if l.failed == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d writes have failed, the first with: %w", l.failed, l.writes, l.first)
}

func (l *load) rows() (n int) {
	for i := range l.writers {
		n += len(l.writers[i].rows)
	}
	return n
}

// checkRows compares the number of rows with that of the writers, unless a write has failed.
func (l *load) checkRows(ctx context.Context) error {
	query, err := scripting.EncodeCall("count")
	if err != nil || l.failed > 0 {
		return err
	}
	reply, err := l.client.Do(ctx, client.Request{Kind: core.RequestQuery, Data: query})
	if err != nil {
		return err
	}
	r := value.NewReader(reply.Value)
	if got, _ := r.Number(); int(got) != l.rows() {
		return fmt.Errorf("got %.0f rows, want %d", got, l.rows())
	}
	return nil
}
