package client_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func errorOf[T any](_ T, err error) error { return err }

// entryPoints are the calls that take a context.
var entryPoints = map[string]func(context.Context, *client.Client) error{
	"command": func(ctx context.Context, c *client.Client) error {
		return errorOf(c.Do(ctx, put("x")))
	},
	"query": func(ctx context.Context, c *client.Client) error {
		return errorOf(c.Do(ctx, get("x")))
	},
	"Go": func(ctx context.Context, c *client.Client) error {
		done := make(chan error, 1)
		c.Go(ctx, put("x"), func(_ client.Reply, err error) { done <- err })
		return <-done
	},
	"Backup": func(ctx context.Context, c *client.Client) error {
		return c.Backup(ctx, c.Endpoints()[0], io.Discard)
	},
	"Change": func(ctx context.Context, c *client.Client) error {
		_, _, err := c.Change(ctx, core.Change{})
		return err
	},
	"Transfer": func(ctx context.Context, c *client.Client) error {
		_, _, err := c.Transfer(ctx, 0)
		return err
	},
	"Survey": func(ctx context.Context, c *client.Client) error { return errorOf(c.Survey(ctx)) },
	"SurveyCalls": func(ctx context.Context, c *client.Client) error {
		return errorOf(c.SurveyCalls(ctx, []core.GroupID{2}))
	},
	"CreateMachine": func(ctx context.Context, c *client.Client) error {
		return errorOf(c.CreateMachine(ctx, client.NewMachine{Name: "new"}))
	},
	"RestoreMachine": func(ctx context.Context, c *client.Client) error {
		return errorOf(c.RestoreMachine(ctx, "new", 1, strings.NewReader("x")))
	},
	"RecoverMachine": func(ctx context.Context, c *client.Client) error {
		return errorOf(c.RecoverMachine(ctx, directory.Request{Name: "old"}))
	},
	"DropMachine": func(ctx context.Context, c *client.Client) error {
		return c.DropMachine(ctx, "old")
	},
	"Rebalance": func(ctx context.Context, c *client.Client) error {
		return errorOf(c.Rebalance(ctx, client.MoveOptions{}))
	},
	"CancelMoves": func(ctx context.Context, c *client.Client) error { return c.CancelMoves(ctx, 0) },
}

// outages are the ways in which a node keeps a call from succeeding.
var outages = map[string]func(core.Request) *core.Reply{
	"silent": never, "busy": refuse(core.ErrBusy), "leaderless": refuse(&core.NotLeaderError{}),
	"only lists": func(r core.Request) *core.Reply {
		if q, _ := directory.DecodeRequest(r.Data); q.Verb != directory.List {
			return nil
		}
		return &core.Reply{Result: core.Result{Value: directory.Encode(directory.Directory{
			Groups: []*directory.Group{{ID: 5, Name: "old", State: directory.Ready}},
			Plan:   []directory.Move{{Group: 5, To: 2}},
		})}}
	},
}

// lagging is a context whose timer fires after all others.
type lagging struct {
	context.Context
	end time.Time
}

func (l lagging) Deadline() (time.Time, bool) { return l.end, true }

// eachEnd calls test with contexts that end after a time, and with the error that each causes.
func eachEnd(after time.Duration, test func(ctx context.Context, want error)) {
	ctx, cancel := context.WithTimeout(context.Background(), after)
	test(ctx, context.DeadlineExceeded)
	cancel()
	ctx, cancel = context.WithTimeout(context.Background(), after+time.Millisecond)
	test(lagging{ctx, time.Now().Add(after)}, context.DeadlineExceeded)
	cancel()
	ctx, cancel = context.WithCancel(context.Background())
	defer time.AfterFunc(after, cancel).Stop()
	test(ctx, context.Canceled)
}

func TestErrorMatchesTheContextThatCausedIt(t *testing.T) {
	for outage, answer := range outages {
		for name, call := range entryPoints {
			if outage == "leaderless" && name == "Backup" {
				continue // for a request with a target, that is an answer
			}
			inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
				nodes[0].set(answer)
				config := client.Config{Endpoints: nodes.addrs(), Dial: n.dial, AttemptTimeout: time.Second}
				for _, c := range []*client.Client{open(t, config), openWithSessions(t, config)} {
					eachEnd(2500*time.Millisecond, func(ctx context.Context, want error) {
						if err := call(ctx, c); !errors.Is(err, want) {
							t.Errorf("%s, %s: got %v, want %v", outage, name, err, want)
						}
					})
				}
			})
		}
	}
}

func TestErrorOfAConnectionAttemptMatchesItsContext(t *testing.T) {
	inBubble(t, 0, func(t *testing.T, _ cluster, n network) {
		n.add("deaf")
		config := client.Config{Endpoints: []string{"deaf"}, Dial: n.dial, DialTimeout: time.Hour}
		eachEnd(time.Second, func(ctx context.Context, want error) {
			if _, err := config.StatusAt(ctx, "deaf"); !errors.Is(err, want) ||
				!errors.Is(err, client.ErrUnavailable) {
				t.Errorf("status: got %v, want ErrUnavailable and %v", err, want)
			}
		})
		eachEnd(time.Second, func(ctx context.Context, want error) {
			if _, err := openWithSessions(t, config).Do(ctx, put("x")); !errors.Is(err, want) ||
				!errors.Is(err, client.ErrUnavailable) {
				t.Errorf("command: got %v, want ErrUnavailable and %v", err, want)
			}
		})
	})
}

func TestInterruptedCommandStaysAnUnknownOutcome(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial})
		eachEnd(time.Second, func(ctx context.Context, want error) {
			nodes[0].set(func(core.Request) *core.Reply {
				nodes[0].set(refuse(core.ErrBusy))
				return &core.Reply{Err: core.ErrUnknownOutcome}
			})
			_, err := c.Do(ctx, client.Request{Kind: core.RequestKeyed, Data: keyed(t)})
			if _, ok := err.(*client.UnknownOutcome); !ok || !errors.Is(err, want) ||
				errors.Is(err, client.ErrUnavailable) {
				t.Errorf("got %v, want only an *UnknownOutcome and %v", err, want)
			}
		})
	})
}

func keyed(t *testing.T) []byte {
	data, err := session.Header{Op: session.OpKeyed, Key: core.CommandKey{Key: "k"}}.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	return append(data, 'x')
}

func TestTimeoutOfTheClientIsNoErrorOfTheContext(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, nodes cluster, n network) {
		nodes[0].set(never)
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial})
		if _, err := c.Do(t.Context(), get("x")); !errors.Is(err, client.ErrUnavailable) ||
			errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want only ErrUnavailable", err)
		}
	})
}
