package importer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	callcmd "github.com/tidelock-raft/tidelock/cli/internal/cmd/call"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/cluster/snapshot"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/credentials"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/rowfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// cluster runs commands against real nodes.
type cluster struct {
	*servertest.Cluster
	t     testing.TB
	input string
	log   string // standard error of the last command
	// around, if set, is called for each batch, with a function that sends it.
	around      func(send func() error) error
	lostBackups int         // so many fail next, as if their node had stopped
	isStarting  atomic.Bool // Status fails until a request has waited for the nodes
}

func start(t testing.TB, script string) *cluster {
	return &cluster{Cluster: servertest.Start(t, script), t: t}
}

// intercepted is a client whose batches go through cluster.around.
type intercepted struct {
	connect.Client
	cluster *cluster
}

func (c intercepted) Do(ctx context.Context, r client.Request) (reply client.Reply, err error) {
	c.cluster.isStarting.Store(false)
	if r.Kind != core.RequestKeyed || c.cluster.around == nil {
		return c.Client.Do(ctx, r)
	}
	err = c.cluster.around(func() (err error) {
		reply, err = c.Client.Do(ctx, r)
		return err
	})
	return reply, err
}

func (c intercepted) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	if c.cluster.isStarting.Load() {
		return core.NodeStatus{}, client.ErrUnavailable
	}
	return c.Client.Status(ctx, endpoint)
}

func (c intercepted) Backup(ctx context.Context, endpoint string, w io.Writer) error {
	if c.cluster.lostBackups > 0 {
		c.cluster.lostBackups--
		return client.ErrUnavailable
	}
	return c.Client.Backup(ctx, endpoint, w)
}

// try runs a command line, and returns its exit code and standard output.
func (c *cluster) try(words ...string) (exit.Code, string) {
	var out, log strings.Builder
	s := program.Streams{In: strings.NewReader(c.input), Out: &out, Err: &log}
	env := connect.Env{Streams: s, Connect: func(config client.Config) (connect.Client, error) {
		inner, err := connect.Dial(config)
		return intercepted{inner, c}, err
	}}
	root := &cli.Command{Subcommands: append(credentials.NewUsers(env),
		New(env), callcmd.NewExport(env), snapshot.New(env))}
	line := append(append([]string{"prog"}, words...), "--endpoints", c.Endpoints(), "--timeout", "1m")
	code := program.Run(c.t.Context(), s, root, line)
	c.log = log.String()
	return code, out.String()
}

// run runs a command line, checks its exit code, and returns its standard output and error.
func (c *cluster) run(want exit.Code, words ...string) string {
	c.t.Helper()
	got, out := c.try(words...)
	if got != want {
		c.t.Fatalf("%v: got exit code %d, want %d\n%s%s", words, got, want, out, c.log)
	}
	if want == exit.OK {
		return out // a busy machine may log progress
	}
	return out + c.log
}

func (c *cluster) fails(want exit.Code, part string, words ...string) {
	c.t.Helper()
	if got := c.run(want, words...); !strings.Contains(got, part) {
		c.t.Errorf("%v: got %q, want it to have %q", words, got, part)
	}
}

func (c *cluster) exports(collection, want string, flags ...string) {
	c.t.Helper()
	if got := c.run(exit.OK, append([]string{"export", collection}, flags...)...); got != want {
		c.t.Errorf("export %s: got\n%.2000s\nwant\n%.2000s", collection, got, want)
	}
}

func (c *cluster) call(name string, args ...any) {
	c.t.Helper()
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		c.t.Fatal(err)
	}
	sender, err := client.New(client.Config{
		Endpoints: strings.Split(c.Endpoints(), ","), Timeout: time.Minute,
	})
	if err != nil {
		c.t.Fatal(err)
	}
	defer sender.Close()
	if _, err := sender.Do(c.t.Context(), client.Request{Data: data}); err != nil {
		c.t.Fatal(err)
	}
}

