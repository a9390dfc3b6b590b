package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
)

const (
	// requestPause is the time between two requests of the modest users. Every fourth is a command.
	requestPause = 10 * time.Millisecond
	// warmTime is for what happens once after the users have joined, which would raise the p99 alone.
	warmTime = time.Second
	// maxJoining bounds the users who connect at a time.
	maxJoining = 64
	// timeMark precedes the time at which a note was saved.
	timeMark = "saved:"
)

// user is a modest end user, who follows a note and sometimes reads or saves it.
type user struct {
	token, address string
	saved, seen    atomic.Int64 // the times in the newest note that was saved, and that has arrived
}

// phase is what the modest users have seen during one row.
type phase struct {
	requests, updates []time.Duration
	failures          []error
}

// public is the modest users.
type public struct {
	users     []user
	web       http.Client
	following sync.WaitGroup
	turn      int

	mu    sync.Mutex
	phase phase
}

// runUsers measures modest end users, first alone and then beside a greedy one.
func runUsers(ctx context.Context, o options) (err error) {
	s, err := openSite(ctx, o)
	defer func() { err = errors.Join(err, s.close()) }()
	if err != nil {
		return err
	}
	p := &public{users: make([]user, o.users)}
	p.web.Transport = &http.Transport{DisableKeepAlives: true} // so a full port refuses requests
	defer p.following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if err := p.join(ctx, s); err != nil {
		return err
	}
	if got, _ := p.measure(ctx, s, ways[0], warmTime); len(got.failures) > 0 {
		return fmt.Errorf("%d failures at first: %w", len(got.failures), got.failures[0])
	}
	fmt.Fprint(o.out, "| greedy user | requests | failures | p99 ms | times alone | "+
		"p99 of updates ms | peak MiB | processors | the greedy user's outcomes |\n"+
		"|---|--:|--:|--:|--:|--:|--:|--:|---|\n")
	var alone time.Duration
	for _, w := range ways {
		if w.take != nil && o.loads != "" && !slices.Contains(strings.Split(o.loads, ","), w.name) {
			continue
		}
		profiled, before, began := s.profile(ctx, o, w.name), s.processorTime(), time.Now()
		got, outcomes := p.measure(ctx, s, w, o.hold)
		load := (s.processorTime() - before).Seconds() / time.Since(began).Seconds()
		err = errors.Join(err, profiled())
		if w.take == nil {
			alone = p99(got.requests)
		}
		peak, ended := s.peakMiB()
		fmt.Fprintf(o.out, "| %s | %d | %d | %.1f | %.1f | %.0f | %d | %.2f | %s |\n", w.name,
			len(got.requests), len(got.failures), p99(got.requests).Seconds()*1e3,
			p99(got.requests).Seconds()/alone.Seconds(), p99(got.updates).Seconds()*1e3, peak, load,
			outcomes)
		if n := len(got.failures); n > 0 {
			err = errors.Join(err, fmt.Errorf("%s: %d failures, first: %w", w.name, n, got.failures[0]))
		}
		if ended != nil || ctx.Err() != nil {
			return errors.Join(err, ended, ctx.Err())
		}
	}
	return errors.Join(err, testcluster.Await(ctx, "the newest note in every stream", p.isCurrent))
}

func p99(times []time.Duration) time.Duration {
	slices.Sort(times)
	if len(times) == 0 {
		return 0
	}
	return times[len(times)*99/100]
}

