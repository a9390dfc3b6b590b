package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// withOrder gives a test a function that returns the first line for the batches of a session.
func withOrder(t *testing.T, test func(b batcher, f *faulty, after func(int) string)) {
	f := newFaulty(t)
	inMemory(t, f, func(t *testing.T, c *http.Client) {
		b := batcher{t, c, "http://node/v1"}
		_, name := b.open()
		test(b, f, func(n int) string { return fmt.Sprintf(`{"session":%q,"after":%d}`, name, n) })
	})
}

// decline answers the command with a number with an error, but not its withdrawal.
func (f *faulty) decline(sequence uint64, reply core.Reply) {
	f.instead.Store(new(func(r core.Request) bool {
		h, call, _ := session.Decode(r.Data)
		if h.Sequence != sequence || string(call) == reserved.Withdrawal {
			return false
		}
		r.Caller.Replied(r.Token, reply)
		return true
	}))
}

const early = "422 session_window declined"

func TestSessionSaysThatItIsOrderedOnlyIfAsked(t *testing.T) {
	inMemory(t, newFaulty(t), func(t *testing.T, c *http.Client) {
		const limits = `"idle_ms":10000,"window":4096,"keep_ms":3500000`
		for body, want := range map[string]string{
			"": limits + "}", `{"ordered":true}`: limits + `,"ordered":true}`,
		} {
			_, got := askWith(t, c, "POST", "http://node/v1/sessions", body)
			if !strings.HasSuffix(got, want+"\n") {
				t.Errorf("%s: got %s, want …%s", body, got, want)
			}
		}
	})
}

func TestOrderedBatchStopsAtADeclinedCommand(t *testing.T) {
	withOrder(t, func(b batcher, f *faulty, after func(int) string) {
		f.decline(2, core.Reply{Err: core.ErrBusy})
		b.expect("1; 503 busy declined; "+early+"; "+early, after(0), add(1), add(2), add(3), add(4))
		f.refuse(nil, "")
		b.expect(early, after(3), add(4)) // it has overtaken the request with 2 and 3
		b.expect("2; 3; 4", after(0), add(2), add(3), add(4))
		b.expect("5", after(4), add(6))
	})
}

func TestRefusedCommandHoldsUpNoLaterOne(t *testing.T) {
	withOrder(t, func(b batcher, _ *faulty, after func(int) string) {
		b.expect("422 no refused; 1; 400 malformed refused; 2; 422 withdrawn refused; 3", after(0),
			`{"command":"no","seq":1}`, add(2), `{"command":"add","seq":3,"what":1}`, add(4),
			`{"command":"@withdraw","seq":5}`, add(6))
	})
}

// TestWithdrawalKeepsTheOrder, or the command after it could pass the one before it.
func TestWithdrawalKeepsTheOrder(t *testing.T) {
	withOrder(t, func(b batcher, f *faulty, after func(int) string) {
		f.decline(2, core.Reply{Result: core.Result{Failure: &core.Failure{Code: core.CodeForbidden}}})
		b.expect(early, after(1), add(2))
		b.expect(early, after(2), add(3))
		b.expect("1; 403 forbidden refused", after(0), add(1), add(2))
		b.expect("2", after(2), add(3))
	})
}

func TestOrderedBatchNeedsAscendingNumbers(t *testing.T) {
	withOrder(t, func(b batcher, _ *faulty, after func(int) string) {
		for _, lines := range [][]string{
			{after(0), add(2), add(1)}, {after(0), add(1), add(1)}, {after(1), add(1)},
			{after(-1), add(1)},
		} {
			r, text := askWith(b.t, b.client, "POST", b.root+"/batch", strings.Join(lines, "\n"))
			if r.StatusCode != http.StatusBadRequest {
				t.Errorf("%v: got %s %s, want 400", lines, r.Status, text)
			}
		}
		b.expect("null", getA)
	})
}
