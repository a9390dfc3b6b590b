package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// httpTime bounds a request of these tests.
const httpTime = 30 * time.Second

// http sends a request to a node and returns the body of the answer.
func (n *Node) http(t *testing.T, method, route, body string) string {
	t.Helper()
	status, text, err := n.ask(t.Context(), method, route, body, http.Header{"Raft-Timeout": {"20s"}})
	if err != nil || status != http.StatusOK {
		t.Fatalf("%s %s: %d, %s, %v", method, route, status, text, err)
	}
	return text
}

// ask sends a request to a node and returns the status and the body of the answer.
func (n *Node) ask(
	ctx context.Context, method, route, body string, header http.Header,
) (status int, text string, err error) {
	ctx, cancel := context.WithTimeout(ctx, httpTime)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+n.API+route,
		strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	request.Header = header
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	return response.StatusCode, string(answer), err
}

// TestEveryNodeServesHTTP writes, reads and deletes at each node, on the port of raft-client.
func TestEveryNodeServesHTTP(t *testing.T) {
	c := programs.Cluster(t, 3)
	c.Leader(t)
	for i, n := range c.Nodes() {
		next := c.Nodes()[(i+1)%3]
		n.http(t, "POST", "/set", fmt.Sprintf(`{"key":"k","value":%d}`, i))
		for _, at := range []*Node{n, next} {
			want := fmt.Sprintf(`{"value":%d,`, i)
			if got := at.http(t, "GET", "/get?key=k", ""); !strings.HasPrefix(got, want) {
				t.Errorf("node %d: got %s, want %s", at.ID, got, want)
			}
		}
		if got := next.http(t, "GET", "/del?key=k", ""); !strings.HasPrefix(got, `{"value":true,`) {
			t.Errorf("node %d: got %s", next.ID, got)
		}
		if got := n.http(t, "GET", "/get?key=k", ""); !strings.HasPrefix(got, `{"value":null,`) {
			t.Errorf("node %d: got %s", n.ID, got)
		}
		n.http(t, "GET", "/readyz", "")
	}
}

// listen streams events of a node from those behind an id on, until the stream ends.
func (n *Node) listen(ctx context.Context, id string, heard func(id string, value int64)) {
	request, err := http.NewRequestWithContext(ctx, "GET", "http://"+n.API+"/v1/watch/told", nil)
	if err != nil {
		return
	}
	request.Header.Set("Last-Event-ID", id)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		name, text, _ := strings.Cut(lines.Text(), ": ")
		var event struct{ Value int64 }
		switch {
		case name == "id":
			id = text
		case name == "data" && json.Unmarshal([]byte(text), &event) == nil && event.Value > 0:
			heard(id, event.Value)
		}
	}
}

// TestStreamGoesOnWithoutItsLeader listens at the leader, which is killed, and then at others, as a
// browser does behind a load balancer: each event comes once and in order.
func TestStreamGoesOnWithoutItsLeader(t *testing.T) {
	script, err := filepath.Abs("testdata/herald.lua")
	if err != nil {
		t.Fatal(err)
	}
	c := programs.Cluster(t, 3, "--script", script)
	leader := c.Leader(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	const last = 40
	got := make(chan int64, 2*last)
	go func() {
		defer close(got)
		at, end := "1.0", false
		for node := leader; ctx.Err() == nil && !end; node = node%3 + 1 {
			c.Node(node).listen(ctx, at, func(id string, value int64) {
				got <- value
				if at, end = id, value == last; end {
					cancel()
				}
			})
		}
	}()
	survivor := c.Node(leader%3 + 1)
	for i := range int64(last) {
		if i == last/2 {
			c.Node(leader).Kill(t)
			c.Leader(t)
		}
		survivor.http(t, "POST", "/v1/commands/tell", "")
	}
	next := int64(1)
	for value := range got {
		if value != next {
			t.Fatalf("got event %d, want %d", value, next)
		}
		next++
	}
	if next != last+1 {
		t.Errorf("got %d events, want %d", next-1, last)
	}
}
