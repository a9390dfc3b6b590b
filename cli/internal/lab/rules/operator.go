package rules

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/credentials"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/importer"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/pending"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// Operate runs raft-client in this process, as an admin, and returns its standard output. Unless
// the words have --endpoints, it is given all nodes. The error has the output, too.
func (w *Workload) Operate(ctx context.Context, words ...string) (string, error) {
	var out strings.Builder
	if err := w.run(ctx, &out, words); err != nil {
		return out.String(), fmt.Errorf("%w %s", err, strings.TrimSpace(out.String()))
	}
	return out.String(), nil
}

// operateOn is Operate for the machine of the clients.
func (w *Workload) operateOn(ctx context.Context, words ...string) (string, error) {
	if name := w.named(); name != "" {
		words = append(words, "--on-machine", name)
	}
	return w.Operate(ctx, words...)
}

// AdminToken returns the token of the operator, or nothing without access control.
func (w *Workload) AdminToken() string { return w.config.Users.Admin }

func (w *Workload) run(ctx context.Context, out io.Writer, words []string) error {
	line := append([]string{"raft-client"}, words...)
	line = append(line, "--timeout", (callTime + w.config.Slack).String())
	if !slices.Contains(words, "--endpoints") {
		line = append(line, "--endpoints", w.period().endpoints())
	}
	if w.config.Users.AdminFile != "" {
		line = append(line, "--token-file", w.config.Users.AdminFile)
	}
	w.config.Parsing.Lock() // the library that parses flags writes to global variables
	parsed := sync.OnceFunc(w.config.Parsing.Unlock)
	defer parsed()
	var complaints strings.Builder
	env := connect.Env{
		Streams: program.Streams{In: strings.NewReader(""), Out: out, Err: &complaints},
		Connect: func(c native.Config) (connect.Client, error) {
			parsed()
			c.Dial, c.Seed = w.config.Dial, w.config.Seed+uint64(w.ids.Add(1))
			return connect.Dial(c)
		},
	}
	root := &cli.Command{Name: line[0], Subcommands: append(credentials.NewUsers(env),
		cluster.New(env), script.New(env), call.NewWatch(env), machine.New(env), pending.NewCalls(env),
		importer.New(env), pending.NewTimers(env), pending.NewTimezones(env), call.NewQuery(env),
		log.New(env))}
	if code := program.Run(ctx, env.Streams, root, line); code != exit.OK {
		return fmt.Errorf("%s: exit code %d: %s", strings.Join(words, " "), code, complaints.String())
	}
	return nil
}

// setUp waits for the cluster and its gateway, turns access control on, and saves a first backup.
func (w *Workload) setUp() error {
	ctx := context.Background()
	c := w.newCaller(rand.New(rand.NewPCG(w.config.Seed, 1)))
	defer c.close()
	if _, err := c.insist(w.period().Gateway, func() Request { return w.write("0") }); err != nil {
		return err
	}
	if w.config.Access {
		if _, err := w.EnableAccess(ctx); err != nil {
			return err
		}
	}
	return insist(func() error { return w.saveBackup(ctx, w.period().endpoints()) })
}

// Users are the credentials of a cluster with access control. Without it, all are empty.
type Users struct {
	Admin     string // the token of the user root
	AdminFile string // contains Admin
	App       string // the token of the user app, who may write
}

// NewOperator returns a workload without clients, for Operate.
func NewOperator(c Config, t Truth) *Workload { return newWorkload(c, t) }

// EnableAccess adds the users root and app, and turns access control on. No client may have
// started.
func (w *Workload) EnableAccess(ctx context.Context) (u Users, err error) {
	if u.Admin, err = w.addUser(ctx, "root", "admin"); err != nil {
		return u, err
	}
	if u.App, err = w.addUser(ctx, "app", "write"); err != nil {
		return u, err
	}
	if u.AdminFile, err = w.writeFile("root.token", u.Admin); err != nil {
		return u, err
	}
	w.config.Users = u
	_, err = w.Operate(ctx, "access", "enable")
	return u, err
}

// addUser adds a user, and returns a token that never expires, whatever the clocks say.
func (w *Workload) addUser(ctx context.Context, name, role string) (token string, err error) {
	if _, err = w.Operate(ctx, "user", "add", name, "--role", role, "--no-password"); err == nil {
		token, err = w.Operate(ctx, "token", "create", name, "--expires", "0")
	}
	return strings.TrimSpace(token), err
}

// push installs the next version of the script.
func (w *Workload) push(ctx context.Context) (version int, err error) {
	w.note(func(h *History) {
		h.Pushes = append(h.Pushes, time.Now())
		version = len(h.Pushes) + 1
	})
	if version > maxVersion {
		return version, errors.New("no version is left")
	}
	file, err := w.writeFile(fmt.Sprintf("ledger%d.lua", version), Script(version))
	if err == nil {
		_, err = w.Operate(ctx, "script", "push", file)
	}
	return version, err
}

func (w *Workload) writeFile(name, text string) (path string, err error) {
	path = filepath.Join(w.config.Dir, name)
	err = os.WriteFile(path, []byte(text), 0o600)
	w.recordError(err)
	return path, err
}
