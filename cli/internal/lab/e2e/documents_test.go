package e2e

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

var documentSeed = flag.Uint64("documents.seed", 1, "the seed of the documents of TestDocuments…")

// randomDocuments returns objects and arrays of JSON that are rich in null and empty tables.
func randomDocuments() []string {
	random := rand.New(rand.NewPCG(*documentSeed, 0))
	var draw func(depth int) any
	draw = func(depth int) any {
		switch n := random.IntN(4); {
		case depth > 0 && (depth == 4 || random.IntN(2) == 0):
			return []any{nil, nil, true, false, 128, 192, -0.25, "", "À", "null"}[random.IntN(10)]
		case random.IntN(3) == 0:
			list := make([]any, n)
			for i := range list {
				list[i] = draw(depth + 1)
			}
			return list
		default:
			object := map[string]any{}
			for range n {
				object[[]string{"a", "b", "1", "2", "", "value", "é"}[random.IntN(7)]] = draw(depth + 1)
			}
			return object
		}
	}
	documents := []string{`{}`, `[]`, `{"a":null}`, `{"prefs":{},"tags":[]}`}
	for len(documents) < 24 {
		documents = append(documents, asJSON(draw(0)))
	}
	return documents
}

func asJSON(v any) string {
	text, _ := json.Marshal(v) // tests pass what has a form
	return string(text)
}

func fromJSON(text string) (v any) {
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return fmt.Errorf("%.200q: %w", text, err)
	}
	return v
}

// memberOf returns a member of an object in JSON.
func memberOf(object, name string) string {
	var members map[string]json.RawMessage
	if err := json.Unmarshal([]byte(object), &members); err != nil || members[name] == nil {
		return object
	}
	return string(members[name])
}

func wantDocument(t *testing.T, what, got, want string) {
	t.Helper()
	if !reflect.DeepEqual(fromJSON(got), fromJSON(want)) {
		t.Errorf("%s: got %s, want %s", what, got, want)
	}
}

// documentAPI calls put(key, value) and get(key), with documents in JSON.
type documentAPI struct {
	put func(key, document string)
	get func(key string) string
}

// documentAPIs returns each way to call a cluster at an address.
func documentAPIs(t *testing.T, c *Cluster, address string) map[string]documentAPI {
	n := new(Node)
	n.API = address
	ask := func(method, path, body string) string {
		status, text, err := n.ask(t.Context(), method, path, body, http.Header{})
		if err != nil || status != http.StatusOK {
			t.Fatalf("%s %s: got %d, %s and %v", path, body, status, text, err)
		}
		return memberOf(text, "value")
	}
	get := func(key string) string { return ask("GET", "/v1/queries/get?key="+key, "") }
	put := func(query, body string) { ask("POST", "/v1/commands/put"+query, body) }
	s := meet(t, address)
	return map[string]documentAPI{
		"array": {func(k, v string) { put("", fmt.Sprintf("[%q,%s]", k, v)) }, get},
		"named": {func(k, v string) { put("", fmt.Sprintf(`{"key":%q,"value":%s}`, k, v)) }, get},
		"url":   {func(k, v string) { put("?key="+k+"&value:="+url.QueryEscape(v), "") }, get},
		"batch": {func(k, v string) {
			ask("POST", "/v1/batch", fmt.Sprintf(`{"command":"put","args":[%q,%s],"key":null}`, k, v))
		}, func(k string) string {
			return ask("POST", "/v1/batch", fmt.Sprintf(`{"query":"get","args":{"key":%q}}`, k))
		}},
		"grpc": {
			func(k, v string) { s.call(t, "Call", fmt.Sprintf(`{"name":"put","args":[%q,%s]}`, k, v)) },
			func(k string) string { return s.call(t, "Query", `{"name":"get","args":["`+k+`"]}`) },
		},
		"cli": {
			func(k, v string) { c.Client(t, "call", "put", k, v).Want(t, exit.OK, "") },
			func(k string) string {
				return memberOf(c.Client(t, "query", "get", k, "--output", "json").Out, "result")
			},
		},
		"redis": redisDocuments(t, address),
		"go":    goDocuments(t, address),
	}
}

func redisDocuments(t *testing.T, address string) documentAPI {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	replies := bufio.NewReader(conn)
	do := func(words ...string) string {
		_ = conn.SetDeadline(time.Now().Add(httpTime)) // a read reports a closed connection
		fmt.Fprintf(conn, "*%d\r\n", len(words))
		for _, word := range words {
			fmt.Fprintf(conn, "$%d\r\n%s\r\n", len(word), word)
		}
		line, _ := replies.ReadString('\n')
		size := 0
		if _, err := fmt.Sscanf(line, "$%d", &size); err != nil || size < 0 {
			return line
		}
		text := make([]byte, size+len("\r\n"))
		_, _ = io.ReadFull(replies, text) // the comparison shows an error
		return string(text)
	}
	return documentAPI{
		func(k, v string) { do("put", k, v) }, func(k string) string { return do("get", k) },
	}
}

