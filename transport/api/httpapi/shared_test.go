package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func token(name string) string { return fmt.Sprintf(`{"token":%q}`, name) }

// inSession returns the first line of a user's batch in a new session.
func (b batcher) inSession(name string) string {
	_, session := b.open()
	return fmt.Sprintf(`{"token":%q,"session":%q}`, name, session)
}

func (b batcher) expectShared(want string, lines ...string) {
	b.t.Helper()
	b.expectAt("/batches", want, lines...)
}

// echoTokens answers each request with its token. It keeps those that contain "slow" unanswered.
func (f *faulty) echoTokens() {
	f.instead.Store(new(func(r core.Request) bool {
		name := r.Credentials.Key().Token
		if strings.Contains(name+string(r.Data), "slow") {
			return true
		}
		text := append([]byte{0xa0 + byte(len(name))}, name...)
		r.Caller.Replied(r.Token, core.Reply{Index: 1, Result: core.Result{Value: text}})
		return true
	}))
}

func TestBatchesKeepTheirSessionsAndAreSubmittedTogether(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		lines := []string{b.inSession("ann"), add(1), add(2), token("idle"), b.inSession("bo"),
			`{"command":"add","args":{"k":"a","by":1},"seq":1}`, token("cy"),
			`{"query":"get","args":["a"],"at_least":null}`}
		for range 2 {
			f.submits.Store(0)
			b.expectShared("1; 2; 3; 3", lines...)
			if n := f.submits.Load(); n != 1 {
				t.Errorf("got %d calls of Submit, want 1", n)
			}
		}
	})
}

func TestBatchOfASharedRequestKeepsItsOrder(t *testing.T) {
	withOrder(t, func(b batcher, _ *faulty, after func(int) string) {
		ann := func(n int) string { return `{"token":"ann",` + after(n)[1:] }
		b.expectShared(early+"; 1; 2", ann(2), add(3), ann(0), add(1), ann(1), add(2))
	})
}

func TestNoCallRunsWithTheTokenOfAnotherBatch(t *testing.T) {
	const declined, refused = "400 malformed declined", "400 malformed refused"
	withJobs(t, func(b batcher, f *faulty) {
		f.echoTokens()
		for line, want := range map[string]string{
			token("bo"): `"bo"`, token(""): `"invalid"`, `{"tok\u0065n":"bo"}`: `"bo"`,
			`{"token":null}`: declined, `{"token":7}`: declined, `{"token":["bo"]}`: declined,
			`{"token":"bo","token":"bo"}`: declined, `{"token":"bo`: declined, `{"token":bo}`: declined,
			`{"token":"\ud800"}`: declined, `{"token":"bo","x":1}`: declined,
			`{"token":"bo","session":""}`: declined, `{"token":"bo","session":"7"}`: declined,
			`{"done":1e999,"token":"bo"}`: declined,

			`{"query":"get","args":[9007199254740993,{"token":1}]}`: refused + `; "ann"`,
			`{"query":7}`: refused + `; "ann"`, `{"query":"get","args":[NaN]}`: refused + `; "ann"`,
		} {
			b.expectShared(`"ann"; `+want+`; "cy"`, token("ann"), getA, line, getA, token("cy"), getA)
		}
		b.expectShared(declined+`; "bo"`, token("ann"), add(1), token("bo"), getA)
	})
}

