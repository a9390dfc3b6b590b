package reserved_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// TestFailuresOfRealMachines fails if a machine rewords a failure that its clients recognize.
func TestFailuresOfRealMachines(t *testing.T) {
	opened := func(m core.StateMachine, err error) core.StateMachine {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Close() })
		return m
	}
	oldKV := opened(scripting.New(scripting.KV(), scripting.Config{Language: 6}))
	newKV := opened(scripting.New(scripting.NewestKV(), scripting.Config{Language: 7}))
	other := opened(scripting.New(scripting.Source{Name: "other.lua", Text: []byte(`return {
		name = "other", version = 1,
		commands = {quote = function() fail("mine", "kv has no '@wait'") end}}`)},
		scripting.Config{Language: 6}))
	inGo := opened(gomachine.New(gomachine.Spec{Name: "stock", State: 7}))

	var index core.Index
	command := func(m core.StateMachine, name string, args ...any) error {
		index++
		results, err := m.Apply(nil, []core.Entry{
			{Position: core.Position{Term: 1, Index: index}, Kind: core.EntryCommand,
				Data: encode(t, name, args...)},
		})
		if err != nil {
			t.Fatal(err)
		}
		return errorOf(results[0])
	}
	query := func(m core.StateMachine, name string, args ...any) error {
		return errorOf(m.Query(encode(t, name, args...)))
	}
	put := string(encode(t, "put", "k", 1))
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"wait in language 6":   {command(other, reserved.Wait, put), "[wait]"},
		"names in language 6":  {command(other, byname.Name, "quote"), "[names]"},
		"poll in language 6":   {query(other, reserved.Poll, put, true, 0, ""), "[]"},
		"wait in language 7":   {command(newKV, reserved.Wait, put), "[]"},
		"poll in Go":           {query(inGo, reserved.Poll, put, true, 0, ""), "[script]"},
		"unknown query in Go":  {query(inGo, "list"), "[]"},
		"new command of kv":    {command(oldKV, "txn"), "[kv]"},
		"new query of kv":      {query(oldKV, "list"), "[kv]"},
		"kv on another script": {command(other, "txn"), "[]"},
		"a script's own text":  {command(other, "quote"), "[]"},
		"no failure":           {errors.New("kv has no '@wait'"), "[]"},
	} {
		var got []string
		for what, holds := range map[string]bool{
			"wait":   reserved.LacksCommand(c.err, reserved.Wait),
			"names":  reserved.LacksCommand(c.err, byname.Name),
			"script": reserved.NeedsScript(c.err),
			"kv":     reserved.NeedsNewerKV(c.err),
		} {
			if holds {
				got = append(got, what)
			}
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v for %v, want %s", name, got, c.err, c.want)
		}
	}
}

func encode(t *testing.T, name string, args ...any) []byte {
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func errorOf(r core.Result) error {
	if r.Failure == nil {
		return nil
	}
	return fmt.Errorf("call: %w", r.Failure)
}

func TestCutPlace(t *testing.T) {
	for _, c := range []struct{ message, place, rest string }{
		{"my dir/a_test.lua:7: wrong", "my dir/a_test.lua:7", "wrong"},
		{"lib/b.lua:12: two\nlines", "lib/b.lua:12", "two\nlines"},
		{"other dir/b.lua:12: wrong", "", "other dir/b.lua:12: wrong"},
		{"wrong", "", "wrong"},
	} {
		place, rest, ok := reserved.CutPlace(c.message, "my dir/a_test.lua")
		if place != c.place || rest != c.rest || ok != (c.place != "") {
			t.Errorf("%q: got %q, %q, %v; want %q, %q", c.message, place, rest, ok, c.place, c.rest)
		}
	}
}
