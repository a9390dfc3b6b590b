package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/test/bufconn"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/httpapi"
)

// bearer sends each request with a token.
type bearer struct {
	http.RoundTripper
	token string
}

func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+b.token)
	return b.RoundTripper.RoundTrip(r)
}

// as returns a client whose requests have a token, unless that is empty.
func (b batcher) as(token string) batcher {
	if token != "" {
		b.client = &http.Client{Transport: bearer{b.client.Transport, token}}
	}
	return b
}

// firstOfEach returns the first event of each of n streams.
func firstOfEach(next func() answer, n int) []string {
	first := make([]string, n)
	for slices.Contains(first, "") {
		a := next()
		if a.Event == "EOF" {
			break
		}
		if first[a.Stream] == "" {
			first[a.Stream] = a.String()
		}
	}
	return first
}

func watchWith(token string) string { return `{"watch":"","token":` + token + `}` }

func TestLineWithATokenIgnoresTheCredentialsOfTheRequest(t *testing.T) {
	const stranger, malformed = "end 401 unauthenticated", "end 400 malformed"
	lines := []string{watchWith(`"secret"`), watchWith(`"wrong"`), watchWith(`""`),
		watchWith(`"` + strings.Repeat("x", 300) + `"`), watchWith("null"), watchWith("1"), "{",
		`{"watch":""}`}
	withHost(t, "secret", func(h hosted) {
		for _, c := range []struct{ machine, header, own, plain string }{
			{"default", "", "alive", stranger},
			{"shop", "", "alive", stranger},
			{"shop", "wrong", "alive", stranger},
			{"shop", "secret", "alive", "alive"},
			{"none", "", "end 404 no_machine", stranger},
			{"none", "secret", "end 404 no_machine", "end 404 no_machine"},
		} {
			b := batcher{h.t, h.client, "http://node/v1/machines/" + c.machine}.as(c.header)
			got := firstOfEach(b.start("/streams", lines...), len(lines))
			want := []string{c.own, stranger, stranger, stranger, malformed, malformed, malformed, c.plain}
			if !slices.Equal(got, want) {
				h.t.Errorf("%v: got %q, want %q", c, got, want)
			}
		}
	})
}

func watchOn(machine string) string { return `{"watch":"","machine":` + machine + `}` }

func TestLineSelectsItsMachine(t *testing.T) {
	const stranger, malformed, none = "end 401 unauthenticated", "end 400 malformed",
		"end 404 no_machine"
	lines := []string{watchOn(`"shop"`), watchOn(`"cache"`), watchOn(`"default"`), watchOn(`"none"`),
		watchOn(`"cache","token":"secret"`), `{"watch":""}`,
		watchOn(`"../shop"`), watchOn(`""`), watchOn("null"), watchOn("1")}
	withHost(t, "secret", func(h hosted) {
		for _, c := range []struct {
			path, header string
			want         []string
		}{
			{"", "secret", []string{"alive", "alive", "alive", none, "alive", "alive"}},
			{"", "", []string{stranger, stranger, stranger, stranger, "alive", stranger}},
			{"/machines/shop", "secret",
				[]string{"alive", malformed, malformed, malformed, malformed, "alive"}},
		} {
			b := batcher{h.t, h.client, "http://node/v1" + c.path}.as(c.header)
			got := firstOfEach(b.start("/streams", lines...), len(lines))
			if want := append(c.want, malformed, malformed, malformed, malformed); !slices.Equal(got, want) {
				h.t.Errorf("%q as %q: got %q, want %q", c.path, c.header, got, want)
			}
		}
	})
}

func TestDroppedMachineEndsOnlyItsLine(t *testing.T) {
	withHost(t, "", func(h hosted) {
		h.Create("other", scripting.Default())
		h.expect(`POST cache/commands/put ["k",1]`, http.StatusOK, "")
		h.expect(`POST other/commands/put ["k",2]`, http.StatusOK, "")
		const line = `{"follow":"get","args":["k"],"machine":%q}`
		next := batcher{h.t, h.client, "http://node/v1"}.start("/streams",
			fmt.Sprintf(line, "cache"), fmt.Sprintf(line, "other"))
		if got := firstOfEach(next, 2); !slices.Equal(got, []string{"1", "2"}) {
			h.t.Fatalf("got %q", got)
		}
		h.Drop("cache")
		if a := next(); a.Stream != 0 || a.String() != "end 404 no_machine" {
			h.t.Fatalf("stream %d: got %v", a.Stream, a)
		}
		h.expect(`POST other/commands/put ["k",3]`, http.StatusOK, "")
		a := next()
		for a.Event == "alive" {
			a = next()
		}
		if a.Stream != 1 || a.String() != "3" {
			h.t.Errorf("stream %d: got %v", a.Stream, a)
		}
	})
}

