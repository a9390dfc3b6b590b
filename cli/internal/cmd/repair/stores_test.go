package repair_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/recover"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/why"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/repair"
	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/logtest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/transport/client"
)

type safeOptions struct {
	Key string `help:"the key"`
}

func init() {
	plugins.RegisterStore("safe", func(e plugins.Env, o safeOptions) (core.Store, error) {
		if o.Key != "right" {
			return nil, errors.New("wrong key")
		}
		return plugins.OpenStore("wal", e, nil)
	})
}

// offline is a client of a cluster whose nodes have all stopped.
type offline struct{ connect.Client }

func (offline) Close() error { return nil }

func (offline) Status(context.Context, string) (core.NodeStatus, error) {
	return core.NodeStatus{}, client.ErrUnavailable
}

// output runs a command line, in which DIR stands for dir.
func output(t *testing.T, dir, line string) string {
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	env := connect.Env{Streams: s}
	env.Connect = func(client.Config) (connect.Client, error) { return offline{}, nil }
	root := &cli.Command{Name: "tidelock", Subcommands: []*cli.Command{
		repair.NewRejoin(s), recover.New(env), log.New(env), why.New(env),
	}}
	root.Command("recover").Flags = append(recover.New(env).Flags, pluginflags.OfStores()...)
	words := strings.Fields("tidelock " + strings.ReplaceAll(line, "DIR", dir))
	program.Run(t.Context(), s, root, words)
	return out.String()
}

func want(t *testing.T, dir, line, text string) {
	t.Helper()
	if got := output(t, dir, line); !strings.Contains(got, text) {
		t.Errorf("%s: got %q, want %q", line, got, text)
	}
}

func configFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "node.ini")
	if err := os.WriteFile(path, []byte("tick = 5ms\n[store.safe]\n"+text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestStoreGetsItsOptionsAsInANode(t *testing.T) {
	dir, right, wrong := newDir(t), configFile(t, "key = right"), configFile(t, "key = wrong")
	const plan = "recover DIR --plan"
	want(t, dir, plan+" --config "+configFile(t, "kye = right"), "unknown key store.safe.kye")
	want(t, dir, plan+" --config missing.ini", "read configuration")
	want(t, dir, plan+" --config "+wrong+" --store.safe.key right", "--confirm")

	writers := map[string]string{
		"recover DIR --plan":                "are a majority",
		"recover DIR --copy staging --plan": "--confirm",
		"recover DIR --describe":            `"mark"`,
		"rejoin DIR":                        "is the only voter",
	}
	for line, text := range writers {
		want(t, dir, line, "wrong key")
		want(t, dir, line+" --store.safe.key right", text)
		want(t, dir, line+" --config "+right, text)
	}
	want(t, dir, "why --data DIR", "wrong key")
	for _, variables := range [][2]string{{right, ""}, {wrong, "right"}} {
		t.Setenv("RAFT_CONFIG", variables[0])
		if variables[1] != "" {
			t.Setenv("RAFT_STORE_SAFE_KEY", variables[1])
		}
		for line, text := range writers {
			want(t, dir, line, text)
		}
		want(t, dir, "log replay DIR", "digest")
		if out := output(t, dir, "why --data DIR"); strings.Contains(out, "wrong key") {
			t.Errorf("why: got %q", out)
		}
	}
}

func TestUnreadableConfigurationIsRefused(t *testing.T) {
	const check = "rejoin DIR"
	dir, unreadable := newDir(t), t.TempDir() // root can read any regular file
	want(t, dir, check+" --config "+unreadable, "rejoin --help")
	for _, path := range []string{unreadable, "missing.ini", configFile(t, "[broken")} {
		t.Setenv("RAFT_CONFIG", path)
		want(t, dir, check, "rejoin --help")
	}
}

func newDir(t *testing.T) string {
	const script = `return { name = "shop", version = 1, commands = { idle = function() end } }`
	dir := logtest.New(t, script).Dir(logtest.Layout{})
	owner := nodedir.NewIdentity(1, "c", "safe")
	owner.Disk = 1 // as in the members of the log
	err := os.Rename(filepath.Join(dir, "wal"), filepath.Join(dir, "safe"))
	if err := errors.Join(err, owner.Write(vfs.OS(), dir)); err != nil {
		t.Fatal(err)
	}
	return dir
}
