package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

const (
	// filledUsers is the number of lists that one command fills.
	filledUsers = 100
	// catchUpTime is how long the followers may take for the last write.
	catchUpTime = time.Minute
)

// inboxScript has a list for each user, whose page is full from the beginning.
const inboxScript = `
local PAGE = 20
local mail = state.map("mail", { indexes = { user = { "user", "at" } } })
local ids = state.value("ids", 0)
local function send(user, text)
  ids:set(ids:get() + 1)
  mail:set(ids:get(), { user = user, at = ids:get(), text = text })
end
return { name = "inbox", version = 1,
  commands = { send = send, fill = function(lo, hi)
    for user = lo, hi - 1 do for _ = 1, PAGE do send("u" .. user, "welcome") end end
  end },
  queries = { inbox = function(user)
    return mail:range { by = "user", prefix = { user }, reverse = true, limit = PAGE }
  end },
}`

// inboxes is a site whose users follow their own lists.
type inboxes struct {
	site
	client    *tidelock.Client
	readers   public // only its methods for requests and results are used
	delivered atomic.Int64
}

// runFollowers measures the delay of updates, and the processor time of the nodes.
func runFollowers(ctx context.Context, o options) (err error) {
	s := &inboxes{site: site{program: filepath.Join(o.programs, "tidelock")}}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.startNodes(ctx, o, inboxScript, "", "--api-connections",
		fmt.Sprint(o.followers/siteNodes+spareConns)); err != nil {
		return err
	}
	if s.client, err = tidelock.Dial(ctx, testcluster.Endpoints(s.Places())); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.client.Close()) }()
	defer s.readers.following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := s.join(ctx, o.followers); err != nil {
		return err
	}
	warm := o
	warm.hold = warmTime
	if _, err := s.measure(ctx, warm); err != nil {
		return fmt.Errorf("warm up: %w", err)
	}
	profiled := s.profile(ctx, o, "followers")
	row, err := s.measure(ctx, o)
	peak, ended := s.peakMiB()
	fmt.Fprint(o.out, "| followers | writes a second | updates | p50 ms | p99 ms | max ms | "+
		"runs of the query | processor seconds | processors | peak MiB |\n"+
		"|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n")
	fmt.Fprintf(o.out, "| %d | %d | %s | %d |\n", o.followers, o.writes, row, peak)
	return errors.Join(err, ended, profiled())
}

// join fills the lists, and waits for the first answer to each follower.
func (s *inboxes) join(ctx context.Context, n int) error {
	for lo := 0; lo < n; lo += filledUsers {
		if _, err := tidelock.Call[any](ctx, s.client, "fill", lo, min(lo+filledUsers, n)); err != nil {
			return fmt.Errorf("fill the lists: %w", err)
		}
	}
	joining := make(chan struct{}, maxJoining)
	for i := range n {
		joining <- struct{}{}
		joined := sync.OnceFunc(func() { <-joining })
		s.readers.following.Go(func() { // ends with ctx
			defer joined()
			s.fail(fmt.Errorf("stream: %w", s.follow(ctx, i, joined)))
		})
	}
	for range maxJoining {
		joining <- struct{}{}
	}
	return errorOf(s.readers.take())
}

// follow reads the stream of a user until it fails, and notes the delay of each new row.
func (s *inboxes) follow(ctx context.Context, user int, joined func()) error {
	response, err := s.get(ctx, user, fmt.Sprint("queries/inbox?follow&user=u", user))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var seen []int64
	lines := bufio.NewScanner(response.Body)
	for lines.Buffer(make([]byte, 256), 64<<10); lines.Scan(); {
		if !bytes.Contains(lines.Bytes(), []byte(`"value"`)) {
			continue
		}
		joined()
		shown := timesIn(lines.Bytes())
		for _, at := range shown {
			if !slices.Contains(seen, at) {
				delay := time.Since(time.Unix(0, at))
				s.readers.note(func(r *phase) { r.updates = append(r.updates, delay) })
				s.delivered.Add(1)
			}
		}
		seen = shown
	}
	return errors.Join(errors.New("it has ended"), lines.Err())
}

