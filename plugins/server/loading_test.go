package server

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// slowMachine has a large snapshot, and waits in the middle of a Restore.
type slowMachine struct{}

// resumeRestore has the channel that slowMachine waits for.
var resumeRestore atomic.Pointer[chan struct{}]

func init() {
	plugins.RegisterMachine("slow-restore",
		func(plugins.Env, struct{}) (core.StateMachine, error) { return slowMachine{}, nil })
}

func (slowMachine) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	return append(dst, make([]core.Result, len(entries))...), nil
}

func (slowMachine) Query([]byte) core.Result           { return core.Result{} }
func (m slowMachine) Snapshot() (core.Snapshot, error) { return m, nil }
func (slowMachine) Release()                           {}
func (slowMachine) Close() error                       { return nil }

func (slowMachine) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(make([]byte, 2*longLoadBytes))
	return int64(n), err
}

func (slowMachine) Restore(r io.Reader) error {
	if _, err := io.CopyN(io.Discard, r, longLoadBytes); err != nil {
		return err
	}
	<-*resumeRestore.Load()
	_, err := io.Copy(io.Discard, r)
	return err
}

func TestNodeSaysThatItIsLoading(t *testing.T) {
	resume := make(chan struct{})
	resumeRestore.Store(&resume)
	c := Config{ID: 1, Dir: t.TempDir(), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0"}
	c.Tick, c.Heartbeat, c.Election = time.Millisecond, 5*time.Millisecond, 20*time.Millisecond
	c.Machine.Name, c.SnapshotEntries = "slow-restore", 10
	n := must(Start(t.Context(), c))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for n.Status().Groups[0].SnapshotIndex == 0 {
		must(n.Do(ctx, core.Request{Kind: core.RequestCommand, Data: make([]byte, 256<<10)}))
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}

	ports, log, started := make(chan string, 2), make(lines, 1000), make(chan *Node)
	c.Log = slog.New(slog.NewJSONHandler(log, nil))
	c.ListenAPI = func(network, address string) (net.Listener, error) {
		l, err := net.Listen(network, address)
		if err == nil {
			ports <- l.Addr().String()
		}
		return l, err
	}
	go func() { started <- must(Start(t.Context(), c)) }()
	address := <-ports
	answer := must(http.Get("http://" + address + "/readyz"))
	var body struct{ Checks []struct{ Message string } }
	err := json.NewDecoder(answer.Body).Decode(&body)
	answer.Body.Close()
	if err != nil || answer.StatusCode != http.StatusServiceUnavailable ||
		!strings.HasPrefix(body.Checks[0].Message, "it is starting: ") {
		t.Errorf("got %d, %+v, %v", answer.StatusCode, body, err)
	}
	checkNotMisdirected(t, address)
	for !strings.Contains(<-log, "of 32 MiB") {
	}
	close(resume)
	n = <-started
	defer n.Close()
	must(n.Do(t.Context(), core.Request{Kind: core.RequestCommand, Data: []byte("x")}))
}

// checkNotMisdirected calls each route of a node that does not serve yet. Only a request with
// Raft-Target may get 421, which gRPC shares with the refusals of a script.
func checkNotMisdirected(t *testing.T, address string) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for route := range api.Rules {
		method, path, _ := strings.Cut(route, " ")
		if !strings.HasPrefix(path, "/") {
			continue
		}
		path = regexp.MustCompile(`\{.*\}`).ReplaceAllString(path, "1")
		for _, path := range []string{path, strings.Replace(path, "/v1/", "/v1/machines/a/", 1)} {
			calls.Go(func() {
				r := must(http.NewRequestWithContext(t.Context(), method, "http://"+address+path, nil))
				r.Header.Set("Raft-Timeout", "200ms")
				answer := must(http.DefaultClient.Do(r))
				defer answer.Body.Close()
				if answer.StatusCode == http.StatusMisdirectedRequest {
					t.Errorf("%s %s: got %s", method, path, answer.Status)
				}
			})
		}
	}
}
