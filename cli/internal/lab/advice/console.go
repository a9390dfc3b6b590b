package advice

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/inspect"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/recover"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/credentials"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/log"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/machine"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/pending"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/repair"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// asking is how the operator asks.
type asking struct {
	endpoints []*host // nil: the gateway
	isHTTP    bool    // GET /v1/cluster/why at the only endpoint
	hasToken  bool
	data      *host // whose directory is checked too; may be nil
}

func (y asking) isAtGateway() bool { return y.endpoints == nil }

// asks reports whether a way is the command, with some hosts among its endpoints.
func (y asking) asks(hosts ...*host) bool {
	return !y.isHTTP && len(except(slices.Clone(hosts), y.endpoints...)) == 0
}

// String describes the way for the story.
func (y asking) String() string {
	at := fmt.Sprint(idsOf(y.endpoints))
	if y.isAtGateway() {
		at = "the gateway"
	}
	return fmt.Sprintf("why at %s (HTTP %t, token %t)", at, y.isHTTP, y.hasToken)
}

// console is the operator's computer. It is not that of the clients, so that it can be cut off.
type console struct {
	w       *whole.World
	dial    whole.DialFunc // without TLS
	parsing *sync.Mutex    // see rules.Config
}

// line returns a client command with the flags for a way.
func (c *console) line(y asking, words ...string) []string {
	var endpoints []string
	for _, h := range y.endpoints {
		endpoints = append(endpoints, fmt.Sprintf("%d=%s", h.ID, h.API))
	}
	if y.isAtGateway() {
		endpoints = []string{whole.GatewayAddr}
	}
	line := append([]string{"tidelock"}, words...)
	if y.hasToken && c.w.Users.AdminFile != "" {
		line = append(line, "--token-file", c.w.Users.AdminFile)
	}
	return append(line, "--endpoints", strings.Join(endpoints, ","))
}

// patience is how long the operator lets a command run. Some wait for a move without a limit.
const patience = 2 * time.Minute

// errEndless is the error of a command that the operator has interrupted.
var errEndless = errors.New("advice: the command does not end")

// run runs a command of tidelock, and returns its standard output.
func (c *console) run(line []string) (string, error) {
	c.parsing.Lock()
	parsed := sync.OnceFunc(c.parsing.Unlock)
	defer parsed()
	var out, complaints strings.Builder
	env := connect.Env{
		Streams: program.Streams{In: strings.NewReader(""), Out: &out, Err: &complaints},
		Connect: func(config client.Config) (connect.Client, error) {
			parsed()
			config.Dial = c.w.Secure(c.dial)
			return connect.Dial(config)
		},
		DialPeer: c.dial,
	}
	if line[0] != "tidelock" {
		return "", fmt.Errorf("there is no program %s", line[0])
	}
	ctx, interrupt := context.WithCancel(context.Background()) // a deadline would replace --timeout
	defer interrupt()
	defer time.AfterFunc(patience, interrupt).Stop()
	code := program.Run(ctx, env.Streams, rootOf(env), line)
	if ctx.Err() != nil {
		return out.String(), errEndless
	}
	if code != exit.OK {
		return out.String(), &commandError{code, strings.TrimSpace(out.String() + complaints.String())}
	}
	return out.String(), nil
}

// rootOf returns the commands of tidelock that the operator uses.
func rootOf(env connect.Env) *cli.Command {
	return &cli.Command{Name: "tidelock", Subcommands: append(clientCommands(env),
		recover.New(env), log.New(env), restore.New(env.Streams), repair.NewRejoin(env.Streams),
		repair.NewAcceptReplay(env.Streams), repair.NewReady(env.Streams))}
}

// clientCommands returns those that only ask a running cluster.
func clientCommands(env connect.Env) []*cli.Command {
	return append(credentials.NewUsers(env), cluster.New(env), script.New(env), machine.New(env),
		inspect.NewNodeStatus(env), pending.NewCalls(env), pending.NewTimers(env),
		pending.NewTimezones(env))
}

// isOfClient reports whether a line runs one of clientCommands.
func isOfClient(line []string) bool {
	return line[0] == "tidelock" && slices.ContainsFunc(clientCommands(connect.Env{}),
		func(c *cli.Command) bool { return c.Name == line[1] })
}

// commandError is the error of a command that has run.
type commandError struct {
	code exit.Code
	said string
}

// Error implements error.
func (e *commandError) Error() string { return fmt.Sprintf("exit code %d: %s", e.code, e.said) }

// why returns the report that one way gives. The error says that there is none.
func (c *console) why(y asking) (r diagnose.Report, err error) {
	var text string
	if y.isHTTP {
		text, err = c.getWhy(y)
	} else {
		line := c.line(y, "cluster", "why", "--output", "json", "--timeout", "1s")
		if y.data != nil {
			line = append(line, "--data", y.data.Dir())
		}
		text, err = c.run(line)
	}
	if json.Unmarshal([]byte(text), &r) != nil || r.Findings == nil {
		return r, errors.Join(err, fmt.Errorf("no report in %.200q", text))
	}
	return r, nil
}

func (c *console) getWhy(y asking) (string, error) {
	address := whole.GatewayAddr
	if !y.isAtGateway() {
		address = y.endpoints[0].API
	}
	request, err := http.NewRequest("GET", "http://"+address+"/v1/cluster/why", nil)
	c.w.Check(err)
	if y.hasToken && c.w.Users.Admin != "" {
		request.Header.Set("Authorization", "Bearer "+c.w.Users.Admin)
	}
	_, text, err := send(c.w.Secure(c.dial), request)
	return text, err
}

// requestTime bounds a request by HTTP.
const requestTime = 10 * time.Second

// send sends a request on a connection of its own.
func send(dial whole.DialFunc, r *http.Request) (status int, body string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTime)
	defer cancel()
	response, err := (&http.Transport{
		DisableKeepAlives: true,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			return dial(ctx, address)
		},
	}).RoundTrip(r.WithContext(ctx))
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}
