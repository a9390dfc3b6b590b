package login

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

var errWrong = &core.Failure{Code: core.CodeUnauthenticated}

// bench is a queue whose requests are the names of their hosts, and which works only in run.
type bench struct {
	*Queue[string]
	now      core.Instant
	password string
	pending  func()
	resumed  []string
}

func newBench(reverify time.Duration) *bench {
	b := &bench{password: "right"}
	b.Queue = New(Config[string]{
		Limit: Limit{3, time.Second}, Reverify: reverify,
		Verify: func(a Attempt, _ bool) error {
			if a.From.Password != b.password {
				return errWrong
			}
			return nil
		},
		Resume: func(hosts []string, _ error) { b.resumed = append(b.resumed, hosts...) },
		Go:     func(f func()) { b.pending = f },
		Now:    func() core.Instant { return b.now },
	})
	return b
}

func (b *bench) send(host string, user, password any) error {
	from := &core.Credentials{
		User: fmt.Sprint(user), Password: fmt.Sprint(password), Address: host + ":1",
	}
	return b.Check(Attempt{From: from}, host, 1)
}

func (b *bench) run() {
	if f := b.pending; f != nil {
		b.pending = nil
		f()
	}
}

func want(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func Example() {
	var guesses Guesses
	limit := Limit{Burst: 1, Interval: time.Second}
	guesses.Add("ann", limit, 0)
	fmt.Println(guesses.Allows("ann", limit, 0), guesses.Allows("ann", limit, 1e9))
	// Output: false true
}

func TestLoginWaitsForOnePasswordOfAnotherHost(t *testing.T) {
	b := newBench(0)
	for i := range maxJobs {
		want(t, b.send("a", i, "wrong"), ErrWaiting)
	}
	want(t, b.send("a", "ann", "wrong"), core.ErrBusy)
	for range maxRequests - maxJobs {
		want(t, b.send("a", 0, "wrong"), ErrWaiting)
	}
	want(t, b.send("a", 0, "wrong"), core.ErrBusy)
	want(t, b.send("b", "ann", "right"), ErrWaiting)
	b.run()
	if got := slices.Compact(b.resumed); !slices.Equal(got, []string{"a", "b", "a"}) {
		t.Errorf("got the turns %v", got)
	}
	want(t, b.send("b", "ann", "right"), nil)
}

func TestNoFloodLetsAHostGuessFaster(t *testing.T) {
	for _, c := range []struct{ names, hosts int }{{maxJobs, 0}, {2 * maxNames, 0}, {0, maxHosts}} {
		b := newBench(0)
		want(t, b.send("b", "ann", "right"), ErrWaiting)
		b.run()
		for i := range c.names {
			_ = b.send("a", i, "wrong")
		}
		for i := range c.hosts {
			_ = b.send(fmt.Sprint(i), "bob", "wrong")
		}
		for i := range 3 {
			_ = b.send("a", "ann", i)
		}
		want(t, b.send("a", "ann", "right"), access.ErrQuota)
		want(t, b.send("b", "ann", "right"), nil)
		b.run()
		b.now += 3e9
		want(t, b.send("a", "ann", "right"), nil)
		if len(b.hosts) > 0 {
			t.Errorf("%+v: %d hosts are left", c, len(b.hosts))
		}
	}
}

func TestRightPasswordIsNoGuess(t *testing.T) {
	b := newBench(0)
	for _, password := range []string{"1", "2", "right"} {
		want(t, b.send("a", "ann", password), ErrWaiting)
	}
	b.run()
	want(t, b.send("a", "ann", "right"), nil)
	want(t, b.send("a", "ann", "1"), errWrong)
}

func TestWrongPasswordIsVerifiedAgainWithoutCounting(t *testing.T) {
	b := newBench(time.Minute)
	for range 10 {
		want(t, b.send("a", "ann", "next"), ErrWaiting)
		b.run()
	}
	b.password = "next"
	want(t, b.send("a", "ann", "next"), ErrWaiting)
	b.run()
	want(t, b.send("a", "ann", "next"), nil)
}

func TestPublicNetworkOfIPv6IsOneHost(t *testing.T) {
	for address, want := range map[string]string{
		"[2001:db8::1:2]:1": "2001:db8::/64", "[fd00::2]:1": "fd00::2", "192.0.2.1:1": "192.0.2.1",
	} {
		if got := hostOf(address); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}
