package httpapi

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const (
	// scrapeTime is the time that a scraper is taken to wait, unless it names a shorter one. It is the
	// default of Prometheus.
	scrapeTime = 10 * time.Second
	// countTime bounds the survey that counts the findings.
	countTime = 7 * time.Second
	// countWait is how long a scrape waits for that survey if it can send the last counts instead.
	countWait = time.Second
	// maxCountAge is the age up to which it can: two of the default intervals of Prometheus.
	maxCountAge = 2 * time.Minute

	// surveyRate bounds the bytes of surveys that scrapes cause in a second. A survey reads the status
	// of every replica, about 2 MiB for 1,000 machines, so its counts are reused for a while.
	surveyRate = 32 << 10
	// minReuse is the least time for which they are, so that a small cluster reuses none.
	minReuse = 5 * time.Second
	// maxReuse is the longest. It is below maxCountAge.
	maxReuse = time.Minute
)

const findingsHeader = `# HELP tidelock_findings Findings of cluster why, as this node sees them.
# TYPE tidelock_findings gauge
`

// metrics sends the metrics of the monitor, and then the findings. These are not the monitor's,
// because the other nodes are asked with the credentials of the request.
func (x *exchange) metrics() error {
	if err := x.checkMonitor(); err != nil {
		return err
	}
	gather := x.server.node.Monitor.Metrics
	if x.request.URL.Query().Get("machines") == "false" {
		if m, ok := x.server.node.Monitor.(interface{ NodeMetrics() ([]byte, error) }); ok {
			gather = m.NodeMetrics
		}
	}
	body, err := gather()
	if err != nil {
		return err
	}
	if x.request.URL.Query().Get("findings") != "false" {
		body = x.appendFindings(body)
	}
	return x.sendDocument(metricsType, body)
}

// appendFindings appends the metric of the findings. It leaves the scraper time for the answer.
func (x *exchange) appendFindings(dst []byte) []byte {
	limit := scrapeTime
	seconds, err := strconv.ParseFloat(x.request.Header.Get("X-Prometheus-Scrape-Timeout-Seconds"), 64)
	if err == nil && seconds > 0 && seconds < limit.Seconds() {
		limit = time.Duration(seconds * float64(time.Second))
	}
	ctx, cancel := context.WithTimeout(x.request.Context(), limit*3/4)
	defer cancel()
	survey := x.branch(ctx, x.options) // it may outlast x
	counts := x.server.findings.get(ctx, func(ctx context.Context) ([]diagnose.Count, int) {
		defer survey.hold.Release()
		survey.request = survey.request.WithContext(ctx)
		c, size := survey.cluster(), 0
		c.Submit = func(kind core.RequestKind, data []byte) (core.Reply, error) {
			reply, err := survey.do(kind, data)
			size = max(size, len(reply.Result.Value))
			return reply, err
		}
		counts := c.CountFindings(ctx)
		return counts, size
	})
	dst = append(dst, findingsHeader...)
	for _, c := range counts {
		dst = fmt.Appendf(dst, "tidelock_findings{cause=%q,severity=%q} %d\n", c.Cause, c.Severity,
			c.Findings)
	}
	return dst
}

// findingCounts runs one survey at a time for all scrapes, and keeps its result. So a node that
// hangs does not delay the metrics of the others. Its methods may be called from several
// goroutines.
type findingCounts struct {
	mu       sync.Mutex
	last     []diagnose.Count
	lastAt   time.Time
	reuse    time.Duration // from lastAt on, in which no survey begins
	done     chan struct{} // closed at the end of the running survey; nil: none runs
	cancel   func()        // of that survey
	isClosed bool
}

// countFunc runs a survey. It returns the counts, and the size of the survey in bytes.
type countFunc func(context.Context) (counts []diagnose.Count, size int)

// get starts count with the values of ctx, unless a survey runs or the last one is reused. It
// returns the result of the survey or, if that takes too long, the last one. It returns nil if
// there is no recent one.
func (f *findingCounts) get(ctx context.Context, count countFunc) []diagnose.Count {
	if done := f.start(context.WithoutCancel(ctx), count); done != nil {
		var enough <-chan time.Time
		if f.recent(countWait) != nil {
			enough = time.After(countWait)
		}
		select {
		case <-done:
		case <-enough:
		case <-ctx.Done():
		}
	}
	return f.recent(0)
}

// recent returns the last counts if they can still be sent after a wait.
func (f *findingCounts) recent(wait time.Duration) []diagnose.Count {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.lastAt) > maxCountAge-wait {
		return nil
	}
	return f.last
}

// start returns done of the running survey, or nil if none is to run.
func (f *findingCounts) start(ctx context.Context, count countFunc) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.done != nil || f.isClosed || time.Since(f.lastAt) < f.reuse {
		return f.done
	}
	ctx, f.cancel = context.WithTimeout(ctx, countTime)
	f.done = make(chan struct{})
	go func() { // ends with ctx; close waits for it
		counts, size := count(ctx)
		f.mu.Lock()
		defer f.mu.Unlock()
		if !f.isClosed {
			f.last, f.lastAt = counts, time.Now()
			f.reuse = min(time.Duration(size/surveyRate)*time.Second, maxReuse).Truncate(minReuse)
		}
		f.cancel()
		close(f.done)
		f.done = nil
	}()
	return f.done
}

// close ends the running survey, and lets none begin.
func (f *findingCounts) close() {
	f.mu.Lock()
	done := f.done
	f.isClosed = true
	if done != nil {
		f.cancel()
	}
	f.mu.Unlock()
	if done != nil {
		<-done
	}
}
