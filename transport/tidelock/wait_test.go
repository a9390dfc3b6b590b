package tidelock_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// lastCommand returns the index of the newest command in the log.
func lastCommand(t *testing.T, c *servertest.Cluster) (last core.Index) {
	t.Helper()
	if _, err := tidelock.Query[any](patient(t), c.Node(1), "get", "n"); err != nil {
		t.Fatal(err)
	}
	page, err := c.Node(1).Log(patient(t), 1, c.Node(1).Status().Groups[0].LastIndex+1)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range page.Entries {
		if strings.Contains(string(e.Data), "\xa4take") {
			last = e.Index
		}
	}
	return last
}

func TestEmptyPollCostsNoEntry(t *testing.T) {
	t.Parallel()
	c, ctx := servertest.Start(t, script), patient(t)
	before := lastCommand(t, c)
	for _, conn := range []tidelock.Conn{c, c.Node(2)} {
		for most, ms := range map[time.Duration]any{time.Hour: 30, 30 * time.Millisecond: nil} {
			began := time.Now()
			job, err := tidelock.Wait[any](ctx, conn, most, "take", ms)
			if took := time.Since(began); job != nil || err != nil || took < 30*time.Millisecond {
				t.Errorf("got %v, %v after %v", job, err, took)
			}
		}
	}
	ended, cancel := context.WithCancel(ctx)
	time.AfterFunc(30*time.Millisecond, cancel)
	_, err := tidelock.Wait[any](ended, c, time.Hour, "take")
	if !errors.Is(err, context.Canceled) || errors.Is(err, tidelock.ErrUnknownOutcome) {
		t.Errorf("got %v, want context.Canceled", err)
	}
	if after := lastCommand(t, c); after != before {
		t.Errorf("entry %d is a poll", after)
	}
	call(t, c, "take")
	if lastCommand(t, c) == before {
		t.Error("a plain command is not in the log")
	}
}

// Each job reaches one worker, and no wait ends without a job, while leaders are restarted.
func TestWorkersGetEachJobOnce(t *testing.T) {
	t.Parallel()
	c := servertest.Start(t, script)
	ctx, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	defer workers.Wait()
	defer cancel()
	taken := make(chan int, 100)
	for range 6 {
		workers.Go(func() {
			for ctx.Err() == nil {
				job, err := tidelock.Wait[int](ctx, c, time.Hour, "take")
				if err == nil {
					taken <- job
				} else if errors.Is(err, tidelock.ErrUnknownOutcome) && ctx.Err() == nil {
					t.Errorf("a worker: %v", err)
				}
			}
		})
	}
	for want := 1; want <= 12; want++ {
		if want%4 == 0 {
			c.Restart(c.Leader())
		}
		call(t, c, "offer", want)
		select {
		case got := <-taken:
			if got != want {
				t.Fatalf("got job %d, want %d", got, want)
			}
		case <-patient(t).Done():
			t.Fatalf("nobody has taken job %d", want)
		}
	}
}

func TestWaitOverHTTPKeepsTheResultOfItsKey(t *testing.T) {
	t.Parallel()
	c := servertest.Start(t, script)
	take := func(id core.NodeID, key, wait string) string {
		r, _ := http.NewRequestWithContext(patient(t), http.MethodPost,
			"http://"+c.Node(id).Addr()+"/v1/commands/take?@timeout=1m", strings.NewReader("{}"))
		r.Header.Set("Idempotency-Key", key)
		r.Header.Set("Raft-Wait", wait)
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return string(body)
	}
	expect := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	before, answer := lastCommand(t, c), make(chan string)
	go func() { answer <- take(2, "a", "1h") }()
	for ctx := patient(t); lastCommand(t, c) == before && ctx.Err() == nil; { // until it waits
	}
	call(t, c, "offer", 7)
	expect(<-answer, `"value":7`)
	expect(take(3, "b", "10ms"), `"value":null`)
	call(t, c, "offer", 8)
	expect(take(1, "a", "1h"), `"value":7`)
	expect(take(1, "a", "0"), `"value":7`)
	expect(take(1, "b", "1h"), `"value":null`)
	expect(take(1, "c", "2h"), "at most 1h")
	expect(take(1, "c", "1h"), `"value":8`)
}