func write(t testing.TB, path, text string) string {
	t.Helper()
	if !filepath.IsAbs(path) {
		path = filepath.Join(t.TempDir(), path)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestImportWaitsForNodesThatAreStarting(t *testing.T) {
	t.Parallel()
	c := start(t, "")
	c.isStarting.Store(true)
	c.fails(exit.OK, "OK rows=1", "import", write(t, "rows.csv", "key,value\na,1\n"))
}

func TestRowOfTotalsNeedsAFlag(t *testing.T) {
	t.Parallel()
	c := start(t, "")
	c.input = "key,value\na,\"1\r\n2\"\nTotal,3\n"
	c.fails(exit.Failed, `line 4: the last row, \"Total\", looks like a row of totals`, "import", "-")
	c.exports("kv", "")
	c.run(exit.OK, "import", "-", "--allow-totals")
	c.exports("kv", `{"key":"Total","value":"3"}`+"\n"+`{"key":"a","value":"1\r\n2"}`+"\n")
}

func TestEmptyInputFailsUnlessItIsAllowed(t *testing.T) {
	t.Parallel()
	c := start(t, "")
	for _, c.input = range []string{"", "\ufeff", "\xff\xfe", "\n \r\n\t\n", "sep=;\n;;\n"} {
		c.fails(exit.Failed, "standard input is empty", "import", "-")
		c.fails(exit.OK, "OK rows=0", "import", "-", "--allow-empty")
	}
	for _, name := range []string{"kv.csv", "kv.jsonl"} {
		path := write(t, name, "\ufeff\n")
		c.fails(exit.Failed, `"error":"empty_input"`, "import", path, "--output", "json")
	}
	c.input = c.run(exit.OK, "export", "kv", "--format=csv") // a header is enough
	c.fails(exit.OK, "OK rows=0", "import", "-")
}

// awkward has rows of every kind, as export writes them.
const awkward = `{"key":-7,"value":{"@map":[[7,"x"],[{"@bytes":"/w=="},{"@number":"nan"}]]}}
{"key":1,"value":1}
{"key":"","value":""}
{"key":"1","value":"1","expires":"2100-01-01T00:00:00.123Z"}
{"key":"=cmd()","value":"'=1+1"}
{"key":"lines","value":"a\r\nb\u0000\"c\", d;"}
{"key":"table","value":{"@@type":[1,null,-0.5,1e+300],"b":false,"c":[]}}
{"key":{"@bytes":"/wA="},"value":{"@bytes":"gIE="}}
`

func TestExportImportExportGivesEqualFiles(t *testing.T) {
	t.Parallel()
	first, second, dir := start(t, ""), start(t, ""), t.TempDir()
	first.input = awkward + `{"key":"past","value":1,"expires":"2001-01-01 01:00:00+0100"}`
	first.fails(exit.OK, "OK rows=9 expired=1 ", "import", "-")
	for _, first.input = range []string{
		"key,value,expires\nlines,1,1900000000\n", `{"key":"lines","value":1,"expires":3600}`,
	} {
		first.fails(exit.Failed, "would delete the key", "import", "-")
	}
	first.exports("kv", awkward)
	path := filepath.Join(dir, "kv.csv")
	first.fails(exit.OK, "rows=8", "export", "kv", path)
	second.fails(exit.OK, "OK rows=8", "import", path, "--batch", "3")
	second.lostBackups = 1
	second.exports("kv", awkward)
	text, _ := os.ReadFile(path)
	second.exports("kv", strings.TrimPrefix(string(text), "\ufeff"), "--format", "csv")

	first.fails(exit.Usage, "--force", "export", "kv", path)
	first.fails(exit.Usage, "name the file .csv", "export", "kv", filepath.Join(dir, "kv.XLSX"))
	first.fails(exit.Failed, "the collections are: kv", "export", "vk", filepath.Join(dir, "vk"))
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("got the files %v, want only kv.csv", left)
	}

	path = filepath.Join(dir, "kv.snap")
	first.run(exit.OK, "snapshot", "save", path)
	first.exports("kv", awkward, "--snapshot", path)
	text, _ = os.ReadFile(path)
	first.input = string(text)
	first.exports("kv", awkward, "--snapshot", "-")
	first.fails(exit.Usage, rowfile.Incomplete, "export", "kv", "--context", "typo")
	write(t, path, string(text[:len(text)-1]))
	got := first.run(exit.Corrupt, "export", "kv", "--snapshot", path)
	if !strings.HasPrefix(got, rowfile.Incomplete) {
		t.Errorf("a damaged backup gave %s", got)
	}
}

func TestLargestValueGoesRound(t *testing.T) {
	t.Parallel()
	c := start(t, "")
	const text = value.MaxLargeSize - 5 // less its header
	c.input = `{"key":"big","value":"` + strings.Repeat(`\u0001`, text/4) +
		strings.Repeat("x", text-text/4) + "\"}\n"
	c.run(exit.OK, "import", "-")
	c.exports("kv", c.input)
	c.exports("locks", "")
}

func TestRowsWithinRowsAndExpiryGoRound(t *testing.T) {
	t.Parallel()
	first, second := start(t, "testdata/shop.lua"), start(t, "testdata/shop.lua")
	first.call("open", "b", "Bea", 4102444800123)
	first.call("add", "b", "tea", 2)
	first.call("open", "gone", "x")
	first.call("add", "gone", "tea", 9)
	first.call("open", "empty", "y")
	first.call("open", 5, true)
	first.call("note", 5, 1, "-ring")
	first.call("add", 5, "milk", 1)
	first.call("close", "gone")
	first.call("say", "")
	const want = `{"key":5,"value":true}
{"map":"items","owner":5,"key":"milk","value":1}
{"map":"notes","owner":5,"key":1,"value":"-ring"}
{"key":"b","value":"Bea","expires":"2100-01-01T00:00:00.123Z"}
{"map":"items","owner":"b","key":"tea","value":2}
{"key":"empty","value":"y"}
`
	first.exports("carts", want)
	first.exports("items", "owner:json,key,value:json\n5,milk,1\n\"\"\"b\"\"\",tea,2\n",
		"--format=csv")
	first.exports("counts", "key,value\n", "--format=csv")

	second.input = first.run(exit.OK, "export", "carts", "--format=csv")
	second.fails(exit.Usage, "set --command to one of: add", "import", "-")
	second.fails(exit.Failed, "line 3: the row is nested in another; add --command items=NAME",
		"import", "-", "--command=open")
	second.exports("carts", "")
	second.run(exit.OK, "import", "-", "--command=open", "--command=items=add,notes=note")
	second.exports("carts", want)
	second.input = first.run(exit.OK, "export", "motto", "--format=csv")
	second.run(exit.OK, "import", "-", "--command=say")
	second.exports("motto", "{\"value\":\"\"}\n")
}

// ones returns a file in which n rows add 1 to the count of a name.
func ones(t *testing.T, name string, n int) string {
	return write(t, "ones.csv", "name,by\n"+strings.Repeat(name+",1\n", n))
}

func (c *cluster) counts(name string, want int) {
	c.t.Helper()
	c.fails(exit.OK, fmt.Sprintf("{\"key\":%q,\"value\":%d}\n", name, want), "export", "counts")
}

// loseAnswer makes the outcome of batch n unknown, with or without carrying it out.
func (c *cluster) loseAnswer(n int, isCarriedOut bool) {
	c.around = func(send func() error) error {
		if n--; n != 0 {
			return send()
		}
		if isCarriedOut {
			if err := send(); err != nil {
				c.t.Error(err)
			}
		}
		return &client.UnknownOutcome{Err: client.ErrUnavailable}
	}
}

func TestEveryRowCountsOnceWhileTheLeaderChanges(t *testing.T) {
	t.Parallel()
	c, batches := start(t, "testdata/shop.lua"), 0
	var stopped core.NodeID
	c.around = func(send func() error) error {
		if batches++; batches != 3 {
			return send()
		}
		stopped = c.Leader()
		closed := make(chan error)
		go func() { closed <- c.Node(stopped).Close() }()
		return errors.Join(send(), <-closed)
	}
	c.fails(exit.OK, "OK rows=600", "import", ones(t, "a", 600), "--command=count", "--batch=100")
	c.counts("a", 600)
	if c.Leader() == stopped {
		t.Error("the leader has not changed")
	}
}

func TestCheckpointHasOneImportAtATime(t *testing.T) {
	t.Parallel()
	c, path := start(t, "testdata/shop.lua"), ones(t, "a", 4)
	words := []string{"import", path, "--command=count", "--batch=2"}
	c.around = func(send func() error) error {
		c.around = nil
		c.fails(exit.Usage, "another import uses", append(words, "--resume")...)
		return send()
	}
	c.fails(exit.OK, "OK rows=4", words...)
	c.counts("a", 4)
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) != 1 {
		t.Errorf("got the files %v, want only the input", left)
	}
}

