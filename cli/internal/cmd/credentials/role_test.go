package credentials

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestGrantWarnsOfALikelyMistake(t *testing.T) {
	f := &connecttest.Fleet{
		Adjust: func(_ string, s *core.NodeStatus) { s.Issuers = []core.IssuerStatus{{Name: "app"}} },
		Around: func(_, call string, do func() error) error {
			if call == "directory" {
				return do()
			}
			return nil
		},
	}
	f.Add(t, "model", "", `return { name = "a", version = 1, commands = { c = function() end } }`,
		directory.Ready)
	for words, want := range map[string]string{
		"grant app write --on-machine t-{org}":                "",
		"grant app write --on-machine t-1":                    "there is no machine t-1",
		"grant app write --on-machine model":                  "",
		"grant ann write --on-machine t-*":                    "",
		"grant ann write --on-machine t-{org}":                "has no [issuer.ann]",
		"revoke app write --on-machine t-*":                   "",
		"grant ann provision --on-machine t-* --like modle":   "there is no machine modle",
		"grant ann provision --on-machine t-* --like model":   "",
		"grant ann provision --on-machine t-* --like default": "",
		"revoke ann provision --on-machine t-* --like modle":  "",
	} {
		got := f.Run(t.Context(), newRole, strings.Fields("role "+words)...)
		if got.Code != exit.OK || !strings.Contains(got.Err, want) || want == "" && got.Err != "" {
			t.Errorf("%s: got %+v, want %q", words, got, want)
		}
	}
}
