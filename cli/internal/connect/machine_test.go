package connect

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

func TestNothingLeadsToDefaultSilently(t *testing.T) {
	files := program.Files{Contexts: filepath.Join(t.TempDir(), "contexts.json")}
	all := Contexts{Current: "c", ByName: map[string]Context{"c": {Endpoints: "a:1", Machine: "a"}}}
	if err := all.Write(files.Contexts); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ variable, flags, want string }{
		{"", "", "[RAFT_ON_MACHINE=a]"},
		{"", "--context none", "[]"},
		{"", "--endpoints a:1", "probe: the current context c names the machine a, but"},
		{"RAFT_ENDPOINTS=a:1", "", "probe: the current context c names the machine a, but"},
		{"", "--endpoints a:1 --context none", "[]"},
		{"", "--endpoints a:1 --context c", "[RAFT_ON_MACHINE=a]"},
		{"", "--context=", "probe: --context is empty"},
		{"", "--cluster=", "probe: --cluster is empty"},
		{"RAFT_CONTEXT=", "", "probe: RAFT_CONTEXT is empty"},
		{"RAFT_CONTEXT=", "--context c", "[RAFT_ON_MACHINE=a]"},
		{"RAFT_ENDPOINTS=", "", "probe: RAFT_ENDPOINTS is empty"},
		{"", "--endpoints a:1 --on-machine default", "[RAFT_ON_MACHINE=default]"},
		{"", "--on-machine a --on-machine b", "probe: --on-machine is repeated"},
		{"", "--machine a", "probe: unknown flag --machine; flags: "},
		{"RAFT_ON_MACHINE=", "", "probe: RAFT_ON_MACHINE is empty"},
		{"RAFT_ON_MACHINE=", "--on-machine b", "[RAFT_ON_MACHINE=b]"},
		{"RAFT_MACHINE=a", "--context none", "probe: RAFT_MACHINE is for the plugin of a node"},
		{"RAFT_MACHINE=b", "", "probe: with context c: RAFT_MACHINE is for the plugin"},
		{"RAFT_MACHINE=default", "", "probe: with context c: RAFT_MACHINE is for the plugin"},
		{"RAFT_MACHINE=a", "", "[RAFT_ON_MACHINE=a]"},
		{"RAFT_MACHINE=a", "--on-machine b", "[RAFT_ON_MACHINE=b]"},
		{"RAFT_MACHINE=lua", "--context none", "[]"},
	} {
		t.Run(c.variable+c.flags, func(t *testing.T) {
			if name, value, ok := strings.Cut(c.variable, "="); ok {
				t.Setenv(name, value)
			}
			var out strings.Builder
			env := Env{Streams: program.Streams{Out: &out, Err: &out, Files: files}}
			probe := &cli.Command{Name: "probe", Flags: MachineFlags()}
			probe.Action = Action(env, 0, 0, func(c *cli.Context, o Options) error {
				all, err := o.Environment(c)
				fmt.Fprint(&out, slices.DeleteFunc(all, func(entry string) bool {
					return !strings.HasPrefix(entry, machineVariable+"=")
				}))
				return err
			})
			program.Run(t.Context(), env.Streams, probe, strings.Fields("probe "+c.flags))
			if !strings.HasPrefix(out.String(), c.want) {
				t.Errorf("got %q, want %q", out.String(), c.want)
			}
		})
	}
}
