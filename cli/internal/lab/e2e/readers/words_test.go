//go:build released

package readers

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

func init() {
	plugins.RegisterLibrary("words", 1, splitting(' '))
	plugins.RegisterLibrary("words", 2, splitting(','))
}

// splitting makes a library whose function split returns the list of words, and their number.
func splitting(separator byte) core.Library {
	split := func(dst, args []byte) ([]byte, error) {
		r := value.NewReader(args)
		n, _ := r.Array()
		text, _ := r.Next()
		if n != 1 || text.Kind != value.String {
			return nil, errors.New("want one string")
		}
		if bytes.IndexByte(text.Bytes, 0) >= 0 {
			return nil, core.MalformedError("a text has no zero byte")
		}
		words := bytes.SplitN(text.Bytes, []byte{separator}, 100)
		dst = value.AppendArray(dst, len(words))
		for _, w := range words {
			dst = value.AppendString(dst, w)
		}
		return value.AppendNumber(dst, float64(len(words))), nil
	}
	return core.Library{
		Functions: map[string]core.LibraryFunction{
			"split": {Price: func(args []byte) int64 { return 500 + int64(len(args))/4 }, Call: split},
		},
		Examples: []core.LibraryExample{
			{Function: "split", Arguments: []any{"high tide,low tide"}},
			{Function: "split", Arguments: []any{"\x00"}},
			{Function: "split", Arguments: []any{7}},
		},
	}
}

// TestLibraryInGoKeepsItsResults reads a log and a snapshot of 0.4 that need the library words.
func TestLibraryInGoKeepsItsResults(t *testing.T) {
	r, ctx := open(t, "49ae6d1", "desk.tar.gz"), t.Context()
	r.printDigest("node")
	printPrices(r)
	type note struct {
		All    []string `json:"words"`
		Count  int      `json:"n"`
		Parts  []string `json:"parts"`
		Secret string   `json:"token"`
	}
	r.withNode("node", "lua", func(n *server.Node) {
		for _, key := range []string{"early", "late", "malformed"} {
			r.print("stored:", fmt.Sprintf("%+v", must(tidelock.Query[note](ctx, n, "get", key))))
		}
		r.print("library:", must(n.Call(ctx, "file", "now", "a b c")))
	})
	printDraws(r)
}

// printPrices prints the prices of the library in language 8, and a draw from the first key.
func printPrices(r *reader) {
	const calls = `["file","a","one two,three"]` + "\n" + `["file","b","\u0000"]` + "\ndraw\n"
	script := filepath.Join(r.release, "program", "desk.lua")
	for line := range bytes.Lines(r.tidelock(calls, "run", script, "--language", "8")) {
		var ran struct {
			Result, Gas, Bytes, Digest any
			Error                      struct{ Code any }
		}
		if err := json.Unmarshal(line, &ran); err != nil {
			r.Fatal(err)
		}
		r.print(fmt.Sprintf(`{"result":%s,"code":%s,"gas":%v,"bytes":%v,"digest":%q}`,
			asJSON(ran.Result), asJSON(ran.Error.Code), ran.Gas, ran.Bytes, ran.Digest))
	}
}

// printDraws goes on from a snapshot whose key for state.random nothing else records.
func printDraws(r *reader) {
	m := r.restored("machine.snap", 3)
	apply := func(command []byte) core.Result { return m.apply(4e18+int64(m.index+1)*1e6, command) }
	draw := func() any { return must(scripting.DecodeValue(apply(call("draw")).Value)) }
	r.print("next draws:", draw(), draw())
	apply(scripting.WithSeed(scripting.EncodeSeed(), scripting.Seed{1, 2, 3}))
	r.print("after a seed:", draw())

	const timer = "0-8-0" // it fails, and is held
	apply(call("remind"))
	apply(scripting.Fire())
	apply(scripting.EncodeRetryTimer(timer))
	apply(scripting.EncodeDropTimer(timer))
	apply(scripting.EncodeDropTimer(timer))
	m.SetMaxSize("desk", 100_000)
	size, limit := m.Size()
	isFull := outcome(apply(call("pad", "a", 100_000))) == scripting.Full
	r.print("size:", size, limit, isFull, m.Digest())
}
