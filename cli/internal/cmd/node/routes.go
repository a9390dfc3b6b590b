package node

import (
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// maxRate bounds each number of --routes.rate.
const maxRate = 1_000_000

// routeFlags are the flags of the port for routes, and the keys of the section [routes].
func routeFlags() []cli.Flag {
	return []cli.Flag{
		text("routes.listen", "", "closed", "`ADDRESS` to listen on for the routes of scripts"),
		text("routes.hosts", "", "all are for the machine default",
			"machines by host name: a `LIST` of host=machine"),
		text("routes.origins", "", "none", "CORS: a `LIST` of origins that may use routes, or *"),
		text("routes.proxies", "", "none", "`LIST` of networks whose X-Forwarded-For is believed"),
		text("routes.rate", "", "commands=500,queries=5000,host=300,webhooks=1000",
			"requests per second for routes: a `LIST` of name=number or name=off, or off"),
		args.Input(text("routes.tls.cert", "", "no TLS", "certificate `FILE` of the port for routes")),
		args.Input(text("routes.tls.key", "", "", "private key `FILE` of the certificate")),
		args.Input(text("routes.tls.ca", "", "none", "CA `FILE` for verifying clients of routes")),
		text("routes.tls.mode", "", "required", "TLS `MODE` for routes: required, mutual (mTLS) or "+
			"optional"),
	}
}

// webhookKeys returns the keys of the sections [webhook.NAME].
func webhookKeys() []configfile.Known {
	key := configfile.Text
	return configfile.Keys("webhook.*.",
		key("scheme"), args.Input(key("secret_file")), key("machines"), key("header"), key("prefix"),
		key("encoding"), key("id_header"),
	)
}

// routes returns the configuration of the port for routes.
func (s *settings) routes() (c server.Routes, err error) {
	c = server.Routes{
		Listen: args.Address(s.String("routes.listen")), Origins: items(s.String("routes.origins")),
		Proxies: items(s.String("routes.proxies")),
	}
	c.TLS.Cert, c.TLS.Key = s.String("routes.tls.cert"), s.String("routes.tls.key")
	c.TLS.CA = s.String("routes.tls.ca")
	c.TLS.Mode = secure.Mode(strings.ToLower(s.String("routes.tls.mode")))
	for _, item := range items(s.String("routes.hosts")) {
		host, machine, ok := strings.Cut(item, "=")
		if host = strings.ToLower(host); !ok || c.Hosts[host] != "" {
			return c, badFlag("routes.hosts", " must have host=machine, each host once, got %q", item)
		}
		if c.Hosts == nil {
			c.Hosts = map[string]string{}
		}
		c.Hosts[host] = machine
	}
	c.Rate, err = parseRate(s.String("routes.rate"))
	return c, err
}

func parseRate(list string) (r server.RouteRate, _ error) {
	if strings.EqualFold(list, "off") {
		return server.RouteRate{Commands: -1, Queries: -1, Host: -1, Webhooks: -1}, nil
	}
	fields := map[string]*int{
		"commands": &r.Commands, "queries": &r.Queries, "host": &r.Host, "webhooks": &r.Webhooks,
	}
	for _, item := range items(strings.ToLower(list)) {
		name, number, _ := strings.Cut(item, "=")
		n, err := strconv.Atoi(number)
		if number == "off" {
			n = -1
		}
		if fields[name] == nil || number != "off" && (err != nil || n < 1 || n > maxRate) {
			return r, badFlag("routes.rate", " must have commands, queries, host or webhooks, each with "+
				"=off or a number from 1 to %d, as in host=50; got %q", maxRate, item)
		}
		*fields[name] = n
	}
	return r, nil
}

// items returns the elements of a list.
func items(list string) []string {
	if list = args.List(list); list == "" {
		return nil
	}
	return strings.Split(list, ",")
}

// Webhooks returns the webhooks of a configuration file, and the names of its services.
func Webhooks(path string) (_ map[string]server.Webhook, services []string, _ error) {
	file, err := configfile.Read(path, fileKeys())
	if err != nil {
		return nil, nil, err
	}
	for _, setting := range file.Named {
		if setting.Kind == "service" && !slices.Contains(services, setting.Section) {
			services = append(services, setting.Section)
		}
	}
	return webhooksOf(file), services, nil
}

func webhooksOf(file *configfile.File) (all map[string]server.Webhook) {
	for _, setting := range file.Named {
		if setting.Kind != "webhook" {
			continue
		}
		if all == nil {
			all = map[string]server.Webhook{}
		}
		c := all[setting.Section]
		switch setting.Name {
		case "machines":
			c.Machines = items(setting.Value)
		case "scheme", "encoding":
			setting.Value = strings.ToLower(setting.Value)
			fallthrough
		default:
			*map[string]*string{
				"scheme": &c.Scheme, "secret_file": &c.SecretFile, "header": &c.Header,
				"prefix": &c.Prefix, "encoding": &c.Encoding, "id_header": &c.IDHeader,
			}[setting.Name] = setting.Value
		}
		all[setting.Section] = c
	}
	return all
}
