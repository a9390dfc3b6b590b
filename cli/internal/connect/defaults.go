package connect

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// useDefaults sets the flags that neither the command line nor the environment sets, from the first
// of these that applies:
//
//  1. the connection of the lock that this process runs under, unless it was sent elsewhere;
//  2. the context that --context names;
//  3. nothing, if there are --endpoints: the secrets of a context are not for another cluster;
//  4. the current context;
//  5. the configuration file of a node on this host, and the token that init has left beside it.
//
// It returns the secrets of the context, and a name for the source, which is empty without one.
func (o *Options) useDefaults(c *cli.Context) (secrets core.Credentials, source string, err error) {
	in, err := readInherited()
	if err != nil {
		return secrets, "", err
	}
	o.machineFrom = machineSourceOf(c, in)
	if in != nil && in.appliesTo(c, o.Files) {
		secrets, err = o.useInherited(c, *in)
		return secrets, "the connection of lock", err
	}
	return o.useOwnDefaults(c, in)
}

// useOwnDefaults is useDefaults from its second source on. in is nil outside of lock.
func (o *Options) useOwnDefaults(
	c *cli.Context, in *inherited,
) (secrets core.Credentials, source string, err error) {
	name, hasEndpoints := c.String("context"), isGiven(c, "endpoints")
	if name == NoContext {
		return secrets, "", o.replaceMachine(c, Context{})
	}
	if name == "" && hasEndpoints {
		return secrets, "", o.checkSkippedContext(c)
	}
	all, err := ReadContexts(o.Files.Contexts)
	if err != nil {
		return secrets, "", err
	}
	var from Context
	if name = cmp.Or(name, all.Current); name == "" {
		source = o.Files.Node
		from, err = o.localNode(c)
		from.TokenFile = o.localToken(c, from)
	} else {
		source = "context " + name
		if from, err = all.Find(name); err == nil {
			err = from.check(name)
		}
	}
	if err != nil {
		return secrets, "", err
	}
	if in != nil && name != in.Name {
		if err := o.replaceMachine(c, from); err != nil {
			return secrets, "", err
		}
	}
	if from == (Context{}) {
		return secrets, "", nil
	}
	if program.Said(c, "context") && !program.Said(c, "endpoints") && from.Endpoints != "" {
		err = c.Set("endpoints", from.Endpoints) // RAFT_ENDPOINTS may be those of another cluster
	}
	secrets, setErr := o.useContext(c, name, from)
	return secrets, source, errors.Join(err, setErr)
}

// useContext sets the flags that are not given, and returns the secrets that go with them.
func (o *Options) useContext(
	c *cli.Context, name string, from Context,
) (secrets core.Credentials, err error) {
	o.advice.useDefaults(c, name, from)
	from = from.without(c)
	for flag, value := range from.Flags() {
		if value != "" && !isGiven(c, flag) {
			err = errors.Join(err, c.Set(flag, value))
		}
	}
	o.origin = origin{name, from.Password != "" || from.Token != ""}
	return core.Credentials{Password: from.Password, Token: from.Token}, err
}

// isGiven reports whether the command line or the environment gives a flag a value.
func isGiven(c *cli.Context, flag string) bool {
	return c.IsSet(flag) && (c.String(flag) != "" || program.Said(c, flag))
}

// Flags returns the values of a context by the names of their flags. Secrets have none.
func (x Context) Flags() map[string]string {
	flags := map[string]string{
		"endpoints": x.Endpoints, "cluster": x.Cluster, "tls.ca": x.CA, "tls.cert": x.Cert,
		"tls.key": x.Key, "tls.name": x.ServerName, "user": x.User, "password-file": x.PasswordFile,
		"token-file": x.TokenFile, args.OnMachine: x.Machine,
	}
	if x.TLS {
		flags["tls"] = "true"
	}
	return flags
}

// check refuses a saved context that has a token in place of the value of a flag.
func (x Context) check(name string) error {
	values := x.Flags()
	for _, flag := range slices.Sorted(maps.Keys(values)) {
		if err := args.Check(nil, flag+" of the context "+name, values[flag]); err != nil {
			return args.WithNextStep(err, fmt.Sprintf("replace it with tidelock context add %s --force "+
				"--%s VALUE", name, flag))
		}
	}
	return nil
}

// without removes the values that do not go with those that are given: the key of another
// certificate, or the secret of another user.
func (x Context) without(c *cli.Context) Context {
	if !hasMachineFlag(c) {
		x.Machine = ""
	}
	if isGiven(c, "tls") && !c.Bool("tls") {
		x.CA, x.Cert, x.Key, x.ServerName = "", "", "", ""
	}
	if isGiven(c, "tls.cert") && c.String("tls.cert") != x.Cert {
		x.Key = ""
	}
	hasToken := isGiven(c, "token-file") || os.Getenv("RAFT_TOKEN") != ""
	hasPassword := isGiven(c, "password-file") || os.Getenv("RAFT_PASSWORD") != ""
	if hasToken || hasPassword || isGiven(c, "user") {
		x.Token, x.TokenFile = "", ""
	}
	if hasPassword || isGiven(c, "user") && c.String("user") != x.User {
		x.Password, x.PasswordFile = "", ""
	}
	return x
}

// localNode returns the way to the nodes of the configuration file on this host. It is empty if
// there is none, or if the default endpoints include its nodes. A file that the user has named must
// exist. The error is exit.ErrUsage.
func (o Options) localNode(c *cli.Context) (Context, error) {
	path, isSet := os.LookupEnv(configVariable)
	isSaid := program.Said(c, "config")
	switch {
	case isSet && path == "" && !isSaid:
		return Context{}, exit.Usagef("%s is empty; unset it, or name a file", configVariable)
	case o.Files.Node == "":
		return Context{}, nil
	}
	if err := args.Check(nil, configVariable, o.Files.Node); err != nil {
		return Context{}, err
	}
	node, err := configfile.ReadClient(o.Files.Node)
	if _, hasNextStep := errors.AsType[*args.TokenError](err); hasNextStep {
		return Context{}, err
	}
	var endpoints []Endpoint
	if err == nil && len(node.Endpoints) > 0 {
		if endpoints, err = ParseEndpoints(strings.Join(node.Endpoints, ",")); err != nil {
			err = fmt.Errorf("%s: %w", o.Files.Node, err)
		}
	}
	if errors.Is(err, fs.ErrNotExist) && !isSet && !isSaid {
		return Context{}, nil
	} else if err != nil {
		return Context{}, exit.Usagef("%s; correct that, or name the cluster by --endpoints or "+
			"--context", err.Error())
	}
	x := Context{TLS: node.TLS, CA: node.CA, Cert: node.Cert, Key: node.Key}
	usual, _ := ParseEndpoints(defaultEndpoints) // a constant
	if slices.ContainsFunc(endpoints, func(e Endpoint) bool { return !slices.Contains(usual, e) }) {
		x.Endpoints = strings.Join(node.Endpoints, ",")
	}
	return x, nil
}

// localToken returns the file in which init has saved the admin's token, if this process may read
// it. Only the TLS of the configuration file shows that a node is of that cluster. A client
// certificate is a login of its own, which a token would override.
func (o Options) localToken(c *cli.Context, node Context) string {
	if !node.TLS || isGiven(c, "tls") && !c.Bool("tls") || isGiven(c, "tls.cert") {
		return ""
	}
	file, err := os.Open(configfile.TokenPath(o.Files.Node))
	if err != nil {
		return ""
	}
	defer file.Close()
	return file.Name()
}