func TestSharedRequestWhoseCallsCannotBeNumberedStartsNone(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		const plain = `{"command":"add","args":["a",1]}` + "\n"
		ann := token("ann") + "\n"
		bodies := map[string]int{
			"": 400, ann: 400, plain: 400, plain + ann + plain: 400,
			ann + strings.Repeat(plain, 1025): 413, strings.Repeat(ann+plain, 1025): 413,
			ann + plain + strings.Repeat(" ", 256<<10): 413,
		}
		for _, line := range []string{"{}", "[]", "{", `{"session":"7.1"}`, `{"Token":"hush"}`,
			`{"command":"add","token":"hush"}`, `{"token":"hush","query":"get"}`,
			`{"command":"add"}{"token":"hush"}`, `{"command":"add","args":[,"token":"hush"}`} {
			bodies[ann+plain+line+"\n"+plain] = 400
		}
		for body, want := range bodies {
			r, text := askWith(b.t, b.client, "POST", b.root+"/batches", body)
			if r.StatusCode != want || strings.Contains(text, "hush") {
				t.Errorf("%.99s: got %s %s, want %d", body, r.Status, text, want)
			}
		}
		r, _ := askWith(b.t, b.client, "POST", b.root+"/batches", ann+plain, "Authorization: Bearer ann")
		if r.StatusCode != http.StatusBadRequest || f.submits.Load() != 0 {
			t.Errorf("got %s after %d calls of Submit", r.Status, f.submits.Load())
		}
		want := strings.Repeat("; null", 1024)[2:]
		b.expectShared(want, slices.Repeat([]string{token("ann"), getA}, 1024)...)
	})
}

func TestBothRoutesForBatchesAnnounceTheSharedOne(t *testing.T) {
	withHost(t, "secret", func(h hosted) {
		for _, path := range []string{"batch", "batches", "machines/none/batch"} {
			r, _ := askWith(h.t, h.client, "POST", "http://node/v1/"+path, getA)
			if got := r.Header.Get("Raft-Batches"); got != "1" {
				h.t.Errorf("%s: got Raft-Batches %q", path, got)
			}
		}
	})
}

func TestWrongTokenRefusesOnlyItsBatch(t *testing.T) {
	const get, stranger = `{"query":"get","args":["k"]}`, "401 unauthenticated declined"
	withHost(t, "secret", func(h hosted) {
		for path, want := range map[string]string{
			"": "null", "/machines/cache": "null", "/machines/none": "404 no_machine declined",
		} {
			batcher{h.t, h.client, "http://node/v1" + path}.expectShared(
				stranger+"; "+want+"; "+stranger, token("wrong"), get, token("secret"), get, token(""), get)
		}
	})
}

func TestStrangerLearnsNothingFromASharedRequest(t *testing.T) {
	withHost(t, "secret", func(h hosted) {
		ask := func(machine string, lines ...string) string {
			r, text := askWith(h.t, h.client, "POST", "http://node/v1/machines/"+machine+"/batches",
				strings.Join(lines, "\n"))
			return fmt.Sprint(r.StatusCode, r.Header["Raft-Machine-History"], text)
		}
		for _, first := range []string{token("hush"), `{"token":"hush","session":"x"}`, `{"token":"hush`,
			`{"token":"hush","session":"7.00000000000000ff"}`, `{"token":"hush","hush":1}`} {
			for _, call := range []string{getA, add(1), `{"query":"get","args":{"x":null}}`, `{"query":7}`,
				`{"query":"get","args":{"x":1}}`, `{"await":"take"}`} {
				got, want := ask("shop", first, call), ask("none", first, call)
				if got != want || !strings.HasPrefix(got, "200 []") || strings.Contains(got, "hush") {
					h.t.Errorf("%s %s:\n got %s\nwant %s", first, call, got, want)
				}
			}
		}
		if got := ask("shop", token("hush"), getA, token("secret"), getA); strings.Contains(got, "[]") {
			h.t.Errorf("a user gets no history: %s", got)
		}
	})
}

// remote is a machine whose description takes a round trip, which never ends for the token slow.
type remote struct{ *faulty }

func (r remote) DescribeFor(ctx context.Context) (core.Description, error) {
	if core.CredentialsOf(ctx).Key().Token == "slow" {
		<-ctx.Done()
	}
	return r.Describe(), ctx.Err()
}

func TestSlowBatchHoldsUpNoOther(t *testing.T) {
	const named = `{"query":"get","args":{"k":"a"}}`
	f := newFaulty(t)
	f.echoTokens()
	inMemory(t, remote{f}, func(t *testing.T, c *http.Client) {
		for _, slow := range [][]string{
			{token("slow"), getA}, {token("slow"), named},
			{token("slow"), `{"query":"get","args":[{}]}`},
			{token("slow"), `{"query":"get","args":["2026-01-02T03:04:05.000Z"]}`},
			{`{"token":"slow","session":"7.00000000000000ff"}`, add(1)},
		} {
			began := time.Now()
			next := batcher{t, c, "http://node/v1"}.start("/batches",
				append(slow, token("bo"), getA, token("bo"), named)...)
			got := fmt.Sprint(next(), " ", next(), " ", time.Since(began))
			if a := next(); got != `"bo" "bo" 10ms` || a.Call != 0 || a.Outcome != "declined" {
				t.Errorf("%s: got %s, and then %v for call %d", slow, got, a, a.Call)
			}
		}
	})
}

