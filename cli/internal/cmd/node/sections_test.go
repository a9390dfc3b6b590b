package node

import (
	"context"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestCheckRefusesTheSectionsThatANodeRefuses(t *testing.T) {
	const hook = "[webhook.pay]\nscheme = stripe\n"
	ended, end := context.WithCancel(t.Context())
	end()
	for text, want := range map[string]string{
		"[webhook.pay]\nscheme = other":                  "webhook pay: scheme must be",
		hook:                                             "secret_file is missing",
		hook + "secret_file = none":                      "no such file",
		hook + "secret_file = c.ini":                     "3 secrets",
		hook + "secret_file = c.ini\nmachines = A":       "machines:",
		"[service.pay]\nurl = ftp://a":                   "service pay: url must",
		"[service.pay]\nurl = http://a\nallow = x":       "allow:",
		"[service.pay]\nurl = http://a\nkeeps_keys = 9s": "keeps_keys is 9s, want 1m to 168h",
		"[service.pay]\nurl = http://a\nca_file = x":     "ca_file:",
		"[routes]\nhosts = a.test=A":                     "routes: hosts:",
		"[routes]\nlisten = :0\ntls.cert = x":            "both are required",
		"[routes]\nlisten = 127.0.0.1:65536":             "no port from 0 to 65535",
		"[routes]\nlisten = :8101":                       "routes need their own port",
		"[routes]\nlisten = 127.0.0.1:9001":              "routes need their own port",
	} {
		saved(t, text)
		if _, code, said := runConfig("check c.ini --id 1"); code != exit.Usage ||
			!strings.Contains(said, want) {
			t.Fatalf("%q: got %d, %s; want %s", text, code, said, want)
		}
		config, _, _ := run(t, "--id 1 --config c.ini")
		if err := server.Run(ended, config); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: a node ends with %v, want %s", text, err, want)
		}
	}
}
