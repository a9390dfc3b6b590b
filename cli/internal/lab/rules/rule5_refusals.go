package rules

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core/access"
)

func refusalRule() rule {
	return rule{
		name: "5 refusals",
		says: "A final refusal that depends on replicated state comes only from a node that is up to " +
			"date.",
		clients: []client{(*Workload).keepChanging}, probe: (*Workload).probeRefusals,
		check: checkRefusals,
	}
}

// changePause is the mean time between two changes of the script or the users.
const changePause = 5 * time.Second

// keepChanging pushes scripts and adds users. As soon as a change is acknowledged, it sends a
// request to every node that an older state refuses.
func (w *Workload) keepChanging(ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, changePause) {
		change := w.changeScript
		if w.config.Users.App != "" && r.IntN(2) == 0 {
			change = w.changeUsers
		}
		since := time.Now()
		request, err := change(ctx, r)
		if err != nil {
			continue // a change that fails promises nothing
		}
		request.Want.Since = since
		w.atEach(r, func(c *caller, n Node) {
			request, via := request, pick(c.r, protocols)
			request.IsStale = c.r.IntN(4) > 0
			if request.Names != nil && via != Redis && via != Batch {
				via = HTTP
			}
			c.call(via, n, request)
		})
	}
}

// changeScript pushes a version with a new parameter. For rule 1, it calls functions by names at
// all nodes until the push has ended, and once more.
func (w *Workload) changeScript(ctx context.Context, r *rand.Rand) (Request, error) {
	var hasEnded atomic.Bool
	var calls crew
	own := rand.New(rand.NewPCG(r.Uint64(), 0))
	calls.start(func(context.Context) {
		w.atEach(own, func(c *caller, n Node) {
			for i, isLast := 0, false; i < maxAttempts && !isLast; i++ {
				pause(ctx, c.r, pushTime)
				isLast = hasEnded.Load()
				c.callByNames(n)
			}
		})
	})
	version, err := w.push(ctx)
	hasEnded.Store(true)
	w.clients.running.Go(calls.stop) // ends with the timeouts of the calls
	return Request{
		Function: "knows", IsQuery: true, Names: parameters(version),
		Args: slices.Repeat([]string{"1"}, version),
	}, err
}

// pushTime is about the time that a push takes on a local network.
const pushTime = 10 * time.Millisecond

// changeUsers adds a user who may read.
func (w *Workload) changeUsers(ctx context.Context, _ *rand.Rand) (Request, error) {
	request := read()
	var err error
	request.Token, err = w.addUser(ctx, w.newID(), "read")
	return request, err
}

// probeRefusals sends each node a request that no state has ever accepted.
func (w *Workload) probeRefusals(_ context.Context, r *rand.Rand) {
	w.atEach(r, func(c *caller, n Node) {
		request := Request{Function: "absent", IsQuery: c.r.IntN(2) == 0}
		if w.config.Users.App != "" && c.r.IntN(2) == 0 {
			request = read()
			request.Token, _ = access.NewToken("nobody", 0)
		}
		request.IsStale, request.Want.Doubt = request.IsQuery, true
		if n.State != Running {
			return
		}
		via, end := pick(c.r, protocols), time.Now().Add(w.config.Slack)
		for ; ; time.Sleep(retryPause) {
			request.Want.MayWait = time.Now().Before(end) && w.period().mustWork(n.ID)
			if c.call(via, n, request).Outcome != Later || !request.Want.MayWait {
				return
			}
		}
	})
}

func checkRefusals(h *History, v *Verdict) {
	for _, c := range h.Calls {
		t, isSteady := h.steady(c.Span)
		switch w := c.Want; {
		case !w.Since.IsZero():
			if _, ok := h.epoch(Span{w.Since, c.End}); ok {
				v.judge("calls after a change", c.Outcome != Refused, c.End,
					"%v, although the change that allows it was acknowledged", c)
			}
		case w.Doubt && isSteady && t.mustFail(c.At.ID):
			v.judge("refusals without a leader", c.Outcome == Later || c.Outcome == Unknown, c.End,
				"%v in %v; want try again", c, t)
		case w.Doubt && isSteady && t.mustWork(c.At.ID) && !(w.MayWait && c.Outcome == Later):
			v.judge("refusals with a leader", c.Outcome == Refused, c.End, "%v in %v; want a refusal", c, t)
		case w.Doubt:
			v.judge("other refusals", c.Outcome != Done, c.End, "%v; want a refusal", c)
		case !w.Refusal:
			v.judge("valid calls", c.Outcome != Refused, c.End, "%v, although it is valid", c)
		}
	}
	for _, s := range h.Streams {
		for _, c := range s.Connections {
			v.judge("valid streams", !c.IsRefused, c.End, "%v at %v is %v", s, c.At, c.Err)
		}
	}
}