func TestResumeCallsNoRowTwice(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/shop.lua")
	for _, isCarriedOut := range []bool{true, false} {
		name := fmt.Sprint(isCarriedOut)
		words := []string{"import", ones(t, name, 10), "--command=count"}
		c.fails(exit.Usage, "there is no", append(words, "--resume")...)
		c.loseAnswer(2, isCarriedOut)
		c.fails(exit.Unavailable, "3 of 10 rows are imported, and perhaps the next 3",
			append(words, "--batch=3")...)
		c.fails(exit.Usage, "continue it with --resume", words...)
		c.fails(exit.OK, "OK rows=10", append(words, "--resume", "--batch=2")...)
		c.counts(name, 10)
		c.fails(exit.Usage, "there is no", append(words, "--resume")...)
	}
	for choice, want := range map[string]int{"again": 6, "skip": 4} {
		path := ones(t, choice, 4)
		words := []string{"import", path, "--command=count", "--batch=2"}
		c.loseAnswer(1, true)
		c.run(exit.Unavailable, words...)
		words = append(words, "--resume")
		edit(t, path, func(at *checkpoint) { at.Pending.Sent = time.Now().Add(-time.Hour) })
		c.fails(exit.Usage, "lines 2 to 3 were sent", words...)
		c.run(exit.OK, append(words, "--unknown", choice)...)
		c.counts(choice, want)
	}
	path := ones(t, "other", 4)
	words := []string{"import", path, "--command=count", "--batch=2", "--resume"}
	c.loseAnswer(2, true)
	c.run(exit.Unavailable, words[:4]...)
	write(t, path, "name,by\nother,1\nother,1\nother,1\nother,2\n")
	c.fails(exit.Usage, "differ from those", words...)
	edit(t, path, func(at *checkpoint) { at.Origin.User = "ada" })
	c.fails(exit.Usage, "started by the user", words...)
	edit(t, path, func(at *checkpoint) { at.Origin.History = "1" })
	c.fails(exit.Usage, "to another cluster", words...)
	edit(t, path, func(at *checkpoint) { at.Origin.Machine = "shop" })
	c.fails(exit.Usage, "into the machine shop", words...)
}

