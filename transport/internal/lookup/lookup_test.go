package lookup_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
)

// answer is what a name server says, and how long that takes.
type answer struct {
	delay time.Duration
	ips   []string
	err   error
}

// server is a mock name server with a resolver.
type server struct {
	*lookup.Resolver
	answer atomic.Pointer[answer]
	asked  atomic.Int64
}

// withServer runs a test in virtual time.
func withServer(t *testing.T, first answer, test func(*testing.T, *server)) {
	synctest.Test(t, func(t *testing.T) {
		s := new(server)
		s.answer.Store(&first)
		s.Resolver = lookup.New(func(ctx context.Context, _ string) ([]string, error) {
			s.asked.Add(1)
			a := s.answer.Load()
			select {
			case <-time.After(a.delay):
				return a.ips, a.err
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		})
		defer s.Close()
		test(t, s)
	})
}

// attempt looks a name up, for at most a second.
func (s *server) attempt(t *testing.T) ([]string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	return s.LookupHost(ctx, "db")
}

var one, another = []string{"10.0.0.1"}, []string{"10.0.0.2"}

func TestLookupOutlivesItsCallers(t *testing.T) {
	withServer(t, answer{delay: 5500 * time.Millisecond, ips: one}, func(t *testing.T, s *server) {
		for range 5 {
			_, err := s.attempt(t)
			dns, _ := errors.AsType[*net.DNSError](err)
			if !errors.Is(err, lookup.ErrPending) || dns == nil || dns.Name != "db" {
				t.Fatalf("got %v", err)
			}
		}
		if got, err := s.attempt(t); !slices.Equal(got, one) || s.asked.Load() != 1 {
			t.Fatalf("got %v, %v after %d lookups", got, err, s.asked.Load())
		}
		began := time.Now()
		if got, _ := s.attempt(t); !slices.Equal(got, one) || time.Since(began) != 0 {
			t.Errorf("after a slow lookup: got %v in %v", got, time.Since(began))
		}
	})
}

func TestLastAnswerStandsUntilTheNext(t *testing.T) {
	for name, c := range map[string]struct {
		next answer
		want []string
	}{
		"changed":      {answer{ips: another}, another},
		"repeated":     {answer{ips: slices.Concat(another, another)}, another},
		"silent":       {answer{delay: time.Hour}, one},
		"failing":      {answer{err: &net.DNSError{Err: "server misbehaving"}}, one},
		"no such host": {answer{err: &net.DNSError{IsNotFound: true}}, nil},
		"no address":   {answer{}, nil},
	} {
		withServer(t, answer{ips: one}, func(t *testing.T, s *server) {
			_, _ = s.attempt(t)
			s.answer.Store(&c.next)
			for range 3 {
				began := time.Now()
				got, err := s.attempt(t)
				took := time.Since(began)
				if !slices.Equal(got, c.want) || (err == nil) != (got != nil) || took > time.Second/4 {
					t.Errorf("%s: got %v, %v in %v, want %v", name, got, err, took, c.want)
				}
				<-time.After(3 * time.Minute)
			}
		})
	}
}

func TestDialTakesTheFirstAddressThatAccepts(t *testing.T) {
	ips := []string{"10.0.0.1", "10.0.0.2", "fd00::3"}
	withServer(t, answer{ips: ips}, func(t *testing.T, s *server) {
		var isUp atomic.Bool
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			switch name := lookup.ServerName(ctx, address); {
			case name != "db:1":
				t.Errorf("%s is verified for %s", address, name)
			case address == "10.0.0.1:1":
				<-ctx.Done()
				return nil, fmt.Errorf("%s: %w", address, ctx.Err())
			case address == "[fd00::3]:1" && isUp.Load():
				conn, _ := net.Pipe()
				return conn, nil
			}
			return nil, syscall.ECONNREFUSED
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.Dial(ctx, "db:1", dial); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the error of the first address", err)
		}
		isUp.Store(true)
		began := time.Now()
		if _, err := s.Dial(t.Context(), "db:1", dial); err != nil || time.Since(began) > time.Second/4 {
			t.Errorf("got %v in %v", err, time.Since(began))
		}
		if _, err := s.Dial(t.Context(), "[db@fd00::3]:1", dial); err != nil || s.asked.Load() != 2 {
			t.Errorf("one address: got %v after %d lookups", err, s.asked.Load())
		}
	})
}

func TestRaceClosesTheConnectionsThatLose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var discarded []string
		got, err := lookup.Race[string]{
			Attempt: func(_ context.Context, address string) (string, error) {
				<-time.After(time.Second)
				return address, nil
			},
			Discard: func(c string) { discarded = append(discarded, c) },
		}.Run(t.Context(), []string{"a", "b", "c"})
		if got != "a" || err != nil || !slices.Equal(discarded, []string{"b", "c"}) {
			t.Errorf("got %q, %v, and discarded %v", got, err, discarded)
		}
	})
}

func TestFormsOfEndpoints(t *testing.T) {
	for _, c := range []struct {
		endpoint, name, address string
		needsLookup             bool
	}{
		{"db:1", "db:1", "db:1", true},
		{"db@10.0.0.1:1", "db:1", "10.0.0.1:1", false},
		{"[db@fe80::1%eth0]:1", "db:1", "[fe80::1%eth0]:1", false},
		{"user@db:1", "user@db:1", "user@db:1", false},
		{"LocalHost.:1", "LocalHost.:1", "LocalHost.:1", false},
		{"[::1]:1", "[::1]:1", "[::1]:1", false},
		{":1", ":1", ":1", false},
		{"/run/db", "/run/db", "/run/db", false},
	} {
		name, address := lookup.Split(c.endpoint)
		_, needsLookup := lookup.HostOf(c.endpoint)
		if name != c.name || address != c.address || needsLookup != c.needsLookup {
			t.Errorf("%s: got %s, %s, %v", c.endpoint, name, address, needsLookup)
		}
	}
}
