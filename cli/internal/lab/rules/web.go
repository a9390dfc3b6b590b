package rules

import (
	"context"
	_ "embed"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"
)

//go:embed web.lua
var board string

// WebScript returns the script of the machine of a Web.
func WebScript() string { return board }

// postPause is the mean time between two posts.
const postPause = time.Second / 2

// WebConfig describes the cluster of a Web. Its nodes need exact clocks, access control, the
// issuer, and the service ServiceName at ServiceURL.
type WebConfig struct {
	Machine string
	Issuer  *Issuer // its end users may read the machine
	Reader  string  // the token of a user who may read all machines
	Judge   func(rule, says string) *Judge
}

// Web is a workload of end users with browsers. One goroutine calls its methods.
type Web struct {
	*Workload
	issuer  *Issuer
	reader  string
	sources []*eventSource

	browsers, tokens, private *Judge
}

// StartWeb starts the clients, in a cluster without faults. Posts take the entrance of c.
func StartWeb(c Config, t Truth, wc WebConfig) *Web {
	w := &Web{
		Workload: newWorkload(c, t), issuer: wc.Issuer, reader: wc.Reader,
		browsers: wc.Judge("browsers", browsersSay), tokens: wc.Judge("tokens", tokensSay),
		private: wc.Judge("private", privateSays),
	}
	w.setMachine(wc.Machine)
	w.start(&w.clients, (*Workload).keepPosting)
	w.startBrowsers()
	w.start(&w.readers, w.subscribeToAll)
	if w.seeds.IntN(2) == 0 {
		w.start(&w.readers, w.sendWrongTokens)
	}
	return w
}

func (w *Workload) keepPosting(ctx context.Context, r *rand.Rand) {
	c := w.newCaller(r)
	defer c.close()
	for pause(ctx, r, postPause) {
		c.send(w.config.Entrance, c.anywhere(), Request{Function: "post"}) // posts number themselves
	}
}

// postLast posts until the query head succeeds, and returns the number of that post.
func (w *Web) postLast() (n int, err error) {
	c := w.newCaller(w.seeds)
	defer c.close()
	for err == nil && (n == 0 || n%3 == 2) {
		n, err = strconv.Atoi(c.send(HTTP, c.anywhere(), Request{Function: "post"}).Text)
	}
	return n, err
}

// runningTarget returns a node or the gateway. One of them has to run.
func (w *Web) runningTarget() Node {
	isDown := func(n Node) bool { return n.State != Running }
	return pick(w.seeds, slices.DeleteFunc(w.period().targets(), isDown))
}

// Finish is called once all faults are healed. It ends the clients. starts is how often a node was
// started, and log returns what all processes have logged.
func (w *Web) Finish(starts int, log func() string) {
	w.clients.stop()
	w.AwaitTokens(0)
	for range 3 {
		w.Look()
	}
	w.awaitBrowsers()
	w.Stop()
	w.judgeFetches(starts)
	w.judgeAddress("logs", "the log", log())
}
