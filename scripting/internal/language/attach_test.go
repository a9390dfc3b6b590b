package language

import (
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// TestAttachDefinesAllThatNeedsNoState fails for a new global of scripts until it is in
// defineStateless, or listed here and in the manual as one that test files lack.
func TestAttachDefinesAllThatNeedsNoState(t *testing.T) {
	globals := func(vm *lua.VM) (names []string) {
		for _, key := range reflect.ValueOf(vm).Elem().FieldByName("libraries").MapKeys() {
			names = append(names, key.String())
		}
		return names
	}
	rules := lua.RulesOf(8)
	s, attached := newInterpreter(rules), rules.New(lua.DefaultLimits())
	s.defineLibrary(nil)
	Attach(attached, nil)
	// Package luatest has its own print.
	got := append(globals(attached), "ctx", "emit", "print", "service", "state", "timer", "wait")
	want := globals(s.vm)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("with those that need state, Attach defines\n%q, want\n%q", got, want)
	}
}
