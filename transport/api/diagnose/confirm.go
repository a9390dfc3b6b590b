package diagnose

import (
	"context"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// confirmPause is the time between two rounds of Confirm.
	confirmPause = 150 * time.Millisecond
	// confirmTime is the time after which Confirm begins no further round.
	confirmTime = 10 * time.Second
)

// Confirm returns newer answers if a member has not answered and others say that it runs. They say
// so for up to two election timeouts after it has stopped. Confirm asks them again until they have
// heard it since the call, or no longer count on it.
func Confirm(ctx context.Context, c Client, nodes []Node) []Node {
	nodes = slices.Clone(nodes)
	began := time.Now()
	for waited := time.Duration(0); waited < confirmTime && NewView(nodes).isOnHearsay(waited); {
		if sleep.For(ctx, confirmPause) != nil {
			return nodes
		}
		waited = time.Since(began)
		var at []int
		var again []Node
		for i, n := range nodes {
			if n.Status != nil {
				at, again = append(at, i), append(again, Node{Endpoint: n.Endpoint, ID: n.ID})
			}
		}
		for i, n := range Ask(ctx, c, again) {
			nodes[at[i]] = n
		}
	}
	return nodes
}

// isOnHearsay reports whether a silent member counts as running, though its newest message at any
// node is older than d.
func (v *View) isOnHearsay(d time.Duration) bool {
	return slices.ContainsFunc(v.silent(), func(r *Replica) bool {
		if r.Node.refuses() || !v.Runs(r.ID) {
			return false
		}
		isKnown := false // earlier versions do not say whom they hear
		for _, o := range v.answered() {
			ago, ever := o.Heard(r.ID)
			isKnown = isKnown || o.Node.Status.Peers != nil // a new leader counts on nodes it never heard
			if ever && ago+time.Millisecond < d {
				return false
			}
		}
		return isKnown
	})
}