func TestErrorOfALineShowsNoToken(t *testing.T) {
	withHost(t, "secret", func(h hosted) {
		lines := []string{watchWith(`"tl.hush"`), watchWith(`["tl.hush"]`), watchWith(`tl.hush`),
			watchWith(`"tl.hush","x":1`), `{"watch":"","token":"tl.hush`, `{"token":"tl.hush"}`}
		_, text := askWith(h.t, h.client, "POST", "http://node/v1/streams", strings.Join(lines, "\n"))
		if strings.Count(text, `"event":"end"`) != len(lines) || strings.Contains(text, "hush") {
			h.t.Errorf("got %s", text)
		}
	})
}

func TestCallOfABatchHasNoToken(t *testing.T) {
	withJobs(t, func(b batcher, _ *faulty) {
		if a := b.start("/batch", `{"query":"get","args":["a"],"token":"x"}`)(); a.Error != "malformed" {
			t.Errorf("got %v", a)
		}
	})
}

func TestRevokedTokenEndsOnlyItsLine(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		b.expect("1", `{"command":"add","args":["a",1]}`)
		const line = `{"follow":"get","args":{"k":"a"},"token":%q}`
		next := b.as("carrier").start("/streams", fmt.Sprintf(line, "ann"), fmt.Sprintf(line, "bo"))
		if got := firstOfEach(next, 2); !slices.Equal(got, []string{"1", "1"}) {
			t.Fatalf("got %q", got)
		}
		synctest.Wait()
		f.instead.Store(new(func(r core.Request) bool {
			token := r.Credentials.Key().Token
			if token == "carrier" {
				t.Error("a line has used the token of the request")
			}
			if token == "ann" {
				refusal := &core.Failure{Code: core.CodeUnauthenticated}
				r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: refusal}})
			}
			return token == "ann"
		}))
		a := next()
		for a.Event == "alive" {
			a = next()
		}
		if a.Stream != 0 || a.Status != http.StatusUnauthorized {
			t.Fatalf("stream %d: got %v", a.Stream, a)
		}
		b.expect("2", `{"command":"add","args":["a",1]}`)
		for a = next(); a.Event == "alive"; {
			a = next()
		}
		if a.Stream != 1 || a.String() != "2" {
			t.Errorf("stream %d: got %v", a.Stream, a)
		}
	})
}

func TestLinesCountInTheShareOfTheirOwnUser(t *testing.T) {
	const greedy = 500 // streams, which need more than the budget
	budget := core.NewBudget(4 << 20)
	withBudget(t, budget, func(b batcher) {
		lines := append(slices.Repeat([]string{watchWith(`"ann"`)}, greedy), watchWith(`"bo"`))
		got := firstOfEach(b.start("/streams", lines...), len(lines))
		if got[0] != "alive" || got[greedy-1] != "end 503 busy" || got[greedy] != "alive" {
			t.Errorf("got %q, %q and %q", got[0], got[greedy-1], got[greedy])
		}
	})
	if budget.Used() != 0 {
		t.Errorf("%d bytes are still counted", budget.Used())
	}
}

func withBudget(t *testing.T, budget *core.Budget, test func(batcher)) {
	f := newFaulty(t)
	synctest.Test(t, func(t *testing.T) {
		l := bufconn.Listen(1 << 16)
		server, err := httpapi.New(httpapi.Config{},
			httpapi.Node{Budget: budget, MaxRequestBytes: 1 << 10, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error)
		go func() { ended <- server.Serve(punctual{l}, f) }()
		t.Cleanup(func() {
			if err := errors.Join(server.Drain(context.Background()), <-ended); err != nil {
				t.Error(err)
			}
		})
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return l.DialContext(ctx) }
		test(batcher{t, &http.Client{Transport: &http.Transport{DialContext: dial}}, "http://node/v1"})
	})
}
