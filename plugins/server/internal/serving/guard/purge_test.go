package guard

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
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
