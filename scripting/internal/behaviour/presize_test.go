package behaviour

import (
	"bytes"
	"runtime"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	. "github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
)

func TestLargeResultIsAllocatedOnce(t *testing.T) {
	const text = `return { name = "l", version = 1, commands = {
  small = function() return 1 end,
  large = function()
    local list, item = {}, ("x"):rep(500000)
    for i = 1, 40 do list[i] = item end
    return list
  end } }`
	m, err := New(Source{Name: "l.lua", Text: []byte(text)}, Config{Language: NewestLanguage})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	want := value.AppendArray(nil, 40)
	for range 40 {
		want = value.AppendString(want, strings.Repeat("x", 500000))
	}
	small := batch.Item{Kind: batch.Command, Data: encode(t, "small")}
	large := batch.Item{Kind: batch.Command, Data: encode(t, "large")}
	b := batch.Batch{IsTransaction: true, Items: []batch.Item{small, large, small}}

	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	result := apply(t, m, []core.Entry{commandEntry(1, b.Append(nil))})[0]
	runtime.ReadMemStats(&after)
	got, _, err := batch.DecodeOutcomes(nil, result.Value)
	if err != nil || len(got) != 3 || !bytes.Equal(got[1].Value, want) ||
		string(got[0].Value) != "\x01" || string(got[2].Value) != "\x01" {
		t.Fatalf("got %d outcomes, or wrong ones: %v, %v", len(got), err, result.Failure)
	}
	if n := after.TotalAlloc - before.TotalAlloc; n > 2*uint64(len(want)) {
		t.Errorf("allocated %d bytes for a result of %d", n, len(want))
	}
}
