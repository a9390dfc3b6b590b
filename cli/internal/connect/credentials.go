package connect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/plain"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// credentialFlags say who the client is. Secrets have no flags, which every process could read.
func credentialFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "user", EnvVars: []string{"RAFT_USER"}, Usage: "`NAME` of the user"},
		&cli.StringFlag{
			Name: "password-file", EnvVars: []string{"RAFT_PASSWORD_FILE"},
			Usage: "`FILE` with the password of --user; or set RAFT_PASSWORD",
		},
		&cli.StringFlag{
			Name: "token-file", EnvVars: []string{"RAFT_TOKEN_FILE"},
			Usage: "`FILE` with a token or a JWT, instead of --user; - is standard input; or set " +
				"RAFT_TOKEN",
		},
	}
}

// useCredentials reads the credentials, and has every client of o send them. saved has the secrets
// of a context.
func (o *Options) useCredentials(c *cli.Context, saved core.Credentials) error {
	o.anonymous = o.Connect
	return o.sendCredentials(c, chooseCredentials(c, saved))
}

// sendCredentials is useCredentials for credentials that are already chosen.
func (o *Options) sendCredentials(c *cli.Context, who Context) error {
	if who.TokenFile == "-" {
		token, err := ReadSecret(o.In)
		if err != nil {
			return exit.Usagef("--token-file -: %w", err)
		}
		who = Context{Token: token}
	}
	o.who = who
	credentials, err := readCredentials(c, who)
	if err != nil || credentials == (core.Credentials{}) {
		return exit.Mark(err, exit.ErrUsage)
	}
	connect := o.Connect
	o.Credentials = &credentials
	o.Connect = func(config client.Config) (Client, error) {
		config.Credentials = &credentials
		return connect(config)
	}
	return nil
}

// chooseCredentials returns the user, and one secret or the file that has it. It prefers flags to
// the environment, and there a token to a password.
func chooseCredentials(c *cli.Context, saved core.Credentials) Context {
	if !saysUser(c) {
		if path := c.String("token-file"); path != "" {
			return Context{TokenFile: path}
		}
		if token := strings.TrimSpace(cmp.Or(os.Getenv("RAFT_TOKEN"), saved.Token)); token != "" {
			return Context{Token: token}
		}
	}
	who := Context{User: c.String("user"), PasswordFile: c.String("password-file")}
	if who.PasswordFile == "" {
		who.Password = cmp.Or(os.Getenv("RAFT_PASSWORD"), saved.Password)
	}
	return who
}

func saysUser(c *cli.Context) bool {
	return program.Said(c, "user") || program.Said(c, "password-file")
}

// readCredentials reads and checks what chooseCredentials has returned.
func readCredentials(c *cli.Context, who Context) (from core.Credentials, err error) {
	if saysUser(c) && program.Said(c, "token-file") {
		return from, errors.New("--token-file excludes --user and --password-file")
	}
	if from.Token, err = secretOf("token-file", who.TokenFile, who.Token); err == nil {
		from.Token, err = ParseToken(from.Token)
	}
	if err != nil || from.Token != "" {
		return from, err
	}
	from.User = who.User
	switch from.Password, err = secretOf("password-file", who.PasswordFile, who.Password); {
	case err != nil:
	case from.User != "" && from.Password == "":
		err = errors.New("--user needs --password-file or RAFT_PASSWORD")
	case from.User == "" && from.Password != "":
		err = errors.New("a password needs --user or RAFT_USER")
	}
	return from, err
}

// ParseToken returns a token without the spaces around it. A token that was copied together with
// other text is an error.
func ParseToken(text string) (string, error) {
	token := strings.TrimSpace(text)
	if strings.ContainsAny(token, ` "'`) {
		return "", errors.New("the token has a space or a quotation mark; give it alone, without " +
			"Bearer or quotation marks")
	}
	return token, nil
}

// secretOf returns the secret in the file that a flag names, or given if path is empty.
func secretOf(flag, path, given string) (string, error) {
	if path == "" {
		return given, nil
	}
	f, err := os.Open(path)
	if err != nil { // path may be the secret itself, so the error leaves it out
		return "", fmt.Errorf("--%s takes the name of a file: %w", flag, errors.Unwrap(err))
	}
	defer f.Close()
	secret, err := ReadSecret(f)
	if err != nil {
		return "", fmt.Errorf("--%s %s: %w", flag, path, err)
	}
	return secret, nil
}

// ReadSecret reads one line of UTF-8 or UTF-16, without a byte order mark and the end of the line.
// It ignores blank lines. Spaces in the line are kept, because a password may have them.
func ReadSecret(r io.Reader) (string, error) {
	const maxFileBytes = 4 * core.MaxJWTLength
	data, err := io.ReadAll(io.LimitReader(plain.NewReader(r), maxFileBytes))
	secret := ""
	for line := range strings.Lines(string(data)) {
		if strings.TrimSpace(line) != "" {
			secret += line
		}
	}
	secret = strings.TrimRight(secret, "\r\n")
	switch {
	case err != nil:
		return "", err
	case secret == "":
		return "", errors.New("it is empty")
	case len(data) == maxFileBytes:
		return "", fmt.Errorf("it has %d bytes or more, at most %d", len(data), core.MaxJWTLength)
	case len(secret) > access.MaxSecret(secret):
		return "", fmt.Errorf("it has %d bytes, at most %d", len(secret), access.MaxSecret(secret))
	case !utf8.ValidString(secret) || strings.ContainsFunc(secret, unicode.IsControl):
		return "", errors.New("it must be one line of UTF-8 text")
	}
	return secret, nil
}

// Access sends one request about users, and decodes the answer into result unless that is nil.
func (o Options) Access(ctx context.Context, r access.Request, result any) (client.Reply, error) {
	s, err := o.Open()
	if err != nil {
		return client.Reply{}, err
	}
	defer s.Close()
	reply, err := s.administer(ctx, core.RequestAccess, r)
	if err == nil && result != nil {
		if err := json.Unmarshal(reply.Value, result); err != nil {
			return reply, fmt.Errorf("decode reply of %s: %w", reply.Endpoint, err)
		}
	}
	return reply, err
}

// Identity asks an up-to-date node for the user of the credentials.
func (o Options) Identity(ctx context.Context) (who access.Identity, err error) {
	r := access.Request{Check: new(access.Operation(access.Describe)), Current: true}
	_, err = o.Access(ctx, r, &who)
	return who, err
}
