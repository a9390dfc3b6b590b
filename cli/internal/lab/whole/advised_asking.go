package whole

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/cluster"
	"github.com/tidelock-raft/tidelock/cli/cluster/recover"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/outside"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/timers"
	"github.com/tidelock-raft/tidelock/cli/log"
	"github.com/tidelock-raft/tidelock/cli/rejoin"
	"github.com/tidelock-raft/tidelock/cli/script"
	"github.com/tidelock-raft/tidelock/cli/status"
	"github.com/tidelock-raft/tidelock/cli/users"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// asking is how the operator asks.
type asking struct {
	endpoints []*site
	isHTTP    bool // GET /v1/cluster/why at the only endpoint
	hasToken  bool
	data      *site // whose directory is checked too; may be nil
}

func (y asking) String() string {
	return fmt.Sprintf("why at %v (HTTP %t, token %t)", idsOf(y.endpoints), y.isHTTP, y.hasToken)
}

// drawWay returns all hosts or any one as the endpoints, mostly with a token.
func (w *advisedWorld) drawWay() asking {
	y := asking{endpoints: w.known(), hasToken: w.r.IntN(3) > 0}
	if w.r.IntN(2) == 0 {
		y.endpoints, y.isHTTP = []*site{pick(w.r, y.endpoints...)}, w.r.IntN(2) == 0
	}
	return y
}

// flags returns a command of raft-client with the flags for a way.
func (w *advisedWorld) flags(y asking, words ...string) []string {
	var endpoints []string
	for _, s := range y.endpoints {
		endpoints = append(endpoints, fmt.Sprintf("%d=%s", s.ID, s.API))
	}
	line := append([]string{"raft-client"}, words...)
	if y.hasToken && w.token != "" {
		line = append(line, "--token-file", w.token)
	}
	return append(line, "--endpoints", strings.Join(endpoints, ","))
}

// dialAPI connects the operator to the client port of a node.
func (w *advisedWorld) dialAPI(ctx context.Context, address string) (net.Conn, error) {
	if w.authority == nil {
		return w.Dial(ctx, address)
	}
	return w.authority.over(w.Dial)(ctx, address)
}

// command runs raft-client or tidelock, and returns its standard output.
func (w *advisedWorld) command(line []string) (string, error) {
	var out, complaints strings.Builder
	env := connect.Env{
		Streams: program.Streams{In: strings.NewReader(""), Out: &out, Err: &complaints},
		Connect: func(c client.Config) (connect.Client, error) {
			c.Dial = w.dialAPI
			return connect.Dial(c)
		},
		DialPeer: w.Dial,
	}
	root := rootOf(line[0], env)
	if root == nil {
		return "", fmt.Errorf("there is no program %s", line[0])
	}
	if code := program.Run(context.Background(), env.Streams, root, line); code != exit.OK {
		return out.String(), &failedCommand{code, strings.TrimSpace(out.String() + complaints.String())}
	}
	return out.String(), nil
}

// rootOf returns the commands of a program that the operator uses, or nil.
func rootOf(name string, env connect.Env) *cli.Command {
	root := &cli.Command{Name: name}
	switch name {
	case "tidelock":
		root.Subcommands = []*cli.Command{recover.New(env), rejoin.New(env.Streams), log.New(env)}
	case "raft-client":
		root.Subcommands = append(users.New(env), cluster.New(env), script.New(env), status.New(env),
			outside.New(env), machine.New(env), log.New(env), timers.New(env))
	default:
		return nil
	}
	return root
}

// failedCommand is the error of a command that has run.
type failedCommand struct {
	code exit.Code
	said string
}

func (e *failedCommand) Error() string { return fmt.Sprintf("exit code %d: %s", e.code, e.said) }

// must repeats a command of raft-client until it succeeds.
func (w *advisedWorld) must(words ...string) (said string) {
	w.Await(fmt.Sprint(words), func() (err error) {
		said, err = w.command(w.flags(asking{endpoints: w.running(), hasToken: true}, words...))
		return err
	})
	return said
}

// why returns the report that one way gives. The error says that there is none.
func (w *advisedWorld) why(y asking) (r diagnose.Report, err error) {
	var text string
	if y.isHTTP {
		text, err = w.getWhy(y)
	} else {
		line := w.flags(y, "cluster", "why", "--output", "json", "--timeout", "1s")
		if y.data != nil {
			line = append(line, "--data", y.data.dir())
		}
		text, err = w.command(line)
	}
	if json.Unmarshal([]byte(text), &r) != nil || r.Findings == nil {
		return r, errors.Join(err, fmt.Errorf("no report in %.200q", text))
	}
	return r, nil
}

func (w *advisedWorld) getWhy(y asking) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	url := "http://" + y.endpoints[0].API + "/v1/cluster/why"
	request, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	w.check(err)
	if y.hasToken && w.token != "" {
		token, err := os.ReadFile(w.token)
		w.check(err)
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	response, err := (&http.Transport{
		DisableKeepAlives: true,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			return w.dialAPI(ctx, address)
		},
	}).RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return string(text), err
}
