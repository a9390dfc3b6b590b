package guard

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestPurgeNeedsItsOwnRightAndIsRecorded(t *testing.T) {
	for data, want := range map[string][2]string{
		`{"from":1,"to":2}`:        {"log", ""},
		`{"purge":7}`:              {"purge", "log purge through 7"},
		`{"check":true,"PURGE":7}`: {"purge", "log purge through 7"},
	} {
		in, err := bareGuard().intentOf(&core.Request{Kind: core.RequestLog, Data: []byte(data)})
		operator := access.User{Grants: []access.Grant{{Role: access.Operate}}}
		if err != nil || [2]string{in.action.Name, in.note} != want ||
			operator.May(in.action) != (want[0] == "log") {
			t.Errorf("%s: got %+v, %v, want %q", data, in, err, want)
		}
	}
}

func TestAdminOfAMachineMayLookUpOnlyThatMachine(t *testing.T) {
	grant := access.Grant{Role: access.Admin, Machine: "shop"}
	admin := access.User{Grants: []access.Grant{grant}}
	for name, want := range map[string]bool{"shop": true, "bank": false, "": false} {
		data := directory.Encode(directory.Request{Verb: directory.List, Name: name})
		in, err := bareGuard().intentOf(&core.Request{Kind: core.RequestDirectory, Data: data})
		if got := admin.May(in.action) || admin.May(in.purge); err != nil || got != want {
			t.Errorf("%q: got %t, %v, want %t", name, got, err, want)
		}
	}
}