// join starts the streams of all users, and waits for their first answers.
func (p *public) join(ctx context.Context, s *site) error {
	joining := make(chan struct{}, maxJoining)
	for i := range p.users {
		u := &p.users[i]
		u.token, u.address = s.token(fmt.Sprint("user", i)), s.address(i)
		joining <- struct{}{}
		joined := sync.OnceFunc(func() { <-joining })
		p.following.Go(func() { // ends with ctx
			for ctx.Err() == nil {
				err := p.follow(ctx, u, joined)
				p.note(func(r *phase) { r.failures = append(r.failures, fmt.Errorf("stream: %w", err)) })
				joined()
				testcluster.Sleep(ctx, time.Second)
			}
		})
	}
	for range maxJoining {
		joining <- struct{}{}
	}
	if got := p.take(); len(got.failures) > 0 {
		return fmt.Errorf("%d users cannot join, first: %w", len(got.failures), got.failures[0])
	}
	return nil
}

// follow reads the stream of a user until it fails.
func (p *public) follow(ctx context.Context, u *user, joined func()) error {
	body, err := p.send(ctx, u, "queries/note?follow", "[]")
	if err != nil {
		return err
	}
	defer body.Close()
	joined()
	lines := bufio.NewScanner(body)
	for lines.Buffer(make([]byte, 256), 4<<10); lines.Scan(); {
		if _, rest, ok := bytes.Cut(lines.Bytes(), []byte(timeMark)); ok {
			digits, _, _ := bytes.Cut(rest, []byte(`"`))
			at, _ := strconv.ParseInt(string(digits), 10, 64) // zero is never current
			if u.seen.Swap(at) != at {
				p.note(func(r *phase) { r.updates = append(r.updates, time.Since(time.Unix(0, at))) })
			}
		}
	}
	return errors.Join(errors.New("it has ended"), lines.Err())
}

// send makes one attempt, and returns the body of an answer with status 200.
func (p *public) send(ctx context.Context, u *user, path, args string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, "POST", "http://"+u.address+"/v1/"+path,
		strings.NewReader(args))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+u.token)
	response, err := p.web.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body) // the status says enough
		return nil, fmt.Errorf("%s: %s %s", path, response.Status, bytes.TrimSpace(text))
	}
	return response.Body, nil
}

// measure sends requests at a fixed rate for a time, beside a greedy user who takes one way.
func (p *public) measure(
	ctx context.Context, s *site, w way, d time.Duration,
) (_ phase, outcomes string) {
	g := newGreedy(ctx, s, w)
	if w.take == nil {
		d *= 2
	} else {
		w.take(g)
	}
	var asking sync.WaitGroup
	began := time.Now()
	for due := time.Duration(0); due < d && ctx.Err() == nil; due += requestPause {
		testcluster.Sleep(ctx, time.Until(began.Add(due)))
		p.turn++
		u, isCommand := &p.users[p.turn/4%len(p.users)], p.turn%4 == 0
		asking.Go(func() { p.ask(ctx, u, isCommand) }) // ends within patience
	}
	outcomes = g.stop()
	asking.Wait()
	return p.take(), outcomes
}

// ask reads or saves the note of a user.
func (p *public) ask(ctx context.Context, u *user, isCommand bool) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	began, path, args := time.Now(), "queries/note", "[]"
	if isCommand {
		path, args = "commands/save", fmt.Sprintf(`["%s%d"]`, timeMark, began.UnixNano())
	}
	body, err := p.send(ctx, u, path, args)
	if err == nil {
		_, err = io.Copy(io.Discard, body)
		err = errors.Join(err, body.Close())
	}
	if err == nil && isCommand {
		u.saved.Store(began.UnixNano())
	}
	took := time.Since(began)
	p.note(func(r *phase) {
		r.requests = append(r.requests, took)
		if err != nil {
			r.failures = append(r.failures, err)
		}
	})
}

// isCurrent reports whether every stream has delivered the last note of its user.
func (p *public) isCurrent() bool {
	for i := range p.users {
		if u := &p.users[i]; u.seen.Load() < u.saved.Load() {
			return false
		}
	}
	return true
}

func (p *public) note(change func(*phase)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.phase)
}

// take returns the phase, and begins the next.
func (p *public) take() (got phase) {
	p.note(func(r *phase) { got, *r = *r, phase{} })
	return got
}
