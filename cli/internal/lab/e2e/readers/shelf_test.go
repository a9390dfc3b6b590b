//go:build released

package readers

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/replay"
	"github.com/tidelock-raft/tidelock/transport/codec"
)

// TestUndoGoesOnFromItsGuard applies the steps of an undo of 0.7 to the snapshot with its guard,
// after other commands and at other times. It also decodes a frame of that release.
func TestUndoGoesOnFromItsGuard(t *testing.T) {
	r := open(t, "62a67c0", "shelf.tar.gz")
	order := map[string]any{"code": "a", "status": "open", "placed": 5, "note": nil}
	for _, c := range []struct {
		name   string
		second int64
		first  []byte
	}{
		{"in time", 60, call("pay", "c")},
		{"too late", 61, call("pay", "c")},
		{"ended", 1, replay.EndGuard()},
		{"written", 1, call("place", "a", order)},
		{"deleted again", 1, call("cancel", "b")},
		{"an inner row", 1, call("load_item", "d", 8, map[string]any{"count": 1})},
	} {
		for _, step := range []string{"strict", "skipping"} {
			m, now := r.restored("guarded.snap", 7), second(c.second)
			m.SetLevel(core.FeatureLevel7)
			r.print("guard:", c.name, step, outcome(m.apply(now, c.first)), m.Digest(),
				outcome(m.apply(now, r.file(step))), asJSON([]any{m.query("sizes"), m.Digest()}))
		}
	}

	messages, rest, err := codec.Limits{}.DecodeFrame(nil, r.file("frame"))
	if err != nil {
		t.Fatal(err)
	}
	m := messages[0]
	r.print("frame:", m.Kind == core.MsgReadIndexReply, uint64(m.From), uint64(m.To),
		uint64(m.Term), string(m.Data), len(rest))
}