// edit changes the checkpoint of a file.
func edit(t *testing.T, path string, change func(*checkpoint)) {
	at, err := readCheckpoint(path + checkpointSuffix)
	if err != nil {
		t.Fatal(err)
	}
	change(at)
	text, _ := json.Marshal(at)
	write(t, path+checkpointSuffix, string(text))
}

func TestBadRowsAreNamedByTheirLines(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/shop.lua")
	for input, want := range map[string]string{
		"name,by\na,1\n\n\"a\nb\",x\n":                "line 4: by: want integer",
		"name,by\na,1\na,\n":                          "line 3: by is missing",
		"name,by\na,\"1,200\"\n":                      `got \"1,200\"; write only digits`,
		"name;by\na;1.000\n":                          "ambiguous",
		"name,by,note\na,1,x\n":                       `no parameter for the field \"note\"`,
		"a,1\n":                                       "line 1: count(",
		"key,value\n,1\n":                             "line 2: the row has no key",
		`{"name":"a","by":1}` + "\n" + `{"name":"a",`: "line 2: invalid JSON at column 13",
		`{"name":"a","by":"1"}`:                       "line 1: by must be integer",
	} {
		c.input = input
		c.fails(exit.Failed, want, "import", "-", "--command=count")
	}
	c.exports("counts", "")

	const rows = "Name,By,note\na,1,\na,%d,x\na,%d,\na,%d,\na,10000,\n"
	path := write(t, "rows.csv", fmt.Sprintf(rows, 13, 100, 13))
	words := []string{"import", path, "--command=count", "--ignore=note", "--batch=3", "--resume"}
	c.fails(exit.Failed, `{"error":"unlucky","message":"not 13","line":3}`, words[:5]...)
	c.fails(exit.Failed, "2 of 5 rows are imported; refused: 1", words...)
	c.counts("a", 101)
	write(t, path, fmt.Sprintf(rows, 10, 200, 13))
	c.fails(exit.Usage, "differ from those", words...)
	write(t, path, fmt.Sprintf(rows, 10, 100, 13))
	c.fails(exit.Failed, "imported: 4; refused and left out: 1", append(words, "--keep-going")...)
	c.counts("a", 10111)

	c.input = "name,by,work\n" + strings.Repeat("slow,1,700000\n", 8) // batches end early
	c.run(exit.OK, "import", "-", "--command=count")
	c.counts("slow", 8)
}

func TestRefusedFileListsItsFirstBadRows(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/shop.lua")
	c.input = "name,by\na,1\na,x\na,2\na,y\n" + strings.Repeat("a,y\n", 30)
	c.fails(exit.Failed, `"line":3`, "import", "-", "--command=count")
	for _, want := range []string{
		`line 5: by: want integer, got "y"`, "line 23: the same\nthe later rows were not checked\n",
	} {
		if !strings.Contains(c.log, want) {
			t.Errorf("got %s, want %s", c.log, want)
		}
	}
	c.exports("counts", "")
}

func TestIDThatASpreadsheetHasRoundedIsRefused(t *testing.T) {
	t.Parallel()
	c := start(t, "testdata/shop.lua")
	for _, input := range []string{
		"name,by\n4.00638E+12,1\n", "name;by\n4,00638E+12;1\n", "name,by\na,4.00638E+12\n",
	} {
		c.input = input
		c.fails(exit.Failed, "a spreadsheet has rounded", "import", "-", "--command=count")
	}
	c.run(exit.OK, "import", "-", "--command=count", "--type=by=number")
	c.counts("a", 4006380000000)
	if isRounded([]byte("6.02214E+23"), valuetype.OrAny("number")) {
		t.Error("a measurement is taken for an id")
	}
}

func TestRowThatExpiresNeedsVersion2(t *testing.T) {
	put := &command{Function: core.Function{Name: "put", Parameters: []string{"key", "value"}}}
	var fields []field
	for _, name := range []string{"key", "value", "expires"} {
		fields = append(fields, field{Field: rowfile.Field{Name: name}})
	}
	err := put.assign(fields)
	if err == nil || !strings.Contains(err.Error(), "script push kv") {
		t.Errorf("got %v", err)
	}
}
