package node

import (
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// serviceKeys are the keys of the sections [service.NAME]. They are no flags, so that a URL with a
// secret appears neither in a list of processes nor in /v1/debug/config.
var serviceKeys = []string{
	"service.*.url", "service.*.method", "service.*.encoding", "service.*.headers_file",
	"service.*.secret_file", "service.*.ca_file", "service.*.timeout",
}

// services returns the outside services of the file.
func (s *settings) services() (map[string]server.Service, error) {
	var all map[string]server.Service
	for _, setting := range s.file.Named {
		if setting.Kind != "service" {
			continue
		}
		if all == nil {
			all = map[string]server.Service{}
		}
		c := all[setting.Section]
		if setting.Name == "timeout" {
			var err error
			if c.Timeout, err = time.ParseDuration(setting.Value); err != nil || c.Timeout <= 0 {
				return nil, exit.Usagef("%s: timeout must be a time such as 30s, got %q",
					s.at(setting.Line), setting.Value)
			}
		} else {
			*map[string]*string{
				"url": &c.URL, "method": &c.Method, "encoding": &c.Encoding,
				"headers_file": &c.HeadersFile, "secret_file": &c.SecretFile, "ca_file": &c.CAFile,
			}[setting.Name] = setting.Value
		}
		all[setting.Section] = c
	}
	return all, nil
}

// named prints the sections that have a name of the user's choice.
func (p *printer) named() {
	last := ""
	for _, s := range p.file.Named {
		if section := fmt.Sprintf("\n[%s.%s]", s.Kind, s.Section); section != last {
			p.line(section, "")
			last = section
		}
		p.line(s.Name+" = "+configfile.Quote(s.Value), p.at(s.Line))
	}
}