func goDocuments(t *testing.T, address string) documentAPI {
	conn, err := tidelock.Dial(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return documentAPI{func(k, v string) {
		if _, err := tidelock.Call[any](t.Context(), conn, "put", k, fromJSON(v)); err != nil {
			t.Fatalf("Go, %s: %v", v, err)
		}
	}, func(k string) string {
		v, err := tidelock.Query[any](t.Context(), conn, "get", k)
		if err != nil {
			t.Fatalf("Go, %s: %v", k, err)
		}
		return asJSON(v)
	}}
}

// TestDocumentsComeBackFromKV puts and gets documents by each API, and reads them all again after
// an import of each kind of export, and after a restore.
func TestDocumentsComeBackFromKV(t *testing.T) {
	c, gateway := programs.Cluster(t, 1), fmt.Sprint("127.0.0.1:", FreePorts(t, 1)[0])
	c.Leader(t)
	programs.Start(t, c.Dir, "tidelock", "gateway", "--listen", gateway, "--nodes", c.Endpoints()).
		WaitFor(t, "gateway is running")
	stored := map[string]string{}
	for at, address := range []string{c.Node(1).API, gateway} {
		for name, api := range documentAPIs(t, c, address) {
			for i, document := range randomDocuments() {
				if name == "cli" && address == gateway {
					break
				}
				key := fmt.Sprint(name, "-", at, "-", i)
				api.put(key, document)
				wantDocument(t, key, api.get(key), document)
				stored[key] = document
			}
		}
	}
	stored["txn"] = `{"a":null,"b":{}}`
	write := `{"op":"put","key":"txn","ttl_ms":null,"value":` + stored["txn"] + `}`
	c.Client(t, "txn", `{"writes":[`+write+`]}`).Want(t, exit.OK, "")
	wantAll := func(what string, in *Cluster) {
		get := documentAPIs(t, in, in.Node(1).API)["array"].get
		for key, document := range stored {
			wantDocument(t, what+", "+key, get(key), document)
		}
	}
	for _, name := range []string{"kv.jsonl", "kv.csv"} {
		file := filepath.Join(c.Dir, name)
		c.Client(t, "export", "kv", file).Want(t, exit.OK, "")
		c.Client(t, "call", "del_prefix", `""`).Want(t, exit.OK, fmt.Sprint(len(stored)))
		c.Client(t, "import", file).Want(t, exit.OK, "")
		wantAll(name, c)
	}
	file := filepath.Join(c.Dir, "backup.snap")
	c.Client(t, "cluster", "snapshot", "save", file).Want(t, exit.OK, "")
	wantAll("backup", programs.Restored(t, 1, file))
}

// courier passes a document through a timer and a table of its own into a row and an event.
const courier = `local rows, with_nulls = state.map("rows"), json.with_nulls
return { name = "courier", version = 1,
  commands = { put = with_nulls(function(key, value) timer.at(0, "keep", key, { value }) end) },
  internal = { keep = with_nulls(function(key, box)
    box[2] = key
    rows:set(key, box)
    emit("kept", rows:get(key)[1])
  end) },
  queries = { get = with_nulls(function(key) return (rows:get(key) or {})[1] end) } }`

func TestDocumentsPassThroughTimersAndEvents(t *testing.T) {
	c := programs.Cluster(t, 1, "--script", writeScript(t, t.TempDir(), "courier.lua", courier))
	c.Leader(t)
	documents, address := randomDocuments(), c.Node(1).API
	api := documentAPIs(t, c, address)["named"]
	for i, document := range documents {
		api.put(fmt.Sprint("k", i), document)
	}
	o := c.Client(t, "watch", "kept", "--from", "1.0", "--count", fmt.Sprint(len(documents)),
		"--output", "json")
	lines := strings.Split(strings.TrimSpace(o.Out), "\n")
	if len(lines) != len(documents) {
		t.Fatalf("got %s and %s, want %d events", o.Out, o.Err, len(documents))
	}
	for i, document := range documents {
		wantDocument(t, "event", memberOf(lines[i], "value"), document)
		wantDocument(t, "row", api.get(fmt.Sprint("k", i)), document)
	}
}

// TestDocumentsReachAnOlderLanguageAsBefore: the log has the bytes that older nodes write. The Go
// client writes bytes of its own, which such a machine cannot tell from those.
func TestDocumentsReachAnOlderLanguageAsBefore(t *testing.T) {
	c := programs.newCluster(t, 1)
	node, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: c.Node(1).Dir, Listen: "127.0.0.1:0", APIListen: c.Node(1).API,
		Development: server.Development{Language: 9},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	c.Client(t, "put", "first", "1").Want(t, exit.OK, "")
	apis := documentAPIs(t, c, node.Addr())
	delete(apis, "go")
	apis["embedded"] = documentAPI{put: func(k, v string) {
		if _, err := node.Call(t.Context(), "put", k, fromJSON(v)); err != nil {
			t.Fatal(err)
		}
	}}
	for name, api := range apis {
		for _, document := range randomDocuments() {
			api.put("key", document)
			want, _ := jsonvalue.Parse(nil, []byte(document)) // it is valid
			if got := lastPut(t, node); !bytes.HasSuffix(got, want) &&
				!bytes.HasSuffix(got, append(want, 0x90)) { // named arguments end in a list
				t.Errorf("%s, %s: the entry %x does not end in %x", name, document, got, want)
			}
		}
	}
}

// lastPut returns the newest entry of the log that calls put.
func lastPut(t *testing.T, node *server.Node) (data []byte) {
	page, err := node.Log(t.Context(), 0, 0)
	if err == nil {
		page, err = node.Log(t.Context(), max(page.State.Last.Index, 5)-4, page.State.Last.Index+1)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range page.Entries {
		if bytes.Contains(e.Data, []byte("\xa3put")) {
			data = e.Data
		}
	}
	return data
}
