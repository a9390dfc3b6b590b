package rules

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const browsersSay = "Nothing that can pass ends an EventSource, and it misses nothing unless told."

// eventSource follows the section "Server-sent events" of the HTML standard. It connects again
// after a network error and after the end of a stream, but never after another status than 200 or
// another type than text/event-stream.
type eventSource struct {
	at   Node
	path string
	user string

	lastID string
	retry  time.Duration

	// Guarded by Workload.mu.
	newest   int // the number of the last post
	isWarned bool
	hasEnded bool
}

func (s *eventSource) String() string { return fmt.Sprint(s.path, " at ", s.at) }

func (s *eventSource) isQuery() bool { return strings.Contains(s.path, "/queries/") }

// startBrowsers opens each kind of stream, at a node and at the gateway.
func (w *Web) startBrowsers() {
	t := w.period()
	for _, path := range []string{"/watch", "/queries/head?follow", "/queries/head?_=1&follow"} {
		for _, at := range []Node{t.Gateway, pick(w.seeds, t.Nodes)} {
			s := &eventSource{
				at: at, path: rootOf(w.named()) + path, user: w.newID(), retry: 3 * time.Second,
			}
			w.sources = append(w.sources, s)
			w.start(&w.readers, func(_ *Workload, ctx context.Context, r *rand.Rand) {
				w.browse(ctx, r, s)
			})
		}
	}
}

// browse runs a source until it ends. Once its node has left the cluster, it uses another.
func (w *Web) browse(ctx context.Context, r *rand.Rand, s *eventSource) {
	for w.connect(ctx, s) && ctx.Err() == nil {
		select {
		case <-time.After(s.retry):
		case <-ctx.Done():
		}
		t := w.period()
		if _, isMember := t.node(s.at.ID); !isMember {
			w.note(func(*History) { s.at = pick(r, t.Nodes) })
		}
	}
}

// connect reads one response, and reports whether the source connects again. Its page keeps the
// cookie up to date.
func (w *Web) connect(ctx context.Context, s *eventSource) bool {
	l := w.openHTTP(s.at.API)
	defer l.close()
	key := w.issuer.current()
	response, err := l.send(ctx, http.MethodGet, s.path, "", map[string]string{
		"Accept": "text/event-stream", "Last-Event-ID": s.lastID,
		"Cookie": "tidelock_stream=" + key.sign(s.user),
	})
	if err != nil {
		return true
	}
	defer response.Body.Close()
	kind := response.Header.Get("Content-Type")
	if response.StatusCode == http.StatusOK && kind == "text/event-stream" {
		w.browsers.Holds("responses", true, "")
		w.readEvents(s, bufio.NewReader(response.Body))
		return true
	}
	if response.StatusCode == http.StatusUnauthorized && !w.issuer.publishes(key) {
		return true // the page logs in again
	}
	body, _ := io.ReadAll(response.Body) // only for the message
	w.browsers.Holds("responses", false, "%v ends with %s, type %q: %s", s, response.Status, kind,
		strings.TrimSpace(string(body)))
	w.note(func(*History) { s.hasEnded = true })
	return false
}

// readEvents dispatches the events of a stream. An incomplete one is discarded with its id.
func (w *Web) readEvents(s *eventSource, lines *bufio.Reader) {
	for name, data, id := "", "", s.lastID; ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return
		}
		field, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":")
		switch text = strings.TrimPrefix(text, " "); {
		case line == "\n":
			s.lastID = id
			if data != "" {
				w.dispatch(s, name, data)
			}
			name, data = "", ""
		case field == "event":
			name = text
		case field == "data":
			data += text
		case field == "id":
			id = text
		case field == "retry":
			if ms, err := strconv.Atoi(text); err == nil {
				s.retry = time.Duration(ms) * time.Millisecond
			}
		}
	}
}

func (w *Web) dispatch(s *eventSource, name, data string) {
	w.judgeEndUser("events of browsers", s.String(), data)
	var message struct {
		Topic string
		Value json.RawMessage
	}
	_ = json.Unmarshal([]byte(data), &message) // or it is no post
	n, err := strconv.Atoi(string(message.Value))
	w.note(func(*History) {
		s.isWarned = s.isWarned || name == "lost"
		if name != "" || err != nil || !s.isQuery() && message.Topic != "news" {
			return
		}
		isNext := s.newest == 0 || n == s.newest+1
		w.browsers.Holds("posts", isNext || (s.isQuery() || s.isWarned) && n > s.newest,
			"%v gets post %d after post %d", s, n, s.newest)
		s.newest, s.isWarned = n, false
	})
}

// awaitBrowsers demands that a new post reaches every source that has not ended. One that has had
// no message yet may begin after a post, so there are several.
func (w *Web) awaitBrowsers() {
	w.browsers.Succeeds("last posts", insist(func() error {
		n, err := w.postLast()
		time.Sleep(2 * time.Second)
		w.note(func(*History) {
			for _, s := range w.sources {
				if err == nil && !s.hasEnded && s.newest != n {
					err = fmt.Errorf("%v has post %d, want %d", s, s.newest, n)
				}
			}
		})
		return err
	}))
}
