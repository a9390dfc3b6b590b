package credentials

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// maxDays bounds the validity of a certificate.
const maxDays = 36500

// The patterns of names. They are compiled where they are used, because that takes milliseconds,
// which every command would pay at its start.
const (
	userPattern = `^[\pL\pN_][\pL\pN_.@+-]{0,63}$`
	hostPattern = `^(\*\.)?[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63}){0,15}$`
	nodePattern = `^node-[0-9]+$`
)

// sharedFiles is the name of the files of the certificate that all nodes share.
const sharedFiles = "node"

// options are the options of all subcommands.
type options struct {
	dir   string
	days  int
	hosts string
	args  []string

	isShared bool
}

// NewCerts returns the command that makes a certificate authority for development, and the
// certificates of nodes, gateways and clients.
func NewCerts(s program.Streams) *cli.Command {
	hosts := func() []cli.Flag {
		return []cli.Flag{&cli.StringFlag{
			Name: "hosts", DefaultText: "unchanged on renewal",
			Usage: "`LIST` of the names and IP addresses that clients use, besides localhost",
		}}
	}
	return &cli.Command{
		Name: "certs", Usage: "create a CA and TLS certificates",
		Description: "Writes certificates and keys to a directory. Repeating a command renews the\n" +
			"certificate and keeps its key. Running nodes use the new file without a restart.\n\n" +
			"  tidelock certs init\n" +
			"  tidelock certs node --shared --hosts 'db.example.org,*.db.example.org'\n" +
			"  tidelock certs node 4 --hosts d.example.org,10.0.0.4\n" +
			"  tidelock certs client ann",
		Subcommands: []*cli.Command{
			certsCommand(s, 3650, options.authority, &cli.Command{
				Name: "init", Usage: "create the CA: ca.pem and ca.key",
				Description: "Anyone who has ca.key can act as any node or user; nodes do not need it.\n\n" +
					"  tidelock certs init --dir certs",
			}),
			certsCommand(s, 365, options.nodes, &cli.Command{
				Name: "node", ArgsUsage: "[ID…]",
				Usage: "create node.pem and node.key for all nodes, or node-ID.pem and node-ID.key",
				Flags: append(hosts(), &cli.BoolFlag{
					Name: "shared", Usage: "create one certificate for all nodes, instead of one for each ID",
				}),
				Description: "The certificate identifies a node to its peers and to its clients.\n\n" +
					"  tidelock certs node --shared --hosts 'db.example.org,*.db.example.org'\n" +
					"  tidelock certs node 1 --hosts a.example.org,10.0.0.1",
			}),
			certsCommand(s, 365, options.clients, &cli.Command{
				Name: "client", ArgsUsage: "NAME…", Usage: "create client-NAME.pem and client-NAME.key",
				Description: "The certificate identifies the user NAME, and never a node.\n\n" +
					"  tidelock certs client ann --days 90",
			}),
			certsCommand(s, 365, options.gateway, &cli.Command{
				Name: "gateway", Usage: "create gateway.pem and gateway.key", Flags: hosts(),
				Description: "The certificate identifies a gateway to its clients.\n\n" +
					"  tidelock certs gateway --hosts api.example.org",
			}),
		},
	}
}

// certsCommand completes a subcommand whose certificates are valid for days by default.
func certsCommand(
	s program.Streams, days int, run func(options) ([]issued, error), cmd *cli.Command,
) *cli.Command {
	cmd.Flags = append(cmd.Flags,
		&cli.StringFlag{Name: "dir", Value: "certs", Usage: "`DIRECTORY` of certificates and keys"},
		&cli.IntFlag{Name: "days", Value: days,
			Usage: "`NUMBER` of days until the certificate expires"},
		program.OutputFlag())
	least, most := 0, 0
	if cmd.ArgsUsage != "" {
		most = connect.Any
	}
	if cmd.ArgsUsage != "" && !strings.HasPrefix(cmd.ArgsUsage, "[") {
		least = 1
	}
	cmd.Action = func(c *cli.Context) error {
		common, err := connect.ParseLocal(connect.Env{Streams: s}, c, least, most)
		if err != nil {
			return err
		}
		o := options{
			dir: c.String("dir"), days: c.Int("days"), hosts: args.List(c.String("hosts")),
			args: c.Args().Slice(), isShared: c.Bool("shared"),
		}
		if o.days < 1 || o.days > maxDays {
			return exit.Usagef("--days must be from 1 to %d, got %d", maxDays, o.days)
		}
		list, err := run(o)
		if err != nil {
			return err
		}
		if common.JSON {
			return connect.PrintJSON(s.Out, list)
		}
		for _, c := range list {
			_, err = quote.Fprintf(s.Out, "OK cert=%s key=%s expires=%s\n", c.Cert, c.Key, c.Expires)
		}
		return err
	}
	return cmd
}

