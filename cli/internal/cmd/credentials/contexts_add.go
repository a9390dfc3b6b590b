package credentials

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/tidelock-raft/tidelock/cli/internal/config/tlsflags"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// namePattern matches the name of a context.
const namePattern = `^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$`

func newAdd(env connect.Env) *cli.Command {
	c := contextCommand(env, "add", "NAME", "add a context", 1, 1,
		func(c *cli.Context, path string) (connect.Result, error) { return add(c, path, env.Streams) },
		"Saves the flags of this command line under a name; environment variables are not\n"+
			"saved. Files are saved as absolute paths. A secret from standard input is stored in a\n"+
			"file that only you can read.\n\n"+
			"With --force, it changes the given settings of an existing context, and keeps the\n"+
			"others. An empty value clears a setting, and --tls=false all those of TLS. If the\n"+
			"context names a machine, --force needs --on-machine: the same name, another one, or\n"+
			"default.\n\n"+
			"  tidelock context add prod --endpoints a:8101,b:8102,c:8103 --tls.ca ca.pem --use\n"+
			"  tidelock context add prod --endpoints a:8101,b:8102,d:8104 --force\n"+
			"  tidelock context add ci --endpoints a:8101 --token-stdin < token\n"+
			"  tidelock context add me --endpoints a:8101 --user ada --password-file pw")
	saved := connect.Context{TLS: true}.Flags()
	for _, f := range connect.MachineFlags() {
		if _, ok := saved[f.Names()[0]]; !ok {
			continue
		}
		switch f := args.Plain(f).(type) {
		case *cli.StringFlag:
			f.EnvVars = nil
		case *cli.BoolFlag:
			f.EnvVars = nil
		}
		c.Flags = append(c.Flags, f)
	}
	for _, f := range [][2]string{
		{"password-stdin", "save the password of --user from standard input"},
		{"token-stdin", "save a token from standard input"},
		{"use", "make it the current context"}, {"force", "change an existing context"},
	} {
		c.Flags = append(c.Flags, &cli.BoolFlag{Name: f[0], Usage: f[1], DisableDefaultText: true})
	}
	return c
}

func add(c *cli.Context, path string, s program.Streams) (connect.Result, error) {
	name := c.Args().First()
	if !regexp.MustCompile(namePattern).MatchString(name) || name == connect.NoContext {
		return nil, exit.Usagef("the name of a context has up to 64 letters, digits and ._@-, and is "+
			"not %s; got %.80q", connect.NoContext, name)
	}
	x, err := parse(c)
	if err == nil && c.Bool("password-stdin") {
		x.Password, err = readSecret(s, "password")
	}
	if err == nil && c.Bool("token-stdin") {
		if x.Token, err = readSecret(s, "token"); err == nil {
			x.Token, err = connect.ParseToken(x.Token)
		}
	}
	if err != nil {
		return nil, exit.Mark(err, exit.ErrUsage)
	}
	var kept []string
	result, err := changeContexts(path, name, func(all *connect.Contexts) error {
		old, exists := all.ByName[name]
		namesMachine := old.Machine != "" && old.Machine != core.DefaultMachine
		switch {
		case exists && !c.Bool("force"):
			return exit.Usagef("the context %s exists; use --force to change the given settings, and "+
				"keep the others", name)
		case namesMachine && !c.IsSet(args.OnMachine):
			return exit.Usagef("the context %s names the machine %s; add --%s %[2]s to keep that "+
				"machine, or --%[3]s %s", name, old.Machine, args.OnMachine, core.DefaultMachine)
		}
		kept = inherit(c, &x, old)
		all.ByName[name] = x
		if c.Bool("use") {
			all.Current = name
		}
		return nil
	})
	if err == nil && len(kept) > 0 {
		fmt.Fprintf(s.Err, "kept from before: %s\n", strings.Join(kept, ", "))
	}
	return result, err
}

