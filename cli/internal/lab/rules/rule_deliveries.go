package rules

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// DeliveryHistory is what Deliveries has seen.
type DeliveryHistory struct {
	*History
	Posts   []Post // ascending by End
	Looks   []Look
	Applied map[string]int // how often each mark was applied in the end

	// FirstLevel is the feature level at the start. Below core.LevelRouteKeys, a push between two
	// attempts makes the second one fail with key_reused.
	FirstLevel core.FeatureLevel
}

// Visit is a request to a route, with its answer.
type Visit struct {
	Span
	At          core.NodeID
	Status      int // zero: there was no answer
	Text        string
	IsAbandoned bool // the client has left early
}

// String describes the answer.
func (v Visit) String() string { return fmt.Sprintf("%d %q at node %d", v.Status, v.Text, v.At) }

func (v Visit) isAccepted() bool { return v.Status/100 == 2 }

func (v Visit) isKeyReused() bool {
	return v.Status == http.StatusUnprocessableEntity && strings.Contains(v.Text, `"key_reused"`)
}

// mayBeApplied reports whether the request was accepted, or its outcome is unknown.
func (v Visit) mayBeApplied() bool {
	return v.isAccepted() || v.Status == 0 || v.Status == http.StatusGatewayTimeout
}

// Post is a request that adds 1 to its mark. Its copies have the same mark.
type Post struct {
	Visit
	Kind    PostKind
	Mark    string
	HasGate bool // the script fails on it at first, or returns the status 422
}

func (p Post) isWrong() bool { return p.Kind != Plain && p.Kind != Genuine }

// PostKind says who has sent a Post, and what is wrong with it.
type PostKind string

// The kinds of posts.
const (
	Plain       PostKind = "plain"   // to a route that is not a webhook
	Genuine     PostKind = "genuine" // a webhook as its provider has signed it
	Altered     PostKind = "altered"
	OtherSecret PostKind = "wrongly signed"
	Late        PostKind = "late"
	Early       PostKind = "early"
	Unsigned    PostKind = "unsigned" // its route may be open, and then does nothing
)

// Look is a GET of a mark that was acknowledged before it began.
type Look struct {
	Visit
	Mark string
}

// Check compares the history with the rules.
func (h *DeliveryHistory) Check() []Verdict {
	return []Verdict{
		h.verdict("deliveries", "A delivery, or a request with an idempotency key, is applied at most "+
			"once, however often and wherever it arrives. One that is answered 2xx is applied, and one "+
			"that is only refused is not.", h.checkOnce),
		h.verdict("signatures", "A delivery that is altered, late, early or not signed with the "+
			"secret is never applied.", h.checkSignatures),
		h.verdict("routes", "A GET sees every write that was acknowledged before it began, and every "+
			"node of a cluster without faults serves every route.", h.checkRoutes),
	}
}

func (h *DeliveryHistory) checkOnce(v *Verdict) {
	mayBe, accepted, failed := map[string]bool{}, map[string]core.NodeID{}, map[string]bool{}
	for _, p := range h.Posts {
		mayBe[p.Mark] = mayBe[p.Mark] || p.mayBeApplied()
	}
	for _, p := range h.Posts {
		n := h.Applied[p.Mark]
		switch first := accepted[p.Mark]; {
		case p.isWrong():
		case !p.isAccepted():
			failed[p.Mark] = failed[p.Mark] || p.Status == http.StatusUnprocessableEntity
			kind := map[bool]string{false: "refusals", true: "unknown outcomes"}[p.mayBeApplied()]
			v.judge(kind, n == 0 || n == 1 && mayBe[p.Mark], p.End,
				"%s has got %v, and was applied %d times", p.Mark, p.Visit, n)
		default:
			kind := "accepted posts"
			if first != 0 && first != p.At {
				kind = "repetitions at other nodes"
			} else if first == 0 && failed[p.Mark] {
				kind = "deliveries after a failure"
			}
			accepted[p.Mark] = p.At
			v.judge(kind, n == 1, p.End, "%s has got %v, and was applied %d times", p.Mark, p.Visit, n)
		}
	}
	v.Judged["pushes"] += len(h.Pushes)
}

func (h *DeliveryHistory) checkSignatures(v *Verdict) {
	for _, p := range h.Posts {
		if n := h.Applied[p.Mark]; p.isWrong() {
			v.judge(string(p.Kind), n == 0 && (p.Kind == Unsigned || !p.isAccepted()), p.End,
				"%s is %s, has got %v, and was applied %d times", p.Mark, p.Kind, p.Visit, n)
		}
	}
}

func (h *DeliveryHistory) checkRoutes(v *Verdict) {
	for _, l := range h.Looks {
		if l.isAccepted() {
			v.judge("reads", l.Text != "0", l.End, "a GET of %s has got %v", l.Mark, l.Visit)
		}
		h.judgeStatus(v, l.Visit, "a GET of "+l.Mark, l.isAccepted())
	}
	for _, p := range h.Posts {
		isRight := p.isAccepted() || p.HasGate && p.Status == http.StatusUnprocessableEntity ||
			p.isWrong() && p.Status == http.StatusUnauthorized ||
			p.isKeyReused() && h.FirstLevel < core.LevelRouteKeys
		h.judgeStatus(v, p.Visit, p.Mark, isRight)
	}
}

// judgeStatus demands the right answer. Under faults it also allows those that ask for a retry,
// since a provider may give up after any other.
func (h *DeliveryHistory) judgeStatus(v *Verdict, got Visit, what string, isRight bool) {
	const format = "%s has got %v after %v"
	took := got.End.Sub(got.Begin).Round(time.Millisecond)
	if h.isCalm(got.Span) && !got.IsAbandoned {
		v.judge("answers without faults", isRight, got.End, format, what, got, took)
		return
	}
	v.judge("answers under faults", isRight || got.Status == 0 ||
		got.Status > http.StatusInternalServerError, got.End, format, what, got, took)
}
