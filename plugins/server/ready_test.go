package server

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestNodeThatCannotReachItsLeaderIsNotReady(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, b *bubble) {
		b.network.Cut(addrIn(3), addrIn(1)) // heartbeats still arrive
		b.pass(3 * time.Second)
		b.wantReady(3, "does not answer in time")
		b.wantReady(2, "")
		b.wantCauses("one_way[1 3]")
		b.network.Heal()
		b.pass(time.Second)
		b.wantReady(3, "")
		b.wantCauses("")
	})
}

func TestNodeBehindASlowLinkIsNotReady(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, b *bubble) {
		b.hosts[3].delay.Store(int64(300 * time.Millisecond)) // slower than the heartbeats
		b.pass(5 * time.Second)
		b.wantCauses("not_ready[3]")
		b.wantReady(3, "does not answer in time")
		b.hosts[3].delay.Store(0)
		b.pass(time.Second)
		b.wantReady(3, "")
	})
}

func TestNodeThatCatchesUpIsNotReady(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, b *bubble) {
		b.stop(3)
		for range 60 { // more than the leader sends before it waits for replies
			if _, err := b.hosts[1].Call(t.Context(), "put", "k", strings.Repeat("x", 6e5)); err != nil {
				t.Fatal(err)
			}
		}
		all := b.group(1).CommitIndex
		b.hosts[3].delay.Store(int64(30 * time.Millisecond))
		b.start(3)
		for range 500 {
			status, _ := b.http(3, "GET", "/readyz", "")
			if has := b.group(3).AppliedIndex; status == http.StatusOK && has < all {
				t.Fatalf("ready at entry %d of %d", has, all)
			}
			b.pass(10 * time.Millisecond)
		}
		b.wantReady(3, "")
	})
}

func TestRemovedNodeIsNotReady(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, b *bubble) {
		b.do(1, core.RequestChange, removeThird)
		b.pass(time.Second)
		b.wantReady(3, "was removed")
		b.wantCauses("removed[3]")
	})
}

const removeThird = `{"steps":[{"op":"remove","node":3}],"force":true}`

// TestReplacedNodeWrites, although the clock gives its run a lower number than the old disk had.
func TestReplacedNodeWrites(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, b *bubble) {
		for _, year := range []int{2030, 2028, 2000, 2000} {
			b.stop(3)
			if err := os.RemoveAll(b.dirOf(3)); err != nil {
				t.Fatal(err)
			}
			b.hosts[3].clock.set(time.Until(time.Date(year, time.May, 1, 0, 0, 0, 0, time.UTC)))
			b.start(3)
			b.hosts[3].clock.set(0)
			b.pass(5 * time.Second)
			b.wantReady(3, "")
		}
		b.wantCauses("")
	})
}

func TestProbesAnswerEveryMethod(t *testing.T) {
	inBubble(t, 1, nil, func(t *testing.T, b *bubble) {
		for _, method := range []string{"GET", "HEAD", "OPTIONS", "POST", "PUT"} {
			for _, path := range []string{"/livez", "/readyz"} {
				if status, text := b.http(1, method, path, ""); status != http.StatusOK {
					t.Errorf("%s %s: got %d %s", method, path, status, text)
				}
			}
		}
	})
}

func TestFullNodeIsAliveAndNotReady(t *testing.T) {
	inBubble(t, 1, func(c *Config) { c.APIConnections = 4 }, func(t *testing.T, b *bubble) {
		for range 200 { // more than the port takes, even to refuse them
			defer b.hosts[1].port.dial().Close()
		}
		if status, text := b.http(1, "GET", "/livez", ""); status != http.StatusOK {
			t.Errorf("/livez: got %d %s", status, text)
		}
		b.wantReady(1, "too many connections")
	})
}
