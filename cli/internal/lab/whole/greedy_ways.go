package whole

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// way is a way to take as much as possible.
type way struct {
	name         string
	protocols    []string
	begin        func(*greedyWorld, context.Context) // starts goroutines that end with the context
	isEverywhere bool                                // it uses all of three machines
	takesTime    bool                                // only the time of end users is limited
	connections  int                                 // the limit of a port; zero: the default
	budgetBytes  int                                 // the memory for clients; zero: the default
}

// The protocols that can do what a way needs.
var (
	allProtocols  = []string{byHTTP, byGRPC, byNative, byRedis}
	withOptions   = []string{byHTTP, byGRPC, byNative}
	withWaiting   = []string{byHTTP, byGRPC, byRedis}
	withRawAccess = []string{byHTTP, byRedis}
	onlyNative    = []string{byNative}
)

var ways = []way{
	{name: "keys", protocols: withOptions, begin: takingKeys(0)},
	{name: "large replies with keys", protocols: withOptions, begin: takingKeys(largeReply)},
	{
		name: "keys everywhere", protocols: withOptions, begin: takingKeys(largeReply),
		isEverywhere: true,
	},
	{name: "sessions", protocols: onlyNative, begin: takingSessions(0)},
	{name: "large replies in sessions", protocols: onlyNative, begin: takingSessions(largeReply)},
	{
		name: "sessions everywhere", protocols: onlyNative, begin: takingSessions(largeReply),
		isEverywhere: true,
	},
	{name: "waiting queries", protocols: withOptions, begin: holding(1100, invocation{
		function: "counted", argument: `"x"`, isQuery: true, atLeast: 1_000_000, timeout: time.Minute,
	})},
	{
		name: "waiting commands", protocols: withWaiting, budgetBytes: littleMemory,
		begin: holding(400, invocation{function: "block", waits: true, timeout: time.Minute}),
	}, {
		name: "streams", protocols: withRawAccess, budgetBytes: littleMemory,
		begin: leaving(300, invocation{topic: "counted"}),
	}, {
		name: "followed queries", protocols: []string{byHTTP}, budgetBytes: littleMemory,
		begin: leaving(200, invocation{
			function: "large", argument: "50000", isQuery: true, follows: true,
		}),
	}, {
		name: "connections", protocols: withRawAccess, connections: fewConnections,
		begin: leaving(2*fewConnections, invocation{function: "large", argument: "1", isQuery: true}),
	}, {
		name: "unread answers", protocols: withRawAccess, budgetBytes: littleMemory,
		begin: leaving(60, invocation{function: "large", argument: "300000", isQuery: true}),
	}, {
		name: "slow queries", protocols: allProtocols, takesTime: true,
		begin: takingTime(invocation{function: "spin", isQuery: true}),
	}, {
		name: "slow commands", protocols: allProtocols, takesTime: true,
		begin: takingTime(invocation{function: "churn"}),
	}, {
		name: "too many slow calls", protocols: []string{byHTTP, byGRPC}, takesTime: true,
		begin: exceedingTime,
	},
	throughRoutes(),
}

const (
	// largeReply is the size of a large reply before it is shrunk with the limits.
	largeReply = 4_000_000
	// takers is the number of requests for keys or sessions that are on their way at a time.
	takers = 4
	// slowSteps is at least what a slow call takes.
	slowSteps = 400_000
)

// routes returns the routes of the greedy user, one for each machine that the way uses.
func (w *greedyWorld) routes() (all []route) {
	for _, name := range w.machines {
		if r := w.greedy; w.way.isEverywhere || name == r.machine {
			all = append(all, newRoute(r.protocol, r.address, name, r.token))
		}
	}
	return all
}

// repeat starts goroutines that each repeat a step, and pause for as long as it says.
func (w *greedyWorld) repeat(
	ctx context.Context, n int, r route, step func(link) (pause time.Duration),
) {
	for range n {
		w.running.Go(func() { // ends with ctx
			l := r.open(w.Dial)
			defer l.close()
			for ctx.Err() == nil {
				select {
				case <-time.After(step(l)):
				case <-ctx.Done():
				}
			}
		})
	}
}

