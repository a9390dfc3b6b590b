package rules

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"
)

func outsideRule() rule {
	return rule{
		name: "outside calls",
		says: "An outside call is sent only after its commit, has one key that no other call has, and " +
			"gets one answer. A restored or recovered machine sends none before calls resume.",
		clients: []client{(*Workload).keepRegretting},
		check: func(h *History, v *Verdict) {
			checkSent(h, v)
			checkKeys(h, v)
			checkAnswers(h, v)
			checkSilence(h, v)
		},
	}
}

// Attempt is a request that has arrived at the service.
type Attempt struct {
	At     time.Time
	Key    string
	Record Record // the write that its body names
	Answer string // the body of its final answer, unique and beginning with Key; empty: it got none
}

const (
	// ServiceTime is the timeout that the nodes should have for the service.
	ServiceTime = time.Second
	// maxRefusals bounds the requests with one key that get no final answer.
	maxRefusals = 3
	// regretPause is the mean time between two commands that fail.
	regretPause = 3 * time.Second
)

// keepRegretting calls a command that makes an outside call, and then fails. It avoids the
// entrances at which a failure is held or becomes a finding.
func (w *Workload) keepRegretting(ctx context.Context, r *rand.Rand) {
	c := w.newCaller(r)
	defer c.close()
	for pause(ctx, r, regretPause) {
		via := pick(r, w.entrances())
		if via.IsDeferred() || via == Webhook {
			via = HTTP
		}
		c.call(via, c.anywhere(), Request{Function: "regret"})
	}
}

// ServeHTTP is the service bank. It leaves many requests without a final answer, so that calls are
// pending at each fault. Unlike a real service, it answers a repeated request differently, which
// shows whose answer was applied.
func (n *Named) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return // its node was killed
	}
	a := Attempt{Key: request.Header.Get("Idempotency-Key"), Record: recordOfBody(string(body))}
	var r *rand.Rand
	n.note(func(h *History) {
		all, earlier := h.Named.Attempts, 0
		for i := range all {
			if all[i].Key == a.Key {
				earlier++
			}
		}
		r = rand.New(rand.NewPCG(n.config.Seed, uint64(len(all))))
		a.At = time.Now()
		if earlier >= maxRefusals || r.IntN(5) < 2 {
			a.Answer = fmt.Sprint(a.Key, "/", len(all))
		}
		h.Named.Attempts = append(all, a)
	})
	pause(request.Context(), r, ServiceTime/8)
	switch luck := r.IntN(4); {
	case a.Answer != "":
		w.WriteHeader(pick(r, []int{http.StatusOK, http.StatusPaymentRequired}))
		_, _ = io.WriteString(w, a.Answer) // the node asks again
	case luck == 0:
		pause(request.Context(), r, 2*ServiceTime)
		fallthrough
	case luck == 1:
		panic(http.ErrAbortHandler)
	default:
		w.WriteHeader(pick(r, []int{http.StatusServiceUnavailable, http.StatusTooManyRequests}))
	}
}

// requested returns when each write that was not refused was first requested, by its ID.
func (h *History) requested() map[string]time.Time {
	first := map[string]time.Time{}
	for _, c := range h.Calls { // the calls of one write do not overlap
		if _, ok := first[c.ID]; !ok && c.ID != "" && (c.Outcome == Done || c.Outcome == Unknown) {
			first[c.ID] = c.Begin
		}
	}
	return first
}

