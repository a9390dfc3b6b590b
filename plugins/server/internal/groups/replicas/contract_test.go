package replicas

import (
	"reflect"
	"testing"

	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

// TestLuaMachineHasTheContractThatTheCompilerChecks fails if an interface is resolved and not
// listed in luaContract, or listed and not resolved.
func TestLuaMachineHasTheContractThatTheCompilerChecks(t *testing.T) {
	m := new(scripting.Machine)
	want, wantScript := luaContract(m)
	got, listed := reflect.ValueOf(*session.ContractOf(m)), reflect.ValueOf(want)
	for f, v := range got.Fields() {
		if isListed := !listed.Field(f.Index[0]).IsNil(); v.IsNil() == isListed {
			t.Errorf("%s: resolved is %v, listed is %v", f.Name, !v.IsNil(), isListed)
		}
	}
	if got := ScriptOf(m); got != wantScript {
		t.Errorf("got %+v, want %+v", got, wantScript)
	}
}

// TestBuiltInMachinesImplementEveryInterface finds a field that ContractOf does not set, or whose
// methods no machine has.
func TestBuiltInMachinesImplementEveryInterface(t *testing.T) {
	m, err := gomachine.New(gomachine.Spec{Name: "empty", State: 0})
	if err != nil {
		t.Fatal(err)
	}
	inGo := reflect.ValueOf(*session.ContractOf(m))
	for f, v := range reflect.ValueOf(*session.ContractOf(new(scripting.Machine))).Fields() {
		if v.IsNil() && inGo.Field(f.Index[0]).IsNil() {
			t.Errorf("no built-in machine is a %s", f.Name)
		}
	}
}