// takingKeys sends commands with new keys, whose replies have a size before it is shrunk.
func takingKeys(size int) func(*greedyWorld, context.Context) {
	return func(w *greedyWorld, ctx context.Context) {
		var count atomic.Int64
		for _, r := range w.routes() {
			w.repeat(ctx, takers, r, func(l link) time.Duration {
				c := invocation{function: "blob", argument: fmt.Sprint(size / w.shrink)}
				c.key = fmt.Sprint(count.Add(1))
				if l.do(ctx, c).code != "" {
					return time.Second
				}
				return 0
			})
		}
	}
}

// takingSessions opens sessions, and leaves a reply in each that has a size before it is shrunk.
// It takes each limit several times over.
func takingSessions(size int) func(*greedyWorld, context.Context) {
	return func(w *greedyWorld, ctx context.Context) {
		for _, r := range w.routes() {
			var count atomic.Int64
			w.repeat(ctx, takers, r, func(l link) time.Duration {
				native := l.(*nativeLink)
				id, a := native.openSession(ctx)
				c := invocation{function: "blob", argument: fmt.Sprint(size / w.shrink), session: id}
				for c.sequence = 1; a.code == "" && c.sequence <= 2; c.sequence++ {
					a = l.do(ctx, c)
				}
				if a.code != "" || count.Add(1) > 150 {
					return time.Second
				}
				return 10 * time.Millisecond
			})
		}
	}
}

// takingTime repeats a slow call. Steps take no virtual time, so it counts the calls, and stops at
// the first that is beyond the user's share.
func takingTime(c invocation) func(*greedyWorld, context.Context) {
	c.argument = fmt.Sprint(slowSteps)
	return func(w *greedyWorld, ctx context.Context) {
		var count atomic.Int64
		began := time.Now()
		w.repeat(ctx, takers, w.greedy, func(l link) time.Duration {
			if l.do(ctx, c).code != "" {
				return time.Second
			}
			if !w.checkTime(count.Add(1)*slowSteps, time.Since(began), c.isQuery) {
				return time.Hour
			}
			return 0
		})
	}
}

// exceedingTime sends more slow calls at once than can wait for their turns. Each has to be carried
// out, or refused with a time.
func exceedingTime(w *greedyWorld, ctx context.Context) {
	c := invocation{function: "churn", argument: fmt.Sprint(2 * slowSteps)}
	if w.r.IntN(2) == 0 {
		c.function, c.isQuery = "spin", true
	}
	w.repeat(ctx, 10*takers, w.greedy, func(l link) time.Duration {
		a := l.do(ctx, c)
		if a.code != "" && ctx.Err() == nil && !w.hasFault {
			w.judge.holds(returnRule, "refusals", a.code == "busy" && a.retryAfter > 0,
				"%s %v: got %v, want busy with a time", c.function, w.greedy, a)
		}
		return max(a.retryAfter, 10*time.Millisecond)
	})
}

// holding keeps n calls waiting. Protocols that can do so send many over one connection.
func holding(n int, c invocation) func(*greedyWorld, context.Context) {
	const perLink = 50
	return func(w *greedyWorld, ctx context.Context) {
		if w.greedy.protocol == byRedis {
			w.repeat(ctx, n, w.greedy, func(l link) time.Duration { l.do(ctx, c); return time.Second })
			return
		}
		w.repeat(ctx, n/perLink, w.greedy, func(l link) time.Duration {
			done := make(chan answer)
			for range perLink {
				go func() { done <- l.do(ctx, c) }() // awaited below
			}
			for range perLink {
				<-done
			}
			return time.Second
		})
	}
}

// leaving sends a call over each of n connections, and neither reads nor closes them.
func leaving(n int, c invocation) func(*greedyWorld, context.Context) {
	return func(w *greedyWorld, ctx context.Context) {
		for range n {
			w.running.Go(func() { // ends with ctx
				conn, err := w.Dial(ctx, w.greedy.address)
				if err != nil {
					return
				}
				defer conn.Close()
				_, _ = conn.Write(w.greedy.encode(c)) // the server may refuse it
				<-ctx.Done()
			})
			time.Sleep(time.Millisecond)
		}
	}
}
