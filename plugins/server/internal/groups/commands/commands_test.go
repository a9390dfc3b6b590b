package commands

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// pollOf returns a poll in which node 1 leads. Each member is a word: the letters of its commands,
// or "-" if it is silent. A learner begins with "~".
func pollOf(text string) (p poll) {
	for i, word := range strings.Fields(text) {
		names, isLearner := strings.CutPrefix(word, "~")
		m := member{id: core.NodeID(i + 1), isVoter: !isLearner, isLeader: i == 0}
		if names != "-" {
			m.report = &report{true, strings.Split(names, "")}
		}
		p = append(p, m)
	}
	return p
}

func TestDecisions(t *testing.T) {
	waiting := core.CommandList{
		Number: 1, Enabled: []string{"a"}, Waiting: map[string][]core.NodeID{"b": {3}},
	}
	enabled := core.CommandList{Number: 1, Enabled: []string{"a", "b"}}
	suspended := pollOf("ab - a").decide(enabled)
	for name, c := range map[string]struct {
		before     core.CommandList
		poll, want string
	}{
		"founding":                        {core.CommandList{}, "ab ab ab", "[a b] map[]"},
		"founding without a voter":        {core.CommandList{}, "ab ab -", "[a b] map[]"},
		"founding with two versions":      {core.CommandList{}, "ab a -", "[a] map[b:[2]]"},
		"first node upgraded":             {waiting, "a ab a", "[a] map[b:[1 3]]"},
		"last node down":                  {waiting, "ab ab -", "[a] map[b:[3]]"},
		"only upgraded node down":         {waiting, "a - a", "[a] map[b:[1 2 3]]"},
		"upgrade given up":                {waiting, "a a a", "[a] map[]"},
		"running learner not upgraded":    {waiting, "ab ab ab ~a", "[a] map[b:[4]]"},
		"learner down":                    {waiting, "ab ab ab ~-", "[a b] map[]"},
		"voters down":                     {enabled, "ab - -", "[a b] map[]"},
		"follower taken back":             {enabled, "ab ab a", "[a] map[b:[3]]"},
		"voter stopped at a call":         {suspended, "ab ab -", "[a b] map[]"},
		"learner taken back":              {enabled, "ab ab - ~a", "[a b] map[]"},
		"leader taken back":               {enabled, "a ab ab", "[a] map[b:[1]]"},
		"needed voter taken back":         {enabled, "ab - a", "[a] map[b:[2 3]]"},
		"half of the voters taken back":   {enabled, "ab ab a a", "[a] map[b:[3 4]]"},
		"needed voter upgraded again":     {suspended, "ab - ab", "[a b] map[]"},
		"needed voter down again":         {suspended, "ab - -", "[a] map[b:[2 3]]"},
		"command removed from all voters": {enabled, "a a a", "[a] map[]"},
	} {
		next := pollOf(c.poll).decide(c.before)
		got := fmt.Sprintf("%v %v", next.Enabled, next.Waiting)
		if got != c.want || next.Number != c.before.Number+1 {
			t.Errorf("%s: got %s as number %d, want %s", name, got, next.Number, c.want)
		}
	}
}

func TestFirstListNeedsAMajority(t *testing.T) {
	for text, want := range map[string]bool{
		"a": true, "a a -": true, "a a a ~-": true, "a a - -": false, "a - - ~a ~a": false,
	} {
		if got := pollOf(text).hasMajority(); got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}

// letters is a machine whose calls are their own names.
type letters []string

func (l letters) Commands() []string           { return l }
func (letters) CommandName(call []byte) string { return string(call) }

func TestLeaderDelaysCallsThatMightStopIt(t *testing.T) {
	var applied *core.CommandList
	e, err := New(Config{Lister: letters{"a"}, Applied: func() *core.CommandList { return applied }})
	if err != nil {
		t.Fatal(err)
	}
	e.settled.Store(1)
	list := &core.CommandList{Number: 1, Enabled: []string{"a", "b"}}
	for name, c := range map[string]struct {
		applied *core.CommandList
		term    core.Term
		want    string
	}{
		"before the first list":     {nil, 2, "abc"},
		"beside an unlisted member": {nil, 1, ""},
		"with entries to apply":     {list, 2, "bc"},
		"up to date":                {list, 1, "b"},
	} {
		applied = c.applied
		q, got := engine.Proposal{Group: core.DefaultGroup, Term: c.term}, ""
		for _, call := range []string{"a", "b", "c"} {
			if e.Delays(&q, []byte(call)) {
				got += call
			}
		}
		if got != c.want {
			t.Errorf("%s: delays %q, want %q", name, got, c.want)
		}
	}
}

// passed records the requests that a gate passes on, and those that it answers as busy.
type passed struct {
	core.Service
	calls, busy string
}

func (p *passed) Submit(requests []core.Request) {
	for _, r := range requests {
		p.calls += string(r.Data)
	}
}

func (p *passed) Replied(token uint64, r core.Reply) {
	if errors.Is(r.Err, core.ErrBusy) {
		p.busy += string(rune(token))
	}
}

func TestGateDelaysOnlyOwnCommandsThatTheListLacks(t *testing.T) {
	list := &core.CommandList{Enabled: []string{"a"}, Waiting: map[string][]core.NodeID{"b": {2}}}
	own := letters{"a", "b", "c"}
	e, err := New(Config{Lister: own, Applied: func() *core.CommandList { return list }})
	if err != nil {
		t.Fatal(err)
	}
	p := new(passed)
	var requests []core.Request
	for _, name := range "cabccdc" {
		requests = append(requests, core.Request{
			Group: core.DefaultGroup, Data: []byte(string(name)), Caller: p, Token: uint64(name),
		})
	}
	e.Gate(p, func(r *core.Request) ([]byte, bool) { return r.Data, true }).Submit(requests)
	if p.calls != "abd" || p.busy != "cccc" {
		t.Errorf("passed %q and delayed %q, want abd and cccc", p.calls, p.busy)
	}
}

func TestInvalidNamesAreRefused(t *testing.T) {
	for _, name := range []string{"", "\xff", strings.Repeat("n", maxReportBytes)} {
		if _, err := New(Config{Lister: letters{name}}); err == nil {
			t.Errorf("%.9q was accepted", name)
		}
	}
}
