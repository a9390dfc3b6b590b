package rules

import (
	"context"
	_ "embed" // for shop.lua
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

//go:embed shop.lua
var shopScript string

// ShopScript returns a version of the script of a Shop. Even ones have functions that crash.
func ShopScript(version int) string {
	return strings.Replace(shopScript, "local version = 1", fmt.Sprint("local version = ", version), 1)
}

// Shop is a workload on a machine that runs ShopScript, and the checker of rule_functions.go. It
// judges what it sees at once. It is also the service bank. One goroutine calls its methods.
type Shop struct {
	*Workload
	name    string
	version int // the highest that was pushed

	// Guarded by Workload.mu.
	verdict Verdict
	calls   []*shopCall
	lines   map[core.Index]bool // the entries whose lines were read
	read    [][2]core.Index     // the ranges (lo, hi] that were read without a loss
	broken  []Span              // when a version that crashes may have run
	stuck   []Span              // when a call that the bank refuses may have been pending
}

// shopCall is a command that a client has sent.
type shopCall struct {
	Span     // End is zero until it has an answer
	function string
	index    core.Index
	code     string // of its failure
}

// StartShop starts the clients of a machine that runs ShopScript(1), in a cluster without faults.
func StartShop(c Config, t Truth, machine string) *Shop {
	s := &Shop{
		Workload: newWorkload(c, t), name: machine, version: 1, lines: map[core.Index]bool{},
		verdict: Verdict{
			Rule: "functions", Says: functionsRule, Judged: map[string]int{}, start: time.Now(),
		},
	}
	for _, run := range []func(context.Context, *rand.Rand){
		s.sendCommands, s.readStats, s.readLines, s.readFindings,
	} {
		s.start(&s.clients, func(_ *Workload, ctx context.Context, r *rand.Rand) { run(ctx, r) })
	}
	return s
}

// Finish ends the clients, and returns the verdict.
func (s *Shop) Finish() Verdict {
	s.clients.stop()
	s.checkLines()
	return s.verdict
}

// ServeHTTP answers calls, except those with the body "odd".
func (s *Shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if body, _ := io.ReadAll(r.Body); string(body) == `"odd"` {
		w.WriteHeader(http.StatusInsufficientStorage)
	}
}

// connect returns a client of the machine that begins with some nodes, or the gateway.
func (s *Shop) connect(targets ...Node) *native.Client {
	c := native.Config{Dial: s.config.Dial, Seed: s.config.Seed + uint64(s.ids.Add(1))}
	for _, n := range targets {
		c.Endpoints = append(c.Endpoints, n.API)
	}
	if s.name != core.DefaultMachine {
		c.Machine = s.name
	}
	client, err := native.New(c)
	if err != nil {
		panic(err) // the configuration is fixed
	}
	return client
}

// sendCommands sends commands in a session, which repeats them under faults.
func (s *Shop) sendCommands(ctx context.Context, r *rand.Rand) {
	c := s.connect(s.period().Nodes...)
	defer c.Close()
	for pause(ctx, r, writePause) {
		function := pick(r, []string{"sell", "sell", "refuse", "risky", "risky", "pay"})
		if function == "pay" {
			s.command(ctx, c, function, "usual")
		} else {
			s.command(ctx, c, function)
		}
	}
}

func (s *Shop) command(ctx context.Context, c *native.Client, function string, args ...any) {
	call := &shopCall{Span: Span{Begin: time.Now()}, function: function}
	s.note(func(*History) { s.calls = append(s.calls, call) })
	text, err := callText(ctx, c, core.RequestCommand, function, args...)
	s.note(func(*History) {
		if f, ok := errors.AsType[*core.Failure](err); ok {
			text, call.code = f.Message, f.Code
		}
		if call.index = entryIn(text); call.index != 0 {
			call.End = time.Now()
		}
	})
}

// entryIn returns the index that a text of the script ends with, or zero.
func entryIn(text string) core.Index {
	_, number, _ := strings.Cut(text, "entry ")
	index, _ := strconv.ParseUint(number, 10, 64)
	return core.Index(index)
}

// report asks a random node or the gateway for @stats or @logs.
func (s *Shop) report(ctx context.Context, r *rand.Rand, query, argument string, into any) error {
	c := s.connect(pick(r, s.period().targets()))
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	reply, err := c.Do(ctx, native.Request{
		Kind: core.RequestQuery, Data: reserved.EncodeReport(query, argument),
	})
	text, err := reserved.ReportIn(reply.Value, err)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// operate runs raft-client on the machine until it succeeds, and decodes its JSON unless into is
// nil.
func (s *Shop) operate(into any, words ...string) error {
	return insist(func() error {
		out, err := s.Operate(context.Background(),
			append(words, "--on-machine", s.name, "--output", "json")...)
		if err != nil || into == nil {
			return err
		}
		return json.NewDecoder(strings.NewReader(out)).Decode(into)
	})
}

// Break pushes a version that crashes, and calls it. Like the methods below, it is called while
// there is no fault.
func (s *Shop) Break() error {
	s.note(func(*History) { s.broken = append(s.broken, Span{Begin: time.Now()}) })
	err := s.push(s.version + 1)
	c := s.connect(s.period().Nodes...)
	defer c.Close()
	for range crashStreak {
		s.command(context.Background(), c, "risky")
	}
	return err
}

// Mend ends Break, by a push or a rollback.
func (s *Shop) Mend(byRollback bool) (err error) {
	if byRollback {
		err = s.operate(nil, "script", "rollback")
	} else {
		err = s.push(s.version + 1)
	}
	s.note(func(*History) { s.broken[len(s.broken)-1].End = time.Now() })
	return err
}

func (s *Shop) push(version int) error {
	file, err := s.writeFile("shop.lua", ShopScript(version))
	s.version = version
	if err != nil {
		return err
	}
	return s.operate(nil, "script", "push", file)
}

// Stick makes a call that the bank refuses for ever.
func (s *Shop) Stick() {
	s.note(func(*History) { s.stuck = append(s.stuck, Span{Begin: time.Now()}) })
	c := s.connect(s.period().Nodes...)
	defer c.Close()
	s.command(context.Background(), c, "pay", "odd")
}

// Unstick ends Stick: it finds the call, checks what calls list says about it, and drops it.
func (s *Shop) Unstick() error {
	var call struct {
		ID, Body, Outcome string
		Attempts          int
	}
	if err := s.operate(&call, "calls", "list"); err != nil {
		return err
	}
	s.judge("listed calls", call.Body == `"odd"` && call.Attempts > 0 && call.Outcome == "status 507",
		"calls list begins with %+v", call)
	err := s.operate(nil, "calls", "drop", call.ID)
	s.note(func(*History) { s.stuck[len(s.stuck)-1].End = time.Now() })
	return err
}

// judge is Verdict.judge for any goroutine.
func (s *Shop) judge(kind string, holds bool, format string, args ...any) {
	s.note(func(*History) { s.verdict.judge(kind, holds, time.Now(), format, args...) })
}
