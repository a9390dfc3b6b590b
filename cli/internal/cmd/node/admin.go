package node

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/configfile"
	"github.com/tidelock-raft/tidelock/cli/internal/process/container"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// toOutput is the value of --token-file that prints the token.
const toOutput = "-"

// tokenFlag returns the flag of init that says where the token goes.
func tokenFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "token-file", EnvVars: []string{"RAFT_TOKEN_FILE"},
		DefaultText: "beside the configuration file; in the image, -",
		Usage:       "new `FILE` for the token of the user admin; - prints it instead",
	}
}

// adminLogin hands the token of a new cluster's admin to the operator.
type adminLogin struct {
	program.Streams
	path   string // or toOutput
	config string // the configuration file; empty: none
	isJSON bool
	saved  savedToken // zero: the cluster needs no admin
}

// savedToken is what init says of the token, in JSON.
type savedToken struct {
	User  string `json:"user,omitempty"`
	File  string `json:"token_file,omitempty"`
	Token string `json:"token,omitempty"` // if there is no file
}

// newAdminLogin chooses the place. A container has no file that its operator could keep.
func newAdminLogin(c *cli.Context, s program.Streams, isJSON bool) *adminLogin {
	a := &adminLogin{Streams: s, config: c.String("config"), isJSON: isJSON}
	usual := configfile.TokenPath(cmp.Or(a.config, "tidelock"))
	if os.Getenv(container.Variable) != "" {
		usual = toOutput
	}
	a.path = cmp.Or(c.String("token-file"), usual)
	return a
}

// save implements server.Discovery.SaveToken. It replaces no file, which may have the only token of
// another cluster.
func (a *adminLogin) save(token string) error {
	if a.path == toOutput {
		a.saved = savedToken{User: access.FirstAdmin, Token: token}
		if a.isJSON {
			return nil
		}
		_, err := fmt.Fprintln(a.Out, token)
		return err
	}
	file, err := os.OpenFile(a.path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return exit.Usagef("no cluster was formed: %s exists, and may have the token of another "+
			"cluster. To get that cluster back, run tidelock restore; for an empty one, move the file "+
			"away, or name a new one with --token-file", quote.Path(a.path))
	}
	if err == nil {
		a.saved = savedToken{User: access.FirstAdmin, File: absolute(a.path)}
		_, err = fmt.Fprintln(file, token)
		err = errors.Join(err, file.Sync(), file.Close(), vfs.OS().SyncDir(filepath.Dir(a.path)))
	}
	if err != nil {
		a.discard()
		return exit.Usagef("no cluster was formed: %w; name another file for the admin's token with "+
			"--token-file", err)
	}
	return nil
}

// discard removes the token of a cluster that was not founded.
func (a *adminLogin) discard() {
	if a.saved.File != "" {
		_ = os.Remove(a.saved.File) // otherwise the next init names the file
	}
}

// keep prints a token that only the result in JSON would have had. The cluster may still form.
func (a *adminLogin) keep() {
	if a.isJSON && a.saved.Token != "" {
		_ = json.NewEncoder(a.Out).Encode(a.saved) // the error of init follows
	}
}

// reportTo returns the stream for the result. Standard output has nothing beside a token.
func (a *adminLogin) reportTo() io.Writer {
	if a.saved.Token != "" {
		return a.Err
	}
	return a.Out
}

// report says where the token is, and how the next command uses it.
func (a *adminLogin) report() (err error) {
	switch file := a.saved.File; {
	case a.saved.Token != "":
		_, err = fmt.Fprintf(a.Err, "access control is on; the token of the user %s is shown only "+
			"once, so keep it, and pass it in RAFT_TOKEN\n", a.saved.User)
	case file != "":
		_, err = quote.Fprintf(a.Out, "access control is on; %s has the token of the user %s\n"+
			"next: %stidelock cluster status\n", quote.Path(file), a.saved.User, a.variables())
	}
	return err
}

// variables returns what the environment lacks for a command to reach the cluster as the admin.
func (a *adminLogin) variables() (text string) {
	config := absolute(a.config)
	if a.config != "" && config != absolute(a.Files.Node) {
		text = "RAFT_CONFIG=" + quote.Shell(config) + " "
	}
	if a.config == "" || a.saved.File != configfile.TokenPath(config) {
		text += "RAFT_TOKEN_FILE=" + quote.Shell(a.saved.File) + " "
	}
	return text
}

// absolute returns the absolute path, if possible.
func absolute(path string) string {
	full, _ := filepath.Abs(path) // empty without a working directory
	return cmp.Or(full, path)
}
