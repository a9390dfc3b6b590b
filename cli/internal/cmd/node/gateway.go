package node

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/config/tlsflags"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
)

// gatewayPrefix begins the settings of the section [gateway], which nodes skip.
const gatewayPrefix = "gateway."

// GatewayFlags returns the flags of a gateway. It shares the configuration file and the options of
// the APIs with the nodes.
func GatewayFlags() []cli.Flag {
	own := []cli.Flag{
		&cli.StringFlag{
			Name: "listen", Value: "127.0.0.1:8001", Usage: "`ADDRESS` to listen on for clients",
		},
		&cli.StringFlag{
			Name: "nodes", EnvVars: []string{"RAFT_ENDPOINTS"},
			Value: "127.0.0.1:8101,127.0.0.1:8102,127.0.0.1:8103",
			Usage: "API addresses of nodes: a `LIST` of host:port or id=host:port",
		},
		&cli.DurationFlag{
			Name: "drain-delay", Value: 5 * time.Second, EnvVars: variable("drain-delay"),
			Usage: "`TIME` to keep serving after SIGTERM while /readyz fails",
		},
	}
	shared := slices.DeleteFunc(Flags(), func(f cli.Flag) bool {
		name := f.Names()[0]
		return !strings.HasPrefix(name, "api.") && !slices.Contains([]string{
			"config", "api", "api-connections", "insecure", "trace-endpoint", "trace-ratio",
		}, name)
	})
	for _, f := range shared {
		if slices.Contains([]string{"config", "api", "api-connections"}, f.Names()[0]) {
			program.Flags("", f) // their headings are those of a node
		}
	}
	return slices.Concat(own, tlsflags.Client(), shared)
}

// ConfigureGateway sets the flags of a gateway that are not set yet from its configuration file,
// and returns the APIs that it serves. It logs the options that it does not use to c.App.ErrWriter.
func ConfigureGateway(c *cli.Context) (chosen []clients.API, err error) {
	log := slog.New(slog.NewTextHandler(c.App.ErrWriter, nil))
	if path := c.String("config"); path != "" {
		file, err := configfile.Read(path, fileKeys())
		if err == nil {
			err = applyGateway(c, file, log)
		}
		if err != nil {
			return nil, err
		}
	}
	warnOfIdlePlugins(c, log, plugins.API, apis(c))
	warnOfIdleTracing(c, log)
	for _, api := range apis(c) {
		chosen = append(chosen, clients.API(api))
	}
	return chosen, nil
}

// GatewayNeedsLogin applies clients.Exposure to the ports of a gateway that is configured.
func GatewayNeedsLogin(c *cli.Context, apis []clients.API) (bool, error) {
	ports := clients.Config{Listen: args.Address(c.String("listen")), APIs: apis}
	rule := clients.Exposure{Insecure: c.Bool("insecure")}
	needsLogin, err := rule.ClientsNeedLogin(ports, tlsflags.API(c))
	if e, ok := errors.AsType[*clients.ExposedError](err); ok {
		return false, exit.Usagef("other hosts reach %s, so TLS must be required there. Run tidelock "+
			"certs gateway, and set --api.tls.cert and --api.tls.key, without the mode optional; or let "+
			"any host use the gateway in plain text with --insecure", e.Address)
	}
	return needsLogin, ExitError(err)
}

func applyGateway(c *cli.Context, file *configfile.File, log *slog.Logger) error {
	values, err := gatewayValues(file)
	if err != nil {
		return err
	}
	if !c.IsSet("nodes") {
		addWayToNodes(c, values, file.Client())
	}
	for name, value := range values {
		if err == nil && !c.IsSet(name) {
			err = c.Set(name, value)
		}
	}
	flags := GatewayFlags()
	for _, s := range file.Settings {
		isIt := func(f cli.Flag) bool { return f.Names()[0] == s.Name }
		if s.Name != "listen" && slices.ContainsFunc(flags, isIt) && !c.IsSet(s.Name) {
			log.Warn("an option is used only by nodes; the gateway takes its own from [gateway]",
				"option", s.Name, "at", fmt.Sprintf("%s:%d", file.Path, s.Line))
		}
	}
	return err
}

// addWayToNodes adds the endpoints and the TLS of a file's nodes to the values of its section
// [gateway], which take precedence.
func addWayToNodes(c *cli.Context, values map[string]string, way configfile.Client) {
	if values["nodes"] == "" && len(way.Endpoints) > 0 {
		values["nodes"] = strings.Join(way.Endpoints, ",")
	}
	isSet := func(flag string) bool { return c.IsSet(flag) || values[flag] != "" }
	maps.Copy(values, way.TLSFlags(isSet))
}

// isSharedWithGateway reports whether a gateway takes a flag from the sections of the nodes: an
// option of an API, so that both serve alike, but not an address or a certificate.
func isSharedWithGateway(flag string) bool {
	parts := strings.Split(flag, ".")
	return len(parts) > 2 && parts[0] == string(plugins.API) && parts[1] != "tls" &&
		parts[2] != "listen" && parts[2] != "tls"
}

// gatewayValues returns the checked values that a file has for the flags of a gateway.
func gatewayValues(file *configfile.File) (values map[string]string, err error) {
	values = map[string]string{}
	for _, f := range GatewayFlags() {
		name := f.Names()[0]
		for _, s := range file.Settings {
			_, hasOwn := values[name]
			if s.Name == gatewayPrefix+name || s.Name == name && !hasOwn && isSharedWithGateway(name) {
				location := fmt.Sprintf("%s:%d: %s", file.Path, s.Line, name)
				if values[name], err = args.Value(f, location, s.Value); err != nil {
					return nil, err
				}
			}
		}
	}
	return values, nil
}

// fileKeys returns all keys that a configuration file may set.
func fileKeys() []configfile.Known {
	keys := slices.Concat(configfile.Keys("", Flags()...),
		configfile.Keys(gatewayPrefix, GatewayFlags()...), serviceKeys(), issuerKeys(), webhookKeys())
	return slices.DeleteFunc(keys, func(k configfile.Known) bool {
		return k.Flag.Names()[0] == "config"
	})
}