// timesIn returns the numbers behind timeMark.
func timesIn(line []byte) (times []int64) {
	for _, rest := range bytes.Split(line, []byte(timeMark))[1:] {
		digits, _, _ := bytes.Cut(rest, []byte(`"`))
		at, _ := strconv.ParseInt(string(digits), 10, 64) // measure has written it
		times = append(times, at)
	}
	return times
}

// measure writes to random lists at a fixed rate, and waits until every write has arrived. A delay
// counts from the time at which the write was due.
func (s *inboxes) measure(ctx context.Context, o options) (row string, _ error) {
	runs, err := s.runs(ctx)
	if err != nil {
		return "", err
	}
	n := int64(o.hold.Seconds() * float64(o.writes))
	want, before, began := s.delivered.Load()+n, s.processorTime(), time.Now()
	waiting, cancel := context.WithTimeout(ctx, o.hold+catchUpTime)
	defer cancel()
	var writing sync.WaitGroup
	for i := range n {
		due := began.Add(time.Duration(i) * time.Second / time.Duration(o.writes))
		testcluster.Sleep(waiting, time.Until(due))
		writing.Go(func() { // ends with waiting
			user, text := fmt.Sprint("u", rand.IntN(o.followers)), fmt.Sprint(timeMark, due.UnixNano())
			if _, err := tidelock.Call[any](waiting, s.client, "send", user, text); err != nil {
				s.fail(err)
			}
		})
	}
	for writing.Wait(); s.delivered.Load() < want && waiting.Err() == nil; {
		testcluster.Sleep(waiting, requestPause)
	}
	used, took, got := s.processorTime()-before, time.Since(began), s.readers.take()
	if len(got.updates) == 0 {
		return "", errors.Join(errors.New("no write has arrived"), errorOf(got))
	}
	after, err := s.runs(ctx)
	if missing := want - s.delivered.Load(); missing > 0 {
		err = errors.Join(err, fmt.Errorf("%d writes have not arrived", missing))
	}
	slices.Sort(got.updates)
	last := len(got.updates) - 1
	row = fmt.Sprintf("%d | %d | %d | %d | %d | %.1f | %.2f", last+1,
		got.updates[last/2].Milliseconds(), got.updates[last*99/100].Milliseconds(),
		got.updates[last].Milliseconds(), after-runs, used.Seconds(), used.Seconds()/took.Seconds())
	return row, errors.Join(err, errorOf(got))
}

// runs returns how often the query has run, on all nodes.
func (s *inboxes) runs(ctx context.Context) (n int64, _ error) {
	response, err := s.get(ctx, 0, "script/stats")
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var stats struct {
		Functions []struct {
			Name  string
			Calls int64
		}
	}
	err = json.NewDecoder(response.Body).Decode(&stats)
	for _, f := range stats.Functions {
		if f.Name == "inbox" {
			n += f.Calls
		}
	}
	return n, err
}

// get sends a request to a node, counted round, and returns an answer with status 200.
func (s *inboxes) get(ctx context.Context, node int, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, "GET", "http://"+s.address(node)+"/v1/"+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := s.readers.web.Do(request)
	if err == nil && response.StatusCode != http.StatusOK {
		return nil, errors.Join(fmt.Errorf("%s: %s", path, response.Status), response.Body.Close())
	}
	return response, err
}

func (s *inboxes) fail(err error) {
	s.readers.note(func(r *phase) { r.failures = append(r.failures, err) })
}

func errorOf(p phase) error {
	if len(p.failures) > 0 {
		return fmt.Errorf("%d failures, first: %w", len(p.failures), p.failures[0])
	}
	return nil
}
