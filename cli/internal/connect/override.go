package connect

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// connectionFlags say where a cluster is and who asks it. Each has the variable of variableOf;
// password and token have only that.
var connectionFlags = []string{
	"context", "endpoints", "tls", "tls.ca", "tls.cert", "tls.key", "tls.name",
	"user", "password", "password-file", "token", "token-file",
}

// lockOptions are the options of lock, which it compares with the connection of its environment.
type lockOptions struct{ *Options }

// clusterVariable returns the variable that names a cluster, or nothing if there is none.
func clusterVariable(files program.Files) string {
	name := strings.TrimSpace(os.Getenv(variableOf("context")))
	switch {
	case os.Getenv(variableOf("endpoints")) != "":
		return variableOf("endpoints")
	case name == NoContext:
		return ""
	case name != "":
		return variableOf("context")
	case os.Getenv(configVariable) == "":
		return ""
	}
	if all, _ := ReadContexts(files.Contexts); all.Current != "" { // useOwnDefaults reports the error
		return ""
	}
	return configVariable
}

// withoutFlags returns the connection of a client that has this environment and no flags, and a
// function that connects with its TLS settings. It reads no secret: the file may be a pipe.
func (o lockOptions) withoutFlags(
	ctx context.Context, useDefaults func(*Options, *cli.Context) (core.Credentials, string, error),
) (in inherited, anonymous connector, err error) {
	silent := program.Streams{Out: io.Discard, Err: io.Discard, Files: o.Files}
	e := Env{Streams: silent, Connect: o.dial}
	command := &cli.Command{Flags: slices.DeleteFunc(Flags(), func(f cli.Flag) bool {
		return f.Names()[0] != "cluster" && !slices.Contains(connectionFlags, f.Names()[0])
	})}
	command.Action = func(c *cli.Context) error {
		bare := Options{Env: e}
		secrets, _, err := useDefaults(&bare, c)
		if err != nil {
			return err
		}
		anonymous = func(config client.Config) (Client, error) {
			if err := bare.parseTLS(c); err != nil {
				return nil, err
			}
			return bare.Connect(config)
		}
		bare.who = chooseCredentials(c, secrets)
		in, err = bare.connectionOf(c)
		in.MachineFrom = bare.machineFrom
		if in.MachineFrom == fromContext && in.Name != "" {
			all, _ := ReadContexts(e.Files.Contexts) // useDefaults has reported the error, if it matters
			in.Machine = all.ByName[in.Name].Machine
		} else {
			in.Machine = strings.TrimRight(os.Getenv(machineVariable), "\r\n")
		}
		return err
	}
	if err := program.Try(ctx, command, []string{"tidelock"}); err != nil {
		return in, nil, err
	}
	return in, anonymous, nil
}

// useNamedDefaults is useDefaults without the connection of an outer lock.
func useNamedDefaults(o *Options, c *cli.Context) (core.Credentials, string, error) {
	return o.useOwnDefaults(c, nil)
}

// withUserOf returns the connection of lock for a command whose environment names the same cluster.
// That keeps its secret and its certificate, and its machine unless lock has chosen one.
func (in inherited) withUserOf(own inherited) inherited {
	if own.hasSecret() && own.credentials() != in.credentials() {
		in.User, in.Password, in.PasswordFile = own.User, own.Password, own.PasswordFile
		in.Token, in.TokenFile, in.origin = own.Token, own.TokenFile, own.origin
	}
	if in.TLS && own.Cert != "" && own.Key != "" {
		in.Cert, in.Key = own.Cert, own.Key
	}
	if in.Machine == "" && own.Machine != "" {
		in.Machine, in.MachineFrom = own.Machine, own.MachineFrom
	}
	in.Chosen = cmp.Or(own.Chosen, in.Chosen)
	return in
}

// credentials returns only the user and the secrets of x.
func (x Context) credentials() Context {
	return Context{
		User: x.User, Password: x.Password, PasswordFile: x.PasswordFile,
		Token: x.Token, TokenFile: x.TokenFile,
	}
}

// hasSecret reports whether x has a token, or a user with a password.
func (x Context) hasSecret() bool {
	return x.Token+x.TokenFile != "" || x.User != "" && x.Password+x.PasswordFile != ""
}

// sharesSecret reports whether x has the secret of y, even for another user.
func (x Context) sharesSecret(y Context) bool {
	x.User = y.User
	return y.hasSecret() && x.credentials() == y.credentials()
}

// withholdSecret stops o from sending the secret that belongs to the cluster of a variable. o then
// has the credentials of its flags or of its --context, or none.
func (o lockOptions) withholdSecret(c *cli.Context, variable string) error {
	if o.Credentials == nil || program.Said(c, "token-file") || program.Said(c, "password-file") {
		return nil
	}
	var who Context
	if program.Said(c, "context") {
		all, _ := ReadContexts(o.Files.Contexts) // Parse has reported the error, if it matters
		who = all.ByName[c.String("context")].credentials()
	}
	connect := o.anonymous
	o.Connect, o.unbound, o.Credentials = connect, nil, nil
	if who.hasSecret() && (!program.Said(c, "user") || c.String("user") == who.User) {
		if err := o.sendCredentials(c, who); err != nil {
			return err
		}
	} else {
		o.Connect = func(config client.Config) (Client, error) {
			nodes, err := connect(config)
			return withheldClient{nodes, variable}, err
		}
	}
	if o.OnMachine != "" {
		*o.Options = o.OfMachine(o.OnMachine)
	}
	return nil
}

// withheldClient is a client that says in a refusal why it has sent no secret.
type withheldClient struct {
	Client
	variable string
}

func (w withheldClient) Do(ctx context.Context, r client.Request) (client.Reply, error) {
	reply, err := w.Client.Do(ctx, r)
	if core.IsDenied(err) {
		err = fmt.Errorf("%w; lock did not send the credentials that go with %s, as they may be for "+
			"another cluster; give lock --token-file, or --user and --password-file", err, w.variable)
	}
	return reply, err
}

// describe returns the cluster of a connection, for a message.
func (in inherited) describe() string {
	text := "the cluster at " + cmp.Or(in.Endpoints, defaultEndpoints)
	if in.Name != "" {
		text += " (context " + in.Name + ")"
	}
	if in.Machine != "" {
		text = "the machine " + in.Machine + " of " + text
	}
	return text
}
