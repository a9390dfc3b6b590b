package node

import (
	"context"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestCheckRefusesTheSectionsThatANodeRefuses(t *testing.T) {
	const hook = "[webhook.pay]\nscheme = stripe\n"
	ended, end := context.WithCancel(t.Context())
	end()
	for text, want := range map[string]string{
		"[webhook.pay]\nscheme = other":              "webhook pay: scheme must be",
		hook:                                         "secret_file is missing",
		hook + "secret_file = none":                  "no such file",
		hook + "secret_file = c.ini":                 "3 secrets",
		hook + "secret_file = c.ini\nmachines = A":   "machines:",
		"[service.pay]\nurl = ftp://a":               "service pay: url must",
		"[service.pay]\nurl = http://a\nallow = x":   "allow:",
		"[service.pay]\nurl = http://a\nca_file = x": "ca_file:",
		"[routes]\nhosts = a.test=A":                 "routes: hosts:",
		"[routes]\nlisten = :0\ntls.cert = x":        "both are required",
		"[routes]\nlisten = 127.0.0.1:65536":         "no port from 0 to 65535",
		"[routes]\nlisten = :8101":                   "routes need their own port",
		"[routes]\nlisten = 127.0.0.1:9001":          "routes need their own port",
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

func TestPrintHidesTheSecretsInTheURLOfAService(t *testing.T) {
	for url, want := range map[string]string{
		"https://a.test:8/v1/charges?a=1&b=2": "url = https://a.test:8/v1/charges?a=1&b=2 ",
		"https://a.test/hooks/T0hidden/x":     "# url = https://a.test/hooks/REDACTED/x ",
		"https://a.test/?v=2&key=hidden-key":  "# url = https://a.test/?v=2&key=REDACTED ",
		"https://a.test/?hidden":              "# url = https://a.test/?REDACTED ",
		"https://me:hidden@a.test":            "# url = https://REDACTED@a.test ",
		"a.test/hidden":                       "# url = REDACTED ",
	} {
		saved(t, "[service.pay]\nurl = "+url)
		out, _, said := runConfig("print c.ini --id 1")
		if !strings.Contains(out, "\n"+want) || strings.Contains(out+said, "hidden") {
			_, section, _ := strings.Cut(out, "[service.pay]")
			t.Errorf("%s: got %s%s, want %s", url, section, said, want)
		}
	}
}
