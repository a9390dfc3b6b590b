package node

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// serviceKeys returns the keys of the sections [service.NAME]. They are no flags, so that a URL
// with a secret appears neither in a list of processes nor in /v1/debug/config.
func serviceKeys() []configfile.Known {
	key := configfile.Text
	return configfile.Keys("service.*.",
		args.Data(key("url")), key("method"), key("encoding"), args.Input(key("headers_file")),
		args.Input(key("secret_file")), args.Input(key("ca_file")), key("timeout"),
		args.Data(key("allow")), key("headers"), key("machines"), key("parallel"), key("final"),
		key("keeps_keys"), key("rate"),
	)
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
		if err := setService(&c, setting.Name, setting.Value); err != nil {
			return nil, exit.Usagef("%s: %v, got %q", s.at(setting.Line), err, setting.Value)
		}
		all[setting.Section] = c
	}
	return all, nil
}

// setService sets a key of a service. The server checks the elements of lists.
func setService(c *server.Service, key, text string) (err error) {
	list := strings.Split(text, ",")
	for i := range list {
		list[i] = strings.TrimSpace(list[i])
	}
	switch key {
	case "timeout":
		if c.Timeout, err = time.ParseDuration(text); err != nil || c.Timeout <= 0 {
			return errors.New("timeout must be a time such as 30s")
		}
	case "keeps_keys":
		if c.KeepsKeys, err = time.ParseDuration(text); err != nil || c.KeepsKeys <= 0 {
			return errors.New("keeps_keys must be a time such as 1h or 48h")
		}
	case "parallel":
		if c.Parallel, err = strconv.Atoi(text); err != nil || c.Parallel <= 0 {
			return errors.New("parallel must be a number from 1 to 256")
		}
	case "rate":
		count, unit, _ := strings.Cut(text, "/")
		seconds := map[string]float64{"s": 1, "m": 60, "h": 3600}[strings.TrimSpace(unit)]
		n, err := strconv.Atoi(strings.TrimSpace(count))
		if err != nil || n <= 0 || seconds == 0 {
			return errors.New("rate must be requests a second, minute or hour, such as 25/s, 100/m or 5/h")
		}
		c.Rate = float64(n) / seconds
	case "final":
		c.Final = make([]int, len(list))
		for i := range list {
			if c.Final[i], err = strconv.Atoi(list[i]); err != nil {
				return errors.New("final must be statuses such as 409, 501")
			}
		}
	case "allow":
		c.Allow = list
	case "headers":
		c.Headers = list
	case "machines":
		c.Machines = list
	default:
		*map[string]*string{
			"url": &c.URL, "method": &c.Method, "encoding": &c.Encoding,
			"headers_file": &c.HeadersFile, "secret_file": &c.SecretFile, "ca_file": &c.CAFile,
		}[key] = text
	}
	return nil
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
