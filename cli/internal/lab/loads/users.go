package loads

import (
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// addUser adds a user who has a role for all machines, and returns a token that never expires.
func addUser(w *whole.World, name, role string) string {
	w.Must("user add", name, "--role", role, "--no-password")
	w.Must("role grant", name, role, "--on-machine *")
	return strings.TrimSpace(w.Must("token create", name, "--expires 0"))
}

// issuer is an issuer of tokens for end users, on a host of its own.
type issuer struct {
	*rules.Issuer
	serving sync.Once
}

// addUser gives all end users a role for all machines and topics.
func (i *issuer) addUser(w *whole.World, role string) {
	w.Must("user add", i.Name, "--role", role, "--on-machine * --every-end-user --no-password")
	w.Must("role grant", i.Name, role, "--on topic:* --on-machine * --every-end-user")
}

// configure adds the issuer to a node. It listens before the first node asks for its keys.
func (i *issuer) configure(w *whole.World, c *server.Config) {
	i.serving.Do(func() {
		w.Cleanup(w.Serve(i.Addr, i.Issuer))
		w.Allow("unlimited_users") // the loads test what holds without such limits
	})
	if c.Issuers == nil {
		c.Issuers = map[string]server.Issuer{}
	}
	c.Issuers[i.Name] = server.Issuer{URL: i.URL(), Audience: rules.IssuerAudience, Dial: c.DialAPI}
}