// inherit gives x the settings of old that the command line leaves open, and returns their names.
// Settings that only work together, such as a user and its password, are kept or replaced together.
// The machine is never inherited.
func inherit(c *cli.Context, x *connect.Context, old connect.Context) (kept []string) {
	keep := func(name string, to *string, from string, flags ...string) {
		if from != "" && !slices.ContainsFunc(flags, c.IsSet) {
			*to, kept = from, append(kept, name)
		}
	}
	keep("endpoints", &x.Endpoints, old.Endpoints, "endpoints")
	keep("cluster", &x.Cluster, old.Cluster, "cluster")
	if !c.IsSet("tls") || x.TLS {
		if old.TLS && !x.TLS {
			x.TLS, kept = true, append(kept, "tls")
		}
		keep("tls.ca", &x.CA, old.CA, "tls.ca")
		keep("tls.name", &x.ServerName, old.ServerName, "tls.name")
		keep("tls.cert", &x.Cert, old.Cert, "tls.cert", "tls.key")
		keep("tls.key", &x.Key, old.Key, "tls.cert", "tls.key")
	}
	secrets := []string{"password-file", "password-stdin", "token-file", "token-stdin"}
	keep("user", &x.User, old.User, "user", "token-file", "token-stdin")
	if x.User == old.User {
		keep("password", &x.Password, old.Password, secrets...)
		keep("password-file", &x.PasswordFile, old.PasswordFile, secrets...)
		keep("token", &x.Token, old.Token, secrets...)
		keep("token-file", &x.TokenFile, old.TokenFile, secrets...)
	}
	return kept
}

// parse reads and checks the flags.
func parse(c *cli.Context) (x connect.Context, err error) {
	x = connect.Context{
		Endpoints: c.String("endpoints"), Cluster: c.String("cluster"), TLS: c.Bool("tls"),
		ServerName: c.String("tls.name"), User: c.String("user"),
	}
	if _, err := connect.ParseEndpoints(x.Endpoints); err != nil {
		return x, err
	}
	if x.Machine, err = connect.ParseMachine(c); err != nil {
		return x, err
	}
	for flag, path := range map[string]*string{
		"tls.ca": &x.CA, "tls.cert": &x.Cert, "tls.key": &x.Key, "password-file": &x.PasswordFile,
		"token-file": &x.TokenFile,
	} {
		if c.String(flag) == "" {
			continue
		}
		if *path, err = filepath.Abs(c.String(flag)); err == nil {
			_, err = os.Stat(*path)
		}
		if err != nil {
			// The value may be the secret itself, so the error leaves it out.
			err = cmp.Or(errors.Unwrap(err), err)
			return x, fmt.Errorf("--%s takes the name of a file: %w", flag, err)
		}
	}
	if _, err := tlsflags.Dialer(c, nil); err != nil {
		return x, err
	}
	return x, checkSecrets(c, x)
}

// checkSecrets returns an error unless there is a user, a token or neither. The password of a user
// may come from the environment of each command.
func checkSecrets(c *cli.Context, x connect.Context) error {
	var given []string
	for _, flag := range []string{"password-file", "password-stdin", "token-file", "token-stdin"} {
		if c.IsSet(flag) {
			given = append(given, "--"+flag)
		}
	}
	switch {
	case len(given) == 0:
	case len(given) > 1:
		return fmt.Errorf("%s excludes %s", given[0], given[1])
	case strings.HasPrefix(given[0], "--token") && x.User != "":
		return fmt.Errorf("%s excludes --user", given[0])
	case strings.HasPrefix(given[0], "--password") && x.User == "":
		return fmt.Errorf("%s needs --user", given[0])
	}
	return nil
}

// readSecret reads standard input. A terminal does not show what is typed.
func readSecret(s program.Streams, what string) (secret string, err error) {
	in := s.In
	if f, ok := in.(*os.File); ok && program.IsTerminal(f) {
		fmt.Fprintf(s.Err, "%s: ", what)
		typed, err := term.ReadPassword(int(f.Fd()))
		fmt.Fprintln(s.Err)
		if err != nil {
			return "", err
		}
		in = strings.NewReader(string(typed))
	}
	if secret, err = connect.ReadSecret(in); err != nil {
		return "", fmt.Errorf("--%s-stdin: %w", what, err)
	}
	return secret, nil
}
