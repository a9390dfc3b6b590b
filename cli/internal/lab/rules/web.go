package rules

import (
	"context"
	_ "embed"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

//go:embed web.lua
var board string

// WebScript returns the script of both machines of a Web. It calls the service hook.
func WebScript() string { return board }

// postPause is the mean time between two posts to a machine.
const postPause = time.Second

// Web is a workload of end users with browsers, on the default machine and a named one. The nodes
// need exact clocks, the issuer app, and the service hook at ServiceURL. One goroutine calls its
// methods.
type Web struct {
	*Fleet
	issuer   *Issuer
	machines []string // "" is the default one
	reader   string   // the token of a user with the role read
	sources  []*eventSource

	browsers, tokens, private Verdict // guarded by Workload.mu
}

// StartWeb turns access control on and starts the clients, in a cluster without faults.
func StartWeb(c Config, t Truth, issuer *Issuer, machine string) (*Web, error) {
	w := &Web{
		Fleet: &Fleet{Workload: newWorkload(c, t)}, issuer: issuer, machines: []string{"", machine},
	}
	w.browsers, w.tokens = w.verdict("browsers", browsersSay), w.verdict("tokens", tokensSay)
	w.private = w.verdict("private", privateSays)
	if err := w.addUsers(context.Background(), machine); err != nil {
		return nil, fmt.Errorf("set up the users: %w", err)
	}
	for _, name := range w.machines {
		w.start(&w.writers, func(_ *Workload, ctx context.Context, r *rand.Rand) {
			w.keepPosting(ctx, r, name)
		})
	}
	w.startBrowsers()
	w.start(&w.readers, w.subscribeToAll)
	if w.seeds.IntN(2) == 0 {
		w.start(&w.readers, w.sendWrongTokens)
	}
	return w, nil
}

func (w *Web) verdict(rule, says string) Verdict {
	return Verdict{Rule: rule, Says: says, Judged: map[string]int{}, start: w.history.Start}
}

func (w *Web) addUsers(ctx context.Context, machine string) (err error) {
	if _, err = w.EnableAccess(ctx); err == nil {
		w.reader, err = w.addUser(ctx, "reader", "read")
	}
	for _, user := range []string{"app", "reader"} {
		if err == nil {
			_, err = w.Operate(ctx, "role", "grant", user, "read", "--on-machine", machine)
		}
	}
	return err
}

// judge is Verdict.judge at the present time, for any goroutine.
func (w *Web) judge(v *Verdict, kind string, holds bool, format string, args ...any) {
	w.note(func(*History) { v.judge(kind, holds, time.Now(), format, args...) })
}

func (w *Web) keepPosting(ctx context.Context, r *rand.Rand, machine string) {
	c, err := w.dial(machine)
	w.judge(&w.browsers, "writers", err == nil, "%v", err)
	if err != nil {
		return
	}
	defer c.Close()
	for pause(ctx, r, postPause) {
		_, _ = callText(ctx, c, core.RequestCommand, "post") // posts number themselves
	}
}

// postLast posts until the query head succeeds, and returns the number of that post.
func (w *Web) postLast(machine string) (n int, err error) {
	err = w.with(context.Background(), machine, func(ctx context.Context, c *native.Client) error {
		for n == 0 || n%3 == 2 {
			text, err := callText(ctx, c, core.RequestCommand, "post")
			if err == nil {
				_, err = fmt.Sscan(text, &n)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return n, err
}

// Stop ends all clients.
func (w *Web) Stop() {
	w.Fleet.Stop()
	if w.readers.ctx != nil {
		w.readers.stop()
	}
}

// Finish is called once all faults are healed and tokens are accepted. It ends the clients. starts
// is how often a node was started.
func (w *Web) Finish(starts int, log string) []Verdict {
	w.Fleet.Stop()
	w.awaitBrowsers()
	w.Stop()
	w.judgeFetches(starts)
	w.judgeAddress("logs", "the log", log)
	return []Verdict{w.browsers, w.tokens, w.private}
}
