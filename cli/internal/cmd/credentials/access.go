package credentials

import (
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func newAccess(env connect.Env) *cli.Command {
	set := func(op access.Op) action {
		return func(c *cli.Context, o connect.Options) error {
			return change(c.Context, o, access.Change{Op: op})
		}
	}
	return &cli.Command{
		Name: "access", Usage: "turn access control on and off",
		Description: "Turns access control on and off, on a running cluster.\n\n" +
			"  tidelock user add root --role admin\n  tidelock access enable",
		Subcommands: []*cli.Command{
			command(env, cli.Command{
				Name: "enable", Usage: "require credentials from all clients",
				Description: "Turns access control on. It needs a user with the role admin.\n\n" +
					"  tidelock access enable",
			}, set(access.Enable)),
			command(env, cli.Command{
				Name: "disable", Usage: "turn access control off",
				Description: "Turns access control off. Users and tokens are kept. It is refused if other\n" +
					"hosts reach a node, unless that has --insecure or requires client certificates.\n\n" +
					"  tidelock access disable --user root --password-file root.txt",
			}, set(access.Disable)),
			command(env, cli.Command{
				Name: "status", Usage: "print whether access control is on, and your user",
				Description: "Prints whether access control is on, and the user of your credentials.\n\n" +
					"  tidelock access status --token-file shop.token",
			}, printIdentity),
			{
				Name: "recover", Usage: "regain access without admin credentials", ArgsUsage: "DIR",
				Description: "Writes a token into the data directory of a node, which may be running.\n" +
					"For 15 minutes, that node accepts it as an admin token, also while it serves no\n" +
					"client because access control is off. Run it as the owner of DIR.\n\n" +
					"  tidelock access recover data/node1",
				Flags: []cli.Flag{program.OutputFlag()},
				Action: connect.LocalAction(1, func(c *cli.Context, asJSON bool) error {
					return writeRecoveryToken(connect.Options{Env: env, JSON: asJSON}, c.Args().First())
				}),
			},
		},
	}
}

type identity access.Identity

func printIdentity(c *cli.Context, o connect.Options) error {
	who, err := o.Identity(c.Context)
	who.Born, who.ClaimNames = 0, nil // not part of the output
	return o.Print(identity(who), err)
}

// Text implements connect.Result.
func (i identity) Text(w io.Writer) error {
	text := "off"
	if i.Enabled {
		text = fmt.Sprintf("on; user %s; roles: %s", i.User, listed(i.Grants))
	}
	_, err := fmt.Fprintln(w, "access control is", text)
	return err
}

// recovery is the result of recover in JSON.
type recovery struct {
	File  string `json:"file"`
	flags string // see connect.LocalNodeFlags
}

func writeRecoveryToken(o connect.Options, dir string) error {
	if _, _, err := datadir.OriginOf(dir); err != nil {
		return err
	}
	path, err := nodedir.WriteRecoveryToken(vfs.OS(), dir, time.Now().UnixNano())
	return o.Print(recovery{path, connect.LocalNodeFlags(o.Files)}, err)
}

// Text implements connect.Result.
func (r recovery) Text(w io.Writer) error {
	way := "--token-file " + quote.Path(r.File) + " --endpoints ADDRESS_OF_THIS_NODE" + r.flags
	tls := ""
	if r.flags == "" {
		tls = "If the node has TLS, add --tls.ca CA_FILE to each command.\n"
	}
	_, err := quote.Fprintf(w, "wrote %[1]s, which this node accepts for %.0[2]f minutes or until "+
		"the file is removed. To set a password:\n  tidelock user password NAME %[3]s\n"+
		"Or, if access control is off, add an admin unless there is one, and turn it on:\n"+
		"  tidelock user add admin --role admin %[3]s\n  tidelock access enable %[3]s\n%[4]s",
		r.File, nodedir.RecoveryTokenTime.Minutes(), way, tls)
	return err
}
