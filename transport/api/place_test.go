package api_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestParsePlace(t *testing.T) {
	for text, want := range map[string]api.Place{
		"7": {Index: 7}, "7.2": {Index: 7, Number: 2},
		"7.2.00000000000000ab": {Index: 7, Number: 2, History: 0xab},

		"": {}, "0.1": {}, "7.": {}, "7.2.": {}, "7.2.ab": {}, "7..00000000000000ab": {},
		"7.2.0000000000000000": {}, "7.2.00000000000000ab.1": {},
	} {
		got, err := api.ParsePlace(text)
		if got != want || errors.Is(err, api.ErrMalformed) != (want == api.Place{}) {
			t.Errorf("%q: got %v, %v, want %v", text, got, err, want)
		}
	}
}

// historic is a service with a history.
type historic struct {
	core.Service
	history atomic.Pointer[core.History]
}

func (h *historic) Status() core.NodeStatus {
	s := h.Service.Status()
	s.History = h.history.Load()
	return s
}

// restore gives the node four entries, of which the first two are of history a, the others of b.
func (n *node) restore() *historic {
	h := &historic{Service: n}
	h.history.Store(&core.History{ID: 0xb, After: 0xa, From: 2})
	n.streams = api.NewStreams(h)
	for range 4 {
		n.do("emit", "other", 1)
	}
	return h
}

func TestWatchContinuesOnlyWithinItsHistory(t *testing.T) {
	const now = "5.0.000000000000000b"
	for from, lost := range map[api.Place]string{
		{Index: 4, Number: 1, History: 0xb}: "",
		{Index: 2, Number: 1, History: 0xa}: "",
		{Index: 3, History: 0xa}:            "",
		{Index: 3, Number: 1, History: 0xa}: "lost 3 to 4, ",
		{Index: 90, History: 0xa}:           "lost 3 to 4, ",
		{Index: 2, History: 0xc}:            "lost 1 to 4, ",
		{Index: 4, Number: 1}:               "",
		{Index: 5, Number: 1}:               "lost 1 to 4, ",
		{Index: 90}:                         "lost 1 to 4, ",
	} {
		withNode(t, func(n *node) {
			n.restore()
			n.watch(api.Topic{Name: "a", From: from})
			if lost == "" {
				n.expect("alive " + now)
			} else {
				n.expect(lost+now, "alive "+now)
			}
		})
	}
}

func TestWatchWaitsForAnEntryOfTheFuture(t *testing.T) {
	withNode(t, func(n *node) {
		n.watch(api.Topic{From: api.Place{Index: 3}})
		for range 3 {
			n.do("emit", "a", 1)
		}
		n.expect("alive 3.0", `{"index":3,"number":0,"topic":"a","value":1} 3.1`)
	})
}

func TestWatchEndsWhenTheHistoryChanges(t *testing.T) {
	withNode(t, func(n *node) {
		h := n.restore()
		ctx, cancel := context.WithTimeout(n.t.Context(), time.Minute)
		defer cancel()
		err := n.streams.Watch(ctx, api.Topic{}, func(api.Event) error {
			h.history.Store(&core.History{ID: 0xc, After: 0xb, From: 3})
			return nil
		})
		if !errors.Is(err, client.ErrRestored) {
			t.Errorf("got %v, want ErrRestored", err)
		}
	})
}

func TestWatchReadsItsBacklogWithoutALeader(t *testing.T) {
	withNode(t, func(n *node) {
		n.do("emit", "a", 2)
		n.streams = api.NewStreams(leaderless{n})
		got := 0
		err := n.streams.Watch(n.t.Context(), api.Topic{From: api.Place{Index: 1}},
			func(e api.Event) error {
				got++
				if e.Kind != api.Happened {
					t.Errorf("got %+v, want events only", e)
				}
				return nil
			})
		if got != 2 || !errors.Is(err, api.ErrStalled) || !errors.Is(err, core.ErrNotLeader) {
			t.Errorf("got %d events and %v", got, err)
		}
	})
}

func TestWatchOutlivesANodeThatStops(t *testing.T) {
	withNode(t, func(n *node) {
		for cause, stalls := range map[error]bool{
			core.ErrClosed: false,
			fmt.Errorf("%w: node 1: %w", client.ErrUnavailable, core.ErrClosed): true,
		} {
			streams := api.NewStreams(refusing{n, cause})
			err := streams.Watch(n.t.Context(), api.Topic{}, func(api.Event) error { return nil })
			streams.Close()
			if errors.Is(err, api.ErrStalled) != stalls {
				t.Errorf("after %q: got %v, want a stall: %v", cause, err, stalls)
			}
		}
	})
}

// refusing is a service that answers each request with an error.
type refusing struct {
	core.Service
	err error
}

func (s refusing) Submit(requests []core.Request) {
	for _, r := range requests {
		r.Caller.Replied(r.Token, core.Reply{Err: s.err})
	}
}

// leaderless is a service that answers stale queries only.
type leaderless struct{ core.Service }

func (l leaderless) Submit(requests []core.Request) {
	for i, r := range requests {
		if r.Level == core.Stale {
			l.Service.Submit(requests[i : i+1])
		} else {
			r.Caller.Replied(r.Token, core.Reply{Err: &core.NotLeaderError{}})
		}
	}
}