// checkSent takes a request as the acknowledgement of its write: later reads reflect that write,
// and only a restore or a recovery can lose it.
func checkSent(h *History, v *Verdict) {
	requested, isSeen := h.requested(), map[Record]bool{}
	for _, a := range h.Named.Attempts {
		r := a.Record
		if isSeen[r] {
			continue
		}
		isSeen[r] = true
		begin, ok := requested[r.ID]
		if !ok {
			v.fail(a.At, "%v with %q was sent, and its command has failed or was refused", r, r.Meaning)
			continue
		}
		epoch, _ := h.epoch(Span{begin, begin})
		v.judge("sent writes", h.Ledger == nil || h.Named.Final.has(r) || !h.survives(epoch, r), a.At,
			"%v was sent, but the ledger does not contain it", r)
		for _, c := range h.Calls {
			if c.Function != "head" || c.IsStale || c.Outcome != Done || !c.Begin.After(a.At) {
				continue
			}
			if _, ok := h.epoch(Span{begin, c.End}); ok {
				v.judge("reads after a request", c.Record.Number > r.Number || c.Record == r, c.End,
					"%v, although %v was sent before", c, r)
			}
			break
		}
	}
}

// checkKeys compares the keys that were sent, listed and saved, in all histories.
func checkKeys(h *History, v *Verdict) {
	keys, owners := map[Record][]string{}, map[string]Record{}
	see := func(kind string, at time.Time, r Record, key string) {
		if _, ok := owners[key]; !ok {
			owners[key] = r
		}
		if !slices.Contains(keys[r], key) {
			keys[r] = append(keys[r], key)
			if len(keys[r]) > callsOf(r) {
				v.fail(at, "%v has made %d calls, which have the keys %v", r, callsOf(r), keys[r])
			}
		}
		v.judge(kind, key != "" && owners[key] == r, at,
			"%v and %v share the key %q", owners[key], r, key)
	}
	for _, a := range h.Named.Attempts {
		see("sent keys", a.At, a.Record, a.Key)
	}
	for _, c := range h.Named.contents() {
		for r, pending := range c.Pending {
			for _, key := range pending {
				see("stored keys", c.At, r, key)
			}
		}
	}
}

// checkAnswers checks that each call has at most one answer, which the service gave to its key, and
// that it has one in the end.
func checkAnswers(h *History, v *Verdict) {
	given := map[string]Record{}
	for _, a := range h.Named.Attempts {
		if a.Answer != "" {
			given[a.Answer] = a.Record
		}
	}
	for _, c := range h.Named.contents() {
		for _, r := range c.Records {
			var keys []string
			for _, answer := range c.Answers[r] {
				key, _, _ := strings.Cut(answer, "/")
				v.judge("answers", given[answer] == r && !slices.Contains(keys, key), c.At,
					"%s has the answers %v for %v, want one of the service for each key", c.Of, c.Answers[r], r)
				keys = append(keys, key)
			}
		}
	}
	final := h.Named.Final
	for _, r := range final.Records {
		v.judge("ended writes", len(final.Answers[r]) == callsOf(r) && len(final.Pending[r]) == 0,
			final.At, "%v has made %d calls, and ends with the answers %v and the calls %v", r, callsOf(r),
			final.Answers[r], final.Pending[r])
	}
}

// checkSilence looks for requests between a restore and the next calls resume. The service cannot
// tell which machine sends a call of the backup, so those count only once the old machine is gone.
func checkSilence(h *History, v *Verdict) {
	requested := map[string]time.Time{}
	for _, c := range slices.Backward(h.Calls) {
		requested[c.ID] = c.Begin
	}
	for i, c := range h.Named.Copies {
		at := h.Restores[i].At
		next := slices.IndexFunc(h.Named.Resumes, func(t time.Time) bool { return !t.Before(at) })
		for _, a := range h.Named.Attempts {
			isPaused := next < 0 || a.At.Before(h.Named.Resumes[next])
			isOwn := requested[a.Record.ID].After(at) || !c.Alone.IsZero() && a.At.After(c.Alone)
			if isPaused && isOwn {
				v.fail(a.At, "%s has sent %v before calls resume", c.Found.Of, a.Record)
			}
		}
		v.Judged["paused writes"] += len(c.Found.Pending)
	}
}

// contents returns all states that were read.
func (h *NamedHistory) contents() []Contents {
	all := append(slices.Clone(h.Files), h.Final)
	for _, c := range h.Copies {
		all = append(all, c.Found)
		if c.Backup != nil {
			all = append(all, *c.Backup)
		}
	}
	return all
}