func (o options) nodes() ([]issued, error) {
	switch {
	case o.isShared && len(o.args) > 0:
		return nil, exit.Usagef("certs node: --shared is for all nodes, and takes no ID, got %q",
			o.args[0])
	case o.isShared:
		return o.shared()
	case len(o.args) == 0:
		return nil, exit.Usagef("certs node: wrong number of arguments: got 0, want ID… or --shared")
	}
	var requests []request
	for word := range strings.SplitSeq(args.List(strings.Join(o.args, " ")), ",") {
		id, err := connect.ParseNode("certs node", word)
		if err != nil {
			return nil, err
		}
		r, err := o.server(secure.Name(id), secure.Name(id))
		if err != nil {
			return nil, err
		}
		r.template.ExtKeyUsage = append(r.template.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
		requests = append(requests, r)
	}
	return o.issue(requests...)
}

// shared issues the certificate of all nodes. It has no common name, which would name a user.
func (o options) shared() ([]issued, error) {
	r, err := o.server(sharedFiles, secure.SharedName)
	if err != nil {
		return nil, err
	}
	r.template.Subject = pkix.Name{Organization: []string{"Tidelock nodes"}}
	r.template.ExtKeyUsage = append(r.template.ExtKeyUsage, x509.ExtKeyUsageClientAuth)
	return o.issue(r)
}

func (o options) gateway() ([]issued, error) {
	r, err := o.server("gateway", "gateway")
	if err != nil {
		return nil, err
	}
	return o.issue(r)
}

func (o options) clients() ([]issued, error) {
	var requests []request
	userName := regexp.MustCompile(userPattern)
	for _, name := range o.args {
		if !userName.MatchString(name) {
			return nil, exit.Usagef("certs client: a name has 1 to 64 letters, digits and _.@+-, got %q",
				name)
		}
		if strings.EqualFold(name, secure.SharedName) {
			return nil, exit.Usagef("certs client: the name %s is reserved for certs node --shared", name)
		}
		requests = append(requests, request{"client-" + name, &x509.Certificate{
			Subject:     pkix.Name{CommonName: name},
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		}})
	}
	return o.issue(requests...)
}

// server returns the request for the certificate of a server with this name, in these files.
func (o options) server(files, name string) (request, error) {
	hosts := []string{name, "localhost", "127.0.0.1", "::1"}
	if o.hosts != "" {
		hosts = append(hosts, strings.Split(strings.ToLower(o.hosts), ",")...)
	} else {
		hosts = append(hosts, hostsOf(o.files(files).Cert)...)
	}
	slices.Sort(hosts)
	c := &x509.Certificate{
		Subject:     pkix.Name{CommonName: name},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	hostName, nodeName := regexp.MustCompile(hostPattern), regexp.MustCompile(nodePattern)
	for _, host := range slices.Compact(hosts) {
		switch ip := net.ParseIP(strings.Trim(host, "[]")); {
		case ip != nil:
			c.IPAddresses = append(c.IPAddresses, ip)
		case !hostName.MatchString(host):
			return request{}, exit.Usagef("--hosts: %q is neither a host name nor an IP address", host)
		case host == secure.SharedName && host != name:
			return request{}, exit.Usagef("--hosts: the name %s would let %s act as any node; it is "+
				"reserved for certs node --shared", host, name)
		case nodeName.MatchString(host) && host != name && name != secure.SharedName:
			return request{}, exit.Usagef("--hosts: the name %s would let %s act as that node", host, name)
		default:
			c.DNSNames = append(c.DNSNames, host)
		}
	}
	return request{files, c}, nil
}
