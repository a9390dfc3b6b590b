package rules

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const tokensSay = "A valid token is accepted soon after its issuer answers, a wrong one never; " +
	"fetches are limited; and why names the nodes without keys."

const (
	// fetchPause is the least time between two fetches that tokens cause at a node.
	fetchPause = 30 * time.Second
	// acceptTime bounds the time until an issuer's tokens are accepted, beside two fetches.
	acceptTime = fetchPause + 10*time.Second
)

// mePath returns the path of a query that any replica answers.
func (w *Web) mePath() string { return rootOf(w.named()) + "/queries/me?@read=stale" }

// get returns the status and the body of an answer, or zero and an error.
func (w *Web) get(ctx context.Context, at Node, path, token string) (int, string) {
	l := w.openHTTP(at.API)
	defer l.close()
	return l.ask(ctx, http.MethodGet, path, token)
}

// AwaitTokens demands that the nodes and the gateway accept the newest key. The cluster has no
// fault, and the issuer answers each request after a delay.
func (w *Web) AwaitTokens(delay time.Duration) {
	limit := acceptTime + 4*delay // a fetch has two requests
	end, left := time.Now().Add(limit), w.period().targets()
	for token := w.issuer.Sign("ann"); len(left) > 0; time.Sleep(time.Second / 2) {
		left = slices.DeleteFunc(left, func(at Node) bool {
			status, body := w.get(context.Background(), at, w.mePath(), token)
			isOver := status == http.StatusOK || time.Now().After(end)
			if isOver {
				w.tokens.Holds("valid tokens", status == http.StatusOK,
					"%v answers a valid token after %v with %d %s", at, limit, status, body)
			}
			return isOver
		})
	}
}

// sendWrongTokens sends the tokens of keys that the issuer has never had.
func (w *Web) sendWrongTokens(_ *Workload, ctx context.Context, r *rand.Rand) {
	for pause(ctx, r, time.Second) {
		key := w.issuer.newKey(pick(r, []string{"", "other", w.issuer.current().id}))
		at := pick(r, w.period().targets())
		status, _ := w.get(ctx, at, w.mePath(), key.sign("eve"))
		w.tokens.Holds("wrong tokens", status != http.StatusOK, "%v accepts a wrong token", at)
	}
}

// judgeFetches allows a node two fetches for each start, and in each fetchPause one for tokens and
// one after a failure.
func (w *Web) judgeFetches(starts int) {
	most := 2*starts + 2*len(w.period().Nodes)*int(1+time.Since(w.history.Start)/fetchPause)
	w.issuer.mu.Lock()
	fetches := w.issuer.fetches
	w.issuer.mu.Unlock()
	w.tokens.Holds("counts of fetches", fetches <= most, "%d fetches, at most %d", fetches, most)
}

// AskWhy demands that why and the metrics name exactly the nodes that have had no keys for some
// seconds. The cluster has no other fault.
func (w *Web) AskWhy(without ...core.NodeID) {
	at := w.runningTarget()
	status, body := w.get(context.Background(), at, "/v1/cluster/why", w.reader)
	var report struct{ Findings []diagnose.Finding }
	err := json.Unmarshal([]byte(body), &report)
	var named []core.NodeID
	for _, f := range report.Findings {
		if f.Cause == "issuer_no_keys" {
			named = append(named, f.Nodes...)
		}
	}
	w.tokens.Holds("findings", err == nil && slices.Equal(named, without),
		"the nodes without keys are %v, and why at %v says %d %.300s", without, at, status, body)
	for _, n := range w.period().Nodes {
		_, metrics := w.get(context.Background(), n, "/metrics", w.reader)
		hasNone := strings.Contains(metrics, `tidelock_issuer_keys{issuer="`+w.issuer.Name+`"} 0`)
		w.tokens.Holds("metrics", hasNone == slices.Contains(without, n.ID),
			"the nodes without keys are %v, and %v has %q", without, n, excerpt(metrics, "issuer_keys{"))
		const finding = `tidelock_findings{cause="issuer_no_keys",severity="error"} `
		w.tokens.Holds("metrics", strings.Contains(metrics, finding+"0") == (len(without) == 0),
			"the nodes without keys are %v, and %v has %q", without, n, excerpt(metrics, finding))
	}
}
