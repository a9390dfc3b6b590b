package connect

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// connectionFlags say where a cluster is and who asks it. Each has the variable of variableOf;
// password and token have only that.
var connectionFlags = []string{
	"context", "endpoints", "tls", "tls.ca", "tls.cert", "tls.key", "tls.name",
	"user", "password", "password-file", "token", "token-file",
}

// callerEnvironment is the variables of this process, and the files that they refer to.
type callerEnvironment struct{ program.Streams }

// choose returns the connection for the command of lock: that of lock, unless its flags override
// what the environment names. After an error it returns that of lock.
func (e callerEnvironment) choose(ctx context.Context, lock inherited) (inherited, error) {
	variables := e.connectionVariables()
	if len(variables) == 0 {
		return lock, nil
	}
	named, err := e.withoutFlags(ctx, e.useNamedDefaults)
	if err != nil {
		return lock, err
	}
	if e.namesCluster() {
		named.Endpoints = cmp.Or(named.Endpoints, defaultEndpoints)
	}
	if !lock.overrides(named.Context) {
		lock.Chosen = cmp.Or(named.Chosen, lock.Chosen)
		if os.Getenv(variableOf("endpoints")) != "" {
			lock.Endpoints = named.Endpoints // in the spelling that appliesTo compares
		}
		return lock, nil
	}
	own, err := e.withoutFlags(ctx, (*Options).useDefaults)
	if err != nil {
		return lock, err
	}
	own.Machine, own.MachineFrom = machineBeside(lock, own)
	quote.Fprintf(e.Err, "warning: because of %s, the command uses %s, not the connection of lock\n",
		strings.Join(variables, ", "), own.describe())
	return own, nil
}

// connectionVariables lists the variables by which the environment names a connection.
func (e callerEnvironment) connectionVariables() (names []string) {
	for _, flag := range connectionFlags {
		if name := variableOf(flag); os.Getenv(name) != "" {
			names = append(names, name)
		}
	}
	if e.usesConfigVariable() {
		names = append(names, configVariable)
	}
	return names
}

// usesConfigVariable reports whether RAFT_CONFIG is set, and no current context comes before it.
func (e callerEnvironment) usesConfigVariable() bool {
	if os.Getenv(configVariable) == "" {
		return false
	}
	all, _ := ReadContexts(e.Files.Contexts) // useOwnDefaults reports the error
	return all.Current == ""
}

// namesCluster reports whether a variable says where the cluster is.
func (e callerEnvironment) namesCluster() bool {
	return os.Getenv(variableOf("context")) != "" || os.Getenv(variableOf("endpoints")) != "" ||
		e.usesConfigVariable()
}

// useNamedDefaults is useDefaults with only the context or the file that a variable names.
func (e callerEnvironment) useNamedDefaults(
	o *Options, c *cli.Context,
) (core.Credentials, string, error) {
	if !e.namesCluster() {
		return core.Credentials{}, "", nil
	}
	return o.useOwnDefaults(c, nil)
}

// withoutFlags returns the connection of a client that has this environment and no flags, with the
// machine of its context. It reads no file with a secret, which may be a pipe.
func (e callerEnvironment) withoutFlags(
	ctx context.Context, useDefaults func(*Options, *cli.Context) (core.Credentials, string, error),
) (in inherited, err error) {
	var report strings.Builder
	streams := program.Streams{Out: io.Discard, Err: &report, Files: e.Files}
	client := &cli.Command{Flags: slices.DeleteFunc(Flags(), func(f cli.Flag) bool {
		return f.Names()[0] != "cluster" && !slices.Contains(connectionFlags, f.Names()[0])
	})}
	client.Action = func(c *cli.Context) error {
		bare := Options{Env: Env{Streams: streams}}
		secrets, _, err := useDefaults(&bare, c)
		if err != nil {
			return err
		}
		bare.who = chooseCredentials(c, secrets)
		in, err = bare.connectionOf(c)
		all, _ := ReadContexts(e.Files.Contexts) // useDefaults has reported the error, if it matters
		in.Machine, in.MachineFrom = all.ByName[in.Name].Machine, bare.machineFrom
		return err
	}
	if program.Run(ctx, streams, client, []string{"raft-client"}) != exit.OK {
		first, _, _ := strings.Cut(report.String(), "\n")
		return in, errors.New(strings.TrimPrefix(first, "raft-client: "))
	}
	return in, nil
}

// overrides reports whether x differs from a setting that named has. A machine that x has chosen
// does not count, because the token of a lock is valid only on that machine.
func (x Context) overrides(named Context) bool {
	differs := func(own, named string) bool { return named != "" && named != own }
	return named.Endpoints != "" && !slices.Equal(x.addresses(), named.addresses()) ||
		differs(x.Cluster, named.Cluster) ||
		x.Machine == "" && differs(core.DefaultMachine, named.Machine) ||
		x.TLS != named.TLS && (named.TLS || os.Getenv(variableOf("tls")) != "") ||
		differs(x.CA, named.CA) || differs(x.ServerName, named.ServerName) ||
		differs(x.Cert, named.Cert) || differs(x.Key, named.Key) ||
		differs(x.User, named.User) ||
		differs(x.Password, named.Password) || differs(x.PasswordFile, named.PasswordFile) ||
		differs(x.Token, named.Token) || differs(x.TokenFile, named.TokenFile)
}

// addresses returns the sorted addresses of the endpoints, or none if they are invalid.
func (x Context) addresses() (addresses []string) {
	endpoints, _ := ParseEndpoints(cmp.Or(x.Endpoints, defaultEndpoints))
	for _, e := range endpoints {
		addresses = append(addresses, e.Address)
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

// sharesNode reports whether two connections are known to lead to the same cluster.
func (x Context) sharesNode(y Context) bool {
	others := y.addresses()
	return (x.Cluster == y.Cluster || x.Cluster == "" || y.Cluster == "") &&
		slices.ContainsFunc(x.addresses(), func(a string) bool { return slices.Contains(others, a) })
}

// machineBeside returns the machine for a command that has its own connection. On another cluster,
// it is the one that the command would get by naming that context or those endpoints itself.
func machineBeside(lock, own inherited) (string, machineSource) {
	switch {
	case lock.Machine != "" && lock.sharesNode(own.Context):
	case own.MachineFrom == fromVariable:
		return strings.TrimRight(os.Getenv(machineVariable), "\r\n"), fromVariable
	case own.Machine != "", own.Name != "" && lock.MachineFrom != fromFlag:
		return own.Machine, fromContext
	}
	return lock.Machine, lock.MachineFrom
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
