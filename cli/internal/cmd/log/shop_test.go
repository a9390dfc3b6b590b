package log

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/logtest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

var rewritesShop = flag.Bool("rewrite-shop", false, "write the transcripts of the shop anew")

func shopScript() string { return string(must(os.ReadFile("testdata/shop.lua"))) }

func encoded(name string, args ...any) []byte { return must(scripting.EncodeCall(name, args...)) }

func batchOf(isTransaction bool, calls ...[]byte) []byte {
	b := batch.Batch{IsTransaction: isTransaction}
	for _, data := range calls {
		b.Items = append(b.Items, batch.Item{Kind: batch.Command, Data: data})
	}
	return b.Append(nil)
}

// busyShop returns a log with every kind of entry.
func busyShop(t *testing.T) *logtest.Log {
	l := logtest.New(t, shopScript())
	l.Add(core.EntryNoop, nil)
	addClients(l)
	addTimers(l)
	addOperators(l)
	return l
}

func addClients(l *logtest.Log) {
	l.Call("restock", "tea", 5)
	l.Call("crash", 7)
	l.Must(byname.Call{Function: "restock", Arguments: []byname.Argument{
		{Name: "item", Value: value.AppendString(nil, "rice")},
		{Name: "count", Value: value.AppendNumber(nil, 2)},
	}}.Append(nil), nil)
	l.Call(reserved.Wait, encoded("take", "salt"))
	l.Must(batchOf(false, encoded("restock", "\xff", 1)), nil)
	l.Must(batchOf(false, encoded("restock", "a", 1), encoded("restock", "b", 2),
		encoded("refuse", "b"), encoded("restock", "c", 3), encoded("fill", 1)), nil)
	l.Must(batchOf(true, encoded("restock", "d", 1), encoded("restock", "d", 2),
		encoded("restock", "e", 3)), nil)
	l.Add(core.EntryCommand, batchOf(true, encoded("restock", "d", 9), encoded("spin", 1e9)))
	l.Must(batchOf(false), nil)

	id := uint64(l.Add(core.EntrySession, must(session.Header{Op: session.OpOpen}.AppendBinary(nil))))
	for i, call := range [][]byte{encoded("restock", "tea", 1), encoded("refuse", "no")} {
		h := session.Header{Op: session.OpCommand, Session: id, Sequence: uint64(i + 1)}
		for range 2 {
			l.Add(core.EntrySession, append(must(h.AppendBinary(nil)), call...))
		}
	}
	l.Add(core.EntrySession, must(session.Header{Op: session.OpClose, Session: id}.AppendBinary(nil)))

	routes := l.Player.Query(reserved.EncodeRoutes())
	m, _, _ := must(reserved.DecodeRoutes(routes.Value, nil)).Match("POST", "/pay/hidden")
	for range 2 {
		r := reserved.RouteRequest{Query: "hidden", Body: []byte("hidden"), Delivery: "evt_1"}
		l.Must(m.Encode(r), nil)
	}
}

func addTimers(l *logtest.Log) {
	l.Call("order", 1, 500)
	l.Call("order", 2, 700)
	l.Call("hold", "tea")
	l.Advance(time.Second)
	fired := l.Must(scripting.Fire(), nil)
	l.Must(scripting.EncodeAnswer(fmt.Sprintf("payments:%d-1", fired), 402, []byte("declined")), nil)
	held := fmt.Sprintf("payments:%d-2", fired)
	l.Must(scripting.EncodeHoldCall(held), nil)
	l.Must(scripting.EncodeAnswerHeld(held, 200, nil), nil)
	l.Must(scripting.Fire(), nil)
	l.Call("hold", "rice")
	l.Advance(9 * time.Hour)
	l.Call("restock", "tea", 1)
	l.Must(scripting.Fire(), nil)
}

func addOperators(l *logtest.Log) {
	next := logtest.Source(strings.Replace(shopScript(), "version = 1,", `version = 2,
  migrations = { { name = "paid",
    convert = { orders = function(o) if o.status == 200 then o.paid = true end return o end },
    migrate = function() if stock:len() > 0 then stock:set("migrated", 1) end end,
    rollback = function() stock:delete("migrated") end,
    revert = { orders = function(o) o.paid = nil return o end } } },`, 1))
	l.Must(scripting.EncodePlan(next, scripting.NewestLanguage))
	l.Must(scripting.EncodePushIn(next, l.Hash(), scripting.NewestLanguage))
	l.Must(scripting.Fire(), nil)
	l.Must(scripting.EncodeRollback(l.Hash()))
	l.Must(scripting.EncodeSeed(), nil)
	l.Add(core.EntryCommand, scripting.EncodeRetryTimer("1-1-1"))
	key := []byte("\x02item1") // the stored form of a string key
	guard := l.Call(reserved.Undo, "guard", "12345678")
	l.Call(reserved.Undo, "restore", "4", int64(guard), false, []any{"stock", "", key, "", 0})
	l.Add(core.EntrySession,
		access.Stamp{Content: access.OfNothing, User: "root", Note: "backup"}.Append(nil))
}

// scriptHash matches what changes with every edit of the script.
var scriptHash = regexp.MustCompile(`sha256:\w+`)

// wantTranscript runs some command lines, and compares what they print with a file of testdata.
func wantTranscript(t *testing.T, dir, name string, lines ...string) {
	t.Helper()
	var got strings.Builder
	for _, line := range lines {
		code, out := run(dir, line)
		fmt.Fprintf(&got, "$ %s\n%s", line, scriptHash.ReplaceAllString(out, "sha256:…"))
		if code != 0 {
			fmt.Fprintf(&got, "exit %d\n", code)
		}
	}
	path := filepath.Join("testdata", name)
	if *rewritesShop {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want := string(must(os.ReadFile(path))); got.String() != want {
		t.Errorf("the output differs from %s; -rewrite-shop writes it there:\n%s", path, &got)
	}
}
