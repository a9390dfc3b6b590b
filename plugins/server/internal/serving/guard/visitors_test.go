package guard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// visit submits n requests of a route for an account.
func (h *held) visit(account string, kind core.RequestKind, n int) {
	r := callOf(kind, core.Linearizable, reserved.Route)
	r.Claims, r.Caller = account, h.replies
	for range n {
		h.guard.Routes().Submit([]core.Request{r})
	}
}

func visitor(i int) string { return fmt.Sprintf("@visitor:10.%d.%d.1", i/256, i%256) }

func TestCommandsOfAllVisitorsHaveOneWindow(t *testing.T) {
	withUsers(t, func(h *held, _, _ *core.Credentials) {
		const visitors, window = 100, int(windowCost / firstGuess)
		for i := range visitors {
			h.visit(visitor(i), core.RequestCommand, 1)
		}
		h.visit("@webhook:pay", core.RequestCommand, 1)
		for done := 0; done < visitors+1; {
			taken := h.take()
			if len(taken) == 0 || len(taken) > window+1 ||
				done == 0 && taken[len(taken)-1].User != "@webhook:pay" {
				t.Fatalf("after %d commands, %d enter the log", done, len(taken))
			}
			for _, r := range taken {
				s, _, _ := h.guard.policy().DecodeStamp(r.Data)
				if s.User != access.NodeUser || s.Claims != r.Claims {
					t.Fatalf("got the stamp %+v for %s", s, r.Claims)
				}
				h.guard.Charge(core.DefaultGroup, r.Claims, slowSteps, len(r.Data))
				r.Caller.Replied(r.Token, core.Reply{})
			}
			done += len(taken)
		}
	})
}

func TestVisitorHasTheShareOfTimeOfAnEndUser(t *testing.T) {
	withUsers(t, func(h *held, ann, _ *core.Credentials) {
		h.send(ann, write, 1)
		h.run(0)
		began, ran := time.Now(), 0
		for time.Since(began) < 10*time.Second && ran < 1000 {
			h.visit(visitor(1), core.RequestCommand, 1)
			for len(h.replies) < ran+2 {
				<-time.After(time.Millisecond)
				for _, r := range h.take() {
					h.guard.Charge(core.DefaultGroup, r.Claims, slowSteps, len(r.Data))
					r.Caller.Replied(r.Token, core.Reply{})
				}
			}
			ran++
		}
		if want := int((freeCost + 10*time.Second/timeShare) / firstGuess); ran < want-3 || ran > want+3 {
			t.Errorf("%d slow commands have run, want about %d", ran, want)
		}
	})
}

func TestVisitorsLeaveRoomInTheQueues(t *testing.T) {
	for _, hosts := range []int{1, 16_384} {
		withUsers(t, func(h *held, ann, _ *core.Credentials) {
			h.replies = make(answer, 2*16_384)
			for i := range hosts {
				h.visit(visitor(i), core.RequestQuery, 16_384/hosts)
			}
			if len(h.replies) < 16_384/8 || !errors.Is((<-h.replies).Err, access.ErrQuota) {
				t.Fatalf("%d hosts: %d requests are refused", hosts, len(h.replies))
			}
			refused := len(h.replies)
			h.send(ann, read, 100)
			if hosts == 1 {
				h.visit(visitor(1), core.RequestQuery, 100)
			}
			if n := len(h.replies) - refused; n > 0 {
				t.Errorf("%d hosts: %d requests of others are refused", hosts, n)
			}
		})
	}
}
