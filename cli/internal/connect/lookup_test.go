package connect

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// runWith parses the shared flags of a line, and calls do.
func runWith(t *testing.T, env Env, line string, do func(Options)) {
	t.Helper()
	var report strings.Builder
	env.Streams = program.Streams{Out: io.Discard, Err: &report}
	command := &cli.Command{Flags: Flags(), Action: Action(env, 0, 0,
		func(_ *cli.Context, o Options) error { do(o); return nil })}
	if program.Run(t.Context(), env.Streams, command, strings.Fields("prog "+line)) != exit.OK {
		t.Fatalf("%s: %s", line, &report)
	}
}

func TestDefaultTimeoutBeginsAfterTheFirstLookup(t *testing.T) {
	const slow = 10 * time.Second
	delays := map[string]time.Duration{"slow:1": slow, "never:1": time.Hour}
	env := Env{Resolve: func(ctx context.Context, endpoint string) ([]string, error) {
		if endpoint == "unknown:1" {
			return nil, errors.New("no such host")
		}
		select {
		case <-time.After(delays[endpoint]):
			return []string{endpoint}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}}
	for line, want := range map[string]time.Duration{
		"slow:1": slow, "unknown:1,never:1,slow:1": slow, "never:1": lookupTime,
		"slow:1,10.0.0.1:1": 0, "unknown:1": 0, "slow:1 --timeout 5s": 0,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			runWith(t, env, "--endpoints "+line, func(Options) {
				if got := time.Since(began); got != want {
					t.Errorf("%s: the command began after %v, want %v", line, got, want)
				}
			})
		})
	}
}
