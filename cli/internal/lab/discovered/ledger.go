package discovered

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// script is the source of all machines: a list of words.
const script = `local words = state.value("words", "")
return { name = "words", version = 1,
  commands = { add = function(word) words:set(words:get() .. " " .. word) end },
  queries = { words = function() return words:get() end } }`

const (
	// callTime bounds a call of a client.
	callTime = 2 * time.Second
	// writePeriod is the usual time between two writes.
	writePeriod = 500 * time.Millisecond
)

// ledger has the writes of a site. Only acknowledged is used by several goroutines.
type ledger struct {
	machines []string
	period   time.Duration // between two writes
	last     time.Time     // of the last write
	begun    int

	mu           sync.Mutex
	acknowledged map[string][]string // the words, by machine
}

func newLedger() *ledger {
	return &ledger{
		machines: []string{core.DefaultMachine}, period: writePeriod,
		acknowledged: map[string][]string{},
	}
}

func (l *ledger) words(machine string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acknowledged[machine])
}

// total returns the number of acknowledged writes.
func (l *ledger) total() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, words := range l.acknowledged {
		n += len(words)
	}
	return n
}

// write begins a write through any node that runs, if one is due.
func (s *site) write() {
	l := s.ledger
	if time.Since(l.last) < l.period {
		return
	}
	l.last = time.Now()
	if up := s.where((*host).isUp); len(up) > 0 {
		add := s.adder(up[0], pick(s.world, l.machines...))
		s.dying.Go(func() { _ = add(context.Background()) }) // ends within callTime
	}
}

// hush stops the writes, and waits for those that have begun.
func (s *site) hush() (resume func()) {
	s.ledger.period = whileHushed
	s.pass(callTime + lookPeriod)
	return func() { s.ledger.period = writePeriod }
}

// whileHushed is longer than any seed.
const whileHushed = 24 * time.Hour

// adder returns a function that writes a new word, and records it if that is acknowledged.
func (s *site) adder(h *host, machine string) func(context.Context) error {
	l := s.ledger
	l.begun++
	word, c := fmt.Sprint("w", l.begun), s.clientOf(h, machine)
	return func(ctx context.Context) error {
		_, err := call(ctx, c, core.RequestCommand, "add", word)
		if err == nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.acknowledged[machine] = append(l.acknowledged[machine], word)
		}
		return err
	}
}

func (s *site) clientOf(h *host, machine string) client.Config {
	c := client.Config{
		Endpoints: []string{h.api()}, Machine: machine, NoSession: true, Dial: s.Dial,
		Seed: uint64(s.ledger.begun + 1),
	}
	if s.users.Admin != "" {
		c.Credentials = &core.Credentials{Token: s.users.Admin}
	}
	return c
}

// call calls a command or a query with a new client.
func call(
	ctx context.Context, config client.Config, kind core.RequestKind, name string, args ...any,
) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		return nil, err
	}
	c, err := client.New(config)
	if err != nil {
		return nil, err
	}
	reply, err := c.Do(ctx, client.Request{Kind: kind, Data: data})
	_ = c.Close() // closing says nothing about the call
	if err != nil {
		return nil, err
	}
	return scripting.DecodeValue(reply.Value)
}

// checkLedger writes to a machine through a host, and checks that it has each acknowledged word
// once. It returns an error if the machine does not serve.
func (s *site) checkLedger(h *host, machine string) (err error) {
	add, c, want := s.adder(h, machine), s.clientOf(h, machine), s.ledger.words(machine)
	var got any
	s.during(2*callTime, func(ctx context.Context) {
		added := add(ctx)
		got, err = call(ctx, c, core.RequestQuery, "words")
		err = errors.Join(added, err)
	})
	if err != nil {
		return fmt.Errorf("machine %s does not serve through %v: %w", machine, h, err)
	}
	times := map[string]int{}
	for word := range strings.FieldsSeq(fmt.Sprint(got)) {
		times[word]++
	}
	for _, word := range want {
		s.require(times[word] == 1, ruleWrites, "machine %s has the acknowledged word %s %d times",
			machine, word, times[word])
	}
	return nil
}
