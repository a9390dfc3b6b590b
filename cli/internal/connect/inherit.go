package connect

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/args"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/core"
)

// origin is the context that has supplied defaults.
type origin struct {
	Name       string `json:"context,omitempty"`
	HasSecrets bool   `json:"has_secrets,omitempty"` // they are read from the file of contexts
}

// inherited is the connection that lock passes to its command, as JSON in program.LockConnection.
// It has no secrets. The variables of the flags would not do: they override a context, so a command
// that names another cluster would send it the credentials for this one.
type inherited struct {
	Context
	origin
	Chosen string `json:"chosen,omitempty"` // the value of --context

	MachineFrom machineSource `json:"machine_from,omitempty"`
}

// machineSource says what has chosen the machine. The command of lock gets the machine in
// machineVariable in every case, and that variable must not override more than its source did.
type machineSource string

const (
	fromContext  machineSource = ""
	fromFlag     machineSource = "flag"
	fromVariable machineSource = "variable"
)

// machineSourceOf returns the source of a command's machine. in is nil outside of lock.
func machineSourceOf(c *cli.Context, in *inherited) machineSource {
	switch name := os.Getenv(machineVariable); {
	case program.Said(c, args.OnMachine):
		return fromFlag
	case name == "":
		return fromContext
	case in != nil && name == cmp.Or(in.Machine, core.DefaultMachine):
		return in.MachineFrom
	}
	return fromVariable
}

// replaceMachine selects the machine of a context other than that of lock. A machine that lock got
// by its flag stays if the context names none.
func (o *Options) replaceMachine(c *cli.Context, to Context) error {
	if !hasMachineFlag(c) || program.Said(c, args.OnMachine) || !isGiven(c, args.OnMachine) ||
		o.machineFrom == fromVariable || o.machineFrom == fromFlag && to.Machine == "" {
		return nil
	}
	o.machineFrom = fromContext
	return c.Set(args.OnMachine, cmp.Or(to.Machine, core.DefaultMachine))
}

// readInherited returns nil if this process does not run under lock.
func readInherited() (in *inherited, err error) {
	if text := os.Getenv(program.LockConnection); text != "" {
		if err := json.Unmarshal([]byte(text), &in); err != nil {
			return nil, exit.Usagef("%s: %w", program.LockConnection, err)
		}
	}
	return in, nil
}

// appliesTo reports whether a command names no cluster, except by the variables that lock had too.
func (in inherited) appliesTo(c *cli.Context) bool {
	for flag, value := range map[string]string{"context": in.Chosen, "endpoints": in.Endpoints} {
		if program.Said(c, flag) || isGiven(c, flag) && c.String(flag) != value {
			return false
		}
	}
	return true
}

func (o *Options) useInherited(c *cli.Context, in inherited) (core.Credentials, error) {
	if in.HasSecrets {
		all, err := ReadContexts(o.Files.Contexts)
		if err != nil {
			return core.Credentials{}, err
		}
		saved, err := all.Find(in.Name)
		if err != nil {
			return core.Credentials{}, err
		}
		in.Password = saved.Password
		if in.User == "" {
			in.Password, in.Token = "", saved.Token
		}
	}
	return o.useContext(c, in.Name, in.Context)
}

// Environment returns the environment of this process, changed so that a client started in it uses
// the same cluster, TLS, user and machine. c is the command that o was parsed from.
func (o Options) Environment(c *cli.Context) ([]string, error) {
	in, err := o.bequest(c)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	changes := map[string]string{program.LockConnection: string(text)}
	for _, variable := range o.MachineEnvironment() {
		name, value, _ := strings.Cut(variable, "=")
		changes[name] = value
	}
	// Variables would override the connection, so each group that has one gets the values in use.
	values := in.Flags()
	values["context"] = in.Chosen
	if o.Credentials != nil && os.Getenv("RAFT_TOKEN") != "" && in.TokenFile == "" {
		values["token"] = o.Credentials.Token
	}
	if o.Credentials != nil && os.Getenv("RAFT_PASSWORD") != "" && in.PasswordFile == "" {
		values["password"] = o.Credentials.Password
	}
	for _, group := range [][]string{
		{"context"}, {"endpoints"}, {"tls", "tls.ca", "tls.cert", "tls.key", "tls.name"},
		{"user", "password", "password-file", "token", "token-file"},
	} {
		if slices.ContainsFunc(group, func(f string) bool { return os.Getenv(variableOf(f)) != "" }) {
			for _, flag := range group {
				changes[variableOf(flag)] = values[flag]
			}
		}
	}
	return changed(os.Environ(), changes), nil
}

// MachineEnvironment returns the variables with which another process acts on the same machine.
func (o Options) MachineEnvironment() []string {
	if o.OnMachine == "" && !o.isChosen {
		return nil
	}
	return []string{machineVariable + "=" + cmp.Or(o.OnMachine, core.DefaultMachine)}
}

// bequest returns the connection in use. Its paths are absolute: a command may change directory.
func (o Options) bequest(c *cli.Context) (in inherited, err error) {
	in = inherited{origin: o.origin, Chosen: c.String("context"), Context: Context{
		Cluster: c.String("cluster"), Machine: o.OnMachine, TLS: o.TLS != nil, CA: c.String("tls.ca"),
		Cert: c.String("tls.cert"), Key: c.String("tls.key"), ServerName: c.String("tls.name"),
	}}
	in.MachineFrom = o.machineFrom
	if !o.isGuessed {
		in.Endpoints = c.String("endpoints")
	}
	if o.Credentials != nil && o.Credentials.Token != "" {
		in.TokenFile = c.String("token-file")
	} else {
		in.User, in.PasswordFile = c.String("user"), c.String("password-file")
	}
	for _, path := range []*string{&in.CA, &in.Cert, &in.Key, &in.PasswordFile, &in.TokenFile} {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	return in, err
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
