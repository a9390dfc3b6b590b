package reserved_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestReportInExplainsANodeOfAnEarlierVersion(t *testing.T) {
	refusal := &core.Failure{Code: "unknown_query", Message: "shop has no '@stats'"}
	_, err := reserved.ReportIn(nil, refusal)
	want := "unknown_query: the node that has answered keeps no statistics of functions: that takes " +
		"a Lua machine"
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