func TestLargeAnswerFollowsThoseOfOtherBatches(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		f.instead.Store(new(func(r core.Request) bool {
			if r.Credentials.Token == "bo" {
				time.AfterFunc(time.Millisecond, func() { f.MachineService.Submit([]core.Request{r}) })
				return true
			}
			text := append([]byte{0xdb, 0, 16, 0, 0}, strings.Repeat("x", 1<<20)...)
			r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Value: text}})
			return true
		}))
		next := b.start("/batches", token("ann"), getA, token("bo"), getA)
		if small, large := next(), next(); small.Call != 1 || len(large.Value) != 1<<20+2 {
			t.Errorf("got call %d first, and then %d bytes", small.Call, len(large.Value))
		}
	})
}

func TestBatchesCountInTheShareOfTheirOwnUser(t *testing.T) {
	const limit, waits = 4 << 20, `{"await":"take","wait":"1m"}`
	greedy := slices.Repeat([]string{token("ann"), waits}, 300)
	modest := []string{token("bo"), getA}
	for name, lines := range map[string][]string{
		"first": slices.Concat(modest, greedy), "last": slices.Concat(greedy, modest),
	} {
		budget := core.NewBudget(limit)
		withBudget(t, budget, func(b batcher) {
			next, got := b.start("/batches", lines...), map[string]int{}
			synctest.Wait()
			used := budget.Used()
			for a := next(); a.Event != "EOF"; a = next() {
				got[a.String()]++
			}
			if got["null"] != 1 || got["false"] == 0 || got["503 busy declined"] == 0 || used > limit/8*5 {
				t.Errorf("the modest user is %s: got %v, with %d bytes in use", name, got, used)
			}
		})
		if budget.Used() != 0 {
			t.Errorf("%d bytes are still counted", budget.Used())
		}
	}
}

func TestAnsweredBatchCountsOnlyWhileItsUserKeepsTheRequestOpen(t *testing.T) {
	for waiter, want := range map[string]string{"ann": "null", "bo": "503 busy declined"} {
		withBudget(t, core.NewBudget(4<<20), func(b batcher) {
			lines := append(slices.Repeat([]string{token("bo"), getA}, 50),
				token(waiter), `{"await":"take","wait":"1m"}`)
			got := "null"
			for range 10 { // together they exceed the share of bo
				next := b.start("/batches", append(lines, token("cy"), getA)...)
				for range 51 {
					if a := next(); a.Error != "" {
						got = a.String()
					}
				}
				synctest.Wait()
			}
			if got != want {
				t.Errorf("while %s waits, bo gets %s, want %s", waiter, got, want)
			}
		})
	}
}

func TestRestOfASharedRequestCountsForTheUserWhoKeepsItOpen(t *testing.T) {
	const limit = 4 << 20
	for name, rest := range map[string][]string{
		"answered calls": append([]string{token("bo")}, slices.Repeat([]string{getA}, 100)...),
		"empty batches":  slices.Repeat([]string{token("bo")}, 100),
	} {
		budget := core.NewBudget(limit)
		withBudget(t, budget, func(b batcher) {
			body := strings.Join(append(rest, token("ann"), `{"await":"take","wait":"1m"}`), "\n")
			var requests sync.WaitGroup
			for range 40 {
				requests.Go(func() { askWith(b.t, b.client, "POST", b.root+"/batches", body) })
				<-time.After(time.Second)
			}
			const share, oneRequest = limit / 16 * 9, 128 << 10
			if used := budget.Used(); used < limit/2 || used > share+oneRequest {
				t.Errorf("%s: %d bytes are in use, want about %d", name, used, share)
			}
			requests.Wait()
		})
	}
}
