package node

import (
	"strings"
	"unicode"

	"github.com/tidelock-raft/tidelock/plugins/server"
)

// issuerKeys are the keys of the sections [issuer.NAME].
var issuerKeys = []string{
	"issuer.*.url", "issuer.*.audience", "issuer.*.claims", "issuer.*.keys_url", "issuer.*.ca_file",
}

// issuers returns the issuers of the file.
func (s *settings) issuers() (all map[string]server.Issuer) {
	for _, setting := range s.file.Named {
		if setting.Kind != "issuer" {
			continue
		}
		if all == nil {
			all = map[string]server.Issuer{}
		}
		c := all[setting.Section]
		if setting.Name == "claims" {
			c.Claims = strings.FieldsFunc(setting.Value,
				func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
		} else {
			*map[string]*string{
				"url": &c.URL, "audience": &c.Audience, "keys_url": &c.KeysURL, "ca_file": &c.CAFile,
			}[setting.Name] = setting.Value
		}
		all[setting.Section] = c
	}
	return all
}
