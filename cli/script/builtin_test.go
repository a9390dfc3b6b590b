package script

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
)

func TestPushIsRefusedForAFunctionOfANewerLanguage(t *testing.T) {
	for body, want := range map[string]exit.Code{
		"return json.keep_nulls(v)":                     exit.Refused,
		"return json.keep_nulls and json.keep_nulls(v)": exit.OK,
		"return json.in_no_version(v)":                  exit.OK, // it only gets a warning
	} {
		cluster := cluster(nil, false)
		cluster.Nodes["127.0.0.1:8101"].Groups[0].FeatureLevel = core.FeatureLevel6
		got := cluster.Run(t, New, "", "script", "push",
			script(t, `return { name = "kv", version = 2, commands = { f = function(v) `+body+` end } }`))
		namesRemedy := strings.Contains(got.Out+got.Err, "cluster upgrade must run first")
		if got.Code != want || namesRemedy != (want == exit.Refused) {
			t.Errorf("%s: got %+v, want the code %d", body, got, want)
		}
	}
}
