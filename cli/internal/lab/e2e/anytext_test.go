package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/client"
)

var textSeed = flag.Uint64("text.seed", 1, "the seed of the texts of TestAnyText…")

// awkward has the parts of random texts: bytes that are not UTF-8, and what some format treats
// specially.
var awkward = []string{
	"Zo", "\xeb", "\xe9", "\xff\xfe", "\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xe2\x82", "é",
	"😀", "\ufffd", "\ufeff", "\u2028", "\u0085", "\x00", "\x1b[2J", "\x7f", "\r", "\n", "\r\n", "\t",
	" ", `"`, "'", `\`, "/", "..", ",", ";", "=", "%", "%s", "+", "-", "@", "@bytes", "@map",
	"__proto__", "data: ", "</script>", "1", "nan", "null",
}

// randomTexts returns different texts in the order of their bytes.
func randomTexts() []string {
	random, texts := rand.New(rand.NewPCG(*textSeed, 0)), map[string]bool{"@bytes": true}
	for len(texts) < 60 {
		text := ""
		for range 1 + random.IntN(4) {
			text += awkward[random.IntN(len(awkward))]
		}
		if random.IntN(15) == 0 { // a message cuts it, perhaps within a character
			text = strings.Repeat(text, 1500/len(text))
		}
		texts[text] = true
	}
	return slices.Sorted(maps.Keys(texts))
}

// native returns a function that sends a call by the native API, and returns its result.
func native(t *testing.T, address string) func(core.RequestKind, string, ...any) []byte {
	connected, err := client.New(client.Config{Endpoints: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = connected.Close() })
	return func(kind core.RequestKind, name string, args ...any) []byte {
		t.Helper()
		data, _ := scripting.EncodeCall(name, args...) // strings and numbers
		reply, err := connected.Do(t.Context(), client.Request{Kind: kind, Data: data})
		if err != nil {
			t.Fatalf("%s%.80q: %v", name, args, err)
		}
		return reply.Value
	}
}

func isJSON(text string) bool { return utf8.ValidString(text) && json.Valid([]byte(text)) }

// wantJSON checks the status of a request, and that its answer is JSON.
func wantJSON(t *testing.T, address, request string, want int) (body string) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	n := new(Node)
	n.API = address
	got, body, err := n.ask(t.Context(), method, path, "", http.Header{})
	if err != nil || got != want || !isJSON(body) && want != http.StatusCreated {
		t.Errorf("%s: got %d, %.200q and %v, want %d and JSON", request, got, body, err, want)
	}
	return body
}

// wantStream checks that a stream begins with n messages of JSON.
func wantStream(t *testing.T, url string, n int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), httpTime)
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, "GET", url, nil) // the URL is valid
	request.Header.Set("Accept", "text/event-stream")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	for lines := bufio.NewReader(response.Body); n > 0; {
		line, err := lines.ReadString('\n')
		data, isData := strings.CutPrefix(line, "data: ")
		if err != nil || isData && !isJSON(data) || strings.Contains(line, "\r") {
			t.Fatalf("%s: got %.200q and %v, want %d more messages", url, line, err, n)
		}
		if isData && data != "{}\n" {
			n--
		}
	}
}

// wantLinesOfJSON runs raft-client, and checks its exit code and its output.
func wantLinesOfJSON(t *testing.T, c *Cluster, words ...string) {
	t.Helper()
	o := c.Client(t, words...)
	if o.Code != exit.OK || o.Out == "" {
		t.Errorf("%s: got code %d, %.200q and %.200q", words, o.Code, o.Out, o.Err)
	}
	if o = c.Client(t, append(words, "--output", "json")...); o.Code != exit.OK || o.Out == "" {
		t.Errorf("%s as JSON: got code %d and %.200q", words, o.Code, o.Err)
	}
	for line := range strings.Lines(o.Out) {
		if !isJSON(line) {
			t.Errorf("%s: got %.200q, want JSON", words, line)
		}
	}
}

// guestbook starts a node and a gateway for testdata/guestbook.lua. It returns the addresses of the
// gateway and of the routes, and counts the requests to the service that are JSON.
func guestbook(t *testing.T, mails *atomic.Int64) (c *Cluster, gateway, routes string) {
	mail := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); isJSON(string(body)) {
			mails.Add(1)
		}
		_, _ = io.WriteString(w, "\xff\r\n")
	}))
	t.Cleanup(mail.Close)
	ports, config := FreePorts(t, 2), filepath.Join(t.TempDir(), "mail.ini")
	gateway, routes = fmt.Sprint("127.0.0.1:", ports[0]), fmt.Sprint("127.0.0.1:", ports[1])
	script, err := filepath.Abs("testdata/guestbook.lua")
	if err == nil {
		err = os.WriteFile(config, []byte("[service.mail]\nurl = "+mail.URL+"\n"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	c = programs.Cluster(t, 1, "--script", script, "--config", config, "--routes.listen", routes,
		"--routes.rate", "off")
	c.Leader(t)
	programs.Start(t, c.Dir, "tidelock", "gateway", "--listen", gateway, "--nodes", c.Endpoints()).
		WaitFor(t, "gateway is running")
	return c, gateway, routes
}

// TestAnyTextIsAnsweredByEveryAPI stores random texts as keys and values, and in events, timers,
// calls, output and errors. Then it reads them in every way.
func TestAnyTextIsAnsweredByEveryAPI(t *testing.T) {
	var mails atomic.Int64
	texts := randomTexts()
	c, gateway, routes := guestbook(t, &mails)
	call := native(t, gateway)
	for _, text := range texts {
		call(core.RequestCommand, "sign", text)
	}
	Eventually(t, "all calls to be sent", func() bool { return mails.Load() >= int64(len(texts)) })
	for _, address := range []string{c.Node(1).API, gateway} {
		readByHTTP(t, address, texts)
		readByGRPC(t, address, texts)
		readByRedis(t, address, texts)
	}
	wantJSON(t, routes, "GET /all", 200)
	wantJSON(t, routes, "POST /all", 200)
	for i, text := range texts {
		if got, _ := value.ToAny(call(core.RequestQuery, "text", i+1)); got != text {
			t.Errorf("the native API: got %.80q, want %.80q", got, text)
		}
		wantJSON(t, routes, fmt.Sprint("GET /go/", i+1), 201)
		wantJSON(t, routes, fmt.Sprint("GET /refuse/", i+1), 422)
	}
	for _, line := range []string{
		"query all", "query encoded", "script logs", "script stats", "timers list", "calls list",
		"log show", fmt.Sprint("watch --from 1.0 --count ", len(texts)),
	} {
		wantLinesOfJSON(t, c, strings.Fields(line)...)
	}
	if o := c.Client(t, "cluster", "why", "--output", "json"); !isJSON(o.Out) {
		t.Errorf("cluster why: got %.200q and %.200q", o.Out, o.Err)
	}
}

// readByHTTP also sends the requests of the web page.
func readByHTTP(t *testing.T, address string, texts []string) {
	for _, path := range []string{
		"/v1/queries/all", "/v1/queries/encoded", "/v1/state", "/v1/state/entries",
		"/v1/state/entries?separator=/&limit=7", "/v1/timers", "/v1/script/logs", "/v1/script/stats",
		"/v1/cluster/why", "/v1/cluster/nodes", "/openapi.json",
	} {
		wantJSON(t, address, "GET "+path, 200)
	}
	wantStream(t, "http://"+address+"/v1/watch?@from=1.0", len(texts))
	wantStream(t, "http://"+address+"/v1/queries/all?follow", 1)
	for i, text := range texts {
		query := fmt.Sprint("?n=", i+1)
		var answer struct{ Value json.RawMessage }
		_ = json.Unmarshal([]byte(wantJSON(t, address, "GET /v1/queries/text"+query, 200)), &answer)
		encoded, _ := jsonvalue.Parse(nil, answer.Value) // the comparison shows an error
		if got, _ := value.ToAny(encoded); got != text {
			t.Errorf("HTTP: got %.80s, want %.80q", answer.Value, text)
		}
		wantJSON(t, address, "GET /v1/queries/refuse"+query, 422)
		wantJSON(t, address, "GET /v1/queries/crash"+query, 422)
		wantStream(t, "http://"+address+"/v1/queries/refuse"+query+"&follow", 1)
	}
}

func readByGRPC(t *testing.T, address string, texts []string) {
	s := meet(t, address)
	s.call(t, "Query", `{"name":"all"}`)
	ctx, cancel := context.WithTimeout(t.Context(), httpTime)
	defer cancel()
	if _, err := s.invoke(ctx, "Cluster", `{"operation":"why"}`); err != nil {
		t.Errorf("gRPC, why: %v", err)
	}
	machine := apipb.NewMachineClient(s.conn)
	events, err := machine.Watch(ctx, &apipb.WatchRequest{From: "1.0"})
	for i := 0; i < 2*len(texts) && err == nil; i++ {
		_, err = events.Recv()
	}
	if err != nil {
		t.Errorf("gRPC, Watch: %v", err)
	}
	answers, err := machine.Follow(ctx, &apipb.Request{Name: "all"})
	if err == nil {
		_, err = answers.Recv()
	}
	if err != nil {
		t.Errorf("gRPC, Follow: %v", err)
	}
	for i, text := range texts {
		_, err := s.invoke(ctx, "Query", fmt.Sprintf(`{"name":"refuse","args":[%d]}`, i+1))
		if status.Code(err) != codes.FailedPrecondition {
			t.Errorf("gRPC, a refusal with %.80q: got %.200v", text, err)
		}
	}
}

func readByRedis(t *testing.T, address string, texts []string) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(httpTime)) // a read reports a closed connection
	replies := bufio.NewReader(conn)
	for i, text := range texts {
		n := fmt.Sprint(i + 1)
		for _, name := range []string{"refuse", "text"} {
			fmt.Fprintf(conn, "*2\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(name), name, len(n), n)
		}
		refusal, _ := replies.ReadString('\n')
		want := fmt.Sprintf("$%d\r\n%s\r\n", len(text), text)
		got := make([]byte, len(want))
		_, err := io.ReadFull(replies, got)
		if err != nil || string(got) != want || !strings.HasPrefix(refusal, "-REFUSED") {
			t.Fatalf("Redis: got %.80q, %.80q and %v, want %.80q", refusal, got, err, want)
		}
	}
}

// TestAnyTextIsListedAndExported reads random keys and values of the key-value machine.
func TestAnyTextIsListedAndExported(t *testing.T) {
	texts := randomTexts()
	c := programs.Cluster(t, 1)
	c.Leader(t)
	address := c.Node(1).API
	call := native(t, address)
	wantStream(t, "http://"+address+"/v1/watch-keys/k", 0) // from now on the node keeps the changes
	for _, text := range texts {
		call(core.RequestCommand, "put", "k"+text[:min(len(text), 200)], text)
	}
	wantJSON(t, address, "GET /keys", 200)
	wantStream(t, "http://"+address+"/v1/watch-keys/k?@from=1.0", len(texts)/2)
	wantLinesOfJSON(t, c, "keys")
	wantLinesOfJSON(t, c, "get", "k", "--prefix")
	for _, name := range []string{"kv.jsonl", "kv.csv"} {
		file := filepath.Join(c.Dir, name)
		c.Client(t, "export", "kv", file).Want(t, exit.OK, "")
		c.Client(t, "del", "--prefix", "k").Want(t, exit.OK, "")
		c.Client(t, "import", file).Want(t, exit.OK, "OK")
		for _, text := range texts {
			key := "k" + text[:min(len(text), 200)]
			if got, _ := value.ToAny(call(core.RequestQuery, "get", key)); got != text {
				t.Errorf("%s: got %.80q, want %.80q", name, got, text)
			}
		}
	}
}
