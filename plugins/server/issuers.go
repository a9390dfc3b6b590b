package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer"
)

// Issuer describes a party that signs the JSON Web Tokens of end users; see docs/operate/access.md.
// URL and Audience are required. Its other fields are Claims, KeysURL, CAFile, AcceptClientID and
// Dial.
type Issuer = issuer.Config

// openIssuers checks the issuers and reads their files. It returns nil if there are none.
func (c Config) openIssuers(clock core.Clock) (*issuer.Set, error) {
	if len(c.Issuers) == 0 {
		return nil, nil
	}
	s, err := issuer.New(c.Issuers, clock, c.Log)
	if err != nil {
		return nil, mismatch("Issuers", "%w", err)
	}
	return s, nil
}
