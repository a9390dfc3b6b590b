package discovery

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestWhyUnlisted(t *testing.T) {
	resolve := func(_ context.Context, host string) ([]string, error) {
		known := map[string][]string{"a": {"203.0.113.1"}, "debian": {"127.0.1.1"}}
		if ips := known[host]; ips != nil {
			return ips, nil
		}
		return nil, errors.New("no such host")
	}
	const listed, unlisted = "", "is not among"
	for _, c := range []struct {
		own, named  string
		hasAnswered bool
		want        string
	}{
		{"203.0.113.1:9000", "203.0.113.2:9000 203.0.113.1:9000", false, listed},
		{"a:9000", "203.0.113.1:9000", false, listed},
		{"127.0.0.1:9000", "localhost:9000", false, listed},
		{"[2001:db8::1]:9000", "[2001:DB8:0::1]:9000", false, listed},
		{"debian:9000", "203.0.113.1:9000", true, listed},
		{"debian:9000", "203.0.113.1:9000", false, unlisted},
		{"a:9000", "203.0.113.2:9000", false, unlisted},
		{"a:9100", "203.0.113.1:9000", false, unlisted},
		{"b:9000", "203.0.113.1:9000", false, "does not resolve"},
	} {
		a := &Agent{
			config: Config{Address: c.own}, process: 1,
			client: newClient(Network{Resolve: resolve, Timeout: time.Minute}),
		}
		s := &survey{named: strings.Fields(c.named), nodes: []*node{
			{description: &description{Process: 1}, isUnderName: c.hasAnswered},
		}}
		got := a.whyUnlisted(t.Context(), s)
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s among %s: got %q, want %q", c.own, c.named, got, c.want)
		}
		a.client.close()
	}
}
