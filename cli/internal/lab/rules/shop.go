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
	"regexp"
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

// ShopService is the service that ShopScript calls.
const ShopService = "till"

// shopPause is the mean time between two commands.
const shopPause = 300 * time.Millisecond

// Shop is a workload on a machine that runs ShopScript, and the checker of rule_functions.go. It
// judges what it sees at once. It is also ShopService. One goroutine calls its methods.
type Shop struct {
	*Workload
	judge   *Judge
	name    string
	version int // the highest that was pushed

	// Guarded by Workload.mu.
	calls  []*shopCall
	lines  map[core.Index]bool // the entries whose lines were read
	read   [][2]core.Index     // the ranges (lo, hi] that were read without a loss
	broken []Span              // when a version that crashes may have run
	stuck  []Span              // when a call that the service refuses may have been pending
}

// shopCall is a command that a client has sent.
type shopCall struct {
	Span     // End is zero until it has an answer
	function string
	index    core.Index // zero with End: it has not run
	code     string     // of its failure
}

// StartShop starts the clients of a machine that runs ShopScript(1). The entrance of c has to be
// one of APIs.
func StartShop(c Config, t Truth, machine string, j *Judge) *Shop {
	s := &Shop{
		Workload: newWorkload(c, t), judge: j, name: machine, version: 1, lines: map[core.Index]bool{},
	}
	s.setMachine(machine)
	s.startAll(s.sendCommands, s.readStats, s.readLines, s.readFindings)
	return s
}

// Finish ends the clients, and checks the lines.
func (s *Shop) Finish() {
	s.Stop()
	s.checkLines()
}

// ServeHTTP answers calls, except those with the body "odd".
func (s *Shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if body, _ := io.ReadAll(r.Body); string(body) == `"odd"` {
		w.WriteHeader(http.StatusInsufficientStorage)
	}
}

// sendCommands sends commands by the entrance. The Go client repeats them in its session for as
// long as a fault lasts.
func (s *Shop) sendCommands(ctx context.Context, r *rand.Rand) {
	session, c := s.adminClient(s.name, s.period().Nodes...), s.newCaller(r)
	defer session.Close()
	defer c.close()
	for pause(ctx, r, shopPause) {
		function := pick(r, []string{"sell", "sell", "refuse", "risky", "risky", "pay"})
		if s.config.Entrance == Native {
			s.command(ctx, session, function)
			continue
		}
		s.record(function, func() Reply {
			return c.send(s.config.Entrance, c.anywhere(), Request{Function: function}).Reply
		})
	}
}

// command sends a command by the Go client.
func (s *Shop) command(ctx context.Context, c *native.Client, function string, args ...any) {
	s.record(function, func() Reply {
		text, err := callText(ctx, c, core.RequestCommand, function, args...)
		if err != nil {
			return Reply{Outcome: Unknown, Text: err.Error()}
		}
		return Reply{Outcome: Done, Text: text}
	})
}

// run is command with a client of its own, while there is no fault.
func (s *Shop) run(times int, function string, args ...any) {
	c := s.adminClient(s.name, s.period().Nodes...)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for range times {
		s.command(ctx, c, function, args...)
	}
}

// failureCodes has the code with which each command of the script can fail.
var failureCodes = map[string]string{"refuse": "sold_out", "risky": "error"}

// record records the command that send sends. One that has run names its entry in its reply.
func (s *Shop) record(function string, send func() Reply) {
	call := &shopCall{Span: Span{Begin: time.Now()}, function: function}
	s.note(func(*History) { s.calls = append(s.calls, call) })
	reply := send()
	s.note(func(*History) {
		if reply.Outcome != Done {
			call.code = failureCodes[function]
		}
		if call.index = entryIn(reply.Text); call.index != 0 || reply.Outcome == Later {
			call.End = time.Now()
		}
	})
}

var entryText = regexp.MustCompile(`shop entry (\d+)`)

// entryIn returns the index that a text of the script names, or zero.
func entryIn(text string) core.Index {
	if found := entryText.FindStringSubmatch(text); found != nil {
		return core.Index(number(found[1]))
	}
	return 0
}

// report asks a random node or the gateway for @stats or @logs.
func (s *Shop) report(ctx context.Context, r *rand.Rand, query, argument string, into any) error {
	c := s.adminClient(s.name, pick(r, s.period().targets()))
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

// Settle waits until the present truth has lasted for SettleTime. The methods below are called
// after it, while there is no fault.
func (s *Shop) Settle() { time.Sleep(time.Until(s.period().Since.Add(SettleTime))) }

// Break pushes a version that crashes.
func (s *Shop) Break() error {
	s.note(func(*History) { s.broken = append(s.broken, Span{Begin: time.Now()}) })
	return s.push(s.version + 2 - s.version%2)
}

// Crash calls a command of that version until it keeps crashing.
func (s *Shop) Crash() { s.run(crashStreak, "risky") }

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

// Stick makes a call that the service refuses for ever.
func (s *Shop) Stick() {
	s.note(func(*History) { s.stuck = append(s.stuck, Span{Begin: time.Now()}) })
	s.run(1, "pay", "odd")
}

// Unstick ends Stick: it finds the call, checks what calls list says about it, and drops it.
func (s *Shop) Unstick() error {
	type listed struct {
		ID, Body, Outcome string
		Attempts          int
	}
	var call listed
	err := insist(func() error {
		out, err := s.operateOn(context.Background(), "calls", "list", "--output", "json")
		for line := range strings.Lines(out) {
			call = listed{}
			if json.Unmarshal([]byte(line), &call) == nil && call.Body == `"odd"` && call.Outcome != "" {
				return nil
			}
		}
		return errors.Join(fmt.Errorf("calls list lacks an outcome of the call: %s", out), err)
	})
	if err != nil {
		return err
	}
	isRight := call.Outcome == refusedOutcome || s.wasUnreachable(call.Outcome)
	s.judge.Holds("listed calls", isRight && call.Attempts > 0, "calls list has %+v", call)
	err = s.operate(nil, "calls", "drop", call.ID)
	time.Sleep(ServiceTime) // the leader forgets the attempts once no other call is pending
	s.note(func(*History) { s.stuck[len(s.stuck)-1].End = time.Now() })
	return err
}
