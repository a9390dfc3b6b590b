package credentials

import (
	"cmp"
	"io"
	"maps"
	"os"
	"slices"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// hidden stands for a secret.
const hidden = "(hidden)"

// shown is a context in JSON.
type shown struct {
	Name    string `json:"name"`
	Current bool   `json:"current"` // commands use it
	connect.Context
}

// inUse returns the name of the context that commands use without a flag.
func inUse(all connect.Contexts) string { return cmp.Or(os.Getenv("RAFT_CONTEXT"), all.Current) }

// describe returns a context that exists, without its secrets. The file may also have a token in
// another setting.
func describe(all connect.Contexts, name string) shown {
	s := shown{name, name == inUse(all), all.ByName[name]}
	for _, secret := range []*string{&s.Password, &s.Token} {
		if *secret != "" {
			*secret = hidden
		}
	}
	for _, text := range []*string{
		&s.Name, &s.Endpoints, &s.Cluster, &s.Machine, &s.CA, &s.Cert, &s.Key, &s.ServerName, &s.User,
		&s.PasswordFile, &s.TokenFile,
	} {
		*text = access.HideTokens(*text)
	}
	return s
}

func show(c *cli.Context, path string) (connect.Result, error) {
	all, err := connect.ReadContexts(path)
	if err != nil {
		return nil, err
	}
	name := cmp.Or(c.Args().First(), inUse(all), connect.NoContext)
	if name == connect.NoContext {
		return nil, exit.Usagef("no context is in use; name one")
	}
	_, err = all.Find(name)
	return describe(all, name), err
}

// Text implements connect.Result.
func (s shown) Text(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	quote.Fprintf(table, "name\t%s\ncurrent\t%t\n", s.Name, s.Current)
	values := s.Flags()
	values["password"], values["token"] = s.Password, s.Token
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if values[name] != "" {
			quote.Fprintf(table, "%s\t%s\n", name, values[name])
		}
	}
	return table.Flush()
}

// listedContexts is the result of list in JSON.
type listedContexts []shown

func list(_ *cli.Context, path string) (connect.Result, error) {
	all, err := connect.ReadContexts(path)
	result := listedContexts{}
	for _, name := range all.Names() {
		result = append(result, describe(all, name))
	}
	return result, err
}

// Text implements connect.Result.
func (l listedContexts) Text(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	quote.Fprintf(table, "CURRENT\tNAME\tENDPOINTS\tTLS\tUSER\n")
	for _, s := range l {
		mark, tls, user := "", "no", cmp.Or(s.User, "-")
		if s.Current {
			mark = "*"
		}
		if s.TLS || s.CA+s.Cert+s.ServerName != "" {
			tls = "yes"
		}
		if s.Token+s.TokenFile != "" {
			user = "(token)"
		}
		quote.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", mark, s.Name, s.Endpoints, tls, user)
	}
	return table.Flush()
}
