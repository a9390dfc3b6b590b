package node

import (
	"strconv"
	"strings"
	"unicode"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// issuerKeys returns the keys of the sections [issuer.NAME]. Some issuers want an API key, which is
// a JWT, in keys_url.
func issuerKeys() []configfile.Known {
	key := configfile.Text
	return configfile.Keys("issuer.*.",
		key("url"), key("audience"), key("claims"), args.Data(key("keys_url")),
		args.Input(key("ca_file")), key("accept_client_id"),
	)
}

// issuers returns the issuers of the file.
func (s *settings) issuers() (all map[string]server.Issuer, err error) {
	for _, setting := range s.file.Named {
		if setting.Kind != "issuer" {
			continue
		}
		if all == nil {
			all = map[string]server.Issuer{}
		}
		c := all[setting.Section]
		switch setting.Name {
		case "claims":
			c.Claims = strings.FieldsFunc(setting.Value,
				func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
		case "accept_client_id":
			if c.AcceptClientID, err = strconv.ParseBool(setting.Value); err != nil {
				return nil, exit.Usagef("%s: accept_client_id must be true or false, got %q",
					s.at(setting.Line), setting.Value)
			}
		default:
			*map[string]*string{
				"url": &c.URL, "audience": &c.Audience, "keys_url": &c.KeysURL, "ca_file": &c.CAFile,
			}[setting.Name] = setting.Value
		}
		all[setting.Section] = c
	}
	return all, nil
}
