package connect

import (
	"fmt"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

func TestOnlyTheFlagLimitsAWait(t *testing.T) {
	for _, test := range []struct{ variable, flags, want string }{
		{"", "", "request 5s, wait 0s"},
		{"2s", "", "request 2s, wait 0s"},
		{"1h", "", "request 1h0m0s, wait 0s"},
		{"", "--timeout 3s", "request 3s, wait 3s"},
		{"2s", "--timeout=3s", "request 3s, wait 3s"},
		{"2s", "-- job --timeout 3s", "request 2s, wait 0s"},
	} {
		t.Setenv("RAFT_TIMEOUT", test.variable)
		var out strings.Builder
		env := Env{Streams: program.Streams{Out: &out, Err: &out}}
		probe := &cli.Command{Name: "probe", Flags: Flags()}
		probe.Action = Action(env, 0, Any, func(c *cli.Context, o Options) error {
			_, err := fmt.Fprintf(&out, "request %v, wait %v", o.Timeout, o.WaitLimit(c))
			return err
		})
		program.Run(t.Context(), env.Streams, probe, strings.Fields("probe --endpoints a:1 "+test.flags))
		if out.String() != test.want {
			t.Errorf("%+v: got %q", test, &out)
		}
	}
}
