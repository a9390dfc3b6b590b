package node

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestRuleThatMatchesNothingGetsAWarning(t *testing.T) {
	for rule, want := range map[string]string{
		"GET charges/{id}": "write *", "GET charges/:id/refunds": "write *", "GET <id>/": "write *",
		"POST /v1/charges": "repeats", "POST v1": "repeats", "GET api.test/v1/charges": "repeats",
		"*": "", "GET /": "", "GET charges/*/": "", "POST */messages:send": "", "GET v10/v1": "",
	} {
		var log strings.Builder
		warnOfIdleRules(server.Config{
			Log:      slog.New(slog.NewTextHandler(&log, nil)),
			Services: map[string]server.Service{"a": {URL: "https://api.test/v1/", Allow: []string{rule}}},
		})
		if got := log.String(); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", rule, got, want)
		}
	}
}
