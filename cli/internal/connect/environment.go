package connect

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// Environment returns the environment of this process, changed so that a client started in it uses
// the same cluster, TLS, user and machine. c is the command that o was parsed from.
//
// If the flags of c override a connection that the environment names, the client gets that one
// instead, and no credentials or TLS settings of o except those that the environment has. A warning
// then names its cluster.
func (o Options) Environment(c *cli.Context) ([]string, error) {
	in, err := o.connectionOf(c)
	if err != nil {
		return nil, err
	}
	if program.Said(c, "endpoints") {
		in.Chosen = "" // a command that names the context gets the endpoints of that
	}
	if o.isChosen {
		in.Machine, in.MachineFrom = cmp.Or(o.OnMachine, core.DefaultMachine), o.machineFrom
	}
	in, err = callerEnvironment{o.Streams}.choose(c.Context, in)
	if err != nil { // the command gets the same error, unless it removes the cause
		quote.Fprintf(o.Err, "warning: the command uses the connection that its environment names, "+
			"not that of lock: %v\n", err)
		return changed(os.Environ(), map[string]string{machineVariable: in.Machine}), nil
	}
	return in.environment()
}

// MachineEnvironment returns the variables with which another process acts on the same machine.
func (o Options) MachineEnvironment() []string {
	if o.OnMachine == "" && !o.isChosen {
		return nil
	}
	return []string{machineVariable + "=" + cmp.Or(o.OnMachine, core.DefaultMachine)}
}

// connectionOf returns the connection of a command whose defaults are set, with its secrets and
// without its machine. Its paths are absolute: a command may change directory.
func (o Options) connectionOf(c *cli.Context) (in inherited, err error) {
	in = inherited{
		Context: o.who, origin: o.origin, Chosen: c.String("context"), Config: os.Getenv(configVariable),
	}
	if isGiven(c, "endpoints") {
		in.Endpoints = c.String("endpoints")
	}
	in.Cluster, in.ServerName = c.String("cluster"), c.String("tls.name")
	in.CA, in.Cert, in.Key = c.String("tls.ca"), c.String("tls.cert"), c.String("tls.key")
	in.TLS = c.Bool("tls") || in.CA+in.Cert+in.Key+in.ServerName != ""
	for _, path := range []*string{&in.CA, &in.Cert, &in.Key, &in.PasswordFile, &in.TokenFile} {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	return in, err
}

// environment returns the environment of this process with the connection added. It adds no
// variable of a credential, which a command would also send to a cluster that it names itself.
func (in inherited) environment() ([]string, error) {
	changes, values := map[string]string{machineVariable: in.Machine}, in.Flags()
	for _, flag := range []string{"tls.ca", "tls.cert", "tls.key", "password-file", "token-file"} {
		if name := variableOf(flag); os.Getenv(name) != "" && values[flag] != "" {
			changes[name] = values[flag] // the same file, by its absolute path
		}
	}
	in.Password, in.Token = "", ""
	if in.Machine == core.DefaultMachine {
		in.Machine = ""
	}
	text, err := json.Marshal(in)
	changes[program.LockConnection] = string(text)
	return changed(os.Environ(), changes), err
}

func variableOf(flag string) string {
	return "RAFT_" + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(flag))
}

// changed returns an environment with new values. An empty one removes the variable.
func changed(environment []string, values map[string]string) []string {
	environment = slices.DeleteFunc(environment, func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		_, isChanged := values[name]
		return isChanged
	})
	for name, value := range values {
		if value != "" {
			environment = append(environment, name+"="+value)
		}
	}
	return environment
}
